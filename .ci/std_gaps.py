#!/usr/bin/env python3
"""Checks that labstd's documentation lists exactly the stable items of std that it lacks.

This compares the names in rustdoc's pages of both, but no signatures, operators or `Extend`.
"""

import re
import subprocess
import sys
from pathlib import Path

REAL = Path("target/std-gaps/real")
OURS = Path("target/std-gaps/doc/labstd")
MODULES = "sync, thread, time, collections::{hash_map, hash_set}"
SKIPPED_TRAITS = re.compile("!|Freeze|Drop|Structural|Share|UnsafeUnpin|Extend|Bit|Sub<&")


def is_usable(html: str) -> bool:
    return "stab unstable" not in html and "stab deprecated" not in html


def members(page: Path) -> set[str]:
    """Returns the stable functions and traits of a type. Functions behind Deref have no path."""
    text = page.read_text().split('<h2 id="blanket-impl')[0]
    inherent = re.split('<h2 id="(?:deref-methods|trait-impl|synthetic-impl)', text)[0]
    found = set()
    for name, rest in re.findall(r'<section id="method\.(\w+)(.*?)class="docblock"', inherent, re.DOTALL):
        if is_usable(rest):
            found.add(name)
    for header in re.findall('<h3 class="code-header">(.*?)</h3>', text, re.DOTALL):
        plain = re.sub("<[^>]*>", "", header).replace("&lt;", "<").replace("&amp;", "&")
        trait = re.search(r"(!?\w+)(<[^ ]*(, [^ ]*)*)? for ", plain)
        if trait and not SKIPPED_TRAITS.match(trait[0]):
            found.add(trait[1])
    return found


def gaps(page: Path) -> set[str]:
    """Returns what labstd lacks of an item of std."""
    module = page.relative_to(REAL).parent
    kind, name, _ = page.name.split(".")
    text = page.read_text()
    folder = OURS / ("collections" if module.name.startswith("hash_") else module)
    # AtomicU64 and the others are aliases of this unstable type.
    if name == "Atomic":
        ours = [folder / f"struct.Atomic{it}.html" for it in ["U64", "Bool", "Ptr"]]
    elif "main-content" not in text or not is_usable(text.split("top-doc")[0]):
        return set()
    else:
        ours = list(folder.glob(f"*.{name}.html"))
    if ours:
        missing = members(page).difference(*map(members, ours)) if kind == "struct" else set()
        return {f"{name}::{member}" for member in missing}
    if folder.name == "collections" or f'id="reexport.{name}"' in (folder / "index.html").read_text():
        return set()
    return {f"{module.name}::{name}"}


source = f"#[doc(inline)] pub use std::{{{MODULES}}};"
rustdoc = ["rustdoc", "-", "--edition=2024", "--crate-name=real", f"--out-dir={REAL.parent}"]
subprocess.run(rustdoc, input=source, text=True, check=True)
cargo = ["cargo", "doc", "--quiet", "--no-deps", "-p", "labstd", "--features=atomics"]
subprocess.run([*cargo, f"--target-dir={REAL.parent}"], check=True)

found = {gap for page in REAL.rglob("*.*.html") for gap in gaps(page)}
section = Path("kit/labstd/src/lib.rs").read_text().split("# What is missing")[1].split("//! # ")[0]
accepted = set(re.findall(r"`(\w+::\w+)`", section))
for gap in sorted(found - accepted):
    print(f"labstd lacks {gap}: add it, or list it under 'What is missing' in kit/labstd/src/lib.rs")
for gap in sorted(accepted - found):
    print(f"{gap} is no longer missing: remove it from kit/labstd/src/lib.rs")
sys.exit(found != accepted)
