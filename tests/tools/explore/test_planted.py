"""`explore` finds injected bugs from one scenario that targets none of them, and shrinks the failures.

The minimized scenarios are stored in `found/`, so that a change of the generators does not disturb these tests.
`python -m tests.tools.explore.mutants` searches for them again, from seed 1.
"""

import tomllib
from pathlib import Path

import pytest

import swarmsim
from swarmsim.swarm.ablation import RULES
from swarmsim.tools.explore.search import explore_seed
from swarmsim.trace.events import ManagerStopped
from .mutants import FOUND, INVENTED, MUTANTS, NEUTRAL, REINTRODUCED, fails, find_failure, planted
from .upstream_bugs import RESERVE, UPSTREAM

FIRST_SEEDS = tomllib.loads(Path(__file__).with_name("first_seeds.toml").read_text(encoding="utf-8"))
NAMES = [*RULES, *MUTANTS]
#: Bugs without a known seed. They fail a test in tests/swarm/agent/test_sessions.py or in
#: tests/swarm/manager/raft_node/test_group.py.
TESTED_DIRECTLY = ["closed-session-registers", "unknown-leader-gets-no-answer"]


def test_counts_in_the_manual_match_the_seed_table() -> None:
    page = (Path(__file__).parents[3] / "docs/reference/benchmarks.md").read_text(encoding="utf-8")

    assert sorted([*FIRST_SEEDS, *TESTED_DIRECTLY]) == sorted(NAMES)
    for names in (RULES, REINTRODUCED, INVENTED, [*UPSTREAM, *RESERVE]):
        seeds = [FIRST_SEEDS[name] for name in names if name in FIRST_SEEDS]
        counts = [len(names), *(sum(seed <= runs for seed in seeds) for runs in (10, 100, 1000, 2000))]
        assert f"| {' | '.join(map(str, counts))} |" in page


@pytest.mark.parametrize("name", FIRST_SEEDS)
def test_a_stored_scenario_fails_with_its_bug_and_not_without(name: str) -> None:
    data = swarmsim.load(FOUND / f"{name}.yaml").data
    correct = {key: value for key, value in data.items() if key != "without"} | {"checks": "invariants"}

    with planted(name):
        assert fails(data)
    assert not fails(correct)


@pytest.mark.slow
def test_node_demoted_while_joining_ignores_the_failed_join() -> None:
    """With some seeds the node asks m3, which loses power before it can forward the leader's response."""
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
def test_failure_is_shrunk_to_a_few_entries_and_hosts(name: str) -> None:
    failure = find_failure(name, [FIRST_SEEDS[name]])

    assert failure is not None
    assert len(failure.small.timeline) <= 3
    assert len(failure.small.hosts) <= 5


@pytest.mark.slow
def test_shorter_of_two_failures_with_the_same_cause_is_written() -> None:
    failure = find_failure("entry-applied-again-is-blamed", [1178, 1356])

    assert failure is not None
    assert (failure.find.seed, failure.small.seed) == (1178, 1356)


@pytest.mark.slow
def test_a_scale_up_during_a_scale_down_raises_no_false_alarm() -> None:
    judgement = explore_seed(NEUTRAL.data, NEUTRAL.file, 499).judgement

    assert not judgement.violations
    assert "scale-up-counts-removed-tasks" in judgement.summary


@pytest.mark.slow
def test_an_update_during_a_scale_down_raises_no_false_alarm() -> None:
    judgement = explore_seed(None, "drawn", 810600).judgement

    assert not judgement.violations
    assert "scale-down-keeps-removed-task" in judgement.summary
