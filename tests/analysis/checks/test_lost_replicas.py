"""An outage begins when a replica is lost, whatever the other replicas and containers do (docs/measures.md)."""

from dataclasses import replace
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks.impact import describe_impact
from swarmsim.analysis.report.failures import find_failures
from swarmsim.analysis.report.summary import service_lines
from swarmsim.trace.events import ContainerStarted, NodeRegistered

Data = dict[str, Any]

THREE = {"deploy": {"replicas": 3}}
HOST_PORT = {"ports": [{"target": 9100, "published": 9100, "mode": "host"}]}


def run(web: Data, timeline: list[Data], *expect: Data, seed: int = 1, **keys: Any) -> swarmsim.Result:
    cluster = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
    services = {"web": {"image": "web:1", **web}}
    expectations = [{"service": "web", **each} for each in expect]
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, expect=expectations, **keys)
    return swarmsim.run(scenario, seed, gossip=False)


def states(result: swarmsim.Result) -> list[str]:
    return [str(verdict.state) for verdict in result.verdicts[: len(result.scenario.expect)]]


def global_service(**restart_policy: Any) -> Data:
    return HOST_PORT | {"deploy": {"mode": "global", "restart_policy": restart_policy}}


def strict_text(result: swarmsim.Result) -> str:
    return next((verdict.seen for verdict in replace(result, strict=True).verdicts if verdict.name == "strict"), "")


def harms(result: swarmsim.Result) -> list[str]:
    return [problem.kind for verdict in result.verdicts if verdict.name == "harm" for problem in verdict.violations]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 5))
@pytest.mark.parametrize("fault", [{"crash": "one of workers"}, {"partition": "one of workers", "for": "60s"}])
def test_a_fault_that_waits_for_the_last_replica_causes_an_outage(fault: Data, seed: int) -> None:
    timeline = [{"when": {"service": "web", "running": 3}, **fault}]

    result = run(THREE, timeline, {"restored_within": "10s"}, {"restored_within": "40s"}, seed=seed)

    assert states(result) == ["FAIL", "PASS"]


def test_a_fault_that_waits_for_a_scale_up_causes_an_outage() -> None:
    scale = {"at": "steady + 5s", "scale": "web", "replicas": 3}
    crash = {"when": {"service": "web", "running": 3}, "crash": "node running web.1"}

    result = run({"deploy": {"replicas": 2}}, [scale, crash], {"restored_within": "10s"}, {"restored_within": "40s"})

    assert states(result) == ["FAIL", "PASS"]


@pytest.mark.parametrize("verb", ["crash", "partition"])
@pytest.mark.parametrize("victim", [0, 2], ids=["another replica", "the one that starts"])
def test_a_start_in_the_same_microsecond_does_not_hide_a_loss(verb: str, victim: int) -> None:
    starts = list(run(THREE, []).trace.of(ContainerStarted))

    result = run(THREE, [{"at": f"{starts[2].at}us", verb: starts[victim].event.node}], {"restored_within": "10s"})

    assert states(result) == ["FAIL"]
    assert result.history.downtime["web"].outages[0].since == starts[2].at


@pytest.mark.slow
@pytest.mark.parametrize("web", [THREE, global_service()], ids=["replicated", "global"])
def test_a_container_that_the_managers_have_given_up_does_not_stand_in_for_another_replica(web: Data) -> None:
    abandon = {"at": "10s", "partition": "w1", "port": 2377, "for": "2m"}
    reboot = {"at": "60s", "crash": "w2", "for": "5s"}

    result = run(web, [abandon, reboot], {"restored_within": "4s"}, {"restored_within": "40s"})

    assert states(result) == ["FAIL", "PASS"]
    assert result.history.downtime["web"].outages[0].since == 60_000_000


@pytest.mark.slow
@pytest.mark.parametrize(
    ("policy", "fault"),
    [
        ({"condition": "on-failure"}, {"exit": ["web.w1", "web.w2"]}),
        ({"max_attempts": 1}, {"kill": "web.w1", "times": 2, "every": "30s"}),
        ({"condition": "none"}, {"kill": "web.w1"}),
        ({"condition": "none"}, {"crash": "w1", "for": "20s"}),
    ],
    ids=["a clean exit", "attempts used up", "never restarted", "its node comes back"],
)
def test_a_global_service_still_needs_the_task_that_its_restart_policy_gave_up(policy: Data, fault: Data) -> None:
    timeline = [{"at": "steady + 5s", **fault}]
    expect = [{"restored_within": "30s"}, {"reachable_within": "30s"}]

    given_up, restarted = run(global_service(**policy), timeline, *expect), run(global_service(), timeline, *expect)

    assert states(given_up) == ["FAIL", "FAIL"]
    assert "the restart policy allowed no new task" in given_up.verdicts[0].seen
    assert not given_up.history.downtime["web"].recovered
    assert states(restarted) == ["PASS", "PASS"]


@pytest.mark.parametrize("entry", [{"drain": "w1"}, {"label": "w1", "labels": {"agent": "no"}}])
def test_a_global_service_needs_no_task_on_a_node_that_a_command_takes_away(entry: Data) -> None:
    web = global_service(condition="none")
    web["deploy"]["placement"] = {"constraints": ["node.labels.agent != no"]}

    result = run(web, [{"at": "10s", "kill": "web.w1"}, {"at": "12s", **entry}], {"restored_within": "25s"})

    assert states(result) == ["PASS"]
    assert result.history.services.by_name["web"].desired.now == 2


NEVER_RESTARTED = {"deploy": {"replicas": 3, "restart_policy": {"condition": "none"}}}
POWER_CUT = [{"at": "steady + 5s", "crash": "workers", "for": "30s"}]


def test_a_run_fails_if_a_fault_leaves_a_service_without_any_replica() -> None:
    result = run(NEVER_RESTARTED, POWER_CUT)

    assert (result.state, harms(result)) == ("FAIL", ["too-few-replicas"])


@pytest.mark.parametrize(
    ("web", "timeline", "expect"),
    [
        (THREE, POWER_CUT, []),
        (NEVER_RESTARTED, [{"at": "steady + 5s", "crash": "w1", "for": "30s"}], [{"running": "1.."}]),
        (NEVER_RESTARTED, POWER_CUT, [{"running": 0}]),
        (THREE, [{"at": "steady + 5s", "scale": "web", "replicas": 0}], []),
    ],
    ids=["the replicas come back", "enough are left", "the scenario expects it", "none is desired"],
)
def test_strict_allows_a_service_that_is_not_unexpectedly_down(web: Data, timeline: list[Data], expect: Any) -> None:
    assert run(web, timeline, *expect, strict=True).passed


@pytest.mark.parametrize(("end", "text"), [("3m", "2 not restarted"), ("101s", "1 not restarted")])
def test_the_report_says_if_the_containers_of_a_release_have_exited_for_good(end: str, text: str) -> None:
    deploy = {"replicas": 2, "restart_policy": {"condition": "on-failure"}, "update_config": {"delay": "30s"}}
    release = {"at": "60s", "update": "web", "image": "web:2", "x-sim": {"run": "20s", "exit": 0}}

    history = run({"deploy": deploy}, [release], duration=end).history

    assert f"at the end: {text}" in " ".join(" ".join(line.text for line in service_lines(history)).split())
    assert [impact.service for impact in describe_impact(history)][:1] == ["web"]


def test_a_one_off_task_that_has_finished_is_shown_as_finished() -> None:
    web = {"deploy": {"restart_policy": {"condition": "none"}}, "x-sim": {"run": "2s"}}

    history = run(web, [], duration="30s").history

    assert [line.text for line in service_lines(history)] == ["web finished"]
    assert describe_impact(history) == []


def exits_after_a_minute(**deploy: Any) -> Data:
    return {"ports": ["80:80"], "deploy": {"replicas": 3, **deploy}, "x-sim": {"run": "60s", "exit": 1}}


def test_a_command_does_not_excuse_the_exit_of_an_earlier_task() -> None:
    timeline = [{"at": "10s", "update": "web", "force": True}, {"at": "45s", "scale": "web", "replicas": 4}]
    web = exits_after_a_minute(restart_policy={"condition": "none"})

    assert states(run(web, timeline, {"restored_within": "30s", "after": "update"}, duration="5m")) == ["FAIL"]


def test_a_later_fault_excuses_only_its_own_outage() -> None:
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "30s", "unhealthy": "web.2", "for": "1ms"}]
    expect = {"restored_within": "10s", "after": "kill"}

    assert states(run(exits_after_a_minute(), timeline, expect, duration="5m")) == ["FAIL"]
    assert states(run(THREE, timeline, expect, duration="5m")) == ["PASS"]


def test_an_outage_does_not_count_as_over_when_a_new_swarm_lacks_the_service() -> None:
    timeline = [{"at": "30s", "leave": "m1", "force": True}, {"at": "35s", "init_swarm": "m1"}]
    expect = [{"service": "web", "restored_within": "10s"}]
    services = {"web": {"image": "web:1"}}
    start = {"at": "1s", "init_swarm": "m1", "name": "start"}
    cluster = {"managers": 1, "swarm": "none"}

    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=[start, *timeline], expect=expect)

    verdict = swarmsim.run(scenario).verdicts[0]
    assert verdict.state == "UNKNOWN"
    assert verdict.seen.endswith("ended only because the new swarm has no web")


@pytest.mark.parametrize(("lasts", "has_caveat"), [("2m", True), ("5s", False)])
def test_nodes_that_a_blocked_port_keeps_from_being_clients_are_a_caveat(lasts: str, has_caveat: bool) -> None:
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "30s", "partition": "workers", "port": 4789, "for": lasts}]

    result = run(THREE | {"ports": ["80:80"]}, timeline, {"reachable_within": "15s"})

    assert states(result) == ["PASS"]
    assert ("clients on m1 were left out for 120.0 s" in strict_text(result)) == has_caveat
    assert bool(result.verdicts[0].caveat) == has_caveat


@pytest.mark.parametrize(("loss", "state"), [("100%", "UNKNOWN"), ("1%", "PASS")])
def test_routes_are_not_judged_if_a_configured_link_loses_every_packet(loss: str, state: str) -> None:
    cluster = {"managers": 1, "workers": 2, "network": {"links": [{"nodes": "w1", "peers": "w2", "loss": loss}]}}
    services = {"web": {"image": "web:1", "ports": ["80:80"]}}
    timeline = [{"at": "10s", "request": "web", "rate": "1/s", "for": "5s"}]

    scenario = swarmsim.Scenario(
        cluster=cluster, services=services, timeline=timeline, expect=[{"service": "web", "lost": 0}]
    )

    assert swarmsim.run(scenario).verdicts[0].state == state


@pytest.mark.parametrize(("lasts", "state"), [({}, "FAIL"), ({"for": "1m"}, "PASS")])
def test_a_job_does_not_complete_while_it_hangs(lasts: Data, state: str) -> None:
    job = {"deploy": {"mode": "replicated-job"}, "x-sim": {"run": "20s"}}

    result = run(job, [{"at": "10s", "unhealthy": "web", **lasts}], {"completed": 1}, {"completed": 0, "until": "70s"})

    assert states(result) == [state, "PASS"]


@pytest.mark.parametrize(("first", "state"), [({}, "FAIL"), ({"x-sim": {"run": "2s"}}, "PASS")])
def test_only_a_one_off_service_still_meets_a_need_after_a_clean_exit(first: Data, state: str) -> None:
    db = {"image": "db:1", "deploy": {"restart_policy": {"condition": "on-failure"}}} | first
    services = {"db": db, "web": {"image": "web:1", "x-sim": {"needs": {"db": "fail"}}}}
    timeline = [{"at": "20s", "update": "db", "image": "db:2", "x-sim": {"run": "10s", "exit": 0}}]
    expect = [{"service": "web", "serving": 1}]

    scenario = swarmsim.Scenario(
        cluster={"managers": 1}, services=services, timeline=timeline, expect=expect, duration="1m"
    )

    assert swarmsim.run(scenario).verdicts[0].state == state


@pytest.mark.parametrize(("listen", "state"), [("2m", "FAIL"), ("2s", "PASS")])
def test_the_replica_of_a_node_that_returns_must_start_in_time(listen: str, state: str) -> None:
    web = global_service() | {"x-sim": {"listen": listen}}

    result = run(web, [{"at": "3m", "crash": "w1", "for": "60s"}], {"restored_within": "30s", "after": "crash.end"})

    assert states(result) == [state]


@pytest.mark.parametrize("policy", [{}, {"max_attempts": 3}])
def test_the_return_of_a_node_does_not_begin_a_new_outage(policy: Data) -> None:
    timeline = [{"at": "10s", "crash": "w1", "for": "60s"}]

    assert states(run(global_service(**policy), timeline, {"restored_within": "25s", "after": "crash"})) == ["FAIL"]


@pytest.mark.slow
def test_strict_does_not_blame_an_old_fault_if_the_run_ends_just_after_an_exit() -> None:
    web = {"x-sim": {"run": "2s", "exit": 1}}
    timeline = [{"at": "20s", "partition": "m1", "for": "30s"}]
    *_, created = (task.created_at for task in run(web, timeline, duration="5m").history.tasks.by_id.values())

    result = run(web, timeline, duration=f"{created + 1}us")

    assert result.history.downtime["web"].ends_down
    assert strict_text(result) == ""


def test_a_run_fails_if_a_release_leaves_no_container_running() -> None:
    web = {"deploy": {"restart_policy": {"condition": "on-failure"}}}
    release = {"at": "20s", "update": "web", "image": "web:2", "x-sim": {"run": "10s", "exit": 0}}

    assert harms(run(web, [release], duration="2m")) == ["too-few-replicas"]
    assert run(web | {"x-sim": {"run": "2s"}}, [release], duration="2m", strict=True).passed


@pytest.mark.parametrize(("condition", "state"), [("none", "FAIL"), ("any", "PASS")])
def test_a_later_entry_does_not_excuse_a_replica_that_an_earlier_one_took(condition: str, state: str) -> None:
    web = {"deploy": {"replicas": 3, "restart_policy": {"condition": condition}}}
    timeline = [{"at": "10s", "partition": "w1", "for": "60s"}, {"at": "71s", "delay": "w2", "by": "1ms", "for": "1m"}]

    result = run(web, timeline, {"serving": "3..", "within": "5s", "after": "partition.end"})

    assert states(result) == [state]


@pytest.mark.parametrize(("after", "state"), [("reboot", "PASS"), ("second", "FAIL")])
def test_a_crash_is_a_later_entry_although_another_node_returns_in_that_microsecond(after: str, state: str) -> None:
    web = {"deploy": {"placement": {"constraints": ["node.hostname == w1"]}}}
    reboot = {"at": "10s", "crash": "w3", "for": "20s", "name": "reboot"}
    *_, registered = run(web, [reboot]).trace.of(NodeRegistered)
    crash = {"at": f"{registered.at}us", "crash": "w1", "name": "second"}

    result = run(web, [reboot, crash], {"running": 1, "within": "30s", "after": after, "nothing_happens": True})

    assert registered.at in [each.at for each in result.trace.of(NodeRegistered)]
    assert states(result) == [state]


@pytest.mark.parametrize(("behaviour", "state"), [({"run": "20s", "exit": 0}, "FAIL"), ({}, "PASS")])
def test_a_later_crash_does_not_excuse_a_container_that_exits_during_its_outage(behaviour: Data, state: str) -> None:
    web = {"deploy": {"replicas": 3, "restart_policy": {"delay": "60s"}}, "ports": ["80:80"], "x-sim": behaviour}
    timeline = [{"at": "10s", "label": "w2", "labels": {"a": "b"}}, {"at": "12s", "crash": "w1", "for": "25s"}]
    expect = {"restored_within": "5s", "after": "label", "nothing_happens": True}

    assert states(run(web, timeline, expect, duration="100s")) == [state]


@pytest.mark.parametrize(("after", "state"), [("label", "PASS"), ("second", "FAIL")])
def test_an_outage_that_two_partitions_cause_together_is_due_to_them(after: str, state: str) -> None:
    """Neither partition names a node that runs web, but w1 and w2 are no longer the main group after the second."""
    web = {"deploy": {"replicas": 2, "placement": {"constraints": ["node.hostname != w3"]}}}
    timeline = [
        {"at": "10s", "label": "w2", "labels": {"a": "b"}},
        {"at": "11s", "partition": "m1", "for": "25s"},
        {"at": "13s", "partition": "w3", "for": "25s", "name": "second"},
    ]

    assert states(run(web, timeline, {"reachable_within": "5s", "after": after, "nothing_happens": True})) == [state]


def test_a_run_waits_for_the_last_container_of_a_release_that_finishes_for_good() -> None:
    web = {"deploy": {"replicas": 2, "restart_policy": {"condition": "on-failure"}}}
    release = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "3s"}}

    result = run(web, [release], {"restored_within": "30s"})

    assert states(result) == ["FAIL"]
    assert result.history.services.by_name["web"].running.now == 0


def test_the_recovery_of_a_job_is_unknown_and_names_the_right_expectation() -> None:
    job = {"deploy": {"mode": "replicated-job"}}

    result = run(job, [{"at": "10s", "crash": "w1"}], {"restored_within": "30s"})

    assert states(result) == ["UNKNOWN"]
    assert "web is a job, which has no outages; use `completed`" in result.verdicts[0].seen


@pytest.mark.parametrize(("listen", "has_caveat"), [("80s", True), ("10s", False)])
def test_a_pass_has_a_caveat_if_replicas_are_still_starting_at_the_deadline(listen: str, has_caveat: bool) -> None:
    timeline = [{"at": "2m", "scale": "web", "replicas": 3}]
    expect = {"restored_within": "30s", "after": "scale", "nothing_happens": True}

    result = run({"x-sim": {"listen": listen}}, timeline, expect, duration="5m")

    assert states(result) == ["PASS"]
    assert ("only 1 of 3 replicas at the deadline" in strict_text(result)) == has_caveat


@pytest.mark.parametrize(("before", "has_caveat"), [({}, True), ({"run": "20s"}, False)])
def test_a_pass_has_a_caveat_if_a_service_that_kept_running_now_finishes(before: Data, has_caveat: bool) -> None:
    web = {"deploy": {"restart_policy": {"delay": "10m"}}, "x-sim": before}
    release = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"run": "20s"}}

    result = run(web, [release], {"restored_within": "30s"}, duration="3m")

    assert states(result) == ["PASS"]
    assert bool(result.verdicts[0].caveat) == has_caveat


def test_the_last_block_of_a_strict_run_explains_the_verdict_that_is_unknown() -> None:
    web = {"deploy": {"replicas": 2, "restart_policy": {"condition": "none"}}}

    expect = {"restored_within": "30s", "from": "20s"}, {"running": "1.."}

    result = run(web, [{"at": "10s", "kill": "web.1"}], *expect, strict=True)

    assert [str(failure.verdict.state) for failure in find_failures(result)] == ["UNKNOWN", "FAIL"]


def test_the_block_of_a_strict_run_has_the_cause_of_an_unreachable_service() -> None:
    timeline = [{"at": "10s", "kill": "web.1"}, {"at": "30s", "partition": "w1", "port": 4789, "for": "2m"}]

    result = run(THREE | {"ports": ["80:80"]}, timeline, {"restored_within": "30s"}, strict=True)

    assert "could not always reach web for 120.0 s" in find_failures(result)[0].explanation.text


@pytest.mark.parametrize("policy", [{"condition": "none"}, {"delay": "60s"}, {"delay": "30s"}])
@pytest.mark.parametrize(("code", "outcome"), [(0, "recovered"), (1, "unsatisfiable")])
def test_a_task_that_exits_with_0_as_meant_leaves_nothing_unsatisfied(policy: Data, code: int, outcome: str) -> None:
    web = {"deploy": {"restart_policy": policy}, "x-sim": {"run": "2s", "exit": code}}

    assert run(web, [], duration="200s").outcome == outcome
