#!/usr/bin/env python3
"""Tests the pages of `lab play --web` and `--record` with clicks and keys in Chromium.

usage: browser.py WORKSPACE [FLOW ...]

WORKSPACE is a new student workspace in which raft, rsm and kvraft1 are solved. The flows edit it.
Paxos is played in this repository. Each flow leaves a screenshot, WORKSPACE/FLOW.png.
"""

import contextlib
import json
import pathlib
import re
import runpy
import shutil
import signal
import subprocess
import sys
import time

KIT = pathlib.Path(__file__).resolve().parents[2]
WEBDRIVER = runpy.run_path(str(KIT / "kit/timeline/tests/browser.py"))
MARKUP = "</script><h6>x"
END = "\ue010"
SHIFT = "\ue008"
CONTROL = "\ue009"
COVERED_CAPTIONS = """
    const boxes = selector => [...document.querySelectorAll(selector)].map(it => it.getBoundingClientRect());
    const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    return boxes('.words').filter(words => boxes('.dot circle').some(dot => overlap(words, dot)))"""

WRAPPED_ROWS = """
    const range = document.createRange();
    range.selectNodeContents(document.getElementById('report'));
    const rows = new Set([...range.getClientRects()].map(it => it.top));
    return rows.size - range.toString().replace(/\\n$/, '').split('\\n').length"""


class Page(WEBDRIVER["Browser"]):
    def __init__(self):
        super().__init__(shutil.which("chromedriver"), shutil.which("chromium"))
        self.resize(1280, 720)

    def resize(self, width, height):
        size = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False}
        self.devtools("Emulation.setDeviceMetricsOverride", size)

    def devtools(self, command, parameters):
        return self.send("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def wait(self, condition="document.body.dataset.busy === 'false'"):
        deadline = time.monotonic() + 600
        while not self.run(f"return {condition}"):
            assert time.monotonic() < deadline, f"never true: {condition}"
            time.sleep(0.1)

    def visit(self, url):
        self.send("POST", "/url", {"url": url})
        self.wait()
        self.choose("fastest")

    def click_on(self, selector, using="css selector"):
        [element] = self.send("POST", "/element", {"using": using, "value": selector}).values()
        self.send("POST", f"/element/{element}/click", {})

    def choose(self, *labels):
        """Clicks the buttons, options or parties with these labels."""
        for label in labels:
            kinds = "self::button or self::option or self::label[ancestor::dialog/@open] or @class='name'"
            self.click_on(f"(//*[{kinds}][normalize-space()='{label}'])[last()]", "xpath")
            self.wait()

    def keys(self, *keys):
        for key in keys:
            self.press(key)
            self.wait()

    def chord(self, *keys):
        actions = [{"type": kind, "value": key} for kind in ("keyDown", "keyUp") for key in keys]
        self.send("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})
        self.wait()

    def go_to_line(self, command):
        self.click_on(f"//*[@id='script']/li[.='{command}']", "xpath")
        self.wait()

    def type(self, command):
        self.click_on("#command")
        self.press(*command, "Enter")
        self.wait()

    def texts(self, selector):
        return self.run(f"return [...document.querySelectorAll('{selector}')].map(it => it.textContent)")

    def expect(self, selector, part):
        assert part in " ".join(self.texts(selector)), (selector, part, self.texts(selector))

    def play_until(self, selector, part):
        self.click_on("#play")
        self.wait(f"[...document.querySelectorAll('{selector}')].some(it => it.textContent.includes('{part}'))")
        self.choose("Pause")


@contextlib.contextmanager
def serve(page, root, *arguments, verb="play"):
    command = [root / "scripts/lab", verb, *arguments, "--web"]
    with subprocess.Popen(command, cwd=root, stdout=subprocess.PIPE, text=True) as server:
        try:
            url = next(line for line in server.stdout if line.startswith("Open ")).split()[-1]
            page.visit(url)
            yield url
            # A later server may get the same port, and with it this storage.
            page.run("try { localStorage.clear(); sessionStorage.clear() } catch {}")
        finally:
            server.send_signal(signal.SIGINT)


@contextlib.contextmanager
def edited(root, old, new, file="raft/src/raft.rs"):
    """Plants a bug in the workspace."""
    source = root / file
    code = source.read_text()
    assert code.count(old) == 1, old
    source.write_text(code.replace(old, new))
    try:
        yield
    finally:
        source.write_text(code)


def lost_entry(page, root):
    log_of_s0 = "#logs tr:nth-child(2) td"
    with serve(page, root, "raft") as url:
        page.choose("S0", "Time out", "Deliver all", "Deliver all")
        page.expect(".leads", "S0")
        page.expect("#caption", "S0 now leads. To give the cluster work, click S0 and choose “Start a command”.")
        page.choose("S0", "Cut off from the others", "S0", "Start a command", "Drop all")
        page.choose("S1", "Time out", "Deliver all", "Deliver all", "S1", "Start a command", "Heal")
        assert page.texts(log_of_s0) == ["1 a"]
        healed = len(page.texts("#script li"))
        page.play_until(log_of_s0, "2 b")
        script = page.texts("#script li")
        page.visit(url)
        assert page.texts("#script li") == script and page.texts(log_of_s0) == ["2 b"]

        page.run("performance.clearResourceTimings()")
        page.choose(*["‹ Back"] * (len(script) - healed))
        assert page.texts(log_of_s0) == ["1 a"]
        assert page.run("return performance.getEntriesByType('resource').length") == 0

        page.choose("Save as a test…")
        page.keys(*"lost", "Enter")
        page.expect("#caption", "Saved")
    saved = root / "raft/scenarios/mine/lost.scenario"
    assert saved.read_text().splitlines()[1:] == [script[0], "allow refusals", *script[1:]]
    test = ["cargo", "test", "-p", "raft", "--test", "raft", "my_scenarios"]
    subprocess.run(test, cwd=root, check=True)
    # Only a test that has followed all lines fails at this one.
    saved.write_text(saved.read_text() + "expect S0 applied a\n")
    failed = subprocess.run(test, cwd=root, check=False, capture_output=True, text=True)
    assert failed.returncode != 0 and "lost.scenario --web" in failed.stdout + failed.stderr, failed
    with serve(page, root, "raft", saved, "--seed", "1"):
        page.expect(".current.failed", "expect S0 applied a")
    saved.unlink()


def keyboard(page, root):
    tab = "\ue004"
    with serve(page, root, "raft", "split-vote"):
        page.expect("#caption", "A split vote")
        script = page.texts("#script li")
        page.keys("Right", "Left", "3", "Enter")
        page.keys(*[tab] * 6, "Enter", "Enter")
        assert page.texts("#script li") == ["servers 4", "timeout S3", "deliver S3 to S0", "deliver S0 to S3"]
        page.choose("Undo", "Undo", "Undo")
        assert page.texts("#script li") == script
        page.keys("?")
        page.expect("dialog[open]", "Play or pause")
        page.choose("Close")
        assert not page.texts("dialog[open]")


def menu_without_storage(page, root):
    blocked = "for (const it of ['localStorage', 'sessionStorage']) Object.defineProperty(window, it, { get() { throw Error('insecure') } })"
    script = page.devtools("Page.addScriptToEvaluateOnNewDocument", {"source": blocked})
    with serve(page, root, "raft"):
        page.choose("S0", "Time out", "Scenarios…", "split-vote", "Scenarios…", "figure-8")
        page.keys(END)
        assert page.texts("#logs tr:nth-child(-n+3) td.entry") == ["1 a", "1 x", "1 a", "2 y", "4 z"]
        page.choose("Undo", "Undo")
        assert page.texts("#script li") == ["servers 3", "timeout S0"]
    page.devtools("Page.removeScriptToEvaluateOnNewDocument", script)


def undo_and_redo(page, root):
    scripts = []

    def shown():
        return page.texts("#title, #script li")

    def note():
        assert shown() not in scripts[-1:]
        scripts.append(shown())

    with serve(page, root, "raft", "split-vote") as url:
        note()
        page.choose("New cluster…", "3")
        note()
        for command in ["timeout S0", "deliver all", "deliver all", "start S0 x"]:
            page.type(command)
            note()
        for label in ["Drop all", "Deliver all"]:
            page.go_to_line("timeout S0")
            page.choose(label)
            note()
        # Slow motion adds several lines, but is one change.
        page.click_on("#play")
        page.wait("document.querySelectorAll('#script li').length > 4")
        page.choose("Pause")
        note()
        page.choose("Scenarios…", "figure-8")
        note()
        page.go_to_line("crash S4")
        page.type("crash S2")
        note()
        # The focus is still in the empty input.
        page.chord(CONTROL, "z")
        assert shown() == scripts[-2]
        page.visit(url)
        for script in reversed(scripts[:-2]):
            page.choose("Undo")
            assert shown() == script
        page.expect("#caption", "A split vote")
        assert page.texts("#undo:disabled")
        page.visit(url)
        for script in scripts[1:]:
            page.chord(CONTROL, SHIFT, "z")
            assert shown() == script
        page.choose("Undo", "New cluster…", "2")
        assert page.texts("#redo:disabled")


def new_cluster(page, root):
    with serve(page, root, "raft", "split-vote") as url:
        page.choose("New cluster…", "4")
        page.visit(url)
        page.choose("Save as a test…")
        page.keys(*"two-votes", "Enter")
    saved = root / "raft/scenarios/mine/two-votes.scenario"
    try:
        # A script that begins with a file of an older format does not get this comment.
        assert "# the numbers of the messages may depend on it" in saved.read_text()
        test = ["cargo", "test", "-p", "raft", "--test", "raft", "two-votes"]
        assert "my_scenarios" in subprocess.run(test, cwd=root, check=True, capture_output=True, text=True).stderr
    finally:
        saved.unlink()


def script_of_a_release(page, root):
    """The release 5d7b62a9 has stored this under the page's address."""
    stored = {"lines": ["servers 3", "timeout S1"], "stepIndex": 1, "replaced": ["servers 2"], "scenario": ""}
    with serve(page, root, "raft") as url:
        for address in ["location.pathname", "'/of-an-earlier-server'"]:
            page.run(f"sessionStorage.setItem('lab play', JSON.stringify({{ [{address}]: {json.dumps(stored)} }}))")
            page.visit(url)
            if address != "location.pathname":
                assert page.texts("#script li") == ["servers 3"]
                page.choose("Undo")
            assert page.texts("#script li") == stored["lines"] and page.texts(".current") == ["timeout S1"]
            page.choose("Undo")
            assert page.texts("#script li") == stored["replaced"]

        # A script of a different lab does not block the one before it.
        stored["lines"] = ["servers 3", "propose S0 0 x"]
        page.run(f"sessionStorage.setItem('lab play', JSON.stringify({{ '/of-paxos': {json.dumps(stored)} }}))")
        page.visit(url)
        page.choose("Undo", "Undo")
        assert page.texts("#script li") == stored["replaced"]


def reload_without_a_build(page, root):
    with serve(page, root, "raft") as url:
        page.choose("Scenarios…", "split-vote", "S1", "Crash")
        with edited(root, "pub struct Raft {", "pub struct Raft { missing"):
            page.choose("Rebuild and replay")
            page.visit(url)
            page.choose("Undo")
            page.visit(url)
        page.choose("Rebuild and replay")
        assert page.texts("#script li") == ["servers 4", "crash S1"]
        page.choose("Undo")
        page.expect("#caption", "A split vote")


def time_and_fields(page, root):
    def field(name):
        return page.run(f"""return [...[...document.querySelectorAll('#fields tr')]
            .find(row => row.cells[0].textContent === '{name}').cells].slice(1).map(it => it.textContent)""")

    def ms_to_timeout():
        return int(re.match(r"in (\d+) ms", field("timer")[1])[1])

    with serve(page, root, "raft"):
        page.choose("New cluster…", "5")
        names, first = page.texts("#fields th"), ms_to_timeout()
        page.type("tick S1 250ms")
        assert page.texts("#S0 .clock, #S1 .clock") == ["0.000 s", "0.250 s"]
        assert ms_to_timeout() == first - 250 and not page.texts("#fields mark")

        # A heartbeat restarts the timeout, which takes 300 to 600 ms.
        page.type("elect S0 by S2 S3")
        page.choose("S0", "Start a command", "S0", "Run its clock for 100 ms", "Deliver all")
        assert 300 <= ms_to_timeout() <= 600 and len(page.texts("#fields mark time")) == 4
        page.choose("Deliver all")
        assert field("next_index")[0].startswith("[1, 2, 2, 2, 2]") and page.texts("#fields th") == names
        assert page.run("const it = document.getElementById('fields'); return it.scrollHeight === it.clientHeight")


def wrong_code(page, root):
    check = "if index > state.log_start && state.term_at(index) != Some(entry.term) {"
    with edited(root, check, f"if true {{ state.log.push(entry) }} else {check}"), serve(page, root, "raft"):
        page.type("elect S0 by S1 S2")
        page.choose("S0", "Start a command", "S0", "Run its clock for 100 ms", "S0", "Start a command")
        page.click_on("button[aria-label^='Copy S0 → S1']")
        page.wait()
        page.choose("S0", "Run its clock for 100 ms", "Deliver all")
        # S1 gets `a` twice, and only then `b`.
        assert page.texts("#logs tr:nth-child(2) td") == ["1 a", "1 b"]
        assert page.texts("#logs tr:nth-child(3) td") == ["1 a", "1 ?", "1 ?"]

    source = root / "raft/src/raft.rs"
    correct_code = source.read_text()
    vote = "state.voted_for.is_none_or(|id| id == args.candidate_id)"
    with edited(root, vote, "true"), serve(page, root, "raft", "--tries", "100", "--seed", "1", verb="search"):
        page.expect("#caption.failure", "vote")
        page.choose("‹ Back", "Next ›")
        assert len(page.texts(".current.failed")) == 1
        # Without votes, the script stops before the line that has failed.
        source.write_text(correct_code.replace(vote, "false"))
        page.choose("Rebuild and replay")
        assert "no longer" not in page.texts("#caption")[0]
        source.write_text(correct_code)
        page.choose("Rebuild and replay")
        page.expect("#caption", "The earlier failure no longer happens.")


def two_leaders(page, root):
    with serve(page, root, "raft"):
        for command in ["elect S1 by S2", "partition S1", "elect S2 by S0"]:
            page.type(command)
        page.expect("#caption", "S2 now leads. To give the cluster work, click S2")


def messages(page, root):
    with serve(page, root, "raft"):
        page.choose("New cluster…", "2", "S0", "Time out")
        for action in ["Hold", "Copy"]:
            page.click_on(".dot circle ~ text")
            page.wait()
            page.choose(action)
        page.choose("Release", "Partition…", "S1", "Cut off")
        assert page.texts("#script li")[2:] == ["hold S0 to S1", "copy 1", "release 1", "partition S1"]
        assert "Deliver" not in page.texts("#messages button")

        # An action during a pause ends the slow motion there.
        page.choose("Heal")
        page.type("flow 2s")
        page.choose("‹ Back", "slow")
        page.play_until("#messages .arrived", "RequestVote")
        page.choose("S1", "Crash")
        *_, flow, crash = page.texts("#script li")
        assert flow.endswith("ms") and crash == "crash S1"
        page.choose("Undo")
        page.expect(".current", "flow 2s")


def unfinished_code(page, root):
    source = root / "raft/src/raft.rs"
    code = source.read_text()
    start = "command: Bytes) -> Option<(u64, u64)> {"
    line = code[: code.index(start)].count("\n") + 1
    with serve(page, root, "raft"), contextlib.ExitStack() as cleanup:
        cleanup.callback(source.write_text, code)
        page.type("elect S1 by S2")
        page.choose("S1", "Start a command")
        source.write_text(code.replace(start, f"{start} missing();"))
        page.choose("Rebuild and replay")
        page.expect("#report", "cannot find function `missing`")
        # Each line of the message takes one row, so the carets stay below the name.
        assert page.run(WRAPPED_ROWS) == 0
        source.write_text(code.replace(start, f'{start} println!("{MARKUP}"); if true {{ todo!("3B: start") }}'))
        page.choose("Rebuild and replay")
        page.expect(".current.failed", "start S1 a")
        page.expect(".blamed", "S1")
        page.expect("#caption", f"raft.rs:{line} in `start`: not written yet: 3B: start")
        page.expect("#output", MARKUP)
        source.write_text(code.replace(start, f'{start} println!("rebuilt");'))
        page.choose("Rebuild and replay")
        page.expect("#caption", "All lines pass")
        assert page.texts("#output .print") == ["rebuilt"] and page.texts("#logs td.entry") == ["1 a"]


def slow_service(page: Page, root: pathlib.Path) -> None:
    applied_by_s1 = "#logs tr:nth-child(3) td.applied"
    with serve(page, root, "raft"):
        page.type("elect S0 by S1 S2")
        page.choose("S1", "Pause its service")
        page.type("start S0 a b c")
        page.type("run 300ms")
        page.choose("S1", "Let its service take one message")
        page.expect("#S1", "service paused")
        assert page.texts(applied_by_s1) == ["1 a"]
        page.choose("S1", "Resume its service")
        assert page.texts(applied_by_s1) == ["1 a", "1 b", "1 c"]


def paxos(page, _):
    with serve(page, KIT, "paxos"):
        page.choose("S0", "Propose a value")
        page.play_until("#S1", "decided a")
        page.expect("#S0", "promised")
        page.expect("#S0", "accepted a")
        page.choose("S2", "Crash", "S2")
        assert page.texts("#menu button") == ["Cut off from the others"]

        page.keys("Escape")
        page.choose("New cluster…", "3", "S2", "Propose a value", "S1", "Propose a value", "Deliver all")
        # S0 and S1 promise S2 its higher ballot, and S2 refuses that of S1.
        replies = page.texts(".dot.reply")
        assert "no" in replies and replies.count("Re") >= 2, replies


def kvraft1(page, root):
    with serve(page, root, "kvraft1"):
        page.type("elect S0 by S1 S2")
        page.choose("C0", "Put with version 0")
        page.type("send C0 to S0")
        page.type("replicate S0 to S1 S2")
        page.expect("#S0", "leads term 1")
        assert page.texts("#logs td.applied") == ["1 "] * 3
        assert page.run(COVERED_CAPTIONS) == []
        page.click_on("button[aria-label^='Drop S0 → C0']")
        page.wait()
        page.play_until("#C0", "Maybe")
        page.choose("New cluster…", "3")
        page.type("elect S1 by S0")
        for client in ["C0", "C1", "C2"]:
            page.choose(client, "Get")
        page.type("send C2 to S2")
        assert page.texts(".dot") and page.run(COVERED_CAPTIONS) == []


def recording(page, root):
    text = (root / "raft/scenarios/figure-8.scenario").read_text()
    (root / "talk.scenario").write_text(f"{text}# {MARKUP}\nstart S4 {MARKUP}\n")
    subprocess.run([root / "scripts/lab", "play", "raft", "talk.scenario", "--record", "."], cwd=root, check=True)
    page.visit((root / "talk.html").as_uri() + "#4")
    page.choose("Next ›")
    page.expect("#caption", "(a) S0 replicates x to S1 only.")
    page.choose("Play")
    page.expect("#caption", MARKUP)
    page.expect("#logs", MARKUP)
    assert not page.texts("h6, #fields td, #messages button")

    # Both pages give a term the same colour.
    colour = page.run("return getComputedStyle(document.querySelector('#logs td.entry')).backgroundColor")
    subprocess.run([root / "scripts/lab", "play", "raft", "talk.scenario", "-o", "."], cwd=root, check=True)
    page.open(root / "timeline.html")
    page.click_on("#logs .entry")
    assert page.texts("#logs .found")[0] == "#1 of T1"
    assert page.run("return document.querySelector('#logs .found').style.backgroundColor") == colour


def handbook_recordings(page, root):
    for top in [KIT, root]:
        page.visit((top / "book/src/recordings/figure-8.html").as_uri() + "#4")
        page.choose("Next ›")
        page.expect("#caption", "(a) S0 replicates x to S1 only.")
        assert page.run("return getComputedStyle(document.body).getPropertyValue('--term-count')")
        assert page.run("return getComputedStyle(document.body).display") == "flex"


def main():
    root = pathlib.Path(sys.argv[1]).resolve()
    in_order = [lost_entry, keyboard, menu_without_storage, time_and_fields, messages, slow_service]
    in_order += [undo_and_redo, new_cluster, script_of_a_release, reload_without_a_build]
    in_order += [unfinished_code, wrong_code, two_leaders, paxos, kvraft1, recording, handbook_recordings]
    flows = {it.__name__: it for it in in_order}
    with contextlib.closing(Page()) as page:
        for name in sys.argv[2:] or flows:
            try:
                flows[name](page, root)
            finally:
                page.screenshot(root / f"{name}.png")
            errors = page.errors()
            assert not errors, errors
            print(f"{name} works", flush=True)


if __name__ == "__main__":
    main()
