"""The Spark job that the script mr-on-spark runs.

Each input is one partition, like one map task in mapreduce. `mrapp map` reads the
input. Spark sorts the pairs by key into partitions, and `mrapp reduce` reads each
partition. The results have mapreduce's format: `KEY RESULT`.

The tasks open the files themselves, because Hadoop's paths cannot name every file. There
`*?[]{}\\` form patterns, a comma separates paths, a colon ends a scheme, `${x}` is a variable,
a leading `_` or `.` hides a file, and an ending such as `.bz2` chooses a format.
"""

import os
import shlex
import shutil
import sys
import uuid
from collections.abc import Iterable

from pyspark import RDD, SparkConf, SparkContext

# The same number as in mrcoordinator.
REDUCES = 10


def configuration() -> SparkConf:
    """Returns the settings of a quiet Spark. It runs on this machine unless SPARK_MASTER names
    another master."""
    return SparkConf().setAll([
        ("spark.master", os.environ.get("SPARK_MASTER", "local[*]")),
        ("spark.app.name", "mr-on-spark"),
        ("spark.ui.enabled", "false"),
        ("spark.ui.showConsoleProgress", "false"),
    ])


def command(half: str, app: str) -> str:
    """Returns the command line for one half of an application: map or reduce."""
    return shlex.join([os.environ["MRAPP"], half, app])


def pair(line: str) -> tuple[str, str]:
    """Returns key and value of a line of Hadoop Streaming."""
    key, _, value = line.partition("\t")
    return key, value


def save(out: str, partition: int, results: Iterable[str]) -> list[None]:
    """Writes a part of the output. Spark may run a task twice, so the name comes last."""
    temporary = os.path.join(out, f".{uuid.uuid4()}")
    with open(temporary, "w", encoding="utf-8") as part:
        part.writelines(" ".join(pair(line)) + "\n" for line in results)
    os.replace(temporary, os.path.join(out, f"part-{partition:05}"))
    return []


def run(spark: SparkContext, app: str, inputs: list[str], out: str) -> None:
    """Runs the whole job. The output is an empty folder with an absolute path."""
    def mapped(file: str) -> RDD[str]:
        # pipe() passes exactly this environment to the program.
        env = {**os.environ, "mapreduce_map_input_file": file}
        script = f"exec {command('map', app)} <{shlex.quote(os.path.realpath(file))}"
        task: RDD[str] = spark.parallelize([], 1)
        return task.pipe(shlex.join(["sh", "-c", script]), env=env, checkCode=True)

    pairs = spark.union([mapped(file) for file in inputs]).map(pair)
    groups = pairs.repartitionAndSortWithinPartitions(REDUCES)
    lines = groups.map("\t".join)
    results = lines.pipe(command("reduce", app), env=dict(os.environ), checkCode=True)
    results.mapPartitionsWithIndex(lambda partition, lines: save(out, partition, lines)).collect()
    with open(os.path.join(out, "_SUCCESS"), "wb"):
        pass


def main() -> None:
    """Reads the command line and runs the job. Exits with 0 only if OUT is complete."""
    app, *inputs, out = sys.argv[1:]
    for file in inputs:
        if not os.path.isfile(file):
            sys.exit(f"mr-on-spark: cannot read input {file}: no such file")
        if not os.access(file, os.R_OK):
            sys.exit(f"mr-on-spark: cannot read input {file}: permission denied")
    if os.path.lexists(out):
        sys.exit(f"mr-on-spark: output {out} exists: remove it or choose another path")
    with SparkContext(conf=configuration()) as spark:
        try:
            os.makedirs(out)
        except OSError as error:
            sys.exit(f"mr-on-spark: cannot create output {out}: {error.strerror}")
        try:
            run(spark, app, inputs, os.path.realpath(out))
        except Exception as error:  # noqa: BLE001 Spark has many types; all mean that the job failed.
            # This job created OUT, and it is incomplete.
            shutil.rmtree(out, ignore_errors=True)
            reason = str(error).strip().splitlines() or [type(error).__name__]
            sys.exit(f"mr-on-spark: the job failed: {reason[0]}")


if __name__ == "__main__":
    main()
