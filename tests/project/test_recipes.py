"""The recipes of docs/extending.md work: all of them are applied to a copy of the code, and their tests run there."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PATCHES = sorted((ROOT / "examples/extending").glob("*.patch"))


def apply(patch: Path, folder: Path) -> list[str]:
    """Apply the patch as the page says, and return its new tests. It has little context, so that it lasts longer."""
    subprocess.run(["git", "apply", "--unidiff-zero", str(patch)], check=True, cwd=folder)
    return re.findall(r"^--- /dev/null\n\+\+\+ b/(tests/.+)$", patch.read_text(encoding="utf-8"), re.MULTILINE)


def test_the_page_links_to_every_patch() -> None:
    page = (ROOT / "docs/extending.md").read_text(encoding="utf-8")

    assert re.findall(r"([\w-]+\.patch)\)", page) == [patch.name for patch in PATCHES]


@pytest.mark.slow
def test_every_recipe_works_as_it_stands(tmp_path: Path) -> None:
    for name in ("swarmsim", "tests"):
        shutil.copytree(ROOT / name, tmp_path / name, ignore=shutil.ignore_patterns("__pycache__"))

    tests = [test for patch in PATCHES for test in apply(patch, tmp_path)]
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:xdist", *tests]
    done = subprocess.run(
        command,
        check=False,
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(tmp_path)},
        capture_output=True,
        text=True,
    )

    assert len(tests) >= 7
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-2000:]
