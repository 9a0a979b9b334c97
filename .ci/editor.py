"""Checks what rust-analyzer shows in the labs of a new workspace, with that workspace's settings.

usage: editor.py WORKSPACE
"""

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

# The server offers imports only to an editor that can ask for their edits later, and snippets only
# to one that supports them.
COMPLETION = {"resolveSupport": {"properties": ["additionalTextEdits"]}, "snippetSupport": True}
CAPABILITIES = {
    "experimental": {"serverStatusNotification": True},
    "window": {"workDoneProgress": True},
    "textDocument": {"completion": {"completionItem": COMPLETION}},
}
# With these errors, the protocol asks a client to repeat a request that a change has interrupted.
ASK_AGAIN = {-32801, -32802}

# All names in these modules are checked.
MODULES = [
    "std::sync", "std::sync::atomic", "std::sync::mpsc", "std::thread", "std::time",
    "std::collections", "parking_lot", "crossbeam_channel", "rand", "rand::rngs",
]
OTHER_PATHS = ["std::thread", "std::time", "std::hint::spin_loop", "std::hash::RandomState"]
# std has unrelated items with these names, such as `cmp::Ordering` and `rc::Weak`.
AMBIGUOUS = {"IntoIter", "Iter", "Ordering", "Result", "Weak", "prelude"}
# The server offers an item under only one of its names.
ALIASES = {"FairMutexGuard", "RngCore", "RngExt"}
# The server keeps only 100 fuzzy matches, and a name in lower case may have more. For example,
# `thread` also matches each `PTHREAD_` constant of libc. These functions must get an offer.
COMMON_FUNCTIONS = {"bounded", "channel", "random", "select", "sleep", "spawn", "unbounded"}

# In these arms, the cursor `|` follows a `Vec`.
ARMS = [
    "recv(rx) -> _ => { log.| }",
    "recv(rx) -> _ => { let last = log.| } default => {}",
    "send(tx, 1) -> _ => { log.| }, recv(rx) -> _ => {}",
    "recv(rx) -> _ => {} default(timeout) => { if true { log.| } }",
    "recv(rx) -> message => match message { Ok(_) => log.| }, default => {}",
    "recv(rx) -> _ => log.|,",
]


class Editor:
    """A client of the Language Server Protocol. It never changes a file on disk."""

    def __init__(self, root: Path) -> None:
        self.server = subprocess.Popen(
            ["rust-analyzer"], cwd=root, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        )
        self.has_run_check = False
        self.request(
            "initialize",
            rootUri=root.as_uri(),
            capabilities=CAPABILITIES,
            initializationOptions=read_settings(root),
        )
        self.send(method="initialized", params={})
        status: dict[str, Any] = {}
        while not status.get("quiescent"):
            status = self.receive().get("params") or {}
        if status["health"] != "ok":
            sys.exit(f"error: rust-analyzer cannot load the workspace: {status['message']}")

    def send(self, **message: Any) -> None:
        assert self.server.stdin
        body = json.dumps({"jsonrpc": "2.0", **message}).encode()
        self.server.stdin.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self.server.stdin.flush()

    def receive(self) -> Any:
        assert self.server.stdout
        header = self.server.stdout.readline() or sys.exit("error: rust-analyzer has exited")
        self.server.stdout.readline()
        message = json.loads(self.server.stdout.read(int(header.split(b":")[1])))
        if message.get("method") == "window/workDoneProgress/create":
            self.has_run_check |= "flycheck" in message["params"]["token"]
        return message

    def request(self, method: str, **params: Any) -> Any:
        self.send(id=1, method=method, params=params or None)
        while "method" in (reply := self.receive()):
            pass
        if "error" not in reply:
            return reply["result"]
        if reply["error"]["code"] not in ASK_AGAIN:
            sys.exit(f"error: {method}: {reply['error']['message']}")
        return self.request(method, **params)

    def open(self, file: Path, text: str) -> dict[str, str]:
        """Opens a file with this text, and returns its identifier."""
        document = {"uri": file.as_uri()}
        opened = {**document, "languageId": "rust", "version": 1, "text": text}
        self.send(method="textDocument/didOpen", params={"textDocument": opened})
        return document

    def ask(self, method: str, file: Path, text: str, **params: Any) -> Any:
        """Sends a request about a file while it has this text."""
        document = self.open(file, text)
        result = self.request(f"textDocument/{method}", textDocument=document, **params)
        self.send(method="textDocument/didClose", params={"textDocument": document})
        return result

    def ask_at_cursor(self, method: str, file: Path, body: str) -> Any:
        """Sends a request about the position of `|` in the body of a function."""
        line = f"fn typing(log: Vec<u64>) {{ {body} }}"
        position = {"line": 0, "character": line.index("|")}
        return self.ask(method, file, line.replace("|", ""), position=position)

    def completions(self, file: Path, body: str) -> list[Any]:
        """Returns the completions in the order in which an editor shows them."""
        result = self.ask_at_cursor("completion", file, body) or {"items": []}
        return sorted(result["items"], key=lambda item: item["sortText"])


def read_settings(root: Path) -> dict[str, Any]:
    """Returns the workspace's settings as VS Code sends them: `a.b: 1` becomes `a: {b: 1}`."""
    file = root / ".vscode/settings.json"
    settings: dict[str, Any] = {}
    for key, value in json.loads(file.read_text() if file.exists() else "{}").items():
        _, *groups, name = key.split(".")
        table = settings
        for group in groups:
            table = table.setdefault(group, {})
        table[name] = value
    return settings


def usual_paths(editor: Editor, file: Path) -> dict[str, list[str]]:
    """Returns the paths for each name, such as std's and parking_lot's for `Mutex`."""
    paths = OTHER_PATHS.copy()
    for module in MODULES:
        items = editor.completions(file, f"use {module}::|;")
        if not items:
            sys.exit(f"error: rust-analyzer finds nothing in {module}")
        paths += [f"{module}::{item['filterText']}" for item in items]
    by_name: dict[str, list[str]] = {}
    for path in paths:
        by_name.setdefault(path.rpartition("::")[2], []).append(path)
    return {name: paths for name, paths in by_name.items() if name not in AMBIGUOUS}


def wrong_imports(editor: Editor, file: Path) -> Iterator[str]:
    """The first import for a name must be an item that one of its usual paths means."""

    def definition(path: str) -> Any:
        found = editor.ask_at_cursor("definition", file, f"use {path[:-1]}|{path[-1]};")
        return found or sys.exit(f"error: rust-analyzer finds no definition of {path}")

    # A student usually imports this module by completing one of its functions.
    items = editor.completions(file, "thread::spawn|")
    modules = [it["full_import_path"] for item in items for it in item["data"].get("imports", [])]
    if modules[:1] not in (["std::thread"], ["labstd::thread"]):
        yield f"the imports for thread::spawn are {modules}"
    for name, paths in usual_paths(editor, file).items():
        offers, snippets = [], []
        for item in editor.completions(file, f"{name}|"):
            if item["filterText"].rstrip("!") == name:
                offers += [it["full_import_path"] for it in item.get("data", {}).get("imports", [])]
            elif item["filterText"].endswith(f"::{name}"):
                snippets.append(item["textEdit"]["newText"].partition("(")[0])
        # `sleep` has more than 100 matches, so it needs a snippet. That inserts a full path, since
        # an import could clash with `use labrt::thread::sleep`. In a test, `std` is the real one.
        if name == "sleep" and snippets != ["labstd::thread::sleep"]:
            yield f"the snippets for sleep are {snippets}"
        if not offers and not snippets:
            if name in ALIASES or name.islower() and name not in COMMON_FUNCTIONS:
                print(f"note: {paths[0]} gets no offer, so it is not checked")
            else:
                yield f"no import is offered for {paths[0]}"
        for offer in offers[:1] + snippets:
            if offer not in paths and definition(offer) not in map(definition, paths):
                yield f"the first import or a snippet for {paths[0]} is {offer}"


def missing_completions(editor: Editor, file: Path) -> Iterator[str]:
    for macro in ["select", "select_biased"]:
        for arms in ARMS:
            items = editor.completions(file, f"crossbeam_channel::{macro}! {{ {arms} }}")
            if not any(item.get("filterText") == "len" for item in items):
                yield f"no completion in {macro}! {{ {arms} }}"


def diagnostics(editor: Editor, file: Path, text: str) -> Iterator[str]:
    for item in editor.ask("diagnostic", file, text)["items"]:
        # Errors are 1, and warnings are 2.
        if item["severity"] <= 2 or item["code"] == "unlinked-file":
            yield f"line {item['range']['start']['line'] + 1}: {item['message']}"


def main() -> None:
    root = Path(sys.argv[1]).resolve()
    labs = sorted({tests.parent for tests in root.glob("*/tests")})
    if not labs:
        sys.exit(f"error: {root} has no labs")
    editor = Editor(root)
    problems = []
    for lab in labs:
        sources = sorted(lab.glob("src/**/*.rs"))
        for file in sources:
            for problem in diagnostics(editor, file, file.read_text()):
                problems.append(f"{file.relative_to(root)}: {problem}")
        module = next(it for it in sources if it.parent.name == "src" and it.name != "lib.rs")
        if not any(diagnostics(editor, module, 'pub fn wrong() -> u8 { "" }')):
            problems.append(f"{lab.name}: a type error gets no diagnostic")
        for problem in [*wrong_imports(editor, module), *missing_completions(editor, module)]:
            problems.append(f"{lab.name}: {problem}")
    if editor.has_run_check:
        problems.append("the editor runs `cargo check` before a file is saved")
    # A save must start a check. Otherwise this script could not have noticed an earlier one.
    # The file must be open: the server reads a closed one again, which can cancel the check.
    document = editor.open(module, module.read_text())
    editor.send(method="textDocument/didSave", params={"textDocument": document})
    signal.signal(signal.SIGALRM, lambda *_: sys.exit("error: a save starts no `cargo check`"))
    signal.alarm(120)
    while not editor.has_run_check:
        editor.receive()
    signal.alarm(0)
    editor.request("shutdown")
    editor.send(method="exit")
    editor.server.wait()
    if problems:
        sys.exit("\n".join(f"error: {problem}" for problem in problems))
    print(f"The editor shows the right code in {len(labs)} labs.")


if __name__ == "__main__":
    main()
