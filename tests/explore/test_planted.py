"""`explore` finds bugs that were planted, from one file that knows of none of them, and shrinks what it finds.

To be quick each search begins at its find. `python -m tests.explore.mutants` searches for all from the first seed on.
"""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest

from swarmsim.ablation import RULES
from swarmsim.explore.search import look

from .mutants import MADE_UP, MUTANTS, NEUTRAL, PUT_BACK, found, planted
from .upstream_bugs import RESERVE, UPSTREAM

FIRST = tomllib.loads(Path(__file__).with_name("first_seeds.toml").read_text(encoding="utf-8"))
NAMES = [*RULES, *MUTANTS]


def test_the_manual_counts_the_bugs_of_the_table() -> None:
    page = (Path(__file__).parents[2] / "docs" / "fuzzing.md").read_text(encoding="utf-8")

    assert sorted(FIRST) == sorted(NAMES)
    for names in (RULES, PUT_BACK, MADE_UP, UPSTREAM, RESERVE):
        counts = [len(names), *(sum(FIRST[name] <= runs for name in names) for runs in (10, 100, 1000, 2000))]
        assert f"| {' | '.join(map(str, counts))} |" in page


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.mostly_slow(keep_every=9)
def test_a_planted_bug_is_found_at_the_seed_that_the_table_names(name: str) -> None:
    with planted(name) as base:
        assert look(base.words, base.file, FIRST[name]).lines


@pytest.mark.parametrize("seed", sorted({FIRST[name] for name in NAMES}))
@pytest.mark.mostly_slow(keep_every=9)
def test_without_the_bug_that_seed_ends_well(seed: int) -> None:
    assert not look(NEUTRAL.words, NEUTRAL.file, seed).lines


@pytest.mark.parametrize(
    "name",
    [
        pytest.param("cut-conflicts-only", id="of a Raft group"),
        pytest.param("restart-delay", id="at an event"),
        pytest.param("subnet-never-freed", id="at the end"),
        pytest.param("draw-among-hosts-to-come", id="a crash"),
        pytest.param("update-refuses-deploy", id="a refusal"),
        pytest.param("own-address-keeps-its-weight", id="an entry that another only waits for"),
    ],
)
@pytest.mark.mostly_slow(keep_every=6)
def test_a_find_is_told_in_a_few_lines(name: str) -> None:
    one = found(name, [FIRST[name]])

    assert one is not None
    assert len(one.small.timeline) <= 3
    assert len(one.small.hosts) <= 5


@pytest.mark.slow
def test_of_two_finds_of_a_cause_the_shorter_is_written() -> None:
    one = found("entry-applied-again-is-blamed", [1178, 1356])

    assert one is not None
    assert (one.find.seed, one.small.seed) == (1178, 1356)
