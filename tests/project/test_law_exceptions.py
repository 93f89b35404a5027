"""A law may use only the exceptions that the manual states, and the nightly gate fails if it uses one too often."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support import exceptions

LAW = """\
import pytest
from tests.support import exceptions

exceptions._page = lambda: "`rare`"

@pytest.mark.parametrize("seed", range(40))
def test_law(seed):
    if seed < USES:
        exceptions.count("rare")
"""


def test_an_exception_that_the_manual_does_not_state_is_refused() -> None:
    with pytest.raises(AssertionError):
        exceptions.count("made-up")


@pytest.mark.slow
@pytest.mark.parametrize(("uses", "jobs", "code"), [(2, "0", 0), (3, "2", 1)])
def test_the_gate_fails_above_five_percent(uses: int, jobs: str, code: int, tmp_path: Path) -> None:
    (tmp_path / "test_law.py").write_text(LAW.replace("USES", str(uses)))
    variables = os.environ | {"SWARMSIM_FIRST_CASE": "0", "PYTHONPATH": str(Path(__file__).parents[2])}
    line = [sys.executable, "-m", "pytest", "-p", "tests.conftest", "-n", jobs]

    done = subprocess.run(line, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)

    assert done.returncode == code, done.stdout
    assert f"rare in {uses} of 40 cases" in done.stdout
