#!/usr/bin/env python3
"""Builds the manual and the C++ API reference as a static site with search, and checks its links.

The site has the README, and every page, image and source file that can be reached from it.
"""

import argparse
import json
import os
import re
import shutil
import sys
import tempfile
from collections.abc import Iterator
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from python_tools import install_tools, run_quietly

ROOT = Path(__file__).resolve().parents[1]
INDEX = ROOT / "docs/README.md"
API_PAGE = ROOT / "docs/reference/api.md"
IMAGES = (".png", ".svg")
LANGUAGES = {".cc": "cpp", ".h": "cpp", ".py": "python", ".proto": "protobuf", ".yml": "yaml", ".json": "json"}
FENCE = re.compile(r"^( *```+)(\w*)[^\n]*(\n.*?^\1$)", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"(?<=\]\()(?![a-z]+:)[^)#\s]+")
# Code is matched first, so that what looks like a link in it stays as it is.
CODE_OR_LINK = re.compile(rf"{FENCE.pattern}|`[^`]+`|(?P<link>{LINK.pattern})", FENCE.flags)
# Unlike GitHub, the generator needs a blank line between a paragraph and a list.
PARAGRAPH_BEFORE_LIST = re.compile(r"\n\n(?![-| `#]|\d+\. )(?:(?!- ).+\n)+(?=- )")


def place_of(source: Path) -> Path:
    """The path on the site. A folder without a README, and a source file, get a page."""
    if (source / "README.md").is_file():
        source /= "README.md"
    place = source.relative_to(ROOT)
    return place if source.suffix in (".md", *IMAGES) else place.with_name(f"{place.name}.md")


def markdown_of(source: Path) -> str:
    if source.suffix == ".md":
        api = "\n[Browse the classes and functions](../../api/index.html).\n" if source == API_PAGE else ""
        return PARAGRAPH_BEFORE_LIST.sub(r"\g<0>\n", source.read_text("utf-8")).replace("\n", f"\n{api}", 1)
    heading = f"---\nsearch:\n  exclude: true\n---\n# `{source.relative_to(ROOT)}`\n\n"
    if source.is_dir():
        return heading + "".join(f"- [`{entry.name}`]({source.name}/{entry.name})\n"
                                 for entry in sorted(source.iterdir()) if entry.name != "__pycache__")
    return f"{heading}````{LANGUAGES.get(source.suffix, 'text')}\n{source.read_text('utf-8')}````\n"


def stage(source: Path, pages: Path) -> list[Path]:
    """Writes one file for the generator. Returns those that it links to."""
    place = place_of(source)
    source = ROOT / place if (ROOT / place).is_file() else source
    (pages / place).parent.mkdir(parents=True, exist_ok=True)
    if source.suffix in IMAGES:
        shutil.copy(source, pages / place)
        return []
    targets = []

    def rewrite(match: re.Match[str]) -> str:
        if match[1]:  # without the words that tell the tests how to run the block
            return match[1] + match[2] + match[3]
        if not match["link"] or not (target := (source.parent / match["link"]).resolve()).exists():
            return match[0]
        targets.append(target)
        return os.path.relpath(place_of(target), place.parent)

    (pages / place).write_text(CODE_OR_LINK.sub(rewrite, markdown_of(source)), "utf-8")
    return targets


def navigation() -> list[object]:
    """A section for each heading of the index, with the pages that it is the first to link to."""
    sections: list[object] = [{"Weir": "README.md"}, {"Contents": "docs/README.md"}]
    seen = set()
    for section in INDEX.read_text("utf-8").split("\n## ")[1:]:
        entries = []
        for title, link in re.findall(r"\[([^\]]+)\]\(([^)#]+)\)", section):
            if (place := str(place_of((INDEX.parent / link).resolve()))) not in seen:
                seen.add(place)
                entries.append({" ".join(title.replace("`", "").split()): place})
        sections.append({section.partition("\n")[0]: entries})
    return [*sections, {"Changelog": "CHANGELOG.md"}]


class Page(HTMLParser):
    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors = {""}
        self.links: list[str] = []
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.anchors |= {value for name, value in attrs if name == "id" and value}
        self.links += [value for name, value in attrs if name in ("href", "src") and value]


def broken_links(site: Path) -> Iterator[str]:
    """Checks the pages as they were generated. Doxygen has checked its own."""
    pages = {path: Page(path) for path in site.rglob("*.html")
             if not path.is_relative_to(site / "api") and path.name != "404.html"}
    for path, page in pages.items():
        for link in page.links:
            url = urlsplit(link)
            target = Path(os.path.normpath(path.parent / unquote(url.path))) if url.path else path
            if not url.scheme and (not target.exists() or
                                   (target in pages and unquote(url.fragment) not in pages[target].anchors)):
                yield f"{path.relative_to(site)}: {link}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-o", "--output", type=Path, default=ROOT / "build", metavar="DIR",
                        help="write DIR/site/index.html (default: build)")
    site = parser.parse_args().output.resolve() / "site"
    with tempfile.TemporaryDirectory(prefix="weir-site-") as name:
        folder = Path(name)
        pending, staged = [ROOT / "README.md", ROOT / "CHANGELOG.md"], set()
        for source in pending:
            if source not in staged:
                staged.add(source)
                pending += stage(source, folder / "pages")
        settings = (ROOT / "docs/site.yml").read_text("utf-8")
        (folder / "mkdocs.yml").write_text(f"{settings}docs_dir: pages\nnav: {json.dumps(navigation())}\n", "utf-8")
        run_quietly(install_tools("site") / "zensical", "build", "--config-file", folder / "mkdocs.yml")
        run_quietly("env", "WEIR_DOC_LAYOUT=docs/site_api_layout.xml", ROOT / "scripts/api-docs", folder / "site")
        shutil.rmtree(site, ignore_errors=True)
        shutil.copytree(folder / "site", site)
    if broken := sorted(set(broken_links(site))):
        sys.exit("\n".join([*broken, "build_site: these links lead nowhere; correct them in their Markdown pages"]))
    print(f"build_site: wrote {site}/index.html; to search it, run: python3 -m http.server -b 127.0.0.1 -d {site}")


if __name__ == "__main__":
    main()
