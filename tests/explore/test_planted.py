"""`explore` finds bugs that were planted, from one file that knows of none of them, and shrinks what it finds.

To be quick each search begins shortly before its find. docs/performance.md says how many runs it takes from the first
seed on, and what else is found.
"""

from __future__ import annotations

import pytest

import swarmsim
from swarmsim.explore.search import look, smaller
from swarmsim.node.supervisor import Supervisor
from tests.slips import Slip

NEUTRAL = swarmsim.Scenario(
    cluster={"managers": 3, "workers": 2},
    services={"web": {"image": "web:1", "deploy": {"replicas": 4}}, "db": {"image": "db:1"}},
)


@pytest.mark.parametrize(
    ("rule", "first"),
    [
        ("max-attempts", 17),
        ("restart-delay", 7),
        ("dirty-slots", 15),
        ("unknown-grace", 29),
        ("higher-term", 1),
        ("one-vote", 1),
        ("random-timeouts", 1),
        ("one-change", 1),
    ],
)
def test_a_rule_that_is_off_is_found_and_told_in_a_few_lines(rule: str, first: int) -> None:
    seeds = range(first, first + 10)

    seed = _found(NEUTRAL.but(without=[rule]), seeds)

    assert not any(look(NEUTRAL.words, NEUTRAL.file, each).wrong for each in range(first, seed + 1))


def test_a_demoted_manager_that_starts_again_is_found_and_told_in_a_few_lines(monkeypatch: pytest.MonkeyPatch) -> None:
    same = "    if life == self._manager_life:\n        self._awaits_role"
    with monkeypatch.context() as planted:
        Slip(Supervisor, "_manager_ended", same, "    if True:\n        self._awaits_role").plant(planted)
        seed = _found(NEUTRAL, range(13, 23))

    assert not any(look(NEUTRAL.words, NEUTRAL.file, each).wrong for each in range(13, seed + 1))


def _found(base: swarmsim.Scenario, seeds: range) -> int:
    """The first of these seeds that shows that something is wrong; it is then shrunk."""
    find = next(find for seed in seeds if (find := look(base.words, base.file, seed)).wrong)
    small = swarmsim.Scenario.of_words(smaller(base, find), base.file)
    assert len(small.timeline) <= 3
    assert len(small.hosts) <= 5
    return find.seed
