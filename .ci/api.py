"""Compares two folders with rustdoc's JSON files, and lists new items and breaking changes.

`.ci/api` writes the folders. Unlike cargo-semver-checks, this script also compares the types
in signatures, and follows an item that has moved to another package of the workspace.

A release *offers* items, and all of them must stay. It also has *lists* that a program may spell
out in full: the fields of a struct, the variants of an enum, the required items of a trait.
These lists must not grow. A `doc(hidden)` item is offered only if the release in a third folder
has it too.
"""

import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

Json = Any

# The compiler implements these traits, but stable Rust cannot name them.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "UnsafeUnpin"}

# These parts of a declaration do not concern a caller.
IGNORED = {"path", "has_body", "is_const", "const", "value"}

# The field that holds the default of each kind of item in a trait.
DEFAULT = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}

# These libraries define types that a lab's harness returns.
HARNESSES = {"tester_mapreduce": "tests of mapreduce"}

NO_ARGUMENTS: Json = {"angle_bracketed": {"args": [], "constraints": []}}


class Item(NamedTuple):
    """An item, and the file in which its ids are valid."""

    crate: Json
    data: Json

    @property
    def kind(self) -> str:
        return str(next(iter(self.data["inner"])))

    @property
    def inner(self) -> Json:
        return self.data["inner"][self.kind]

    def items(self, ids: list[int | None]) -> list["Item"]:
        """Returns the items with these ids. A private field has no id."""
        index = self.crate["index"]
        return [Item(self.crate, index[str(id)]) for id in ids if str(id) in index]

    def has(self, attribute: str) -> bool:
        return any(attribute in json.dumps(one) for one in self.data["attrs"])

    def definition(self, id: int | None = None) -> str:
        """Returns where this item, or the item with this id, is defined."""
        summary = self.crate["paths"].get(str(self.data["id"] if id is None else id))
        return f"{summary['kind']} {'::'.join(summary['path'])}" if summary else ""

    def parameters(self) -> list[Json]:
        return list(self.inner["generics"]["params"]) if self.kind in ("struct", "enum") else []

    def members(self) -> tuple[list["Item"], bool]:
        """Returns the fields or variants, and whether a program may spell out all of them."""
        if self.kind == "enum":
            ids, is_partial = self.inner["variants"], self.inner["has_stripped_variants"]
        elif self.kind not in ("struct", "variant"):
            return [], False
        elif isinstance(self.inner["kind"], str):
            ids, is_partial = [], False
        else:
            (shape,) = self.inner["kind"].values()
            ids = shape if isinstance(shape, list) else shape["fields"]
            is_partial = None in ids if isinstance(shape, list) else shape["has_stripped_fields"]
        members = self.items(ids)
        return members, not (is_partial or len(members) < len(ids) or self.has("non_exhaustive"))


def borrowed_type(bounds: Json) -> Json:
    """Returns `T` for the bounds of `impl Borrow<T>`: such a parameter still accepts a `T`."""
    match bounds:
        case [{"trait_bound": {"trait": {"path": "Borrow", "args": arguments}}}]:
            return arguments["angle_bracketed"]["args"][0]["type"]
    return None


def crate_of(definition: str) -> str:
    return definition.partition(" ")[2].partition("::")[0]


def test_program(file: Path) -> Json:
    """Reads a lab's tests as if they were a library, whose user is their module `mine`."""
    crate = json.loads(file.read_text())
    index = crate["index"]
    # The lab's own library has the same name.
    name = index[str(crate["root"])]["name"] = f"tests of {file.stem}"
    for summary in crate["paths"].values():
        if summary["crate_id"] == 0:
            summary["path"][0] = name
    for id, data in list(index.items()):
        is_private = isinstance(data["visibility"], dict)
        if is_private or ("module" in data["inner"] and data["name"] == "mine"):
            del index[id]
    return crate


class Api:
    """All items of a tree that a program can name, including `doc(hidden)` ones."""

    def __init__(self, folder: str, is_release: bool) -> None:
        crates = [json.loads(file.read_text()) for file in sorted(Path(folder).glob("*.json"))]
        tests = [test_program(file) for file in sorted(Path(folder).glob("tests/*.json"))]
        if not crates or not tests:
            sys.exit(f"error: {folder} lacks the JSON files of rustdoc")
        crates += tests
        own = (Item(crate, data) for crate in crates for data in crate["index"].values())
        self.defined = {item.definition(): item for item in own if item.definition()}
        # What the types of this tree are called in signatures, if not as they are defined.
        self.renamed: dict[str, str] = {}
        # The parameters with defaults that a type has gained, and that old programs leave out.
        self.gained: dict[str, dict[str, Json]] = {}
        # A type does not list the traits that a package above its own implements for it.
        self.implemented: dict[str, list[Item]] = {}
        for trait in (item for item in self.defined.values() if item.kind == "trait"):
            for block in trait.items(trait.inner["implementations"]):
                if target := block.inner["for"].get("resolved_path"):
                    self.implemented.setdefault(block.definition(target["id"]), []).append(block)
        # To a test, a harness's wrapper and its target in a library of `HARNESSES` are one type.
        self.wrappers: dict[str, str] = {}
        for wrapper in (item for item in self.defined.values() if item.kind == "struct"):
            for wrapped in self.wrapped(wrapper.items(wrapper.inner["impls"])):
                if crate_of(wrapped.definition()) in HARNESSES:
                    self.wrappers[wrapped.definition()] = wrapper.definition()
        # The paths of the items with `doc(hidden)`. `walk` and `offers` find them.
        self.hidden: set[str] = set()
        self.public: list[tuple[str, Item]] = []
        for crate in crates:
            root = Item(crate, crate["index"][str(crate["root"])])
            self.public += self.walk(root.data["name"], root)
        # A function may return a type whose module is private, and so free to be renamed.
        named = set()
        for path, item in self.public:
            if path.startswith("tests of ") or crate_of(item.definition()) not in HARNESSES:
                named.add(item.definition())
        # If two types have the same name, the last one counts in signatures.
        for definition, item in sorted(self.defined.items(), key=lambda it: it[0] not in named):
            is_unnamed = not is_release or definition not in named
            program = HARNESSES.get(crate_of(definition), crate_of(definition))
            if is_unnamed and item.kind in ("struct", "enum"):
                name = f"{program}: the type {item.data['name']}"
                self.public.append((name, item))
                if self.is_hidden(definition.partition(" ")[2]):
                    self.hidden.add(name)

    def declarations(self) -> set[tuple[str, str]]:
        return {one for path, item in self.public for one in self.offers(path, item, {})}

    def names(self) -> set[str]:
        return {name for name, _ in self.declarations()}

    def is_hidden(self, name: str) -> bool:
        """Returns whether an item, or one around it, has `doc(hidden)`."""
        parts = name.rpartition(" for ")[2].removesuffix(" in constants").split("::")
        return any("::".join(parts[: end + 1]) in self.hidden for end in range(len(parts)))

    def newly_hidden(self, offered: set[str]) -> set[str]:
        return {name for name in self.names() - offered if self.is_hidden(name)}

    def follow(self, item: Item) -> Item:
        """Returns the type for which an alias is only another name, or else the item."""
        path = item.inner["type"].get("resolved_path") if item.kind == "type_alias" else None
        if not path or item.definition(path["id"]) not in self.defined:
            return item
        arguments = path["args"]["angle_bracketed"]["args"] if path["args"] else []
        if len(arguments) != len(item.inner["generics"]["params"]):
            return item
        return self.follow(self.defined[item.definition(path["id"])])

    def walk(self, path: str, item: Item) -> Iterator[tuple[str, Item]]:
        if item.has("doc(hidden)"):
            self.hidden.add(path)
        yield path, self.follow(item)
        if item.kind != "module":
            return
        for child in item.items(item.inner["items"]):
            if child.kind == "use":
                # A private module has no path. An item of std stays as the import.
                local, *_ = *child.items([child.inner["id"]]), child
                target = self.defined.get(child.definition(child.inner["id"]), local)
                is_glob = child.inner["is_glob"]
                name = path if is_glob else f"{path}::{child.inner['name']}"
                if child.has("doc(hidden)") and not is_glob:
                    self.hidden.add(name)
                yield from self.walk(name, target)
            elif child.data["name"]:
                yield from self.walk(f"{path}::{child.data['name']}", child)

    def types(self) -> dict[str, str]:
        """Returns the definition behind the path of each type and trait."""
        kinds = ("struct", "enum", "trait", "type_alias")
        return {path: item.definition() for path, item in self.public if item.kind in kinds}

    def plain(self, item: Item, value: Json, known: dict[str, Json]) -> Json:
        """Returns a part of a declaration in a form that is equal in both trees.

        `known` has the types for which `Self` and the gained parameters stand.
        """
        if isinstance(value, list):
            return [self.plain(item, one, known) for one in value]
        if not isinstance(value, dict):
            return value
        if value.get("generic") in known:
            return self.plain(item, known[value["generic"]], {})
        if borrowed := borrowed_type(value.get("impl_trait", [])):
            return self.plain(item, borrowed, known)
        if "params" in value:
            named = [p for p in value["params"] if not p["name"].startswith("impl Borrow<")]
            value = {**value, "params": [p for p in named if p["name"] not in known]}
        if "is_c_variadic" in value:
            value = {**value, "inputs": [kind for _name, kind in value["inputs"]]}
        result = {k: self.plain(item, v, known) for k, v in value.items() if k not in IGNORED}
        if "id" in value:
            name = item.definition(value["id"])
            name = self.follow(self.defined[name]).definition() if name in self.defined else name
            name = self.wrappers.get(name, name)
            result["id"] = self.renamed.get(name, name)
            if name in self.gained and result["args"]:
                kept = len(self.defined[name].parameters()) - len(self.gained[name])
                del result["args"]["angle_bracketed"]["args"][kept:]
        if value.get("args") and result["args"] == NO_ARGUMENTS:
            result["args"] = None
        return result

    def wrapped(self, blocks: list[Item]) -> list[Item]:
        """Returns the types whose fields a harness's type has through `Deref`.

        Their methods do not count, because `Deref` does not apply to a path such as `Job::check`.
        """
        for block in blocks:
            is_deref = block.inner["trait"] and block.inner["trait"]["path"] == "Deref"
            if not is_deref or " tests of " not in block.definition(block.crate["root"]):
                continue
            for part in block.items(block.inner["items"]):
                path = part.kind == "assoc_type" and part.inner["type"].get("resolved_path")
                if target := path and self.defined.get(part.definition(path["id"])):
                    return [target]
        return []

    def offers(self, path: str, item: Item, known: dict[str, Json]) -> Iterator[tuple[str, str]]:
        """Yields the name and the declaration of an item and of everything in it."""
        if item.has("doc(hidden)"):
            self.hidden.add(path)
        inner, parts = item.inner, item.members()[0]
        declaration, known = inner, known | self.gained.get(item.definition(), {})
        if item.kind in ("struct", "enum", "trait"):
            declaration = [inner.get(key) for key in ("generics", "bounds", "is_dyn_compatible")]
        elif item.kind in ("module", "macro", "variant"):
            declaration = None
        yield path, json.dumps([item.kind, self.plain(item, declaration, known)])
        if item.kind == "function" and inner["header"]["is_const"]:
            yield f"{path} in constants", ""
        blocks = item.items(inner["impls"] if item.kind in ("struct", "enum") else [])
        for wrapped in self.wrapped(blocks):
            parts += wrapped.members()[0]
        for part in item.items(inner["items"]) if item.kind == "trait" else parts:
            yield from self.offers(f"{path}::{part.data['name']}", part, known)
        for block in blocks + self.implemented.get(item.definition(), []):
            trait, target = block.inner["trait"], block.inner["for"]
            if not trait:
                for part in block.items(block.inner["items"]):
                    name = f"{path}::{part.data['name']}"
                    yield from self.offers(name, part, known | {"Self": target})
            elif not block.inner["blanket_impl"] and not block.inner["is_negative"]:
                name = block.definition(trait["id"]).rpartition("::")[2]
                if name not in UNSTABLE_TRAITS:
                    declaration = self.plain(block, [trait, target], known)
                    yield f"impl {name} for {path}", json.dumps(declaration)

    def lists(self, path: str, item: Item) -> Iterator[tuple[str, set[str]]]:
        """Yields the lists of an item that a program may spell out in full."""
        members, is_closed = item.members()
        if item.kind == "trait":
            parts = item.items(item.inner["items"])
            yield path, {part.data["name"] for part in parts if not part.inner[DEFAULT[part.kind]]}
        elif is_closed:
            yield path, {member.data["name"] for member in members}
        for member in members:
            yield from self.lists(f"{path}::{member.data['name']}", member)


def is_inside(name: str, parents: set[str]) -> bool:
    """Returns whether the item belongs to one of these types or modules, and so needs no line."""
    return name.rpartition("::")[0] in parents or name.partition(" for ")[2] in parents


def additions(old: Api, new: Api, offered: set[str]) -> list[str]:
    added = new.names() - (old.names() - old.newly_hidden(offered)) - new.newly_hidden(offered)
    return sorted(name for name in added if not is_inside(name, added))


def breaks(old: Api, new: Api, offered: set[str]) -> Iterator[str]:
    """Yields a line for each change that breaks a program."""
    types = new.types()
    for path, name in old.types().items():
        # A library's type without a public path can only have moved if it has left its module.
        is_unnamed = ": the type " in path and not path.startswith("tests of ")
        if path in types and not (is_unnamed and name in new.defined):
            old.renamed[name] = types[path]
    for name, successor in old.renamed.items():
        gained = new.defined[successor].parameters()[len(old.defined[name].parameters()) :]
        defaults = {one["name"]: one["kind"].get("type", {}).get("default") for one in gained}
        if defaults and all(defaults.values()):
            new.gained[successor] = defaults
    left_out = old.newly_hidden(offered)
    before = {one for one in old.declarations() if one[0] not in left_out}
    now = new.declarations()
    names = {name for name, _ in now}
    gone = {name for name, _ in before} - names
    for name, _ in before - now:
        if not is_inside(name, gone):
            yield f"{name} is gone" if name in gone else f"{name} has another declaration"
    lists = dict(one for at in new.public for one in new.lists(*at))
    for path, members in (one for at in old.public for one in old.lists(*at)):
        if path.partition(": the type ")[0] in HARNESSES.values():
            continue  # A literal or a pattern needs the type's path, which these tests lack.
        if path in left_out:
            continue
        if path in names and path not in lists:
            yield f"{path} now has private parts, or is non-exhaustive"
        for added in lists.get(path, set()) - members:
            yield f"{path}::{added} is new, and programs that list all parts do not have it"


def main() -> None:
    old, new = Api(sys.argv[1], is_release=True), Api(sys.argv[2], is_release=False)
    offered = Api(sys.argv[3], is_release=True).names()
    # A type counts once, so both sides must name it in the same way.
    for name in additions(old, Api(sys.argv[2], is_release=True), offered):
        print(f"new: {name}")
    found = sorted(set(breaks(old, new, offered)))
    for line in found:
        print(f"error: {line}", file=sys.stderr)
    if found:
        sys.exit("The public API breaks programs. Add and deprecate: see docs/upgrading.md.")
    print(f"All {len(old.public)} public items of the release are still there.")


if __name__ == "__main__":
    main()
