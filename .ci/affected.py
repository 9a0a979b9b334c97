"""Selects the tests that a change affects, for .ci/quick.

usage: affected.py MESSAGES [FILE...]

MESSAGES has Cargo's JSON messages from a check of all targets, and FILE is a changed file.
Prints `lib PACKAGE`, `doc PACKAGE` or `test NAME` for each selected target.
"""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

# The test binaries for the files that they read at run time, or test from a different package.
EXTRA_TESTS = {
    r"kit/|labrpc/|Cargo\.(toml|lock)$": ["raft", "kvraft"],
    r"kit/(tester-core|slips)/": ["tester"],
    r"kit/tester-mapreduce": ["mapreduce"],
    r"kit/labstd/": ["in_simulator", "in_real_time", "under_tester", "with_real_crates"],
    r"course/starter/": ["habits"],
    r"course/starter/|book/|docs/|\.cargo/|[^/]*\.toml$": ["handout"],
}


def sources(artifact: Path) -> set[Path]:
    """Returns the files that rustc read for an artifact, also through #[path] or include_str!."""
    dep_info = artifact.with_name(artifact.stem.removeprefix("lib") + ".d")
    lines = dep_info.read_text().splitlines()
    return {Path(line[:-1].replace("\\ ", " ")).resolve() for line in lines if line.endswith(":")}


def tests_of(package: dict[str, Any]) -> set[str]:
    """Returns the output lines for all tests of a package."""
    lines = set()
    for target in package["targets"]:
        if target["test"] and target["kind"] == ["test"]:
            lines.add(f"test {target['name']}")
        if target["test"] and target["kind"] == ["lib"]:
            lines.add(f"lib {package['name']}")
        if target["doctest"]:
            lines.add(f"doc {package['name']}")
    return lines


def main(messages: str, *files: str) -> None:
    metadata = subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"])
    packages = {package["name"]: package for package in json.loads(metadata)["packages"]}
    names = {Path(package["manifest_path"]).parent: name for name, package in packages.items()}
    paths = {Path(file).resolve() for file in files}
    changed = set()
    selected = set()

    for path in paths:
        # Packages may nest, and a file belongs to the innermost one.
        changed.update([names[folder] for folder in path.parents if folder in names][:1])
    for file in files:
        if chapter := re.fullmatch(r"book/src/labs/(.*?)(-\d[a-z])?\.md", file):
            changed.add(chapter[1])
        for pattern, tests in EXTRA_TESTS.items():
            if re.match(pattern, file):
                selected |= {f"test {test}" for test in tests}

    for message in map(json.loads, Path(messages).read_text().splitlines()):
        if message["reason"] != "compiler-artifact":
            continue
        name = names.get(Path(message["manifest_path"]).parent)
        target = message["target"]
        if name is None or target["kind"] == ["custom-build"]:
            continue
        if paths & sources(Path(message["filenames"][0])):
            if target["kind"] != ["test"]:
                changed.add(name)
            elif target["test"]:
                selected.add(f"test {target['name']}")

    for name in changed & packages.keys():
        selected |= tests_of(packages[name])
        if name.startswith("plain-"):
            lab = name.removeprefix("plain-")
            selected |= tests_of(packages["plain-tests"]) & {f"test {lab}", f"test {lab}-memory"}
    for line in sorted(selected):
        print(line)


if __name__ == "__main__":
    main(*sys.argv[1:])
