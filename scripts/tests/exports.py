#!/usr/bin/env python3
"""Checks the exports of dslogs with the readers of their formats.

usage: exports.py DSLOGS [BUNDLE]

Without BUNDLE, the script lets a test of raft fail and exports its bundle.

Perfetto's and OpenTelemetry's formats need the Python packages in PACKAGES. If a package is
missing and CI is set, as on GitHub, the script installs them in target/exports-python. Otherwise
it prints how to install them, and checks the other formats.
"""

import importlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

PACKAGES = ["perfetto==0.59.1", "opentelemetry-proto==1.46.2"]
ROOT = pathlib.Path(__file__).resolve().parents[2]


def reader(module):
    """Imports a module of PACKAGES, or returns None."""
    try:
        return importlib.import_module(module)
    except ImportError:
        if "CI" in os.environ:
            restart_with_packages()
        print(f"note: {module} is missing; its format is not checked (pip install {' '.join(PACKAGES)})")
        return None


def restart_with_packages():
    """Installs the packages, and runs this script again with the Python that has them."""
    folder = ROOT / "target/exports-python"
    if pathlib.Path(sys.prefix) == folder:
        sys.exit(f"exports.py: {' and '.join(PACKAGES)} lack a module that this script needs")
    python = folder / "bin/python"
    for command in [[sys.executable, "-m", "venv", folder], [python, "-m", "pip", "install", "--quiet", *PACKAGES]]:
        if subprocess.run(command).returncode:
            sys.exit("exports.py: the packages cannot be installed (Debian needs its package python3-venv)")
    os.execv(python, [python, *sys.argv])


def exported(name):
    return subprocess.run([DSLOGS, BUNDLE, "--export", name], check=True, stdout=subprocess.PIPE).stdout


def check_perfetto(proto):
    if proto:
        trace, data = proto.Trace(), exported("perfetto")
        trace.ParseFromString(data)
        events = [packet.track_event for packet in trace.packet if packet.HasField("track_event")]
        tracks = {packet.track_descriptor.uuid for packet in trace.packet if packet.HasField("track_descriptor")}
        assert events and all(event.track_uuid in tracks for event in events)
        # Fields that the schema does not know would be lost without an error.
        trace.DiscardUnknownFields()
        assert trace.ByteSize() == len(data)
        assert all(event.name for event in events if event.type != event.TYPE_SLICE_END)
        print(f"perfetto: {len(events)} events on {len(tracks)} tracks")


def check_shiviz():
    """The expression is defaultParser of ShiViz's js/shiviz.js, in Python's syntax."""
    # ShiViz takes the first two lines of an uploaded file as expressions, unless they are empty.
    expression, delimiter, text = exported("shiviz").decode().split("\n", 2)
    assert not expression and not delimiter
    found = list(re.finditer(r"(?P<event>.*)\n(?P<host>\S*) (?P<clock>{.*})", text))
    assert found and 2 * len(found) == text.count("\n")
    # ShiViz needs the events of a host in order, without gaps. Whoever gets a message knows all
    # that its sender knew.
    hosts, messages = {}, {}
    for one in found:
        host, clock, event = one["host"], json.loads(one["clock"]), one["event"].split(" ", 1)[1]
        hosts[host] = hosts.get(host, 0) + 1
        assert clock[host] == hosts[host], one[0]
        if sent := re.match(r"(replies to )?call (\d+):", event):
            messages[sent.groups()] = clock
        elif got := re.match(r"gets call (\d+):|call (\d+) ends: answered", event):
            sender = messages.pop((None, got[1]) if got[1] else ("replies to ", got[2]))
            assert all(clock.get(host, 0) >= events for host, events in sender.items()), one[0]
    print(f"shiviz: {len(found)} events on {len(hosts)} hosts")


def check_otlp(proto):
    if proto:
        from google.protobuf import json_format

        # The protocol writes ids in hexadecimal, but protobuf's own JSON reads base64. Both have
        # the same letters, so unknown fields and wrong types are still errors.
        request = json_format.Parse(exported("otlp-json"), proto.ExportTraceServiceRequest())
        spans = request.resource_spans[0].scope_spans[0].spans
        assert spans and all(span.end_time_unix_nano >= span.start_time_unix_nano for span in spans)
        print(f"otlp-json: {len(spans)} spans")


def make_bundle(folder):
    """Runs a test that cannot end within its time limit."""
    limits = {"LAB_BUNDLE": folder, "LAB_LIMIT": "2", "LAB_SEED": "1"}
    command = ["cargo", "test", "--quiet", "-p", "raft", "many_elections_2A"]
    test = subprocess.run(command, cwd=ROOT, env=os.environ | limits, capture_output=True, text=True)
    if not os.listdir(folder):
        sys.exit(f"{test.stderr}exports.py: the test leaves no bundle")
    return folder


PERFETTO = reader("perfetto.protos.perfetto.trace.perfetto_trace_pb2")
OTLP = reader("opentelemetry.proto.collector.trace.v1.trace_service_pb2")
with tempfile.TemporaryDirectory() as temporary:
    DSLOGS, BUNDLE = sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else make_bundle(temporary)
    check_perfetto(PERFETTO)
    check_shiviz()
    check_otlp(OTLP)
