"""CI leaves out only the tests that were measured as slow, and keeps one path through each real part."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support import heavy

ROOT = Path(__file__).parents[2]
TESTS = """\
import subprocess, sys

def test_quick(): ...

def test_with_a_busy_child():
    subprocess.run([sys.executable, "-c", "import time\\nwhile time.process_time() < 0.6: pass"], check=True)
"""
CONFTEST = """\
from pathlib import Path
from tests.support import heavy

heavy.TIMES = Path("times.tsv")
"""


@pytest.mark.parametrize("test", heavy.KEPT_IN_CI)
def test_a_test_that_ci_keeps_exists(test: str) -> None:
    assert heavy.exists(test)


def test_a_renamed_test_does_not_exist() -> None:
    assert not heavy.exists("tests/project/test_heavy.py::test_with_an_old_name[1]")


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux shows the CPU time of running children")
def test_a_test_is_heavy_once_it_and_its_children_were_measured_as_slow(tmp_path: Path) -> None:
    (tmp_path / "test_some.py").write_text(TESTS)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "times.tsv").write_text("9.0\ttest_some.py::test_quick\n")

    def pytest_output(*options: str) -> str:
        line = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-q", *options]
        return subprocess.check_output(line, cwd=tmp_path, env=os.environ | {"PYTHONPATH": str(ROOT)}, text=True)

    pytest_output("--record-times")

    listed = [line for line in pytest_output("--collect-only", "-m", "heavy").splitlines() if "::" in line]
    assert listed == ["test_some.py::test_with_a_busy_child"]
