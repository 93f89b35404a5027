"""A baseline records the default data folders of known programs. A change of those defaults is not a change of stack.

`baselines.jsonl` has a line for each release since 0.2.0 that wrote a different baseline for `db.yml`.
"""

from pathlib import Path

import pytest

from tests.support.command import Command

RELEASED = Path(__file__).parent / "testdata" / "released"
BASELINES = (RELEASED / "baselines.jsonl").read_text().splitlines()
STACK = (RELEASED / "db.yml").read_text()


def compared(command: Command, stack: str, baseline: str) -> int:
    Path("db.yml").write_text(stack)
    Path("known.json").write_text(baseline)
    options = "--managers 1 --workers 0 --failure update --seeds 1 --jobs 1"
    return command(f"survive db.yml {options} --baseline known.json").code


@pytest.mark.parametrize("baseline", BASELINES, ids=range(len(BASELINES)))
def test_unchanged_stack_passes_against_the_baseline_of_a_release(baseline: str, command: Command) -> None:
    assert compared(command, STACK, baseline) == 0


def test_renamed_volume_fails_against_the_baseline_of_a_release(command: Command) -> None:
    assert compared(command, STACK.replace("data: {}", "data: {name: other}"), BASELINES[-1]) == 1
