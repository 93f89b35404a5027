"""`explore` finds bugs that were planted, from one file that knows of none of them, and shrinks what it finds.

To be quick each search begins at its find. `python -m tests.tools.explore.mutants` searches for all from the first seed
on.
"""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest

import swarmsim
from swarmsim.swarm.ablation import RULES
from swarmsim.tools.explore.search import explore_seed, judge_scenario, scenario_for_seed
from swarmsim.trace.events import ManagerStopped
from .mutants import MADE_UP, MUTANTS, NEUTRAL, PUT_BACK, found, planted
from .upstream_bugs import RESERVE, UPSTREAM

FIRST = tomllib.loads(Path(__file__).with_name("first_seeds.toml").read_text(encoding="utf-8"))
NAMES = [*RULES, *MUTANTS]
#: No seed is known for these. The scenario that one seed draws shows them with another seed, or with other settings.
FIXED = {
    "jobs-outlive-leadership": (379, 2, {"engine_start": "0s"}),
    "unheard-manager-counts-as-reachable": (579, 579, {"engine_start": "0s"}),
    "replaced-session-sleeps-on": (1149, 4, {}),
    "long-delay-hides-a-failure": (216, 1, {"engine_start": "0s"}),
}
#: Nor for these, which fail a test below, in tests/swarm/agent/test_sessions.py and in
#: tests/swarm/manager/raft_node/test_group.py.
TESTED_DIRECTLY = ["demotion-missed-while-joining", "closed-session-registers", "unknown-leader-gets-no-answer"]


def test_the_manual_counts_the_bugs_of_the_table() -> None:
    page = (Path(__file__).parents[3] / "docs" / "fuzzing.md").read_text(encoding="utf-8")

    assert sorted([*FIRST, *FIXED, *TESTED_DIRECTLY]) == sorted(NAMES)
    for names in (RULES, PUT_BACK, MADE_UP, UPSTREAM, RESERVE):
        seeds = [FIRST[name] for name in names if name in FIRST]
        counts = [len(names), *(sum(seed <= runs for seed in seeds) for runs in (10, 100, 1000, 2000))]
        assert f"| {' | '.join(map(str, counts))} |" in page


@pytest.mark.parametrize("name", [name for name in NAMES if name in FIRST])
@pytest.mark.mostly_slow(keep_every=9)
def test_a_planted_bug_is_found_at_the_seed_that_the_table_names(name: str) -> None:
    with planted(name) as base:
        assert explore_seed(base.data, base.file, FIRST[name]).lines


@pytest.mark.parametrize("seed", sorted(set(FIRST.values())))
@pytest.mark.mostly_slow(keep_every=9)
def test_without_the_bug_that_seed_ends_well(seed: int) -> None:
    assert not explore_seed(NEUTRAL.data, NEUTRAL.file, seed).lines


@pytest.mark.parametrize("name", FIXED)
@pytest.mark.slow
def test_a_bug_without_a_known_seed_fails_a_fixed_scenario(name: str) -> None:
    drawn_from, seed, cluster = FIXED[name]

    def fails(base: swarmsim.Scenario) -> bool:
        words = scenario_for_seed(drawn_from, base)
        return bool(
            judge_scenario({**words, "seed": seed, "cluster": {**words["cluster"], **cluster}}, base.file).lines
        )

    with planted(name) as base:
        assert fails(base)
    assert not fails(NEUTRAL)


@pytest.mark.slow
def test_a_node_that_is_demoted_while_it_waits_to_join_ignores_the_failure_of_that_join() -> None:
    """With some seeds it has asked m3, which loses power before it can pass on the leader's answer."""
    timeline = [
        {"at": "2s", "promote": "w1"},
        {"at": "2s", "when": {"event": "MembershipChanged"}, "crash": "m3"},
        {"at": "6s", "demote": "w1"},
    ]
    scenario = swarmsim.Scenario(cluster={"managers": 5, "workers": 1}, timeline=timeline)

    def stops(seed: int) -> bool:
        return any(swarmsim.run(scenario, seed).trace.of(ManagerStopped))

    with planted("demotion-missed-while-joining"):
        seed = next(filter(stops, range(1, 31)))
    assert not stops(seed)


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
