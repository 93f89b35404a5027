"""The phases of an outage are the reasons of its missing replicas, and the main phase is the longest."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.missing import describe_missing, main_phase, outage_phases

Data = dict[str, Any]

WORKERS_ONLY = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
ONE_PER_NODE = {"deploy": {"replicas": 3, "placement": {"max_replicas_per_node": 1}}}
LONG_CRASH = {"at": "10s", "crash": "w1", "for": "3m"}
HEALTH_CHECK = {"healthcheck": {"test": "true", "interval": "40s"}}

#: The service, the timeline, the longest phase, and what `why` says in the middle of the outage.
CASES: dict[str, tuple[Data, list[Data], str, str]] = {
    "a worker dies": ({"deploy": {"replicas": 3}}, [LONG_CRASH], "detection", "on a node that is off"),
    "late room": (
        ONE_PER_NODE,
        [{**LONG_CRASH, "for": "10m"}, {"at": "4m", "activate": "m1"}],
        "pending",
        "pend",
    ),
    "a late partition": (ONE_PER_NODE, [LONG_CRASH, {"at": "193s", "partition": "w2", "for": "8s"}], "pending", "pend"),
    "a late kill": (ONE_PER_NODE, [LONG_CRASH, {"at": "188s", "kill": "one of web"}], "pending", "max replicas"),
    "never restarted": (
        {"deploy": {"restart_policy": {"condition": "none"}}},
        [{"at": "10s", "kill": "web"}, {"at": "5m", "update": "web", "force": True}],
        "not restarted",
        "not restarted",
    ),
    "fails to start": (
        {},
        [{"at": "10s", "update": "web", "image": "web:2", "x-sim": {"fail": "start"}}, {"at": "3m", "rollback": "web"}],
        "restart delay after failed starts",
        "the last task ended with",
    ),
    "no leader": (
        {},
        [{"at": "10s", "crash": "m1", "for": "3m"}, {"at": "20s", "kill": "web"}],
        "no leader",
        "waiting for a leader",
    ),
    "slow pull": ({"x-sim": {"pull": "1m"}}, [{"at": "2m", "update": "web", "image": "web:2"}], "pull", "pulling"),
    "no registry": (
        {},
        [
            {"at": "10s", "registry": "nodes", "is": "slow", "by": "1m"},
            {"at": "20s", "update": "web", "image": "web:2"},
        ],
        "pull during a registry fault",
        "registry fault",
    ),
    "slow program": ({"x-sim": {"listen": "1m"}}, [{"at": "2m", "kill": "web"}], "startup", "not accepting"),
    "slow probe": (HEALTH_CHECK, [{"at": "2m", "kill": "web"}], "health check", "not healthy"),
    "hang": (HEALTH_CHECK, [{"at": "2m", "unhealthy": "web"}], "hang", "it hangs"),
}


def run(web: Data, timeline: list[Data], **keys: Any) -> swarmsim.Result:
    services = {"web": {"image": "web:1", **web}}
    scenario = swarmsim.Scenario(cluster=WORKERS_ONLY, services=services, timeline=timeline, **keys)
    return swarmsim.run(scenario, gossip=False)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_the_headline_names_the_reason_that_why_gives_for_most_of_the_outage(case: str) -> None:
    web, timeline, phase, reason = CASES[case]

    history = run(web, timeline).history

    _, outage = history.worst_outage
    main = main_phase(history, "web", outage)
    assert main.name == phase
    assert reason in describe_missing(history, "web", outage.since + outage.length // 2)


def test_a_late_partition_is_charged_only_with_its_own_time() -> None:
    history = run(*CASES["a late partition"][:2]).history

    phases = {phase.name: phase.length for phase in outage_phases(history, *history.worst_outage)}

    assert 0 < phases["partition"] <= 8_000_000


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "state"),
    [
        ({}, "FAIL"),
        ({"deploy": {"restart_policy": {"delay": "1m"}}, "ports": ["80:80"]}, "FAIL"),
        ({"deploy": {"restart_policy": {"delay": "1m"}}}, "PASS"),
        ({"deploy": {"restart_policy": {"condition": "on-failure"}}}, "PASS"),
        ({"deploy": {"restart_policy": {"condition": "on-failure"}}, "ports": ["80:80"]}, "FAIL"),
    ],
    ids=["restarted at once", "a server with a long delay", "periodic", "one-off", "a server that is not restarted"],
)
def test_a_container_that_exits_with_0_is_missing_unless_it_has_finished(keys: Data, state: str) -> None:
    result = run({"x-sim": {"run": "6s"}, **keys}, [], duration="4m", expect=[{"restored_within": "15s"}])

    assert result.as_if_tested().verdicts[0].state == state
    assert bool(result.history.downtime["web"].down) == (state == "FAIL")


def test_a_periodic_service_is_down_once_its_next_run_is_overdue() -> None:
    periodic = {"x-sim": {"run": "6s"}, "deploy": {"restart_policy": {"delay": "1m"}}}

    downtime = run(periodic, [{"at": "20s", "drain": "workers"}], duration="4m").history.downtime["web"]

    assert downtime.ends_down and 60_000_000 < downtime.outages[0].since < 80_000_000


@pytest.mark.parametrize(("reaction", "is_blamed"), [("exit", True), ("unhealthy", True), ("fail", False)])
def test_a_needed_service_is_named_only_if_its_absence_ended_the_last_task(reaction: str, is_blamed: bool) -> None:
    check = {"test": "true", "interval": "1s", "retries": 1}
    web = {"image": "web:1", "healthcheck": check, "x-sim": {"needs": {"db": reaction}}}
    kill = [] if is_blamed else [{"at": "21s", "kill": "web"}]
    timeline = [{"at": "20s", "scale": "db", "replicas": 0}, *kill]
    services = {"db": {"image": "db:1"}, "web": web}

    history = swarmsim.run(swarmsim.Scenario(cluster=WORKERS_ONLY, services=services, timeline=timeline)).history

    reasons = " ".join(describe_missing(history, "web", second * 1_000_000) for second in range(20, 60))
    assert "the last task ended with" in reasons
    assert ("when it got no answer from db" in reasons) == is_blamed


def test_an_exit_at_the_end_of_the_run_time_is_not_put_down_to_the_fault_that_started_the_container() -> None:
    expect = [{"service": "web", "restored_within": "3s", "from": "60s"}]

    result = run({"x-sim": {"run": "90s", "exit": 1}}, [{"at": "10s", "kill": "web"}], expect=expect)

    assert result.verdicts[0].state == "FAIL" and "because of `" not in result.verdicts[0].seen
