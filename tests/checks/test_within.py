"""`within` in whole runs: the state from before a command does not satisfy it, and only related entries end it."""

from __future__ import annotations

from typing import Any

import pytest

import swarmsim
from swarmsim.checks import Verdict

WEB = {"image": "web:1", "deploy": {"replicas": 3}}
CLUSTER = {"managers": 3, "workers": 4, "nodes": {m: {"availability": "drain"} for m in ("m1", "m2", "m3")}}


def first_verdict(timeline: list[Any], expect: dict[str, Any], **keys: Any) -> Verdict:
    keys = {"cluster": CLUSTER, "services": {"web": WEB}, **keys}
    return swarmsim.run(swarmsim.Scenario(timeline=timeline, expect=[expect], **keys)).verdicts[0]


def running(count: int, within: str, after: str) -> dict[str, Any]:
    return {"service": "web", "running": count, "within": within, "after": after}


@pytest.mark.parametrize("within", ["500ms", "30s"])
def test_the_answer_to_a_drain_does_not_end_the_period(within: str) -> None:
    timeline = [{"at": "10s", "drain": "workers"}, {"at": "100s", "activate": "workers"}]

    assert first_verdict(timeline, running(3, within, "drain")).state == "FAIL"


def test_a_slow_update_is_not_satisfied_by_the_old_containers() -> None:
    update = {"update": "web", "image": "web:2", "x-sim": {"start": "60s"}}

    verdict = first_verdict([{"at": "10s", **update}], running(3, "20s", "update"))

    assert verdict.state == "FAIL"
    assert verdict.seen.startswith("2 at the deadline, 30.0 s; it held until 1")


def test_a_second_update_is_not_satisfied_by_the_status_of_the_first() -> None:
    timeline = [
        {"at": "10s", "update": "web", "image": "web:2"},
        {"at": "80s", "update": "web", "image": "web:3", "deploy": {"update_config": {"delay": "40s"}}, "name": "next"},
    ]
    completed = {"service": "web", "update": "completed", "after": "next"}

    assert first_verdict(timeline, {**completed, "within": "30s"}).state == "FAIL"
    assert first_verdict(timeline, {**completed, "within": "100s..200s"}).state == "PASS"


def test_the_shipped_drain_fails_when_containers_start_slowly() -> None:
    scenario = swarmsim.load("drain").but(services={"web": {"x-sim": {"start": "100s"}}})

    failed = [verdict for verdict in swarmsim.run(scenario).verdicts if not verdict.passed]

    assert [verdict.name for verdict in failed] == ["web running 12 within 15s after drain"]
    assert failed[0].seen.startswith("10 at the deadline")


def test_a_condition_that_was_not_broken_must_hold_at_the_deadline_despite_a_related_entry() -> None:
    """The drain would stop a container at 11 s, but the condition ends before that."""
    timeline = [{"at": "10s", "drain": "node running web.1"}, {"at": "10.1s", "scale": "web", "replicas": 1}]

    assert first_verdict(timeline, running(3, "30s", "drain")).state == "FAIL"


@pytest.mark.parametrize("verb", ["drain", "stop_engine", "crash"])
@pytest.mark.parametrize(("scale_at", "state"), [("40s", "PASS"), ("12s", "FAIL")])
def test_a_condition_that_was_restored_before_a_later_entry_has_passed(verb: str, scale_at: str, state: str) -> None:
    timeline = [{"at": "10s", verb: "node running web.1"}, {"at": scale_at, "scale": "web", "replicas": 1}]

    assert first_verdict(timeline, running(3, "40s", verb)).state == state


def test_a_run_that_ends_before_the_deadline_does_not_pass_on_the_earlier_state() -> None:
    expect = {"node": "w1", "state": "ready", "within": "40s", "after": "partition"}

    assert first_verdict([{"at": "10s", "partition": "w1"}], expect, duration="14s").state == "UNKNOWN"


UNRELATED = [
    {"label": "nodes", "labels": {"a": "b"}},
    {"pause": "m2"},
    {"scale": "other", "replicas": 2},
    {"kill": "other.1"},
    {"join_token": "worker", "rotate": True},
    {"eavesdrop": "nodes", "for": "1s"},
    {"scale": "web", "replicas": 1, "via": "w1", "refused": "not a swarm manager"},
]
OTHER = {"image": "other:1"}


@pytest.mark.parametrize("entry", UNRELATED)
def test_an_unrelated_entry_does_not_excuse_a_node_that_goes_down(entry: dict[str, Any]) -> None:
    timeline = [{"at": "10s", "partition": "w4", "for": "60s"}, {"at": "13s", **entry}]
    expect = {"node": "w4", "state": "ready", "within": "2s", "after": "partition"}

    assert first_verdict(timeline, expect, services={"web": WEB, "other": OTHER}).state == "FAIL"


@pytest.mark.parametrize("entry", [*UNRELATED, {"crash": "m3", "for": "1s"}])
def test_an_unrelated_entry_does_not_excuse_containers_that_exit(entry: dict[str, Any]) -> None:
    crashing = {**WEB, "x-sim": {"run": "10s", "exit": 1}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", **entry}]

    verdict = first_verdict(
        timeline, running(3, "5s", "create"), services={"web": crashing, "other": OTHER}, duration="40s"
    )

    assert (verdict.state, verdict.seen[:16]) == ("FAIL", "only temporarily")


@pytest.mark.parametrize(
    "entry",
    [
        {"scale": "web", "replicas": 1},
        {"update": "web", "image": "web:2"},
        {"remove": "web"},
        {"kill": "web.1"},
        {"crash": "node running web.1"},
        {"drain": "node running web.1"},
        {"partition": "node running web.1"},
        {"partition": "managers", "peers": "workers", "for": "30s"},
    ],
)
def test_a_related_entry_may_end_a_condition_that_was_reached(entry: dict[str, Any]) -> None:
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", **entry, "name": "next"}]

    verdict = first_verdict(timeline, running(3, "30s", "create"), duration="90s")

    assert verdict.state == "PASS"
    assert "`next`" in verdict.seen


def test_an_entry_that_makes_room_for_a_pending_task_is_related() -> None:
    web = {"image": "web:1", "deploy": {"placement": {"constraints": ["node.labels.disk==ssd"]}}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", "label": "w1", "labels": {"disk": "ssd"}}]
    expect = {"service": "web", "pending": 1, "within": "30s", "after": "create"}

    assert first_verdict(timeline, expect, services={"web": web}).state == "PASS"


def test_an_entry_that_stops_a_dependency_is_related() -> None:
    services = {"web": {**WEB, "x-sim": {"needs": "db"}}, "db": {"image": "db:1"}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "20s", "scale": "db", "replicas": 0}]
    expect = {"service": "web", "serving": 3, "within": "30s", "after": "create"}

    verdict = first_verdict(timeline, expect, services=services, duration="60s")

    assert verdict.state == "PASS"
    assert "`scale`" in verdict.seen


@pytest.mark.parametrize(("marked", "undisturbed"), [(False, True), (True, False)])
def test_a_condition_that_was_never_false_is_reported_unless_it_is_marked(marked: bool, undisturbed: bool) -> None:
    expect = {**running(3, "30s", "crash"), "nothing_happens": marked}

    verdict = first_verdict([{"at": "10s", "crash": "m3"}], expect)

    assert (verdict.state, verdict.seen, verdict.undisturbed) == ("PASS", "held throughout, to the end", undisturbed)


def test_a_recovery_is_not_reported_as_undisturbed() -> None:
    verdict = first_verdict([{"at": "10s", "kill": "web.1"}], running(3, "30s", "kill"))

    assert verdict.passed
    assert not verdict.undisturbed


@pytest.mark.parametrize("at", ["22s", "60s"])
def test_an_unrelated_entry_does_not_restart_the_bound_of_a_convergence_expectation(at: str) -> None:
    timeline = [{"at": "10s", "crash": "node running web.1"}, {"at": at, "label": "m1", "labels": {"a": "b"}}]

    assert first_verdict(timeline, {"convergence": "12s"}).state == "FAIL"
    assert first_verdict(timeline, {"convergence": "30s"}).state == "PASS"


@pytest.mark.parametrize(
    ("what", "peer", "state"),
    [
        ({"node": "w1", "state": "ready"}, "w1", "PASS"),
        ({"service": "web", "running": 3}, "w1", "PASS"),
        ({"node": "w1", "state": "ready"}, "w4", "FAIL"),
        ({"service": "web", "running": 3}, "w4", "FAIL"),
    ],
)
def test_a_partition_of_the_only_manager_is_related_to_its_peers(what: dict[str, Any], peer: str, state: str) -> None:
    """With w4 as the peer, w1 is lost because of the first partition, which is older than the period."""
    first = [{"at": "9s", "partition": "w1", "name": "first"}] if peer == "w4" else []
    timeline = [*first, {"at": "12s", "partition": "m1", "peers": peer}]
    cluster = {"managers": 1, "workers": 4, "nodes": {name: {"availability": "drain"} for name in ("m1", "w4")}}

    verdict = first_verdict(timeline, {**what, "within": "1s", "after": "10s"}, cluster=cluster, duration="60s")

    assert verdict.state == state


@pytest.mark.parametrize("entry", [{"eavesdrop": "nodes"}, {"join_token": "worker"}, {"create_network": "other"}])
@pytest.mark.parametrize("wait", ["1ms", "30ms"])
def test_an_entry_is_not_related_because_a_new_task_is_pending_for_a_moment(entry: dict[str, Any], wait: str) -> None:
    """The update's first new task makes four containers, long after the entry."""
    update = {"update": "web", "image": "web:2", "deploy": {"update_config": {"order": "start-first"}}}
    pending = {"at": "10s", "when": {"service": "web", "pending": 1}, "wait": wait}
    timeline = [{"at": "10s", **update}, pending | entry]

    assert first_verdict(timeline, running(3, "1s", "update")).state == "FAIL"


def test_a_condition_that_the_fault_brings_about_at_once_did_not_hold_before() -> None:
    timeline = [{"at": "10s", "crash": "leader"}]

    ready = first_verdict(timeline, {"node": "w1", "state": "ready", "within": "1s", "after": "crash"}, duration="12s")
    lost = first_verdict(timeline, {"leader": "none", "within": "1s", "after": "crash"}, duration="12s")

    assert (ready.undisturbed, lost.undisturbed) == (True, False)
    assert lost.seen == "after 0.0 s, to the end"


@pytest.mark.parametrize(
    "entry",
    [
        {"kill": "other"},
        {"scale": "web", "replicas": 3},
        {"activate": "workers"},
        {"update": "web", "image": "web:1"},
        {"label": "nodes", "labels": {"a": "b"}},
        {"registry": "nodes", "is": "unreachable", "for": "1s"},
        {"label": "nodes", "labels": {"missing": None}},
    ],
)
def test_each_service_must_converge_within_the_bound_after_its_own_last_entry(entry: dict[str, Any]) -> None:
    deploy = {"replicas": 3, "placement": {"constraints": ["node.role==worker"]}}
    services = {"web": {**WEB, "deploy": deploy, "x-sim": {"start": "20s"}}, "other": OTHER}
    timeline = [{"at": "30s", "kill": "web.1", "name": "first"}, {"at": "52s", **entry}]

    verdict = first_verdict(timeline, {"convergence": "10s"}, services=services)

    assert (verdict.state, verdict.seen[:23]) == ("FAIL", "web converged too late,")
    assert "after `first` began" in verdict.seen
    assert first_verdict(timeline, {"convergence": "30s"}, services=services).state == "PASS"


def test_a_first_start_that_is_over_before_any_entry_is_not_timed() -> None:
    services = {"web": {**WEB, "x-sim": {"start": "20s"}}}
    timeline = [{"at": "60s", "label": "w1", "labels": {"a": "b"}}]

    assert first_verdict(timeline, {"convergence": "10s"}, services=services).state == "PASS"


@pytest.mark.parametrize(
    "entry",
    [
        {"registry": "nodes", "is": "unreachable", "for": "1s"},
        {"delay": "workers", "by": "1ms", "for": "1s"},
        {"scale": "web", "replicas": 3},
    ],
)
def test_an_entry_on_its_node_does_not_excuse_a_container_that_exits_by_itself(entry: dict[str, Any]) -> None:
    services = {"web": {**WEB, "x-sim": {"run": "10s", "exit": 1}}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", **entry}]

    assert first_verdict(timeline, running(3, "5s", "create"), services=services, duration="40s").state == "FAIL"


def test_a_failure_at_the_deadline_names_the_entry_that_caused_it() -> None:
    timeline = [{"at": "10s", "drain": "m1"}, {"at": "28s", "kill": "web.1"}]

    assert (
        "it held until 28.0 s, after `kill` began, and again from 3"
        in first_verdict(timeline, running(3, "20s", "drain")).seen
    )


def test_a_registry_fault_that_delays_a_pull_is_related() -> None:
    timeline = [
        {"at": "10s", "registry": "nodes", "is": "unreachable", "for": "40s"},
        {"at": "11s", "update": "web", "image": "web:2", "deploy": {"update_config": {"parallelism": 0}}},
    ]

    assert first_verdict(timeline, {"convergence": "30s"}).state == "PASS"
