"""Installs the Python tools that Debian lacks or has in older versions."""

import os
import subprocess
import sys
from pathlib import Path

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "weir"


def run_quietly(*command: str | Path) -> None:
    """Shows the command's output only if it fails."""
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"{result.stdout}{result.stderr}{Path(sys.argv[0]).stem}: {' '.join(map(str, command))} failed")


def install_tools(name: str) -> Path:
    """Keeps those of scripts/NAME_requirements.txt in a virtual environment. Returns its bin directory."""
    wanted = Path(__file__).with_name(f"{name}_requirements.txt")
    environment = CACHE / f"{name}-tools"
    installed = environment / wanted.name
    if not installed.exists() or installed.read_text() != wanted.read_text():
        run_quietly(sys.executable, "-m", "venv", "--clear", environment)
        run_quietly(environment / "bin/pip", "install", "--no-compile", "--requirement", wanted)
        installed.write_text(wanted.read_text())
    return environment / "bin"
