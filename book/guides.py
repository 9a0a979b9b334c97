"""A preprocessor of mdBook, which makes the guides in docs/ pages of the handbook.

Links in the Markdown files lead to the other files in the repository, so that they work without
mdBook. But mdBook can put pages only below book/src. This program gives each guide such a place,
and adjusts the links. A link to a file that is no page becomes text. A paragraph that ends with a
link to a recording gets the player below it.

.ci/pages sets the address of the repository. Links to other files then lead there, and the text in
a `<!-- published` comment becomes visible.
"""

import base64
import html
import json
import mimetypes
import posixpath
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

CHAPTERS = "book/src"
RECORDINGS = f"{CHAPTERS}/recordings/"
SUMMARY = f"{CHAPTERS}/SUMMARY.md"

# A link or a picture with a relative path: `![text](file#heading)`.
LINK = re.compile(r"(!?)\[([^\[\]]+)\]\(([^():#\s]+)(#[^()\s]*)?\)")

RECORDING_LINK = re.compile(r"\[([^\[\]]+)\]\(([./]*recordings/[^()\s]+)\)\.?\n\n")

PLAYER_FILE = re.compile(r'(src|href)="\.\./\.\./\.\./([^"]+)"')

PUBLISHED_TEXT = re.compile(r"<!-- published\n(.*?)-->\n", re.DOTALL)


def chapters(items: list[Any]) -> Iterator[dict[str, Any]]:
    """Yields the chapters, without separators and titles of parts."""
    for item in items:
        if isinstance(item, dict) and "Chapter" in item:
            yield item["Chapter"]
            yield from chapters(item["Chapter"]["sub_items"])


def join(folder: str, path: str) -> str:
    return posixpath.normpath(posixpath.join(folder, path))


def place(source: str) -> str:
    """Returns the path that a file of the repository has among the pages."""
    return source.removeprefix(CHAPTERS + "/")


def data_address(file: Path) -> str:
    data = base64.b64encode(file.read_bytes()).decode()
    return f"data:{mimetypes.guess_type(file)[0]};charset=utf-8;base64,{data}"


def relink(text: str, source: str, pages: set[str], root: Path, repository: str | None) -> str:
    """Returns the text of the page `source` with links that work among the pages."""

    def replace(link: re.Match[str]) -> str:
        is_picture, words, file, heading = link.groups("")
        target = join(posixpath.dirname(source), file)
        if is_picture:
            return f"![{words}]({data_address(root / target)})"
        to_top = "../" * place(source).count("/")
        if target == SUMMARY:
            return f"[{words}]({to_top}toc.html)"
        if target not in pages and not target.startswith(RECORDINGS) and not file.endswith(".zip"):
            if repository:
                return f"[{words}]({repository}/blob/HEAD/{target}{heading})"
            return f"{words} (`{target}`)"
        return f"[{words}]({to_top}{place(target)}{heading})"

    return LINK.sub(replace, text)


def with_player(link: re.Match[str], root: Path) -> str:
    # The frame contains the recording, because mdBook would not adjust its address in print.html.
    recording = (root / RECORDINGS / posixpath.basename(link[2])).read_text(encoding="utf-8")
    recording = PLAYER_FILE.sub(lambda file: f'{file[1]}="{data_address(root / file[2])}"', recording)
    title, page = (html.escape(text).replace("\n", "&#10;") for text in (link[1], recording))
    return f'{link[0]}<iframe class="recording" title="{title}" srcdoc="{page}"></iframe>\n\n'


def main() -> None:
    # With arguments, mdBook only asks whether this program supports a renderer.
    if len(sys.argv) > 1:
        return
    context, book = json.load(sys.stdin)
    pages = {join(CHAPTERS, page["path"]): page for page in chapters(book["items"])}
    root = Path(context["root"], "..")
    repository = context["config"]["output"]["html"].get("git-repository-url")
    for source, page in pages.items():
        text = PUBLISHED_TEXT.sub(r"\1" if repository else "", page["content"])
        text = text.replace("](REPOSITORY)", f"]({repository})")
        text = relink(text, source, set(pages), root, repository)
        page["content"] = RECORDING_LINK.sub(lambda link: with_player(link, root), text)
        page["path"] = place(source)
    json.dump(book, sys.stdout)


if __name__ == "__main__":
    main()
