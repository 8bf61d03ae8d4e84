#!/usr/bin/env python3
"""Prints the public headers that have changed since the last landed commit, or that include one that has.

    affected_headers.py [--all]      run in the project's root; prints names as they are included
"""
import sys

from compile_groups import headers_of, text_of
from lint_scope import base_commit, git


def main() -> None:
    untracked = git("ls-files", "--others", "--exclude-standard", "*.h").splitlines()
    headers = [path for path in git("ls-files", "*.h").splitlines() + untracked if "/include/weir/" in path]
    deleted = set(git("ls-files", "--deleted").splitlines())
    changed = {*untracked, *git("diff", "--name-only", "--no-renames", base_commit(None), "--", "*.h").splitlines()}
    # By name, because a deleted header is no longer among the files that others include.
    names = [path.rpartition("/include/")[2] for path in changed]
    for header in sorted(set(headers) - deleted):
        texts = map(text_of, {header, *headers_of(header)})
        if "--all" in sys.argv or header in changed or any(name in text for text in texts for name in names):
            print(header.rpartition("/include/")[2])


if __name__ == "__main__":
    main()
