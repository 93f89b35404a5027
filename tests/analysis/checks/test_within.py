"""`within` in whole runs: the state from before a command does not satisfy it, and only related entries end it."""

from functools import partial
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import Verdict, related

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
    assert "within 20 s, but it had 2. That was met again only at 7" in verdict.seen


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

    assert [verdict.name for verdict in failed] == ["web restored within 15s"]
    assert "a replica was starting" in failed[0].seen


def test_a_condition_that_was_not_broken_must_hold_at_the_deadline_despite_a_related_entry() -> None:
    """The drain would stop a container at 11 s, but the condition ends before that."""
    timeline = [{"at": "10s", "drain": "node running web.1"}, {"at": "10.1s", "scale": "web", "replicas": 1}]

    assert first_verdict(timeline, running(3, "30s", "drain")).state == "FAIL"


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize("entry", UNRELATED)
def test_an_unrelated_entry_does_not_excuse_a_node_that_goes_down(entry: dict[str, Any]) -> None:
    timeline = [{"at": "10s", "partition": "w4", "for": "60s"}, {"at": "13s", **entry}]
    expect = {"node": "w4", "state": "ready", "within": "2s", "after": "partition"}

    assert first_verdict(timeline, expect, services={"web": WEB, "other": OTHER}).state == "FAIL"


@pytest.mark.slow
@pytest.mark.parametrize("entry", [*UNRELATED, {"crash": "m3", "for": "1s"}])
def test_an_unrelated_entry_does_not_excuse_containers_that_exit(entry: dict[str, Any]) -> None:
    crashing = {**WEB, "x-sim": {"run": "10s", "exit": 1}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", **entry}]

    verdict = first_verdict(
        timeline, running(3, "5s", "create"), services={"web": crashing, "other": OTHER}, duration="40s"
    )

    assert verdict.state == "FAIL" and "but that held only from" in verdict.seen


@pytest.mark.slow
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


def test_an_update_of_only_the_placement_is_related() -> None:
    agent = {"image": "agent:1", "deploy": {"mode": "global"}}
    timeline = [
        {"at": at, "update": "agent", "deploy": {"placement": {"constraints": [f"node.id != {node}"]}}, "name": name}
        for at, node, name in (("10s", "w1", "first"), ("20s", "w2", "second"))
    ]
    expect = {"service": "agent", "running": 0, "nodes": "w1", "within": "5s", "after": "first"}

    assert first_verdict(timeline, expect, services={"agent": agent}).state == "PASS"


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


@pytest.mark.parametrize(("marked", "state"), [(False, "UNKNOWN"), (True, "PASS")])
def test_a_condition_that_was_never_false_is_untested_unless_it_is_marked(marked: bool, state: str) -> None:
    expect = {**running(3, "30s", "crash"), "nothing_happens": marked}

    verdict = first_verdict([{"at": "10s", "crash": "m3"}], expect)

    assert (verdict.state, verdict.is_untested) == (state, not marked)


def test_a_recovery_is_not_reported_as_undisturbed() -> None:
    verdict = first_verdict([{"at": "10s", "kill": "web.1"}], running(3, "30s", "kill"))

    assert verdict.passed
    assert not verdict.undisturbed


@pytest.mark.slow
@pytest.mark.parametrize("at", ["22s", "60s"])
def test_an_unrelated_entry_does_not_restart_the_bound_of_a_convergence_expectation(at: str) -> None:
    timeline = [{"at": "10s", "crash": "node running web.1"}, {"at": at, "label": "m1", "labels": {"a": "b"}}]

    assert first_verdict(timeline, {"convergence": "12s"}).state == "FAIL"
    assert first_verdict(timeline, {"convergence": "30s"}).state == "PASS"


@pytest.mark.slow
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
    expect = {**what, "within": "1s", "after": "10s", "nothing_happens": peer == "w1"}

    verdict = first_verdict(timeline, expect, cluster=cluster, duration="60s")

    assert verdict.state == state


@pytest.mark.slow
@pytest.mark.parametrize("entry", [{"eavesdrop": "nodes"}, {"join_token": "worker"}, {"create_network": "other"}])
@pytest.mark.parametrize("wait", ["1ms", "30ms"])
def test_entry_is_not_related_just_because_a_new_task_is_briefly_pending(entry: dict[str, Any], wait: str) -> None:
    """The update's first new task makes four containers, long after the entry."""
    update = {"update": "web", "image": "web:2", "deploy": {"update_config": {"order": "start-first"}}}
    pending = {"at": "10s", "when": {"service": "web", "pending": 1}, "wait": wait}
    timeline = [{"at": "10s", **update}, pending | entry]

    assert first_verdict(timeline, running(3, "1s", "update")).state == "FAIL"


def test_condition_that_the_fault_causes_immediately_did_not_hold_before() -> None:
    timeline = [{"at": "10s", "crash": "leader"}]

    ready = first_verdict(timeline, {"node": "w1", "state": "ready", "within": "1s", "after": "crash"}, duration="12s")
    lost = first_verdict(timeline, {"leader": "none", "within": "1s", "after": "crash"}, duration="12s")

    assert (ready.undisturbed, lost.undisturbed) == (True, False)
    assert lost.seen == "after 0.0 s, to the end"


@pytest.mark.slow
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


@pytest.mark.slow
@pytest.mark.parametrize(
    "entry",
    [
        {"registry": "nodes", "is": "unreachable", "for": "1s"},
        {"delay": "workers", "by": "1ms", "for": "1s"},
        {"unhealthy": "web", "for": "500ms"},
        {"scale": "web", "replicas": 3},
    ],
)
def test_entry_on_the_same_node_does_not_excuse_a_container_that_exits_on_its_own(entry: dict[str, Any]) -> None:
    services = {"web": {**WEB, "x-sim": {"run": "10s", "exit": 1}}}
    timeline = [{"at": "10s", "create": "web"}, {"at": "18s", **entry}]

    assert first_verdict(timeline, running(3, "5s", "create"), services=services, duration="40s").state == "FAIL"


@pytest.mark.parametrize("limit", ["10s", "20s", "40s"])
def test_a_condition_that_only_a_later_entry_breaks_fails_with_no_limit(limit: str) -> None:
    timeline = [{"at": "10s", "drain": "m1"}, {"at": "28s", "kill": "web.1"}]

    assert first_verdict(timeline, running(3, limit, "drain") | {"nothing_happens": True}).state == "PASS"


def test_a_later_election_does_not_excuse_a_node_that_has_crashed() -> None:
    timeline = [{"at": "10s", "crash": "w1"}, {"at": "11s", "stop_engine": "leader"}]

    assert first_verdict(timeline, {"node": "w1", "state": "ready", "within": "2m", "after": "crash"}).state == "FAIL"


def test_a_registry_fault_that_delays_a_pull_is_related() -> None:
    timeline = [
        {"at": "10s", "registry": "nodes", "is": "unreachable", "for": "40s"},
        {"at": "11s", "update": "web", "image": "web:2", "deploy": {"update_config": {"parallelism": 0}}},
    ]

    assert first_verdict(timeline, {"convergence": "30s"}).state == "PASS"


# ---- the condition must last ----
def exiting(run: str, code: int = 1) -> dict[str, Any]:
    return {"web": {**WEB, "x-sim": {"run": run, "exit": code}}}


@pytest.mark.parametrize("run", ["15s", "5m", "1d"])
def test_a_run_without_duration_lasts_until_containers_with_a_run_time_have_exited(run: str) -> None:
    verdict = first_verdict([], running(3, "30s", "0s"), services=exiting(run))

    assert verdict.state == "FAIL" and " held " in verdict.explanation.headline
    assert "reached_within" not in verdict.seen


def test_the_run_also_waits_for_the_containers_of_a_needed_service() -> None:
    services = {"web": {**WEB, "x-sim": {"needs": "db"}}, "db": {"image": "db:1", "x-sim": {"run": "5m", "exit": 1}}}

    assert first_verdict([], running(3, "30s", "0s"), services=services).state == "FAIL"


@pytest.mark.slow
def test_the_run_does_not_wait_for_the_containers_of_an_unrelated_service() -> None:
    services = {"web": WEB, "backup": {"image": "backup:1", "x-sim": {"run": "1h"}}}

    result = swarmsim.run(swarmsim.Scenario(cluster=CLUSTER, services=services, expect=[running(3, "30s", "0s")]))

    assert (result.state, result.ended_at) == ("PASS", 30_000_001)


@pytest.mark.parametrize("subject", [{"service": "web"}, {"node": "m1"}])
def test_a_duration_that_ends_between_two_crashes_is_unknown(subject: dict[str, Any]) -> None:
    expect = {**subject, "running": 3, "within": "30s", "after": "0s"}

    verdict = first_verdict([], expect, cluster={"managers": 1}, services=exiting("15s"), duration="32s")

    assert verdict.state == "UNKNOWN"


# ---- batches and repetitions ----
@pytest.mark.parametrize(("times", "state"), [(2, "PASS"), (3, "FAIL")])
def test_every_repetition_of_the_anchor_is_judged(times: int, state: str) -> None:
    web = {"image": "web:1", "deploy": {"replicas": 3, "restart_policy": {"max_attempts": 2}}}
    timeline = [{"at": "10s", "kill": "web.1", "every": "30s", "times": times}]

    verdict = first_verdict(timeline, running(3, "15s", "kill"), services={"web": web})

    assert verdict.state == state
    assert f"`kill-{times}`" in verdict.seen


@pytest.mark.parametrize(("after", "state"), [("drain", "FAIL"), ("drain.end", "FAIL"), ("drain-2", "PASS")])
def test_every_batch_of_the_anchor_is_judged_unless_one_is_named(after: str, state: str) -> None:
    timeline = [{"at": "10s", "drain": "workers", "parallel": 1, "every": "60s"}, {"at": "300s", "activate": "workers"}]

    assert first_verdict(timeline, running(3, "20s", after)).state == state


@pytest.mark.slow
@pytest.mark.parametrize(
    ("node", "state"),
    [("crash.target", "PASS"), ("w2", "PASS"), ("w4", "FAIL"), ("w1..w3", "PASS"), ("workers", "FAIL")],
)
def test_an_expectation_about_nodes_follows_the_batches_that_hit_them(node: str, state: str) -> None:
    timeline = [{"at": "10s", "crash": "w1..w3", "for": "30s", "parallel": 1}]

    assert first_verdict(timeline, {"node": node, "state": "down", "within": "17s", "after": "crash"}).state == state


def test_a_run_without_duration_lasts_until_the_deadline_of_the_last_batch() -> None:
    timeline = [{"at": "10s", "kill": "web.1", "every": "5m", "times": 2}]

    assert first_verdict(timeline, running(3, "4m", "kill")).state == "PASS"


# ---- a condition that missed an outage ----
FULL = {"web": {"image": "web:1", "deploy": {"replicas": 4, "resources": {"reservations": {"memory": "6G"}}}}}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("verb", "what"),
    [("partition", {"running": 4}), ("crash", {"tasks": 4, "state": "running"})],
)
@pytest.mark.parametrize("after", ["{}", "{} + 5s"])
def test_a_condition_that_missed_an_outage_is_unknown(verb: str, what: dict[str, Any], after: str) -> None:
    timeline = [{"at": "10s", verb: "w1", "for": "2m"}]
    expect = {"service": "web", **what, "within": "40s", "after": after.format(verb)}

    verdict = first_verdict(timeline, expect, services=FULL)

    assert verdict.state == "UNKNOWN"
    assert "`restored_within`" in verdict.seen
    assert first_verdict(timeline, {**expect, "nothing_happens": True}, services=FULL).state == "PASS"


@pytest.mark.parametrize("between", [[], [{"at": "crash + 10s", "label": "m1", "labels": {"a": "b"}}]])
def test_outage_after_the_deadline_also_makes_the_verdict_unknown(between: list[dict[str, Any]]) -> None:
    timeline = [{"at": "steady + 5s", "crash": "node running web.1", "how": "engine", "for": "5s"}, *between]
    services = {"web": {**WEB, "x-sim": {"start": "60s"}}}

    assert first_verdict(timeline, running(3, "2s", "crash"), services=services).state == "UNKNOWN"


def test_an_outage_of_a_later_entry_leaves_the_expectation_untested() -> None:
    timeline = [{"at": "10s", "crash": "m3"}, {"at": "60s", "kill": "web.1"}]

    assert first_verdict(timeline, running(3, "30s", "crash")).is_untested
    assert first_verdict(timeline, running(3, "30s", "crash") | {"nothing_happens": True}).state == "PASS"


def test_a_condition_that_describes_an_outage_has_not_missed_it() -> None:
    expect = {"leader": "none", "within": "5s", "after": "crash + 5s"}

    assert first_verdict([{"at": "10s", "crash": ["m1", "m2"]}], expect).state == "PASS"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 6))
def test_a_leader_that_is_cut_off_does_not_pass_for_any_leader(seed: int) -> None:
    expect = {"leader": "any", "within": "3s", "after": "partition"}

    assert first_verdict([{"at": "10s", "partition": "leader", "for": "60s"}], expect, seed=seed).state != "PASS"


@pytest.mark.parametrize(("within", "state"), [("3s", "UNKNOWN"), ("30s", "PASS")])
def test_a_leader_that_commits_again_by_the_deadline_was_not_lost(within: str, state: str) -> None:
    expect = {"leader": "any", "within": within, "after": "freeze"}

    assert first_verdict([{"at": "10s", "freeze": "leader", "for": "5s"}], expect).state == state


# ---- messages ----
@pytest.mark.slow
def test_too_many_containers_after_a_partition_point_to_restored_within() -> None:
    timeline = [{"at": "10s", "partition": "node running web.1", "for": "2m"}]

    verdict = first_verdict(timeline, running(3, "40s", "partition"))

    assert verdict.state == "FAIL"
    assert verdict.seen.endswith("use `restored_within`")
    assert first_verdict(timeline, {"service": "web", "restored_within": "40s"}).state == "PASS"


@pytest.mark.parametrize("later", [{"scale": "web", "replicas": 2}, {"activate": "managers"}])
def test_a_failure_reports_the_value_at_the_deadline_and_not_after_a_later_command(later: dict[str, Any]) -> None:
    timeline = [{"at": "10s", "scale": "web", "replicas": 7, "name": "up"}, {"at": "60s", **later}]

    seen = first_verdict(timeline, running(7, "30s", "up"), services=FULL).seen

    assert "within 30 s, but it had 4." in seen
    assert "3 tasks of web need" in seen


# ---- reached_within ----
UPDATE = [{"at": "10s", "update": "web", "image": "web:2"}]


def test_a_state_that_does_not_last_points_to_reached_within() -> None:
    expect = {"service": "web", "update": "updating", "after": "update"}

    assert "use `reached_within`" in first_verdict(UPDATE, {**expect, "within": "5s"}).seen
    assert first_verdict(UPDATE, {**expect, "reached_within": "5s"}).state == "PASS"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("update", "limit", "duration", "state"),
    [
        ("completed", "60s", "2m", "PASS"),
        ("completed", "5s", "2m", "FAIL"),
        ("completed", "50s..60s", "2m", "FAIL"),
        ("paused", "60s", "2m", "FAIL"),
        ("completed", "60s", "12s", "UNKNOWN"),
        ("updating", "60s", "12s", "PASS"),
    ],
)
def test_reached_within_is_decided_by_the_first_time(update: str, limit: str, duration: str, state: str) -> None:
    expect = {"service": "web", "update": update, "reached_within": limit, "after": "update"}

    assert first_verdict(UPDATE, expect, duration=duration).state == state


@pytest.mark.parametrize(("nodes", "state"), [("node running web.1", "PASS"), ("workers", "UNKNOWN")])
def test_reached_within_is_not_satisfied_by_the_state_from_before(nodes: str, state: str) -> None:
    expect = {"service": "web", "running": 3, "reached_within": "30s", "after": "drain"}

    assert first_verdict([{"at": "10s", "drain": nodes}], expect).state == state


@pytest.mark.parametrize(("killed", "is_related"), [("db", True), ("other", False)])
def test_an_entry_is_related_through_a_chain_of_needed_services(killed: str, is_related: bool) -> None:
    services = {
        "web": {"image": "web:1", "x-sim": {"needs": {"api": "fail"}}},
        "api": {"image": "api:1", "x-sim": {"needs": {"db": "fail"}}},
        "db": {"image": "db:1"},
        "other": {"image": "other:1"},
    }
    timeline = [{"at": "20s", "kill": f"{killed}.1"}, {"at": "40s", "kill": "db.1"}]
    history = swarmsim.run(swarmsim.Scenario(cluster=CLUSTER, services=services, timeline=timeline)).history

    found = related.last_related(history, partial(related.to_service, "web"), after=0, change=21_000_000)

    assert (found is not None) is is_related
