# Sourced by the launchers, which set root to the top of the clone.

# launch ALIAS ARGUMENTS...: does what `cargo ALIAS ARGUMENTS...` does, and shows the progress
# of a build. The program works on this clone, whatever the current folder is. Cargo finds an
# alias only from inside the clone, so this function reads it.
launch() {
    # The aliases of older workspaces have --quiet.
    options=$(sed -n -e 's/ --quiet / /' -e "s/^$1 *= *\"run \(.*\) --\".*/\1/p" \
        "$root/.cargo/config.toml")
    if [ -z "$options" ]; then
        echo "error: $root/.cargo/config.toml lacks the kit's alias $1: restore it" >&2
        exit 2
    fi
    shift
    manifest=$root/Cargo.toml
    # If all is built, Cargo prints only its last line. grep would buffer redirected output.
    failed=$({ { cargo build --manifest-path "$manifest" $options 2>&1 || echo yes >&3; } |
        while IFS= read -r line; do
            case $line in (*Finished*' profile '*) ;; (*) printf '%s\n' "$line" ;; esac
        done >&2; } 3>&1)
    [ -z "$failed" ] || exit 2
    export SCRIPTS_WORKSPACE="$root"
    # Only Cargo knows where its configuration puts the program.
    exec cargo run --quiet --manifest-path "$manifest" $options -- "$@"
}
