#!/usr/bin/env python3
"""Tests the timeline page in Chromium.

usage: browser.py DSLOGS [--speed] [BUNDLE ...]

Makes bundles, one of them with hostile texts. DSLOGS, the program, writes their pages. The script
then clicks, zooms, searches and uses the keyboard. With --speed it also checks how fast the pages
with 1,000, 10,000 and 100,000 events load and draw; keep the machine idle. With BUNDLE it also saves
a screenshot of each bundle's page next to it: timeline.png.

Needs chromium and chromedriver (Debian: apt-get install chromium chromium-driver), and no Python
packages. Without them, the script fails if CI is set, and otherwise prints a warning.
"""

import base64
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request

HOSTILE = '</script><script>window.hacked=1</script><img src=x onerror="window.hacked=1"><!--'

RELEASES = pathlib.Path(__file__).resolve().parents[3] / "scripts/tests/releases"

# WebDriver's codes of keys.
KEYS = {"Enter": "\ue007", "Escape": "\ue00c", "Left": "\ue012", "Right": "\ue014"}


def events(count, rng):
    """Yields the events of a made-up run of five Raft servers, 250 microseconds apart."""
    index, term, call = 0, 1, 0
    for step in range(count):
        t = step * 250_000
        leader, peer = term % 5, rng.randrange(5)
        base = {"t": t, "thread": peer, "name": "a thread", "server": leader, "site": "raft/src/x.rs:1"}
        match step % 8:
            case 0:
                call += 1
                yield base | {"kind": "send", "end": peer, "call": call, "bytes": 90, "to": peer}
            case 1:
                text = json.dumps({"term": term, "entries": [{"term": term, "command": str(index)}]})
                yield base | {"kind": "request", "call": call, "text": f"Raft.AppendEntries {text}"}
            case 2:
                yield base | {"kind": "deliver", "server": peer, "to": peer, "call": call, "bytes": 90}
            case 3:
                kind = "drop_reply" if rng.random() < 0.1 else "reply"
                yield base | {"kind": kind, "end": peer, "call": call, "bytes": 9, "to": peer}
            case 4 if step % 2000 == 4:
                term += 1
                yield base | {"server": term % 5, "kind": "role", "term": term, "role": "leader", "vote": term % 5}
            case 4:
                index += 1
                yield base | {"kind": "start", "index": index, "term": term}
            case 5:
                yield base | {"server": peer, "kind": "save", "first": index, "last": index, "term": term}
            case 6:
                yield base | {"kind": "commit", "index": index, "term": term}
            case _:
                yield base | {"server": peer, "kind": "apply", "index": index, "term": term}


def make_bundle(folder, count, text="five"):
    """Writes a bundle in which `text` is everywhere where a run can put a text."""
    folder.mkdir()
    seconds = count * 250e-6
    facts = {"format": 1, "package": "raft", "test": f"tests::{text}", "seed": "0x1", "clock": "virtual",
             "message": f"failed: {text}", "place": text, "time_s": seconds, "servers": 5, "replay": text}
    (folder / "bundle.json").write_text(json.dumps(facts))
    (folder / "servers.txt").write_text("".join(f"S{server} name={text}-{server} x=1\n" for server in range(5)))
    tenths = int(seconds * 1e4)
    (folder / "log.txt").write_text("".join(f"{at:06} TEST S1 {text}\n" for at in range(0, tenths, 1 + tenths // 50)))
    operation = {"client": 1, "call": 0, "ret": 10**6, "text": text, "verdict": "ok"}
    (folder / "operations.json").write_text(json.dumps([operation]))
    with open(folder / "trace.jsonl", "w") as trace:
        for event in events(count, random.Random(1)):
            trace.write(json.dumps(event | ({"name": text, "site": text} if text != "five" else {})) + "\n")


class Browser:
    """A session of WebDriver, https://www.w3.org/TR/webdriver/."""

    def __init__(self, driver, chromium):
        # With port 0, the driver chooses a free port and prints it.
        self.driver = subprocess.Popen([driver, "--port=0"], stdout=subprocess.PIPE, text=True)
        line = next(line for line in self.driver.stdout if "started successfully on port" in line)
        self.address = f"http://127.0.0.1:{line.split()[-1].rstrip('.')}/session"
        options = {"binary": chromium, "args": ["--headless=new", "--no-sandbox", "--disable-gpu", "--window-size=1440,900"]}
        # The pages are local, so the browser needs no network.
        options["args"] += ["--disable-background-networking", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
        capabilities = {"alwaysMatch": {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "SEVERE"}}}
        session = self.send("POST", "", {"capabilities": capabilities})["sessionId"]
        self.address += f"/{session}"

    def send(self, verb, path, body=None):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.address + path, data, {"Content-Type": "application/json"}, method=verb)
        try:
            with urllib.request.urlopen(request, timeout=60) as reply:
                return json.load(reply)["value"]
        except urllib.error.HTTPError as error:
            sys.exit(f"browser.py: {json.load(error)['value']['message']}")

    def open(self, page):
        self.send("POST", "/url", {"url": page.as_uri()})

    def run(self, script):
        return self.send("POST", "/execute/sync", {"script": script, "args": []})

    def press(self, *keys):
        actions = [{"type": kind, "value": KEYS.get(key, key)} for key in keys for kind in ("keyDown", "keyUp")]
        self.send("POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def mouse(self, *actions):
        pointer = {"type": "pointer", "id": "mouse", "actions": list(actions)}
        self.send("POST", "/actions", {"actions": [pointer]})

    def click(self, x, y):
        self.mouse(move(x, y), {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0})

    def screenshot(self, path):
        path.write_bytes(base64.b64decode(self.send("GET", "/screenshot")))

    def errors(self):
        return [entry["message"] for entry in self.send("POST", "/se/log", {"type": "browser"})]

    def close(self):
        self.send("DELETE", "")
        self.driver.terminate()
        self.driver.wait()


def move(x, y):
    return {"type": "pointerMove", "x": round(x), "y": round(y), "duration": 0}


def write_page(dslogs, bundle):
    page = bundle / "timeline.html"
    with open(page, "wb") as out:
        subprocess.run([dslogs, bundle, "--export", "timeline"], check=True, stdout=out)
    return page


def measure(browser, page):
    """Returns milliseconds: until the first picture, and the 95th percentile of drawing while the
    window moves, near the failure and with the whole run in view."""
    browser.open(page)
    results = [browser.run("return performance.getEntriesByName('first picture')[0].startTime")]
    for begin in ["showFailure()", "show(0, end)"]:
        times = browser.run(f"""{begin}; zoom(0.8, end / 2); const times = [];
            for (let i = 0; i < 300; i++) {{ pan(i < 150 ? -20 : 20); times.push(draw()); }}
            return times.sort((a, b) => a - b);""")
        results.append(times[284])
    return results


def check_speed(browser, page, count):
    # The best of three, because other programs may use the processor at the same time.
    load, near, whole = map(min, zip(*(measure(browser, page) for _ in range(3))))
    size = page.stat().st_size / 1e6
    print(f"{count:7} events: {size:5.1f} MB, loads in {load / 1000:.2f} s, "
          f"draws in {near:.1f} ms, and the whole run in {whole:.1f} ms")
    assert load < 2000 and near <= 33 and whole <= 33


def check_use(browser, page):
    """Clicks, zooms, follows, searches and uses the keyboard."""
    browser.open(page)
    shown = lambda: browser.run("return [view.left, view.right]")
    # The failure is in view when the page opens.
    assert browser.run("return view.from < failedAt && failedAt < view.to")
    # The wheel zooms, dragging moves.
    before = shown()
    box = browser.run("const box = canvas.getBoundingClientRect(); return [box.x, box.y]")
    wheel = {"type": "scroll", "x": 700, "y": round(box[1]) + 80, "deltaX": 0, "deltaY": -300, "duration": 0}
    browser.send("POST", "/actions", {"actions": [{"type": "wheel", "id": "wheel", "actions": [wheel]}]})
    zoomed = shown()
    assert zoomed[1] - zoomed[0] < before[1] - before[0], (before, zoomed)
    browser.mouse(move(700, box[1] + 80), {"type": "pointerDown", "button": 0},
                  move(800, box[1] + 80), {"type": "pointerUp", "button": 0})
    assert shown()[0] < zoomed[0]
    # A click on an arrow shows the message.
    browser.press("f")
    place = browser.run("""draw(); const one = state.shown.at(-3); const line = arrowsOf(one).request;
        const [x, y] = along(line, 0.5); return [x, y - stage.scrollTop]""")
    browser.click(box[0] + place[0], box[1] + place[1])
    assert "AppendEntries" in browser.run("return byId('details').textContent")
    # A link in the panel follows the term; Enter goes to the next match.
    browser.run("[...byId('details').querySelectorAll('a')].at(0).click()")
    assert browser.run("return search.found.length") > 0
    browser.press("/")
    browser.run("byId('search').select()")
    browser.press("#", "9", "Enter")
    assert browser.run("return byId('matches').textContent").endswith(f" of {browser.run('return search.found.length')}")
    assert browser.run("return search.found.every((one) => hasEntry(one, 9))")
    browser.press("Escape")
    assert browser.run("return search.test === null")
    # The arrow keys go from event to event of a server.
    browser.click(box[0] + 30, box[1] + browser.run("return servers.get(1).middle - stage.scrollTop"))
    browser.press("Left")
    first = browser.run("return state.selected.t")
    browser.press("Left")
    assert browser.run("return state.selected.t") < first
    assert browser.run("return state.selected.lane === servers.get(1)")
    # The address leads to the same moment.
    address = browser.run("return location.href")
    cursor = browser.run("return state.cursor")
    browser.send("POST", "/url", {"url": "about:blank"})
    browser.send("POST", "/url", {"url": address})
    assert abs(browser.run("return state.cursor") - cursor) < 1000
    # It has the selection too, and works in a tab that is already open.
    details = lambda: browser.run("return byId('details').textContent")
    assert "event" in details() and "S1" in details(), details()
    mark = details()
    browser.run("select(messages[7])")
    message, second = details(), browser.run("return location.href")
    for url, expected in [(address, mark), ("about:blank", None), (second, message)]:
        browser.send("POST", "/url", {"url": url})
        # The browser reports a new fragment only after the navigation.
        browser.send("POST", "/execute/async", {"script": "setTimeout(arguments[0])", "args": []})
        assert expected is None or details() == expected, (details(), expected)
    assert browser.errors() == []


def check_hostile(browser, page):
    """Texts of the run are shown as text."""
    browser.open(page)
    browser.run("show(0, end); select(things.find((one) => one.type === 'message'))")
    assert browser.run("return window.hacked") is None
    assert HOSTILE in browser.run("return document.body.innerText")
    assert browser.errors() == []


def check_replies(browser, dslogs, folder):
    """The page shows when a server replies, and what becomes of the reply."""
    make_bundle(folder, 0)
    kinds = [["send", "deliver", "response", "reply"], ["send", "deliver", "give_up", "response"],
             ["send", "deliver", "response", "reply", "fault_withhold"]]
    with open(folder / "trace.jsonl", "w") as trace:
        for call, steps in enumerate(kinds):
            for t, kind in enumerate(steps, 1):
                event = {"t": t * 10**6, "thread": 1, "server": 1, "kind": kind, "call": call, "to": 2, "text": "true"}
                trace.write(json.dumps(event) + "\n")
    browser.open(write_page(dslogs, folder))
    outcomes = browser.run("return messages.map((one) => one.outcome)")
    assert outcomes == ["answered", "the caller gave up before the reply came; the server replied later", "reply lost"], outcomes
    assert browser.run("return arrowsOf(messages[0]).reply[0] === x(3e6)")
    assert browser.errors() == []


def check_cuts(browser, dslogs, folder):
    """The page draws partitions and cuts from their events."""
    make_bundle(folder, 0)
    cut = {"fault": "one-way cut", "servers": 2, "others": 2**48 - 3}
    steps = [
        {"kind": "partition", "side": 0, "sides": 2, "servers": 5},
        {"kind": "partition", "side": 1, "sides": 2, "servers": 2},
        {"kind": "partition", "side": 0, "sides": 1, "servers": 7},
        {"kind": "fault_begin", **cut},
        {"kind": "fault_end", **cut},
    ]
    with open(folder / "trace.jsonl", "w") as trace:
        for t, step in enumerate(steps, 1):
            trace.write(json.dumps({"t": t, "thread": 0, "server": None, **step}) + "\n")
    browser.open(write_page(dslogs, folder))
    spans = browser.run("return tests.partitions.map((one) => [one.from, one.to, one.text])")
    one_way = "one-way cut (no message gets from anyone else to S1)"
    assert spans == [[2, 3, "partition: S0 S2 | S1"], [4, 5, one_way]], spans
    assert browser.errors() == []


def check_cause(browser, dslogs, folder):
    """With a story without ranks, the page opens at the deciding moment, and dims nothing."""
    make_bundle(folder, 8000)
    steps = [
        (1, {"kind": "state", "peer": 1, "text": "vote=none"}),
        (2, {"kind": "partition", "side": 0, "sides": 2, "servers": 5}),
        (2, {"kind": "partition", "side": 1, "sides": 2, "servers": 2}),
        (3, {"kind": "state", "peer": 1, "text": 'vote="<img src=x>"'}),
        (4, {"kind": "save", "first": 1, "last": 300, "term": 1}),
        (5, {"kind": "apply", "index": 16, "term": 1}),
        (1500, {"kind": "state", "peer": 1, "text": "vote=later"}),
        (1600, {"kind": "apply", "server": 2, "index": 16, "term": 2}),
    ]
    for call, (to, term) in enumerate([(0, 1), (2, 1), (0, 1), (0, 2), (0, 1)]):
        steps += [(1700 + call, {"kind": "send", "call": call, "to": to}),
                  (1700 + call, {"kind": "request", "call": call, "text": f"Raft.Ask {term}"})]
    events = [{"t": t * 10**6, "thread": 0, "server": 1, **step} for t, step in steps]
    (folder / "trace.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))
    story = {"deciding": [3 * 10**6, 5 * 10**6], "risks": [{"t": 0, "failed": 1, "tries": 20}],
             "steps": [{"t": 10**6, "text": "first"}, {"t": 4 * 10**6, "text": HOSTILE}]}
    (folder / "story.json").write_text(json.dumps(story))
    (folder / "failure.txt").write_text("possible causes: a vote is lost\n")
    append = {"client": 1, "call": 0, "ret": 10**6, "text": "append", "verdict": "ok", "doubled": True}
    (folder / "operations.json").write_text(json.dumps([append]))
    browser.open(write_page(dslogs, folder))
    text = lambda selector: browser.run(f"return document.querySelector('{selector}').textContent")
    assert browser.run("return [state.cursor, lanes[0].kind, lanes[0].height]") == [5 * 10**6, "risk", 56]
    assert text("#cause .deciding.now") == HOSTILE and "a vote is lost" in text("#cause")
    assert "on the side S1" in text("#logs"), text("#logs")
    assert "<img src=x>" in text("#states") and "on the side S1" in text("#states"), text("#states")
    assert text("#logs .faulty") == "#16"
    runs = "return [...document.querySelectorAll('#logs .entry')].map(it => it.textContent)"
    assert browser.run(runs) == ["#1..#15 of T1", "#16 of T1", "#17..#300 of T1"], browser.run(runs)
    assert browser.run("return byId('dimming').hidden && !things.some(isDimmed)")
    browser.run("byId('cause').querySelector('div').click()")
    assert text("#states tr:last-child") == "votenone" and "on the side" not in text("#states")
    assert browser.run("return messages.map(copiesOf)") == ["call 2", "", "call 0", "", ""]
    assert browser.run("return clients.get('client 1').operations[0].text") == "doubled: append"
    assert browser.run("return window.hacked") is None
    assert browser.errors() == []


def make_story(folder):
    """Writes a run of seven servers without roles. Its story has the calls 100 to 119 of 400 and one action."""
    make_bundle(folder, 8000)
    (folder / "log.txt").write_text("")
    (folder / "servers.txt").write_text("".join(f"S{server} alive=true\n" for server in range(7)))
    trace, steps = [], []
    for call in range(400):
        t, caller, to = (call + 1) * 4 * 10**6, call % 7, (call + 1 + call % 3) % 7
        method = "Prepare" if call % 2 else "Accept"
        of_caller = {"thread": 1, "server": caller, "call": call, "to": to}
        of_handler = {"thread": 2, "server": to, "call": call, "to": to}
        trace += [{"t": t - 10**6, "thread": 0, "server": caller, "kind": "action", "text": f"start(seq={call})"},
                  {"t": t, "kind": "send", **of_caller},
                  {"t": t, "kind": "request", "text": f"Paxos.{method} {call}", **of_caller},
                  {"t": t + 10**6, "kind": "deliver", **of_handler},
                  {"t": t + 10**6 + 1000, "thread": 2, "server": to, "kind": "state", "peer": to,
                   "text": f"State {{ me: {to}, ballot: Ballot {{ round: {call} }} }}"},
                  {"t": t + 10**6 + 2000, "kind": "response", "text": "true", **of_handler},
                  {"t": t + 2 * 10**6, "kind": "reply", **of_caller}]
        if call == 100:
            steps.append({"t": t - 10**6, "number": 9999, "text": "start", "rank": 20, "servers": [caller], "sent": None})
        if 100 <= call < 120:
            # The later a step is, the more it matters, except for the last ones.
            rank = 116 - call if call <= 116 else call - 100
            steps.append({"t": t + 10**6, "number": 10000 + call, "text": f"call {call}\n{HOSTILE}", "rank": rank,
                          "servers": [to, caller], "sent": t})
    (folder / "trace.jsonl").write_text("".join(json.dumps(event) + "\n" for event in trace))
    (folder / "story.json").write_text(json.dumps({"steps": steps, "left_out": 779, "end": steps[-1]["t"]}))


def overlaps(browser):
    """Draws the lanes, and returns the number of texts and the pairs of them that overlap."""
    return browser.run("""const boxes = [];
        pen.fillText = (text, left, base) => {
            if (text.length > 1) boxes.push({ text, left, base, right: left + pen.measureText(text).width });
        };
        draw();
        delete pen.fillText;
        return [boxes.length, boxes.flatMap((a, i) => boxes.slice(0, i)
            .filter((b) => Math.abs(a.base - b.base) < 10 && a.left < b.right && b.left < a.right)
            .map((b) => [a.text, b.text]))]""")


def check_story(browser, dslogs, folder):
    """The page opens at the witnesses, dims the rest, and shows only what the run has."""
    make_story(folder)
    browser.open(write_page(dslogs, folder))
    texts = lambda selector: browser.run(f"return [...document.querySelectorAll('{selector}')].map((it) => it.textContent)")
    assert browser.run("return state.selected.call") == 116
    bright = browser.run("return state.shown.filter((one) => !isDimmed(one) && view.from < one.t && one.to < view.to)"
                         ".map((one) => one.call)")
    assert set(range(107, 117)) <= set(bright) and 100 not in bright, bright
    assert browser.run("return messages.filter((one) => !isDimmed(one)).map((one) => one.call)") == list(range(100, 120))
    assert browser.run("return marks.filter((one) => !isDimmed(one)).map((one) => one.text)") == ["start(seq=100)"]
    assert texts("#cause h2") == ["A selection: 21 of 800 steps"]
    assert browser.run("return new Set([...document.querySelectorAll('#cause b')].map((b) => getComputedStyle(b).color)).size") == 1
    assert texts("#cause .witness.now") == [f"10116 call 116\n{HOSTILE}"]
    assert texts("#topics button") == ["Accept", "Prepare", "actions"]
    assert texts("#legend span") == ["request", "reply", "operation", "step of the report"]
    assert browser.run("return servers.size === 7 && stage.scrollHeight <= stage.clientHeight")
    # Call 116 has just changed S0.
    assert texts("#states th") == [f"S{server}" for server in range(7)] + ["me", "ballot.round"]
    assert texts("#states tr:last-child td.changed")[0] == "116"
    assert texts("#states tr:nth-child(2) td:not(.changed)") == list("0123456")
    for key in ["w", "0", "o", "w", "-", "f"]:
        browser.press(key)
        count, pairs = overlaps(browser)
        assert count > 10 and pairs == [], (key, count, pairs)
    assert browser.run("return !byId('dim').checked && !things.some(isDimmed)")
    browser.run("byId('dim').click(); byId('topics').firstChild.click(); showWitnesses(); draw()")
    assert browser.run("return things.some(isDimmed)")
    assert browser.run("return [...new Set(state.shown.map((one) => one.method))]") == ["Paxos.Prepare"]
    assert browser.run("return window.hacked") is None
    assert browser.errors() == []


def check_steps_of_tests(browser, dslogs, folder):
    """The page shows operations, actions and kills, and without states in the trace those of the end."""
    make_bundle(folder, 0)
    (folder / "operations.json").unlink()
    steps = [
        {"kind": "operation", "thread": 3, "name": "client 3", "peer": None, "text": "get(k)"},
        {"kind": "action", "server": 1, "text": "start(7)"},
        {"kind": "result", "thread": 3, "text": "v"},
        {"kind": "result", "server": 1, "text": "index=1"},
        {"kind": "machine_fails", "peer": 1},
        {"kind": "crash", "peer": 1},
        {"kind": "kill", "peer": 1},
    ]
    events = [{"t": t, "thread": 0, "server": None, **step} for t, step in enumerate(steps, 1)]
    (folder / "trace.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))
    browser.open(write_page(dslogs, folder))
    assert browser.run("return clients.get('client 3').operations.map((one) => [one.t, one.to, one.text])") == [[1, 3, "get(k) ⇒ v"]]
    assert browser.run("return servers.get(1).marks.map((one) => [one.t, one.text])") == [[2, "start(7) ⇒ index=1"], [5, "crashes"]]
    assert browser.run("return [...byId('states').querySelector('table').rows[1].cells].map((cell) => cell.textContent)") == ["x"] + ["1"] * 5
    assert browser.errors() == []


def open_run(browser, dslogs, folder, steps, facts, files):
    """Opens a run of two seconds. Each step has its time in milliseconds. Returns a reader of texts."""
    make_bundle(folder, 8000)
    trace = [{"t": t * 10**6, "thread": 0, "server": 1, **step} for t, step in steps]
    (folder / "trace.jsonl").write_text("".join(json.dumps(event) + "\n" for event in trace))
    files["bundle.json"] = json.loads((folder / "bundle.json").read_text()) | facts
    for name, contents in files.items():
        (folder / name).write_text(json.dumps(contents))
    browser.open(write_page(dslogs, folder))
    assert browser.errors() == []
    return lambda selector: browser.run(f"return [...document.querySelectorAll('{selector}')].map((it) => it.textContent)")


def check_no_progress(browser, dslogs, folder):
    """The page opens at the last stretch, and blames no step, even in an older bundle."""
    request = 'Raft.AppendEntries {"term":1,"entries":[{"command":[1,0,0,0,5,0,0,0,0,0,0,0,104,101,108,108,111]}]}'
    steps = [(t, {"kind": kind, "call": t, "to": 2, "text": request}) for t in range(100, 2000, 100) for kind in ("send", "request")]
    replies = ['{"success":false}', '{"success":true}', '{"reject":true}', '{"reject":false}', '{"err":"OK"}', '{"Err":"Stale"}']
    for t, text in zip(range(1100, 1700, 100), replies):
        steps += [(t + 10, {"kind": kind, "call": t, "to": 2, "server": 2, "text": text}) for kind in ("deliver", "response")]
        steps += [(t + 20, {"kind": "reply", "call": t, "to": 2})]
    steps.sort(key=lambda step: step[0])
    facts = {"message": "no agreement\nS2 lacks #7", "explain": "scripts/lab explain x"}
    story = {"end": 2 * 10**9, "stretch": {"since": 10**9, "behind": [2], "situation": ["<img src=x> is cut off"]}}
    files = {"story.json": story, "finding.json": {"kind": "no_progress"}}
    texts = open_run(browser, dslogs, folder, steps, facts, files)
    assert texts("#failure") == ["no agreement"]
    assert texts("#commands dd") == ["five", "scripts/lab explain x"]
    assert "<img src=x> is cut off" in texts("#stretch")[0]
    assert texts("#states th:has(mark)") == ["S2 five-2 behind"]
    assert browser.run("return Math.abs(view.from - 1e9) < 1e8 && view.to > 2e9 && state.cursor === 2e9")
    assert browser.run("return messages.flatMap((one) => one.refusal ?? [])") == ["success=false", "reject=true", 'Err="Stale"']
    assert "probable rejection" in texts("#legend span") and overlaps(browser)[1] == []
    browser.run("select(messages[0])")
    assert 'term=1, entries=[{command="hello"}]' in texts("#details dd"), texts("#details dd")
    files["story.json"] = {"steps": [{"t": 10**8, "number": 1, "text": "a vote", "rank": 0, "sent": 10**8}]}
    texts = open_run(browser, dslogs, folder / "older", steps, facts, files)
    assert texts("#cause div") == ["1 a vote"] and texts("#cause .witness") == []


def check_states(browser, dslogs, folder):
    """A state agrees with its lane, or says how old it is. The run has passed."""
    steps = [
        (1, {"kind": "state", "peer": 1, "text": "term=1 role=Follower"}),
        (1, {"kind": "view_role", "term": 1, "is_leader": False, "vote": 1}),
        (5, {"kind": "view_role", "term": 3, "is_leader": True, "vote": 1}),
        (5, {"kind": "view_entries", "first": 1, "last": 1, "term": 3}),
        (9, {"kind": "state", "peer": 1, "is_mixed": True, "text": "term=4 role=Follower"}),
    ]
    texts = open_run(browser, dslogs, folder, steps, {"verdict": "passed", "time_s": None}, {})
    assert "fails" not in texts("#facts")[0] and browser.run("return view.from <= 0 && byId('to-failure').hidden")
    for t, head in [
        (1, ["follower T1"]),
        (6, ["leader T3", "as read at 0.001 s:"]),
        (9, ["follower T4"]),
        # Without a story, nothing says how long the last reading holds.
        (10, ["follower T4", "as read at 0.009 s:"]),
    ]:
        browser.run(f"moveTo({t}e6)")
        assert texts("#states th:nth-child(3) small") == head, (t, texts("#states small"))
    assert texts("#logs h2") == ["Logs as read at 0.005 s"]


def check_delays(browser, dslogs, folder):
    """A call that faults delay and copy has the times and the lines of its caller, and changes no role."""
    def events_of(thread, *kinds, **fields):
        return [{"kind": kind, "thread": thread, "message": 7, "to": 2, "site": "labrpc/src/call.rs:1"} | fields for kind in kinds]

    def ask(thread, call):
        return events_of(thread, "send", "request", call=call, text='Raft.RequestVote {"term":4}')

    append = {"call": 1, "to": 0, "text": 'Raft.AppendEntries {"term":4}'}
    steps = {
        10: events_of(1, "call", site="raft/src/raft.rs:20"),
        20: [{"kind": "send", **append}, {"kind": "request", **append}],
        300: ask(1, 2),
        301: events_of(2, "deliver", "response", call=2, server=2, text="true")
             + events_of(2, "state", server=2, peer=2, text="vote=1", site="raft/src/raft.rs:30"),
        302: events_of(1, "reply", call=2),
        400: events_of(1, "return", has_reply=True),
        500: ask(3, 3) + events_of(3, "reply", call=3),
        600: events_of(4, "apply", index=1, site="raft/tests/raft/harness/node.rs:40"),
    }
    texts = open_run(browser, dslogs, folder, [(t, one) for t, all in steps.items() for one in all], {}, {})

    def rows(thing):
        browser.run(f"select({thing})")
        return dict(zip(texts("#details dt"), texts("#details dd")))

    call, copy = (rows(f"messages.find((one) => one.call === {number})") for number in (2, 3))
    assert (call["sent"], call["arrives"], call["outcome"]) == ("0.010000 s", "0.301000 s", "answered at 0.400000 s"), call
    assert call["code"] == "sent at raft/src/raft.rs:20\nhandled at raft/src/raft.rs:30" and "sent again" not in call, call
    assert copy["sent"] == "0.010000 s" and copy["outcome"].startswith("nobody waits"), copy
    assert browser.run("return servers.get(1).spans.map((it) => [it.from, it.role])") == [[10e6, "candidate"], [20e6, "leader"]]
    assert "code" not in rows("marks.find((one) => one.text === 'applies #1')")


def check_damaged(browser, dslogs, folder):
    """A page of a damaged bundle says what is missing."""
    trace = folder / "trace.jsonl"
    trace.write_bytes(trace.read_bytes()[:-30])
    (folder / "servers.txt").unlink()
    browser.open(write_page(dslogs, folder))
    missing = browser.run("return byId('missing').textContent")
    assert "servers.txt is missing." in missing and "1 line is not an event" in missing, missing
    trace.unlink()
    browser.open(write_page(dslogs, folder))
    assert "trace.jsonl is missing." in browser.run("return byId('missing').textContent")
    assert browser.errors() == []


def main():
    checks_speed = "--speed" in sys.argv
    dslogs, *bundles = [argument for argument in sys.argv[1:] if argument != "--speed"]
    driver, chromium = shutil.which("chromedriver"), shutil.which("chromium") or shutil.which("google-chrome")
    if not driver or not chromium:
        problem = "the timeline page needs chromium and chromedriver (apt install chromium chromium-driver)"
        if "CI" in os.environ:
            sys.exit(f"browser.py: {problem}")
        print(f"warning: not tested: {problem}", file=sys.stderr)
        return
    browser = Browser(driver, chromium)
    try:
        with tempfile.TemporaryDirectory() as temporary:
            folder = pathlib.Path(temporary)
            for count in [1_000, 10_000, 100_000] if checks_speed else [1_000, 10_000]:
                make_bundle(folder / str(count), count)
                page = write_page(dslogs, folder / str(count))
                if checks_speed:
                    check_speed(browser, page, count)
            check_use(browser, folder / "10000" / "timeline.html")
            make_bundle(folder / "hostile", 1000, HOSTILE)
            check_hostile(browser, write_page(dslogs, folder / "hostile"))
            check_replies(browser, dslogs, folder / "replies")
            check_cuts(browser, dslogs, folder / "cuts")
            check_cause(browser, dslogs, folder / "cause")
            check_story(browser, dslogs, folder / "story")
            check_steps_of_tests(browser, dslogs, folder / "steps")
            check_no_progress(browser, dslogs, folder / "stretch")
            check_states(browser, dslogs, folder / "states")
            check_delays(browser, dslogs, folder / "delays")
            check_damaged(browser, dslogs, folder / "1000")
            stored = sorted(RELEASES.glob("**/trace.jsonl"))
            assert stored, RELEASES
            for number, trace in enumerate(stored):
                browser.open(write_page(dslogs, shutil.copytree(trace.parent, folder / f"stored-{number}")))
                assert browser.run("return things.length && !byId('missing').textContent") and browser.errors() == [], trace
        for bundle in map(pathlib.Path, bundles):
            browser.open(write_page(dslogs, bundle.resolve()))
            time.sleep(0.2)
            browser.screenshot(bundle / "timeline.png")
            assert browser.errors() == [], bundle
    finally:
        browser.close()
    print("the timeline page works")


if __name__ == "__main__":
    main()
