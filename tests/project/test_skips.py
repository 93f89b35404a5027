"""CI fails on a skipped test unless its reason is listed."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TESTS = """\
import pytest

@pytest.mark.skip(reason="needs a teapot")
def test_marked(): ...

def test_called(): pytest.skip("needs a teapot")

def test_listed(): pytest.skip("root may read everything")

@pytest.mark.xfail
def test_expected_to_fail(): assert False
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("ci", "summary"), [("true", "1 failed, 1 skipped, 1 xfailed, 1 error"), ("", "3 skipped, 1 xfailed")]
)
def test_only_ci_fails_on_a_skip_that_is_not_listed(ci: str, summary: str, tmp_path: Path) -> None:
    (tmp_path / "test_some.py").write_text(TESTS, encoding="utf-8")
    environment = {**os.environ, "CI": ci, "PYTHONPATH": str(Path(__file__).parents[2])}
    command = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-p", "no:cacheprovider"]

    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False)

    assert f"= {summary} in " in done.stdout
