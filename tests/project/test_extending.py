"""The patches of docs/extending.md apply in order, and the tests that they bring pass."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PATCHES = sorted((ROOT / "examples/extending").glob("*.patch"))
NEW_TEST = re.compile(r"^--- /dev/null\n\+\+\+ b/(tests/\S+)$", re.MULTILINE)


@pytest.mark.slow
def test_the_patches_apply_in_order_and_their_tests_pass(tmp_path: Path) -> None:
    for folder in ("swarmsim", "tests", "scenarios", "examples", "docs"):
        shutil.copytree(ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    env = os.environ | {"PYTHONPATH": str(tmp_path)}

    def run(*command: str | Path) -> None:
        done = subprocess.run(command, cwd=tmp_path, env=env, capture_output=True, encoding="utf-8", check=False)
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"

    run("git", "init")  # inside another repository, git would silently skip the patches' files
    for patch in PATCHES:
        run("git", "apply", "--unidiff-zero", patch)
    tests = [test for patch in PATCHES for test in NEW_TEST.findall(patch.read_text(encoding="utf-8"))]

    assert tests
    run(sys.executable, "-m", "pytest", *tests)
