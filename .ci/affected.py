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

# Targets that read these files at run time, or test them from a different package.
EXTRA_TARGETS = {
    r"kit/|labrpc/|Cargo\.(toml|lock)$": ["test raft", "test kvraft"],
    r"kit/(tester|tester-core|tester-driver|lints)/": ["test tester", "test imports"],
    r"kit/tester-mapreduce": ["test mapreduce"],
    r"kit/labstd/": ["test in_simulator", "test in_real_time", "test under_tester"],
    r"course/starter/": ["test habits", "test handout"],
    r"course/(catalog/|course\.toml)": ["test handout"],
    r"course/catalog/|scripts/toolbox/": ["lib scripts", "test dstest", "test lab"],
    r"scripts/(toolbox|src)/": ["lib staff", "test grader", "test bughunt"],
    r"course/staff/": ["test imports", "test arguments", "test builds"],
    r"course/bugs/": ["lib staff"],
    r"book/|docs/|\.cargo/|\.devcontainer/|[^/]*\.toml$": ["test handout"],
    r".*\.md$": ["lib staff", "test arguments"],
    r"book/src/labs/": ["test habits"],
    r"book/src/labs/|(?!kit/|scripts/|course/).*/tests/": ["lib tester-core"],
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
        for pattern, targets in EXTRA_TARGETS.items():
            if re.match(pattern, file):
                selected.update(targets)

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
        if name.endswith("-harness"):
            selected.add(f"test {name.removesuffix('-harness')}")
        if name.startswith("plain-"):
            lab = name.removeprefix("plain-")
            selected |= tests_of(packages["plain-tests"]) & {f"test {lab}", f"test {lab}-memory"}
    for line in sorted(selected):
        print(line)


if __name__ == "__main__":
    main(*sys.argv[1:])
