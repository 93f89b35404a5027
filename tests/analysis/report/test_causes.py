"""`swarmsim why` prints the chain of causes for a subject, with times."""

import re
from itertools import takewhile
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.report.causes import explain_causes
from swarmsim.cli import app
from swarmsim.errors import SwarmsimError
from swarmsim.runner.result import Result
from swarmsim.trace.events import FaultStarted, StepSent
from tests.support.rows import rows

SCENARIOS = Path(__file__).parents[3] / "scenarios"


@pytest.fixture(scope="module")
def crash() -> Result:
    return swarmsim.run(SCENARIOS / "worker-crash.yaml", seed=1)


@pytest.mark.parametrize(
    ("subject", "at", "chain"),
    [
        ("w1", 25, ["marks w1 DOWN", "no heartbeat from w1", "w1 goes down (power)", "crash w1"]),
        ("w1", 60, ["marks w1 READY", "w1 restarts", "the fault ends: crash w1", "a fault starts: crash w1"]),
        ("web", 60, ["agent starts web", "marks w1 DOWN", "crash w1"]),
        ("leader", 60, ["m1 is the leader"]),
    ],
)
def test_the_chain_goes_back_to_the_fault(crash: Result, subject: str, at: int, chain: list[str]) -> None:
    text = "\n".join(explain_causes(crash.history, crash.verdicts, subject, at * 1_000_000))

    places = [text.find(part) for part in chain]
    assert -1 not in places, text
    assert places == sorted(places), text


@pytest.mark.parametrize(
    ("name", "subject", "chain"),
    [
        ("worker-crash", "web", ["agent starts web", "marks w1 DOWN", "no heartbeat from w1", "crash w1"]),
        (
            "leader-crash",
            "leader",
            ["becomes leader", "asks for votes", "election timeout", "m1 goes down", "crash m1"],
        ),
        ("partition-leader", "leader", ["becomes leader", "asks for votes", "partition m1"]),
        ("container-killed", "web", ["agent starts web", "is FAILED", "code 137", "kill w1"]),
        ("drain", "web", ["agent starts web", "on w1 exits with code 143", "DRAIN", "drain w1"]),
        ("scale", "web", ["exits with code 143", "to REMOVE", "scale web"]),
        ("situations/leader-demoted", "leader", ["becomes leader", "m1 steps down", "demote m1"]),
        ("situations/failed-update-rolled-back", "web", ["ROLLBACK_STARTED", "is FAILED", "update web"]),
        ("situations/node-removed", "web", ["agent starts web", "to ORPHANED", "remove_node w2"]),
        ("incidents/etcd-13527-stalled-disk", "leader", ["becomes leader", "asks for votes", "disk m1 .stalled"]),
    ],
)
def test_chain_matches_the_story_of_each_shipped_scenario(name: str, subject: str, chain: list[str]) -> None:
    result = swarmsim.run(SCENARIOS / f"{name}.yaml")

    lines = explain_causes(result.history, result.verdicts, subject)

    lines = list(takewhile(lambda line: not line.startswith("in the last outage"), lines))
    assert re.search(".*".join(chain), " ".join(lines)), lines
    assert lines[-1].split()[0] in {f"{r.at / 1e6:.3f}" for r in result.trace.of(FaultStarted, StepSent)}


def test_violated_invariant_is_explained_from_the_event_that_violated_it() -> None:
    result = swarmsim.run(swarmsim.load(SCENARIOS / "ablation" / "restart-delay.yaml").but(checks="invariants"))

    first, *before, last = explain_causes(result.history, result.verdicts, "invariants")

    assert "to RUNNING" in first
    assert "create broken" in before[-1]
    assert last.startswith("violation: broken.1 was restarted")


def test_slot_is_explained_by_its_newest_task(crash: Result) -> None:
    """The old task is written again later, when its dead node comes back."""
    lost = next(t.last.name for t in crash.history.tasks.by_id.values() if t.last.node == "w1" and t.last.error)

    first, *_ = explain_causes(crash.history, crash.verdicts, lost)

    assert "RUNNING" in first


def test_failed_check_is_explained_from_the_event_that_violated_it() -> None:
    result = swarmsim.run(SCENARIOS / "ablation" / "persist-vote.yaml", seed=1)

    text = "\n".join(explain_causes(result.history, result.verdicts, "raft safety"))

    assert "votes for" in text
    assert "the operator runs campaign" in text


def test_subject_that_cannot_be_explained_gets_a_helpful_error(crash: Result) -> None:
    with pytest.raises(SwarmsimError, match="did you mean `web`"):
        explain_causes(crash.history, crash.verdicts, "webb")
    with pytest.raises(SwarmsimError, match="no event violated this check"):
        explain_causes(crash.history, crash.verdicts, "convergence")
    with pytest.raises(SwarmsimError, match=r"nothing has happened to `web\.2` by 0\.0 s"):
        explain_causes(crash.history, crash.verdicts, "web.2", 0)


def test_the_command_prints_the_chain(capsys: pytest.CaptureFixture[str]) -> None:
    assert app.main(["why", str(SCENARIOS / "worker-crash.yaml"), "w1", "--at", "25s"]) == 0

    assert capsys.readouterr().out.startswith("w1 at 25.0 s: the dispatcher marks w1 DOWN")


def test_running_node_that_is_not_active_in_the_swarm_is_explained() -> None:
    """The certificate expired while the node was off. Only `docker info` on the node shows that."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        timeline=[{"at": "1m", "crash": "w1", "for": "100d"}],
        duration="101d",
    )

    result = swarmsim.run(scenario)

    lines = [row for row in rows(result) if "not active in the swarm" in row]
    assert len(lines) == 1
    assert (
        "not active in the swarm: Swarm certificates have expired"
        in explain_causes(result.history, result.verdicts, "w1")[0]
    )


def why_w1(*timeline: dict[str, object], at: int) -> str:
    services = {"web": {"image": "nginx:1.27", "deploy": {"replicas": 5}}}
    cluster = {"managers": 3, "workers": 2}
    result = swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=list(timeline), duration="7m"))
    return " ".join(" ".join(explain_causes(result.history, [], "w1", at * 1_000_000)).split())


FORCED = ({"at": "10s", "crash": ["m2", "m3"]}, {"at": "200s", "init_swarm": "m1", "force_new_cluster": True})


@pytest.mark.parametrize(
    ("at", "cause", "waited"), [(270, "marks w1 UNKNOWN", "70.0 s"), (400, "the session of w1 with m2", "174.0 s")]
)
def test_a_late_worker_is_explained_by_the_dead_managers_that_it_tries(at: int, cause: str, waited: str) -> None:
    text = why_w1(*FORCED, at=at)

    assert cause in text
    assert "w2" not in text
    assert f"w1 had no session for {waited}" in text
    assert "including m2 and m3, which it cannot reach" in text


@pytest.mark.parametrize("verb", ["crash", "partition", "leave"])
def test_dead_managers_are_not_blamed_for_a_worker_that_could_not_connect_anyway(verb: str) -> None:
    assert "had no session" not in why_w1(*FORCED, {"at": "100s", verb: "w1", "name": "away"}, at=270)
