"""Lists the tests, dependencies and features that the students' workspaces of a release have lost.

usage: workspaces.py HANDOUT_OF_RELEASE HANDOUT

Both programs write each year's workspace. Nothing is compiled: the names come from the sources.
"""

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

# A name with a tag, of a function or as the argument of a macro.
TEST = re.compile(r"(?:#\[test\][^{]*?fn|[(,\]])\s*([a-z]\w*_[A-Z0-9]+)(?=\(\) \{|,|\))")

# The old names in this table run their successors.
REPLACED = Path("kit/record/src/replaced.rs")
ROW = re.compile(r'\("([\w-]+)", "([\w:]+)", "([\w:]+)"\)')

# A new workspace lacks these, so that Raft's first test is built sooner. An update leaves them to
# an older one.
ONLY_IN_OLDER = {
    "raft: the dependency porcupine of its tests",
    "raft: the feature porcupine/default of its tests",
    "raft: the feature tester/default of its tests",
}


def output(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def tests(workspace: Path) -> Iterator[str]:
    """Yields the tests of the labs with their modules, as `--exact` needs them."""
    for file in workspace.glob("*/tests/*/**/*.rs"):
        lab, _, _, *modules = file.relative_to(workspace).with_suffix("").parts
        prefix = "" if modules == ["main"] else "::".join(modules) + "::"
        # Neither a comment nor the pattern of a `let` declares a test.
        code = re.sub(r"//.*|\blet \([\w, ]*\)", "", file.read_text())
        for name in TEST.findall(code):
            # The body of `persist_1_2C` is `persist_1`.
            if not re.search(rf"fn {name}\([^)]", code):
                yield f"{lab}: the test {prefix}{name}"


def crates(workspace: Path) -> Iterator[str]:
    """Yields what a student's code may use, and what a student's manifest may name."""
    manifest = workspace / "Cargo.toml"
    shared = manifest.read_text().partition("[workspace.dependencies]")[2].partition("\n[")[0]
    for name in re.findall(r"^[\w-]+", shared, re.MULTILINE):
        yield f"the workspace's dependency {name}"
    text = output("cargo", "metadata", "--no-deps", "--format-version=1", "--manifest-path", manifest)
    for package in json.loads(text)["packages"]:
        owner = package["name"]
        for feature in package["features"]:
            yield f"{owner}: the feature {feature}"
        if not (workspace / owner / "tests").is_dir():
            continue
        for crate in package["dependencies"]:
            name = crate["rename"] or crate["name"]
            features = crate["features"] + (["default"] if crate["uses_default_features"] else [])
            for user in ["tests"] if crate["kind"] == "dev" else ["code", "tests"]:
                yield f"{owner}: the dependency {name} of its {user}"
                for feature in features:
                    yield f"{owner}: the feature {name}/{feature} of its {user}"


def offers(handout: str, options: list[str]) -> set[str]:
    with tempfile.TemporaryDirectory() as folder:
        output(handout, folder, *options)
        names = set(tests(Path(folder)))
        if not names:
            sys.exit(f"error: found no tests after {handout} {' '.join(options)}")
        return names | set(crates(Path(folder)))


def main() -> None:
    old, new = sys.argv[1:]
    years = sorted({line.split()[0] for line in output(old, "--list").splitlines()})
    choices = [["--year", year] for year in years] + [["--year", "2023", "--lab", "shardtxn"]]
    kept = set()
    lost: dict[str, list[str]] = {}
    for options in choices:
        before = offers(old, options)
        now = offers(new, options)
        for lab, name, successor in ROW.findall(REPLACED.read_text()):
            if f"{lab}: the test {successor}" in now:
                now.add(f"{lab}: the test {name}")
        kept |= before & now
        for name in before - now - ONLY_IN_OLDER:
            lost.setdefault(name, []).append(options[1])
    for name in sorted(lost):
        print(f"error: {name} is gone in {', '.join(lost[name])}", file=sys.stderr)
    if lost:
        sys.exit(f"The workspaces break programs. A test may name its successor in {REPLACED}.")
    print(f"All {len(kept)} tests, dependencies and features of the workspaces are still there.")


if __name__ == "__main__":
    main()
