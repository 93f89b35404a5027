"""`explore` finds bugs that were planted, from one file that knows of none of them, and shrinks what it finds.

To be quick each search begins at its find. `python -m tests.explore.mutants` searches for all from the first seed on.
"""

from __future__ import annotations

import pytest

from .mutants import MUTANTS, found


@pytest.mark.parametrize(
    ("name", "first"),
    [
        ("max-attempts", 17),
        ("restart-delay", 3),
        ("dirty-slots", 1),
        ("unknown-grace", 7),
        ("orphaning", 19),
        ("debounce", 3),
        ("higher-term", 2),
        ("one-vote", 2),
        ("random-timeouts", 23),
        ("one-change", 4),
        ("demoted-manager-starts-again", 3),
        ("certificate-awaited-from-a-dead-manager", 547),
        ("network-left-without-tombstones", 9),
    ],
)
def test_a_planted_bug_is_found_and_told_in_a_few_lines(name: str, first: int) -> None:
    one = found(name, range(first, first + 10))

    assert one is not None
    assert len(one.small.timeline) <= 3
    assert len(one.small.hosts) <= 5


def test_of_two_finds_of_a_cause_the_shorter_is_written() -> None:
    one = found("persist-vote", [34, 90])

    assert one is not None
    assert (one.find.seed, one.small.seed) == (34, 90)


@pytest.mark.parametrize("name", MUTANTS)
def test_each_mutant_still_fits_the_code(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for slip in MUTANTS[name]:
        slip.plant(monkeypatch)
