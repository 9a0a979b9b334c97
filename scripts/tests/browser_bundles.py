#!/usr/bin/env python3
"""Plants a bug in three labs, and compares each failure's timeline with its report in Chromium.

usage: browser_bundles.py WORKSPACE

WORKSPACE is a student workspace in which raft, rsm, kvsrv1 and kvraft1 are solved. The bundles and
their screenshots stay in WORKSPACE/bundles.
"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys

from browser import Page, edited

LOCAL_READ = """let mut reply = Err(KvError::WrongLeader);
    self.rsm.show_replica(|_, state| reply = state.0.get(&args.key).cloned().ok_or(KvError::NoKey));
    reply"""

# Each has a file, its correct and its wrong code, and a test that notices the bug.
BUGS = [
    ("raft/src/raft.rs", "state.voted_for.is_none_or(|id| id == args.candidate_id)", "true", "second_votes_X"),
    ("kvsrv1/src/client.rs", "return Err(KvError::Maybe)", "return Err(KvError::WrongVersion)", "sweep_late_requests_X"),
    ("kvraft1/src/server.rs", "self.rsm.submit(&Op::Get(args)).unwrap_or(Err(KvError::WrongLeader))", LOCAL_READ,
     "persist_partition_unreliable_linearizable_4B"),
]

# The report's words before a time, and the row of the page that has this time.
ROWS = {"sent at": "sent", "answered at": "replies", "reply arrives at": "outcome", "returns at": "to"}
SOURCE_LINE = r"\w+\.rs:\d+"


def record(root, file, correct, wrong, test):
    lab = file.split("/")[0]
    folder = root / "bundles" / lab
    variables = os.environ | {"LAB_SEED": "1", "LAB_RUNS": "20", "LAB_BUNDLE": str(folder)}
    with edited(root, correct, wrong, file):
        command = ["cargo", "test", "-p", lab, "--test", lab, test]
        run = subprocess.run(command, cwd=root, env=variables, check=False, capture_output=True, text=True)
    assert "--- FAIL" in run.stdout + run.stderr, run
    return (folder / "latest").resolve()


def steps_of_report(bundle):
    """Returns the number, the time and the text of each step. Its further lines are indented more."""
    steps = re.findall(r"^[ >]+(\d+) +(\d+\.\d{3}) (.*(?:\n {10,}.*)*)", (bundle / "failure.txt").read_text(), re.MULTILINE)
    return [(number, time, " ".join(text.split())) for number, time, text in steps]


def selection(page):
    return dict(zip(page.texts("#details dt"), page.texts("#details dd"), strict=True))


def assert_same_time(reported, shown):
    """The report has three digits, and the page has six."""
    assert abs(float(re.search(r"\d+\.\d+", shown)[0]) - float(reported)) <= 0.000501, (reported, shown)


def check_step(page, number, time, text):
    page.run(f"[...document.querySelectorAll('#cause b')].find(it => it.textContent === '{number} ').click()")
    rows = selection(page)
    lines = set(re.findall(SOURCE_LINE, text))
    if re.match(r"(S|client )\d+ → ", text):
        assert rows["message"].startswith(re.match(r".*? → \S+", text)[0]), rows
        assert_same_time(time, rows["sent" if rows["arrives"] == "never" else "arrives"])
        assert lines <= set(re.findall(SOURCE_LINE, rows["code"])), rows
        assert "reply lost" not in text or not rows["outcome"].startswith("answered"), rows
    elif operation := re.match(r"(client \d+): (.*?)(?: \((returns|has not).*)?$", text):
        # The report ends at the wrong result, but the page has later results too.
        shown = rows["operation"].split(" ⇒ ")[0] if operation[3] == "has not" else rows["operation"]
        assert shown == f"{operation[1]} {operation[2]}", rows
        assert_same_time(time, rows["from"])
    else:
        assert_same_time(time, page.texts("#states h2")[0])
        # Such a step selects nothing, so its own row has the lines.
        assert lines <= set(re.findall(SOURCE_LINE, page.texts("#cause .now")[0]))
    for words, reported in re.findall(rf"({'|'.join(ROWS)}) (\d+\.\d+)", text):
        if rows:
            assert_same_time(reported, rows[ROWS[words]])
        else:
            # The step of a late reply names the time of its request.
            assert page.run(f"return messages.some(it => Math.abs(it.t - {reported}e9) <= 501000)"), text


def check_operations(page, bundle):
    """Each operation has one box, and the first wrong one is in view."""
    history = json.loads((bundle / "operations.json").read_text())
    begun = (bundle / "trace.jsonl").read_text().count('"kind":"operation"')
    boxes = page.run("return lanes.flatMap(it => it.operations).map(it => [it.text, it.partition ?? null])")
    assert len(boxes) == begun and sum(partition is not None for _, partition in boxes) == len(history) > 0
    assert not [text for text, _ in boxes if " -> " in text]
    # In the lower window, not all servers fit above the clients.
    for height in [600, 800]:
        page.resize(1280, height)
        page.open(bundle / "timeline.html")
        assert page.run("""const [{ t, to, lane }] = misfits;
            return view.from <= t && to <= view.to
                && stage.scrollTop <= lane.top && lane.top + lane.height <= stage.scrollTop + stage.clientHeight"""), height


def check_code_rows(page):
    """Nothing names a line of the tests or the kit. Returns the lines of the votes."""
    rows = page.run("return things.map(it => [it.text, Object.fromEntries(rowsAbout(it)).code ?? ''])")
    files = {file for _, code in rows for file in re.findall(r"(\S+):\d+", code)}
    assert files and all(re.match(r"(raft|rsm|kvsrv1|kvraft1)/src/", file) for file in files), files
    return [code for text, code in rows if text and text.startswith("votes for")]


def main():
    root = pathlib.Path(sys.argv[1]).resolve()
    with contextlib.closing(Page()) as page:
        page.resize(1280, 800)
        for bug in BUGS:
            bundle = record(root, *bug)
            page.open(bundle / "timeline.html")
            page.screenshot(bundle / "timeline.png")
            votes = check_code_rows(page)
            if bug[0] == "raft/src/raft.rs":
                # The last vote is the wrong one, whose line the report names.
                assert f"under the lock at {votes[-1]} " in (bundle / "failure.txt").read_text(), votes
            else:
                check_operations(page, bundle)
            steps = steps_of_report(bundle)
            assert len(steps) == int(re.search(r"(\d+) of \d+ steps", (bundle / "failure.txt").read_text())[1])
            for step in steps:
                check_step(page, *step)
            errors = page.errors()
            assert not errors, errors
            print(f"{bundle.name}: {len(steps)} steps agree", flush=True)


if __name__ == "__main__":
    main()
