"""Finds the Markdown pages of the repository and the code blocks in them."""

import dataclasses
import pathlib
import re
import textwrap

ROOT = pathlib.Path(__file__).resolve().parents[2]
BLOCK = re.compile(
    r"^ *```(?P<info>[^\n]*)\n(?P<code>.*?)^ *```$|^<!-- cpp\b(?P<hidden>.*?)-->", re.DOTALL | re.MULTILINE
)


@dataclasses.dataclass(frozen=True)
class Block:
    """A fenced block or a `<!-- cpp -->` comment. `mode` is the text after the language in the fence."""

    language: str
    mode: str
    code: str
    line: int


def manual_pages() -> list[pathlib.Path]:
    return [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def all_pages() -> list[pathlib.Path]:
    nested = [page for folder in ("docs", "apps", "bench", "tests") for page in (ROOT / folder).rglob("*.md")]
    return sorted([*ROOT.glob("*.md"), *nested])


def blocks(page: pathlib.Path) -> list[Block]:
    text = page.read_text(encoding="utf-8")
    found = []
    for match in BLOCK.finditer(text):
        line = text.count("\n", 0, match.start()) + 1
        if match["hidden"] is not None:
            found.append(Block("cpp", "", match["hidden"] + "\n", line))
        else:
            language, _, mode = match["info"].partition(" ")
            found.append(Block(language, mode.strip(), textwrap.dedent(match["code"]), line + 1))
    return found


def prose(page: pathlib.Path) -> str:
    """Returns the page without its code blocks."""
    return BLOCK.sub("", page.read_text(encoding="utf-8"))
