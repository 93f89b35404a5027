"""The search reports exactly the mistakes that the tests miss."""

import os
import subprocess
import sys
from pathlib import Path

SOURCE = """
def admit(votes, needed, is_member, log):
    log.append(votes)
    return votes >= needed and is_member
"""
TESTS = """
from rule import admit

def test_enough_votes_admit():
    assert admit(2, 2, True, [])

def test_digest():
    assert not admit(2, 2, False, [])
"""


def test_a_mistake_survives_unless_a_test_without_a_digest_fails(tmp_path: Path) -> None:
    (tmp_path / "rule.py").write_text(SOURCE)
    (tmp_path / "test_rule.py").write_text(TESTS)
    variables = os.environ | {"PYTHONPATH": str(Path(__file__).parents[2])}

    command = [sys.executable, "-m", "tests.mutation", "rule.py", "--tests", "test_rule.py"]
    output = subprocess.check_output(command, cwd=tmp_path, env=variables, text=True)

    assert output.splitlines()[:3] == [
        "rule.py:3\trule.admit: delete `log.append(votes)`\t1 of 1 tests tried",
        "rule.py:4\trule.admit: drop `and is_member`\t0 of 0 tests tried",
        "rule.py: 1 of 3 found",
    ]
