"""With `after`, `restored_within` and `reachable_within` have one deadline, which starts at that time."""

from typing import Any

import pytest

import swarmsim

Data = dict[str, Any]

KEYS = ["restored_within", "reachable_within"]
CRASH = {"at": "steady + 5s", "crash": "w1", "for": "10m"}


def run(expect: Data, *timeline: Data, start: str = "1s", **keys: Any) -> swarmsim.Result:
    db = {"image": "db:1", "deploy": {"placement": {"constraints": ["node.hostname==w1"]}}, "x-sim": {"start": start}}
    services = {"db": db, "web": {"image": "web:1", "deploy": {"replicas": 3}}}
    keys = {"cluster": {"managers": 1, "workers": 2}, "services": services, **keys}
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), expect=[expect], **keys), gossip=False)


@pytest.mark.slow
@pytest.mark.parametrize("key", KEYS)
@pytest.mark.parametrize("subject", [{}, {"service": "db"}, {"service": "web"}])
def test_services_that_are_back_by_the_deadline_pass_without_a_warning(key: str, subject: Data) -> None:
    result = run({**subject, key: "2m", "after": "crash.end"}, CRASH)

    assert result.passed and not result.unused


@pytest.mark.parametrize("key", KEYS)
def test_a_service_that_is_still_down_at_the_deadline_fails(key: str) -> None:
    result = run({key: "2m", "after": "crash.end"}, CRASH, start="3m")

    verdict = result.verdicts[0]
    assert (verdict.state, verdict.deadline) == ("FAIL", result.history.entries.ended["crash"] + 120_000_000)
    assert "a replica was starting" in verdict.seen


def test_an_outage_that_is_under_way_at_from_is_a_test_and_the_advice_names_after() -> None:
    expect = {"service": "db", "restored_within": "2m", "from": "crash.end"}

    assert not run(expect, CRASH).unused
    assert "write `after`" in run(expect, CRASH, start="3m").verdicts[0].seen


@pytest.mark.parametrize(("delay", "state"), [("1s", "FAIL"), ("20s", "PASS"), ("40s", "PASS")])
def test_a_second_fault_counts_only_if_it_comes_before_the_replica_is_back(delay: str, state: str) -> None:
    second = {"at": f"crash.end + {delay}", "stop_engine": "w1", "for": "5m"}

    assert run({"restored_within": "30s", "after": "crash.end"}, CRASH, second).verdicts[0].state == state


def test_a_replica_that_is_back_only_until_its_node_reconnects_fails() -> None:
    """The old container is reachable as soon as the partition ends, and is then replaced."""
    partition = {"at": "steady + 5s", "partition": "w1", "for": "1m"}

    verdict = run(
        {"service": "db", "restored_within": "1ms", "after": "partition.end"}, partition, start="1m"
    ).verdicts[0]

    assert verdict.state == "FAIL" and "no later fault or command caused it" in verdict.seen


@pytest.mark.parametrize(("limit", "state"), [("2s", "FAIL"), ("20s", "PASS")])
def test_the_deadline_applies_to_each_repetition(limit: str, state: str) -> None:
    reboots = {**CRASH, "for": "30s", "every": "2m", "times": 2}

    assert run({"restored_within": limit, "after": "crash.end"}, reboots).verdicts[0].state == state


@pytest.mark.parametrize(("limit", "state"), [("1s", "FAIL"), ("1m", "PASS")])
def test_the_leader_can_have_a_deadline_after_the_quorum_is_back(limit: str, state: str) -> None:
    crash, expect = {**CRASH, "crash": "m1", "for": "2m"}, {"leader": "any", "restored_within": limit}

    assert run(expect | {"after": "crash.end"}, crash).verdicts[0].state == state


def test_a_run_that_ends_before_the_fault_does_is_unknown() -> None:
    assert run({"restored_within": "2m", "after": "crash.end"}, CRASH, stop_at="5m").verdicts[0].state == "UNKNOWN"


def test_after_cannot_be_combined_with_from() -> None:
    with pytest.raises(swarmsim.ScenarioError, match="cannot be combined with `from`"):
        run({"restored_within": "2m", "after": "crash.end", "from": "crash"}, CRASH)


@pytest.mark.parametrize("fault", [{"partition": "w1", "port": 7946}, {"loss": "w1", "share": "99%"}])
def test_a_harmless_fault_does_not_excuse_a_late_effect_of_the_first(fault: Data) -> None:
    first = {"at": "steady + 5s", **fault, "for": "1m", "name": "first"}
    harmless = {"at": "first + 3s", "delay": "w1", "by": "5ms", "for": "1m"}

    verdict = run({"service": "db", "reachable_within": "2s", "after": "first"}, first, harmless).verdicts[0]

    assert verdict.state == "FAIL"


def test_an_outage_is_charged_to_its_cause_and_not_to_the_latest_entry() -> None:
    first = {"at": "steady + 5s", "partition": "w1", "port": 7946, "for": "1m"}
    harmless = {"at": "partition + 3s", "delay": "w1", "by": "5ms", "for": "1m"}

    verdict = run({"service": "db", "reachable_within": "20s"}, first, harmless).verdicts[0]

    assert "because of `partition w1`" in verdict.seen


@pytest.mark.parametrize(
    "later", [{"kill": "web"}, {"drain": "w2"}, {"stop_engine": "w2", "for": "1m"}, {"update": "web", "force": True}]
)
def test_a_later_entry_that_causes_an_outage_of_its_own_is_not_judged(later: Data) -> None:
    crash = {"at": "steady + 5s", "crash": "w1"}

    result = run({"service": "web", "reachable_within": "40s", "after": "crash"}, crash, {"at": "2m", **later})

    assert result.verdicts[0].state == "PASS" and len(result.history.downtime["web"].outages) > 1


def test_a_run_that_ends_before_the_deadline_without_an_outage_is_unknown() -> None:
    block = {"at": "10s", "partition": "w1", "port": 7946}

    assert run({"reachable_within": "30s", "after": "partition"}, block, stop_at="12s").verdicts[0].state == "UNKNOWN"


AGENT = {"agent": {"image": "agent:1", "deploy": {"mode": "global"}}}
PINNED = {"agent": {"image": "agent:1", "deploy": {"placement": {"constraints": ["node.hostname==w2"]}}}}


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "state"), [("1s", "FAIL"), ("20s", "PASS"), ("60s", "PASS")])
@pytest.mark.parametrize("pace", [{}, {"every": "90s"}], ids=str)
@pytest.mark.parametrize("services", [AGENT, PINNED], ids=["global", "pinned"])
@pytest.mark.parametrize("verb", ["stop_engine", "crash"])
def test_each_reboot_of_a_series_is_judged_by_its_own_replicas(
    verb: str, services: Data, pace: Data, limit: str, state: str
) -> None:
    reboots = {"at": "steady + 5s", verb: "workers", "parallel": 1, "for": "1m", **pace}
    expect = {"service": "agent", "restored_within": limit, "after": f"{verb}.end"}

    assert run(expect, reboots, services=services, strict=verb == "stop_engine").state == state


def test_the_next_reboot_does_not_hide_a_replica_that_is_late() -> None:
    reboots = {"at": "10s", "stop_engine": "workers", "parallel": 1, "for": "1m"}
    broken = {"at": "30s", "fail_tasks": "w1", "for": "80s"}
    expect = {"service": "agent", "restored_within": "20s", "after": "stop_engine.end"}

    assert run(expect, reboots, broken, services=AGENT).verdicts[0].state == "FAIL"


@pytest.mark.parametrize(("start", "state"), [("1s", "PASS"), ("1m", "FAIL")])
def test_an_outage_that_the_end_of_the_fault_causes_gets_the_whole_limit(start: str, state: str) -> None:
    """The containers outlive the engine, which stops them when it starts again."""
    crash = CRASH | {"how": "process", "for": "5s"}

    result = run({"service": "db", "restored_within": "30s", "after": "crash"}, crash, start=start)

    assert result.verdicts[0].state == state


def test_an_expectation_that_ignores_every_outage_says_so() -> None:
    result = run({"restored_within": "30s", "after": "steady"}, CRASH, strict=True)

    assert result.state == "UNKNOWN"
    assert "remove `after`" in result.failures[0].seen


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "later", "state"),
    [
        ({"loss": "managers", "share": "90%"}, {"duplicate": "m3", "share": "1%"}, "FAIL"),
        ({"delay": "managers", "by": "20s"}, {"duplicate": "m3", "share": "1%"}, "FAIL"),
        ({"delay": "m3", "by": "1ms"}, {"crash": "m1..m2"}, "PASS"),
        ({"slow": "managers", "by": "20s"}, {"duplicate": "m3", "share": "1%"}, "FAIL"),
        ({"slow": "m3", "by": "1ms"}, {"crash": "m1..m2"}, "PASS"),
    ],
    ids=str,
)
def test_a_later_entry_excuses_only_the_elections_that_it_caused(first: Data, later: Data, state: str) -> None:
    timeline = [{"at": "10s", "name": "first", "for": "3m", **first}, {"at": "10.5s", "for": "2m", **later}]
    expect = {"leader": "any", "restored_within": "60s", "after": "first"}

    for seed in (1, 6):
        assert run(expect, *timeline, cluster={"managers": 3}, services={}, seed=seed).verdicts[0].state == state
