#!/usr/bin/env bash
# usage: spark.sh PROGRAMS
# Checks that mr-on-spark reads and writes exactly the files that it is given, whatever their
# names are. PROGRAMS is the folder with mrapp and mrsequential.
set -euo pipefail
programs=$(cd "$1" && pwd)
scripts=$(cd "$(dirname "$0")/.." && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# shellcheck disable=SC2016
odd='a,b: {c,d} [e]*?\f %20#é書 ${user.name}'\'\"
mkdir -p "in/$odd/below"
ln -s "in/$odd/below" link
inputs=('in/book[1].txt' 'in/book?.txt' 'in/book\1.txt' in/_first in/.second in/plain.bz2 "in/$odd/$odd" link/../up)
word=a
for input in "${inputs[@]}"; do
    word+=a
    echo "right $word" >"$input"
done
echo wrong | tee in/book1.txt >up

"$programs/mrsequential" indexer "${inputs[@]}"
MRAPP=$programs/mrapp "$scripts/mr-on-spark" indexer "${inputs[@]}" "_out $odd"
[ -e "_out $odd/_SUCCESS" ]
[ "$(wc -l <mr-out-0)" -eq $((${#inputs[@]} + 1)) ]
diff <(sort mr-out-0) <(sort "_out $odd"/part-*)
