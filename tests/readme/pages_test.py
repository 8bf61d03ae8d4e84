"""Links, anchors, repository paths and source excerpts in the Markdown pages are valid."""

import re
import unittest

import manual
from manual import ROOT

LINK = re.compile(r"\]\(([^)#\s]*)(?:#([^)]*))?\)")
INLINE_CODE = re.compile(r"`[^`\n]*`")
PATH = re.compile(
    r"(?<![\w/-])(?:\./)?((?:scripts|docs|cmake|tests)/[\w./-]+\w"
    r"|(?:runtime|log|state|operators|apps|bench)/[\w/]+\.(?:h|cc|proto)\b)"
)


def anchors(page):
    headings = re.findall(r"^#+ (.*)", manual.prose(page), re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def links(page):
    for path, anchor in LINK.findall(INLINE_CODE.sub("", manual.prose(page))):
        if "://" not in path:
            yield ((page.parent / path).resolve() if path else page), anchor


def unindented(text):
    return "\n".join(line.strip() for line in text.splitlines())


class Pages(unittest.TestCase):
    maxDiff = None

    def test_links_and_anchors_exist(self):
        broken = [
            f"{page.relative_to(ROOT)}: {target.name}#{anchor}"
            for page in manual.all_pages()
            for target, anchor in links(page)
            if not target.exists() or (anchor and anchor not in anchors(target))
        ]
        self.assertEqual(broken, [])

    def test_every_page_is_in_an_index_that_the_readme_leads_to(self):
        reached, indexes = set(), [ROOT / "docs/README.md"]
        self.assertIn((indexes[0], ""), links(ROOT / "README.md"))
        for index in indexes:
            reached |= {index} | {target for target, _ in links(index)}
            indexes += [page for page in reached if page.name == "README.md" and page.is_relative_to(ROOT / "docs")
                        and page not in indexes]
        self.assertEqual([str(page) for page in (ROOT / "docs").rglob("*.md") if page not in reached], [])

    def test_the_api_index_names_only_public_headers(self):
        libraries = ("runtime", "log", "state", "operators", "apps/lib/*")
        headers = [header for library in libraries for header in ROOT.glob(f"{library}/include/**/*.h")]
        public = {str(header).rpartition("/include/")[2] for header in headers}
        named = set(re.findall(r"`<(weir/[\w/]+\.h)>`", manual.prose(ROOT / "docs/reference/api.md")))
        self.assertTrue(named)
        self.assertEqual(named - public, set())

    def test_named_paths_exist(self):
        missing = [
            f"{page.relative_to(ROOT)}: {name}"
            for page in manual.all_pages()
            for name in PATH.findall(page.read_text(encoding="utf-8"))
            if not any(ROOT.glob(f"{name}*"))
        ]
        self.assertEqual(missing, [])

    def test_excerpts_match_their_files(self):
        for page in manual.manual_pages():
            for block in manual.blocks(page):
                names = block.mode.removeprefix("file=").split(",") if block.mode.startswith("file=") else []
                for name in names:
                    with self.subTest(page=page.name, line=block.line):
                        source = (ROOT / name).read_text(encoding="utf-8")
                        self.assertIn(unindented(block.code), unindented(source))

    def test_no_other_fence_hides_code_from_the_compiler(self):
        for page in manual.manual_pages():
            for block in manual.blocks(page):
                self.assertNotIn(block.language.lower(), ("c++", "cc", "cxx"), f"{page.name}:{block.line}: use cpp")


if __name__ == "__main__":
    unittest.main()
