"""Runs ESLint and TypeScript's checker for scripts/lint.py. Paths are relative to the current directory."""

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from lint_scope import Finding

TYPED_PROJECT = "apps/lib/console"
TSC_DIAGNOSTIC = re.compile(r"^(.+?)\((\d+),\d+\): error (.*)$", re.MULTILINE)


def install_tools(folder: Path) -> Path:
    """Installs the pinned packages into `folder` unless they are there. Returns its node_modules."""
    wanted = Path(__file__).with_name("lint_packages.json")
    installed = folder / wanted.name
    if not installed.exists() or installed.read_text() != wanted.read_text():
        if not shutil.which("npm"):
            sys.exit("lint: npm is needed to install ESLint and TypeScript; run scripts/setup --check")
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        shutil.copy(wanted, folder / "package.json")
        command = ["npm", "install", "--engine-strict", "--no-package-lock", "--ignore-scripts", "--no-audit",
                   "--no-fund"]
        result = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
        if result.returncode != 0:
            sys.exit(f"{result.stdout}{result.stderr}lint: npm install failed in {folder}")
        shutil.copy(wanted, installed)
    return folder / "node_modules"


def run_tool(modules: Path, tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"NODE_PATH": str(modules)}
    return subprocess.run([modules / ".bin" / tool, *arguments], env=environment, capture_output=True, text=True,
                          check=False)


def run_eslint(modules: Path, paths: list[str]) -> Iterator[Finding]:
    result = run_tool(modules, "eslint", "--format=json", *paths)
    if result.returncode not in (0, 1) or not result.stdout:
        sys.exit(f"{result.stdout}{result.stderr}lint: eslint failed")
    for file in json.loads(result.stdout):
        for message in file["messages"]:
            text = f"{message['message']} [{message.get('ruleId') or 'syntax'}]"
            yield Finding(os.path.relpath(file["filePath"]), message.get("line", 1), text)


def run_tsc(modules: Path) -> Iterator[Finding]:
    result = run_tool(modules, "tsc", "--project", TYPED_PROJECT, "--pretty", "false")
    findings = [Finding(path, int(line), text) for path, line, text in TSC_DIAGNOSTIC.findall(result.stdout)]
    if result.returncode != 0 and not findings:
        sys.exit(f"{result.stdout}{result.stderr}lint: tsc failed")
    yield from findings


def lint_javascript(paths: list[str], cache: Path) -> Iterator[Finding]:
    """A change in one module can break the types of another, so the console's front end is checked as a whole."""
    if scripts := [path for path in paths if not path.endswith(".d.ts")]:
        yield from run_eslint(install_tools(cache), scripts)
    if any(path.startswith(f"{TYPED_PROJECT}/") for path in paths):
        yield from run_tsc(install_tools(cache))
