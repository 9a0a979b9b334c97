#!/usr/bin/env python3
"""Compares the CPU time of a command after 100 others, as a click and at the prompt. Needs Linux.

usage: click_cost.py scripts/lab
"""

import json
import os
import pathlib
import subprocess
import sys
import urllib.request

RUNS = 40
SCRIPT = ["servers 5", "timeout S0", "deliver all", "deliver all"]
for i in range(24):
    SCRIPT += ["flow 50ms", f"start S0 v{i}", "tick S0", "deliver all"]


def cpu_ms(process):
    """Returns the user and system time of a process and of its finished children."""
    ticks = pathlib.Path(f"/proc/{process.pid}/stat").read_text().split()[13:17]
    return sum(map(int, ticks)) * 1000 / os.sysconf("SC_CLK_TCK")


def enter(prompt, text):
    print(f"{text}\n# done", file=prompt.stdin, flush=True)
    while (line := next(prompt.stdout)) != "> # done\n":
        assert not line.startswith("FAIL"), line


def compare(prompt, server, url, command):
    click = json.dumps({"play": {"lines": [*SCRIPT, command], "from": len(SCRIPT) + 1}})
    typed = 0
    server_start = cpu_ms(server)
    for _ in range(RUNS):
        start = cpu_ms(prompt)
        enter(prompt, command)
        typed += cpu_ms(prompt) - start
        enter(prompt, "undo")
        with urllib.request.urlopen(url, click.encode()) as response:
            assert not json.load(response)["run"]["has_failed"]
    clicked = cpu_ms(server) - server_start
    print(f"| `{command}` | {typed / RUNS:.0f} | {clicked / RUNS:.0f} | {clicked / typed:.2f} |")


def main():
    play = [sys.argv[1], "play", "raft"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen(play, **pipes) as prompt, subprocess.Popen([*play, "--web"], **pipes) as server:
        try:
            url = server.stdout.readline().split()[-1]
            enter(prompt, "\n".join(SCRIPT))
            for command in ["deliver all", "timeout S1", "flow 100ms"]:
                compare(prompt, server, url, command)
        finally:
            server.terminate()


main()
