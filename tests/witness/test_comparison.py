"""swarmsim and the naive judge give the same answers."""

import ast
from collections import Counter
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.analysis.checks import related
from swarmsim.analysis.checks.expectations import recoveries, restored
from swarmsim.analysis.history import History, View, endings, leaderless
from swarmsim.analysis.history.crash_loops import CrashLoops
from swarmsim.analysis.history.routes import ClientRoutes
from swarmsim.trace.routes import Routes
from tests.support import nightly
from . import judge
from .compare import Answer, answers, disagreements
from .sampler import observe
from .scenarios import scenario
from .variations import varied_scenario

#: tests/smoke/test_witness.py has the seeds before these.
MORE_SEEDS = range(5, 1013)
SAMPLE_SIZE = 4


@cache
def answers_of(seed: int) -> list[Answer]:
    return answers(seed)


#: A later entry begins in the same microsecond as a crash loop that the exits of a needed service keep up.
LOOP_OF_A_NEED = pytest.param(20826026, marks=pytest.mark.nightly)
#: A later fault takes a replica that an earlier drain, which still waits for a leader, would have stopped.
UNANSWERED_DRAIN = pytest.param(20827080, marks=pytest.mark.nightly)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [*nightly.first(SAMPLE_SIZE, MORE_SEEDS), LOOP_OF_A_NEED, UNANSWERED_DRAIN])
def test_both_judges_agree_on_generated_scenarios(seed: int) -> None:
    assert disagreements(seed, answers_of(seed)) == []


@pytest.mark.slow
@pytest.mark.parametrize("count", nightly.first(1, [SAMPLE_SIZE, 48]))
def test_the_generated_scenarios_have_every_state(count: int) -> None:
    states = Counter(
        answer.naive for seed in MORE_SEEDS[:count] for answer in answers_of(seed) if answer.form != "tested"
    )

    assert min(states["PASS"], states["FAIL"], 3 * states["UNKNOWN"]) > 3 * count


@pytest.mark.parametrize(
    "seed",
    [
        *(10075, 10556, 11001, 11703, 11851, 13202, 13331, 14035, 22083, 22181, 23681, 23947, 24023),
        *(30021, 30137, 30565, 31299, 77, 259, 329, 740, 812, 58, 896, 813, 984, 20824240),
    ],
    ids=[
        "a restart goes unnoticed by gossip",
        "two faults disturb all clients at once",
        "a needed service exits by itself after a command",
        "an exit for lack of a need is delayed",
        "a container that will crash does not serve yet",
        "a probe is overdue after a freeze",
        "a replica returns in the last microsecond",
        "the first start ends with finished containers",
        "the batch for a node does not fire",
        "a job's container finishes while another one runs",
        "a second partition brings a node into the main group",
        "a task of a removed job completes",
        "a container starts while its client has an old address",
        "an engine that starts stops a global service's container",
        "a fault begins while a node is away",
        "a crash ends a freeze",
        "containers start only after their service was removed",
        "a crash comes in the microsecond of an earlier entry's write",
        "a container exits by itself during the outage of a later entry",
        "a loss affects all nodes",
        "a second partition moves the main group away from the replicas",
        "a partition affects all nodes",
        "an update is committed after its command has timed out",
        "the entry that hides the answer also names the node",
        "an update rolls back by itself after a rollback found no leader",
        "a run ends before the deadline, and only a later fault has caused an outage",
        "an expected pause accepts the replicas that cannot start",
    ],
)
@pytest.mark.slow
def test_both_judges_agree_on_a_rare_case_of_the_whole_language(seed: int) -> None:
    assert disagreements(seed, answers(seed)) == []


@pytest.mark.parametrize(
    "seed",
    [10026, 987],
    ids=["a node returns without a route", "only the second repetition leaves a replica unreachable"],
)
def test_both_judges_agree_on_a_rare_case_in_which_a_global_service_lacks_a_node(seed: int) -> None:
    results = answers(seed)

    assert disagreements(seed, results) == []
    assert {answer.exception for answer in results if answer.product != answer.naive} == {"missing-node"}


def test_a_needed_service_that_starts_in_the_same_microsecond_causes_no_outage() -> None:
    def simultaneous(seed: int) -> dict[str, Any]:
        keys = scenario(seed)
        keys["services"]["db"]["x-sim"]["start"] = keys["services"]["web"]["x-sim"]["start"]
        return keys

    [recovery] = [answer for answer in answers(927, simultaneous) if answer.question.startswith("web recovery")]

    assert (recovery.product, recovery.naive) == (0, 0)


@pytest.mark.parametrize("seed", [seed for seed in range(300, 400) if "change_address" in str(varied_scenario(seed))])
def test_both_judges_agree_when_a_node_gets_a_new_address(seed: int) -> None:
    assert disagreements(seed, answers(seed, varied_scenario)) == []


def test_a_task_that_goes_to_a_restarting_node_begins_an_outage() -> None:
    def restarting(seed: int) -> dict[str, Any]:
        web = {"image": "web:1", "x-sim": {"start": "10s", "starts_on": ["m1"]}}
        timeline = [
            {"at": "20s", "crash": "w1", "for": "100ms", "name": "e1"},
            {"at": "20200ms", "scale": "web", "replicas": 3, "name": "e2"},
        ]
        cluster = {"managers": 1, "workers": 1}
        return {"seed": seed, "cluster": cluster, "services": {"web": web}, "timeline": timeline, "stop_at": "60s"}

    [recovery] = [answer for answer in answers(1, restarting) if answer.question.startswith("web recovery")]

    assert recovery.product == recovery.naive != 0


@pytest.mark.parametrize("seed", [3311, 3777])
def test_a_task_that_is_shut_down_before_its_container_starts_is_never_available(seed: int) -> None:
    assert list(disagreements(seed, answers(seed, scenario))) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "seed",
    [19, 59, 539, 971, 1407, 1473, 1792, 1884, 1896],
    ids=[
        "a container finishes before it answers",
        "the first announcement of the run is lost",
        "the task of a finished container is shut down before it has answered",
        "all nodes are frozen",
        "a container dies after its task was scaled down",
        "the best client is on another side of a partition",
        "a container exits just as it begins to listen",
        "a task gets its node after the condition has ended",
        "two faults put a node that is cut off into the main group",
    ],
)
def test_both_judges_agree_on_a_rare_case(seed: int) -> None:
    assert disagreements(seed, answers(seed, varied_scenario)) == []


def always_disturbed(history: History, _relation: Any, _since: int, change: int) -> SimpleNamespace:
    return SimpleNamespace(at=change, ended_at=change, is_end=False, action=next(iter(history.entries.actions), None))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("module", "name", "wrong", "known_seed"),
    [
        (related, "last_related", lambda *_: None, 4),
        (related, "last_related", always_disturbed, 1),
        (History, "interruptions", lambda *_: {}, 5),
        (CrashLoops, "of", lambda *_: [], 5),
        (leaderless, "periods_without_leader", lambda *_: [], 3),
        (ClientRoutes, "missing_route", lambda *_: None, 3),
        (Routes, "gossip_obstacle", lambda *_: None, 3),
        (Routes, "_lost_announcement", lambda *_: None, 59),
        (recoveries, "view_of", lambda _: View.AVAILABLE, 23),
        (restored.RestoredWithin, "judge", lambda _, *arguments: restored._judge(*arguments), 25),
        (recoveries, "deadline_of", lambda recovery, e: max(recovery.since, e.from_) + e.restored_within, 7),
        (endings, "MIN_PERIODIC_DELAY", 0, 32),
    ],
    ids=[
        "no entry is related",
        "a condition need not last",
        "outages before steady are missed",
        "there are no crash loops",
        "a leader can always commit",
        "every task has a route",
        "gossip never loses a route",
        "every node hears of every task",
        "reachable_within ignores routes",
        "there are no caveats",
        "after does not set the deadline",
        "a short restart delay is periodic",
    ],
)
def test_comparison_detects_a_planted_bug(
    module: Any, name: str, wrong: Any, known_seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The seed that is known to show the bug is tried first, which only saves time."""
    monkeypatch.setattr(module, name, wrong)

    assert any(disagreements(seed, answers(seed, varied_scenario)) for seed in (known_seed, *range(1, 200)))


@pytest.mark.parametrize(
    ("first", "expect", "stop_at", "verdict"),
    [
        ({"drain": "nodes"}, {"service": "web", "running": 2}, "60s", "FAIL"),
        ({"drain": "w1"}, {"service": "web", "running": 2}, "60s", "PASS"),
        ({"partition": "w1"}, {"node": "w1", "state": "ready"}, "60s", "FAIL"),
        ({"partition": "w1"}, {"node": "w1", "state": "ready"}, "12s", "UNKNOWN"),
    ],
)
def test_the_naive_judge_is_not_satisfied_by_the_state_before_an_entry(
    first: dict[str, str], expect: dict[str, Any], stop_at: str, verdict: str
) -> None:
    spec = {
        "cluster": {"managers": 1, "workers": 1},
        "services": {"web": {"image": "web:1", "deploy": {"replicas": 2}}},
        "timeline": [{"at": "8s", **first, "name": "e1"}, {"at": "9s", "join_token": "worker", "name": "e2"}],
        "stop_at": stop_at,
    }

    assert judge.verdict(expect | {"within": "25s", "after": "e1"}, observe(spec)[1]) == verdict


@pytest.mark.parametrize(
    "name",
    [
        "sampler",
        "samples",
        "witness",
        "promises",
        "counting",
        "triggers",
        "judge",
        "outages",
        "restored",
        "crash_loops",
        "leaderless",
        "links",
        "routes",
    ],
)
def test_the_naive_judge_uses_neither_the_checks_nor_the_trace(name: str) -> None:
    nodes = list(ast.walk(ast.parse(Path(__file__).with_name(f"{name}.py").read_text(encoding="utf-8"))))

    modules = [node.module or "" for node in nodes if isinstance(node, ast.ImportFrom)]
    modules += [node.name for node in nodes if isinstance(node, ast.alias)]
    names = {part for module in modules for part in module.split(".")}
    names |= {node.attr for node in nodes if isinstance(node, ast.Attribute)}
    assert not names & {"analysis", "checks", "history", "trace", "verdicts"}
