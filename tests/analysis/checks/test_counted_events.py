"""`event` in `expect` counts the events of the trace that have certain values."""

import re
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from ruamel.yaml import YAML

import swarmsim
from swarmsim.analysis.checks.rows import verdict_rows
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.timeline.wording import timeline_rows
from swarmsim.errors import ScenarioError
from swarmsim.scenario.language.editor_schema import json_schema
from swarmsim.tools.suite.mutate import mutate
from swarmsim.trace.events import ContainerExited, TaskAccepted

Keys = dict[str, Any]
ON_WORKERS = {"replicas": 2, "placement": {"constraints": ["node.role == worker"]}}
SWARM: Keys = {
    "cluster": {"managers": 3, "workers": 2},
    "services": {
        "web": {"image": "web:10", "x-sim": {"stop": "60s"}, "deploy": ON_WORKERS},
        "agent": {"image": "agent", "deploy": {"mode": "global"}},
    },
    "timeline": [{"at": "30s", "drain": "w1"}, {"at": "50s", "kill": "web.2"}],
    "duration": "70s",
}
RAFT: Keys = {"cluster": {"managers": 3, "only": "raft"}, "services": {}, "timeline": [], "duration": "5s"}
NOT_KILLED = {"event": "ContainerExited", "code": 137, "count": 0, "from": "drain"}


def run(*expect: Keys, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**SWARM | keys, expect=list(expect)))


COUNTS: list[tuple[Keys, int]] = [
    ({"event": "ContainerExited", "code": 137, "from": "drain", "until": "kill"}, 1),
    ({"event": "ContainerExited", "code": 137, "until": "drain"}, 0),
    ({"event": "ContainerExited", "code": [0, 137], "from": "drain", "service": "web"}, 2),
    ({"event": "ContainerExited", "why": "killed"}, 1),
    ({"event": "ContainerExited", "node": "drain.target"}, 2),
    ({"event": "ContainerStarted", "node": "workers", "until": "drain"}, 4),
    ({"event": "ContainerStarted", "node": ["m1", "m2..m3"]}, 3),
    ({"event": "ContainerStarted", "name": "web", "until": "drain"}, 2),
    ({"event": "ContainerStarted", "name": "agent.w1"}, 1),
    ({"event": "RestartScheduled", "service": "web"}, 2),
    ({"event": "TaskPlaced", "service": "web", "node": "managers"}, 0),
    ({"event": "StepSent", "nodes": "w1"}, 1),
    ({"event": "StepSent", "nodes": "w2"}, 0),
    ({"event": "FaultStarted", "entry": "kill", "kind": "kill"}, 1),
    ({"event": "TaskChanged", "was": "RUNNING", "now": "FAILED", "error": "Non-zero exit"}, 1),
    ({"event": "ImagePulled", "image": "web"}, 2),
    ({"event": "ImagePulled", "image": "web:1"}, 0),
    ({"event": "BecameLeader", "node": "m1", "term": 2}, 1),
    ({"event": "BecameLeader", "node": "m3"}, 0),
    ({"event": "BecameLeader", "from": "steady"}, 0),
    ({"event": "LeadershipGained"}, 1),
    ({"event": "BecameFollower", "leader": "m1"}, 2),
]


@pytest.mark.parametrize(("keys", "count"), COUNTS, ids=str)
def test_only_the_right_count_passes(keys: Keys, count: int) -> None:
    counts = [count, f"{count + 1}..", *([f"..{count - 1}"] if count else [])]

    verdicts = run(*(keys | {"count": each} for each in counts)).as_if_tested().verdicts

    assert [verdict.state for verdict in verdicts[: len(counts)]] == ["PASS", "FAIL", "FAIL"][: len(counts)]


def test_the_default_is_at_least_once() -> None:
    verdicts = run({"event": "ContainerExited"}, {"event": "HostCrashed"}).verdicts

    assert [verdict.state for verdict in verdicts[:2]] == ["PASS", "FAIL"]


@pytest.mark.parametrize(
    ("keys", "hint"),
    [
        ({"event": "BecameLeeder"}, "BecameLeader"),
        ({"event": ["BecameLeader"]}, "unknown event"),
        ({"event": "BecameLeader", "nod": "m1"}, "node"),
        ({"event": "BecameLeader", "service": "web"}, "no field"),
        ({"event": "BecameLeader", "node": "m4"}, "m3"),
        ({"event": "BecameLeader", "node": "followers"}, "can change"),
        ({"event": "BecameLeader", "node": []}, "empty"),
        ({"event": "BecameLeader", "node": None}, "missing"),
        ({"event": "BecameLeader", "term": "2.."}, "integer"),
        ({"event": "BecameLeader", "within": "5s", "after": "drain"}, "from"),
        ({"event": "BecameLeader", "from": "drian"}, "drain"),
        ({"event": "PeerSuspected", "peer": "w3"}, "w2"),
        ({"event": "TaskPlaced", "service": "wbe"}, "web"),
        ({"event": "TaskPlaced", "name": "web.3"}, "2 replicas"),
        ({"event": "TaskPlaced", "name": "web.w1"}, "web.1"),
        ({"event": "TaskPlaced", "name": "agent.1"}, "global"),
        ({"event": "TaskPlaced", "name": "one of web"}, "web.1"),
        ({"event": "TaskPlaced", "task": "web.1"}, "name"),
        ({"event": "TaskChanged", "now": "failed"}, "FAILED"),
        ({"event": "TaskChanged", "action": "remove"}, "REMOVE"),
        ({"event": "TaskChanged", "error": True}, "text"),
        ({"event": "ContainerExited", "why": "kiled"}, "killed"),
        ({"event": "NodeChanged", "labels": "zone=a"}, "remove"),
        ({"event": "FaultStarted", "entry": "kil"}, "kill"),
        ({"event": "FaultStarted", "kind": "heal"}, "never occurs"),
        ({"event": "ReadAnswered"}, "raft"),
    ],
    ids=str,
)
def test_a_count_that_could_never_match_is_refused(keys: Keys, hint: str) -> None:
    with pytest.raises(ScenarioError, match=hint):
        swarmsim.Scenario(**SWARM, expect=[keys | {"count": 0}])


def test_a_slot_that_a_command_can_add_may_be_counted() -> None:
    timeline = [{"at": "10s", "scale": "web", "replicas": 3}]

    assert run({"event": "TaskPlaced", "name": "web.3", "count": 0}, timeline=timeline).verdicts[0].state == "FAIL"


def test_a_host_that_has_joined_again_keeps_its_name() -> None:
    timeline = [{"at": "10s", "leave": "w1"}, {"at": "20s", "join": "w1"}]
    fields = [{"event": "NodeChanged", "node": "w1"}, {"event": "TaskChanged", "name": "agent.w1"}]

    result = run(*(each | {"action": "CREATE", "count": 0, "from": "join"} for each in fields), timeline=timeline)

    assert [verdict.state for verdict in result.verdicts[:2]] == ["FAIL", "FAIL"]


def test_a_service_of_a_stack_has_its_short_name() -> None:
    stack = {"file": "shop.yml", "content": {"services": SWARM["services"]}}
    fields = [{"service": "web"}, {"name": "web"}, {"name": "web.2"}]

    result = run(*({"event": "RestartScheduled", "count": 0, **each} for each in fields), services={}, stack=stack)

    assert [verdict.state for verdict in result.verdicts[:3]] == ["FAIL"] * 3


def test_a_misspelt_service_does_not_pass_beside_a_component() -> None:
    expect = {"event": "TaskPlaced", "service": "wbe", "count": 0}

    assert run(expect, components=[Idle]).verdicts[0].state == "UNKNOWN"


class Idle(swarmsim.components.Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        pass


def test_a_proposed_value_and_an_entry_with_its_repetitions_select_events() -> None:
    timeline = [{"at": "1s", "propose": "m1", "value": "x=10", "name": "write", "times": 2, "every": "1s"}]
    timeline.append({"at": "4s", "propose": "m1", "value": "x=1"})
    applied = {"event": "EntriesApplied", "node": "m2"}
    expect = [applied | {"values": "x=10", "count": 2}, applied | {"values": "x=1", "count": 1}]

    result = run(*expect, {"event": "StepSent", "entry": "write", "count": 2}, **RAFT | {"timeline": timeline})

    assert result.passed


def test_a_count_that_only_the_first_leader_meets_was_not_tested() -> None:
    at_start, elected = run({"event": "BecameLeader"}, {"event": "BecameLeader", "from": "steady"}, **RAFT).verdicts[:2]

    assert (at_start.state, at_start.is_untested, elected.state) == ("UNKNOWN", True, "FAIL")


def test_a_period_that_the_run_does_not_reach_is_unknown() -> None:
    expect = {"event": "HostCrashed", "count": 0, "until": "kill + 1m"}

    keys = {key: value for key, value in SWARM.items() if key != "duration"}

    assert swarmsim.run(swarmsim.Scenario(**keys, expect=[expect], stop_at="60s")).verdicts[0].state == "UNKNOWN"


@pytest.mark.parametrize(("service", "fires"), [("web", True), ("agent", False)])
def test_when_waits_for_an_event_that_names_a_task_of_the_service(service: str, fires: bool) -> None:
    entry = {"name": "next", "when": {"event": "RestartScheduled", "service": service}, "pause": "m3"}

    result = run(timeline=[{"at": "30s", "kill": "web.1"}, entry])

    assert ("next" in result.history.entries.began) == fires


def test_a_fail_and_its_row_point_to_the_event_that_was_one_too_many() -> None:
    result = run(NOT_KILLED | {"count": "..1"})
    kills = [recorded for recorded in result.trace.of(ContainerExited) if recorded.event.code == 137]

    failure, row = find_failures(result)[0], verdict_rows(result)[0]

    assert failure.explanation.surplus == kills[1]
    assert "web.2" in failure.explanation.sentences[0]
    assert (row.ended_at, sorted(gap.since for gap in row.gaps)) == (kills[1].at, [kill.at for kill in kills])


def test_a_pass_of_zero_counts_the_events_with_other_values() -> None:
    assert "3 had other values" in run(NOT_KILLED | {"code": 1}).verdicts[0].sentence


def test_the_timeline_has_each_counted_event_once() -> None:
    result = run({"event": "TaskAccepted"}, {"event": "TaskAccepted", "service": "web"}, NOT_KILLED)
    counted = [recorded.seq for recorded in result.trace.of(TaskAccepted)]

    rows = timeline_rows(result.history, result.verdicts, (), with_details=False)

    assert sorted(note.seq for row in rows for note in row.all_notes if note.seq in counted) == counted


def test_mutants_break_only_a_count_that_can_fail() -> None:
    services = {"web": {"image": "web", "deploy": ON_WORKERS}}
    expect = [NOT_KILLED, {"event": "RestartScheduled"}, {"event": "DiskWiped", "count": 0}]
    result = run(*expect, services=services, timeline=SWARM["timeline"][:1])

    fails_with, untested = mutate(result)

    names = [verdict.name for verdict in result.verdicts[:3]]
    assert result.passed
    assert (set(fails_with), [warning.subject for warning in untested]) == (set(names[:2]), names[2:])


def test_the_schema_for_editors_knows_the_fields_of_each_event() -> None:
    validator = Draft202012Validator(json_schema())
    wrong = [{"event": "Nothing"}, {"event": "BecameLeader", "code": 1}, {"event": "BecameLeader", "at": "5s"}]

    assert validator.is_valid(SWARM | {"expect": [keys | {"count": count} for keys, count in COUNTS]})
    assert not any(validator.is_valid(SWARM | {"expect": [keys]}) for keys in wrong)


@pytest.mark.parametrize(
    ("guess", "count"),
    [
        *((f"Task{word}", 2) for word in ("Created", "Assigned", "Scheduled", "Pending", "Running", "Started")),
        *((f"Task{word}", 1) for word in ("Failed", "Killed", "Restarted", "Stopped")),
        ("TaskRejected", 0),
    ],
)
def test_a_guessed_event_of_a_task_gets_an_expectation_that_counts_each_task_once(guess: str, count: int) -> None:
    keys: Keys = {"timeline": [{"at": "10s", "kill": "web.2"}]}
    with pytest.raises(ScenarioError) as refused:
        run({"event": guess, "task": "web.2", "count": count}, **keys)

    written = YAML(typ="safe").load(re.findall(r"write ({.*})", str(refused.value))[0])

    assert (written["name"], written["count"]) == ("web.2", count)
    assert run(written | {"count": count + 1}, **keys).exit_code == 1
    assert run(written, **keys).exit_code != 1
