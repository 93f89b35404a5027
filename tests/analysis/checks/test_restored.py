"""`restored_within` in whole runs: every outage of a service, or period without a leader, must end in time."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.checks import Verdict
from swarmsim.runner.overtime import Overtime

Data = dict[str, Any]

WORKERS_ONLY = {"managers": 1, "workers": 3, "nodes": {"m1": {"availability": "drain"}}}
THREE_MANAGERS = {"managers": 3, "workers": 3, "nodes": {"m1..m3": {"availability": "drain"}}}
WEB = {"image": "web:1", "deploy": {"replicas": 6}}
#: Two replicas fill a worker, so none can be replaced.
NO_ROOM = {"image": "web:1", "deploy": {"replicas": 6, "resources": {"reservations": {"memory": "3G"}}}}
CRASHING = {**WEB, "x-sim": {"run": "15s", "exit": 1}}


def run(expect: Data, *timeline: Data, web: Data = WEB, **keys: Any) -> swarmsim.Result:
    keys = {"cluster": WORKERS_ONLY, "services": {"web": web}, **keys}
    return swarmsim.run(swarmsim.Scenario(timeline=list(timeline), expect=[expect], **keys), gossip=False)


def of_web(limit: str, *timeline: Data, period: Data | None = None, **keys: Any) -> Verdict:
    return (
        run({"service": "web", "restored_within": limit, **(period or {})}, *timeline, **keys)
        .as_if_tested()
        .verdicts[0]
    )


def of_leader(limit: str, *timeline: Data, **keys: Any) -> Verdict:
    keys = {"cluster": THREE_MANAGERS, **keys}
    return run({"leader": "any", "restored_within": limit}, *timeline, **keys).as_if_tested().verdicts[0]


def at(time: str, **entry: Any) -> Data:
    return {"at": time, **{key.removesuffix("_"): value for key, value in entry.items()}}


# ---- services ----
@pytest.mark.slow
@pytest.mark.parametrize("verb", ["crash", "partition", "stop_engine"])
def test_a_swarm_that_replaces_the_replicas_passes_and_one_without_room_fails(verb: str) -> None:
    fault = {"at": "10s", verb: "w1", "for": "2m"}

    assert of_web("40s", fault).state == "PASS"
    assert of_web("40s", fault, web=NO_ROOM).state == "FAIL"


@pytest.mark.parametrize(("peers", "state"), [(["w2", "w3"], "FAIL"), (["w2"], "PASS")])
def test_partitions_that_isolate_a_node_only_together_cause_an_outage(peers: list[str], state: str) -> None:
    first = at("10s", partition="w1", peers="managers", for_="100s", name="first")

    verdict = of_web("30s", first, at("20s", partition="w1", peers=peers, for_="60s"), web=NO_ROOM)

    assert (verdict.state, "lost at 20.0 s" in verdict.seen and "took 60.0 s" in verdict.seen) == (
        state,
        state == "FAIL",
    )


def test_a_replica_that_is_lost_in_the_last_microsecond_is_not_restored() -> None:
    assert of_web("30s", at("8s", kill="web"), stop_at="8s").state == "UNKNOWN"


def test_a_replica_that_is_back_in_the_last_microsecond_is_restored() -> None:
    assert of_web("10s", at("10s", partition="w1", for_="10s"), stop_at="20s").state == "PASS"


def test_an_outage_that_ends_because_its_service_is_removed_says_so() -> None:
    verdict = of_web("30s", at("10s", crash="w1"), at("20s", remove="web"))

    caveat = "the outage that began at 10.0 s ended only because web was removed"
    assert verdict.seen == f"after 10.0 s, when fewer replicas were desired, but {caveat}"


def test_the_limit_is_compared_with_the_measure_recovery_to_the_microsecond() -> None:
    fault = at("10s", crash="w1")
    recovery = run({"restored_within": "1m"}, fault).history.downtime["web"].longest

    assert of_web(f"{recovery}us", fault).state == "PASS"
    assert of_web(f"{recovery - 1}us", fault).state == "FAIL"


def test_a_failure_names_the_outage_its_cause_and_what_the_tasks_wait_for() -> None:
    verdict = of_web("40s", at("10s", partition="w1", for_="2m"), web=NO_ROOM)

    assert "it took 120.0 s. web.2 and web.5 were lost at 10.0 s, because of `partition w1`" in verdict.seen
    assert "no node was suitable" in verdict.seen
    assert verdict.at == 50_000_000


@pytest.mark.parametrize("limit", ["5s", "17s"])
def test_a_failure_names_the_longest_phase_wherever_the_deadline_is(limit: str) -> None:
    assert "had not noticed that w1 was off" in of_web(limit, at("10s", crash="w1")).seen


def test_every_repetition_of_a_fault_counts() -> None:
    web = {"image": "web:1", "deploy": {"replicas": 3, "restart_policy": {"max_attempts": 2}}}

    assert of_web("15s", at("10s", kill="web.1", every="30s", times=2), web=web).state == "PASS"
    verdict = of_web("15s", at("10s", kill="web.1", every="30s", times=3), web=web)
    assert verdict.state == "FAIL"
    assert "allowed no new task (max attempts 2 used up)" in verdict.seen


def test_an_outage_that_begins_long_after_its_fault_counts() -> None:
    slow = {**WEB, "x-sim": {"start": "60s"}}

    assert of_web("20s", at("steady + 5s", crash="w1", how="engine", for_="20s"), web=slow).state == "FAIL"


def test_ordinary_start_is_not_an_outage_however_slow() -> None:
    slow = {**WEB, "x-sim": {"start": "60s"}}

    verdict = of_web("10s", at("100s", scale="web", replicas=9), web=slow)

    assert (verdict.state, verdict.seen, verdict.undisturbed) == ("PASS", "no outage", True)


def test_nothing_happens_accepts_a_run_without_outage() -> None:
    assert run({"restored_within": "10s", "nothing_happens": True}).passed
    assert run({"restored_within": "10s"}).state == "UNKNOWN"


@pytest.mark.parametrize(("start", "state"), [("1s", "PASS"), ("40s", "FAIL")])
def test_expectation_without_a_service_covers_all_services(start: str, state: str) -> None:
    services = {"web": WEB, "db": {"image": "db:1", "x-sim": {"start": start}}}

    verdict = run({"restored_within": "30s"}, at("60s", kill="db"), services=services).verdicts[0]

    assert verdict.state == state
    assert "db" in verdict.seen


@pytest.mark.parametrize(
    ("period", "state"),
    [({}, "FAIL"), ({"from": "kill"}, "PASS"), ({"until": "kill"}, "FAIL"), ({"until": "crash"}, "PASS")],
)
def test_from_and_until_select_the_outages_that_begin_between_them(period: Data, state: str) -> None:
    assert of_web("10s", at("10s", crash="w1"), at("60s", kill="web.1"), period=period).state == state


@pytest.mark.parametrize(("limit", "state"), [("5s", "UNKNOWN"), ("25s", "PASS")])
def test_an_earlier_outage_that_hides_the_period_is_unknown(limit: str, state: str) -> None:
    assert of_web(limit, at("10s", crash="w1"), period={"from": "15s"}).state == state


@pytest.mark.parametrize(("duration", "state"), [("20s", "UNKNOWN"), ("49999999us", "UNKNOWN"), ("50s", "FAIL")])
def test_a_run_that_ends_before_the_limit_is_unknown(duration: str, state: str) -> None:
    assert of_web("40s", at("10s", crash="w1"), web=NO_ROOM, duration=duration).state == state


def test_a_run_without_duration_lasts_until_the_limit_is_over() -> None:
    result = run({"restored_within": "10m"}, at("10s", crash="w1"), web=NO_ROOM)

    assert (result.verdicts[0].state, result.ended_at) == ("FAIL", 610_000_001)


def test_an_earlier_outage_of_one_service_does_not_cut_short_the_run_for_another() -> None:
    never_restarted = {"image": "app:1", "deploy": {"restart_policy": {"condition": "none"}}}
    timeline = [at("10s", kill="db", name="first"), at("10m", kill="web", name="second")]

    result = run(
        {"restored_within": "5m", "from": "1m"}, *timeline, services=dict.fromkeys(("db", "web"), never_restarted)
    )

    assert result.verdicts[0].state == "FAIL"


def test_a_generous_limit_does_not_prolong_a_run_that_has_recovered() -> None:
    assert run({"restored_within": "1h"}, at("10s", crash="w1")).ended_at < 60_000_000


def test_no_outage_proves_nothing_if_the_fault_did_not_fire() -> None:
    assert of_web("30s", at("10s", kill="web.9")).state == "UNKNOWN"


def test_a_job_is_not_measured() -> None:
    job = {"image": "job:1", "deploy": {"mode": "replicated-job"}, "x-sim": {"run": "1s"}}

    assert of_web("30s", web=job).state == "UNKNOWN"
    assert run({"restored_within": "30s"}, web=job).verdicts[0].state == "UNKNOWN"


def test_a_run_is_extended_only_a_limited_number_of_times(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Overtime, "_recovery_deadlines", lambda _, __, ___, history, ____: [history.end + 1_000_000])

    assert 20_000_000 < run({"restored_within": "30s"}).ended_at < 30_000_000


# ---- crash loops ----
@pytest.mark.slow
@pytest.mark.parametrize("lifetime", ["200ms", "15s", "10s..5m", "10m"])
@pytest.mark.parametrize("code", [0, 1])
def test_containers_that_keep_exiting_are_not_restored(lifetime: str, code: int) -> None:
    assert of_web("30s", web={**WEB, "x-sim": {"run": lifetime, "exit": code}}).state == "FAIL"


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "state"), [("30s", "PASS"), ("3s", "FAIL")])
@pytest.mark.parametrize(("lifetime", "duration"), [("11m", "1h"), ("24h", "3d"), ("24h", "24h1m")])
def test_each_rare_exit_is_an_outage_of_its_own(lifetime: str, duration: str, limit: str, state: str) -> None:
    assert of_web(limit, web={**WEB, "x-sim": {"run": lifetime}}, duration=duration).state == state


@pytest.mark.parametrize(("duration", "state"), [("10s", "UNKNOWN"), ("40s", "UNKNOWN"), ("80s", "FAIL")])
def test_no_duration_makes_a_crash_loop_pass(duration: str, state: str) -> None:
    assert of_web("30s", web=CRASHING, duration=duration).state == state


@pytest.mark.slow
@pytest.mark.parametrize("times", [{}, {"run": "2s", "start": "1s..9s"}, {"run": "3s", "listen": "5s"}])
def test_a_crash_loop_that_is_older_than_from_fails(times: Data) -> None:
    web = {**WEB, "x-sim": {**CRASHING["x-sim"], **times}}

    assert of_web("30s", web=web, period={"from": "100s"}).state == "FAIL"


@pytest.mark.parametrize(("rollback_at", "state"), [("35s", "PASS"), ("150s", "FAIL")])
def test_a_crash_loop_ends_when_its_version_is_gone(rollback_at: str, state: str) -> None:
    web = {"image": "web:1"}
    release = at("10s", update="web", image="web:2", **{"x-sim": CRASHING["x-sim"]})

    assert of_web("30s", release, at(rollback_at, rollback="web"), web=web).state == state


def test_containers_that_the_timeline_kills_are_not_a_crash_loop() -> None:
    assert of_web("10s", at("10s", kill="web.1", every="10s", times=8)).state == "PASS"
    assert of_web("10s", at("10s", oom="web.1", every="10s", times=8)).state == "PASS"


@pytest.mark.parametrize("reaction", ["exit", "fail"])
def test_service_shares_the_crash_loop_of_its_dependency(reaction: str) -> None:
    web = {"image": "web:1", "x-sim": {"needs": {"db": reaction}}}
    crashing = {"image": "db:1", "x-sim": {"run": "40s", "exit": 1}}
    kills = at("10s", kill="db", every="40s", times=3)

    assert of_web("30s", services={"web": web, "db": crashing}).state == "FAIL"
    assert of_web("30s", kills, services={"web": web, "db": {"image": "db:1"}}).state == "PASS"


def test_containers_that_push_each_other_out_of_memory_are_a_crash_loop() -> None:
    large = {"image": "app:1", "x-sim": {"memory": "5G"}}

    verdict = of_web("30s", services={"web": large, "db": large}, cluster={"managers": 1})

    assert verdict.state == "FAIL" and "the last task ran out of memory" in verdict.seen


# ---- the leader ----
@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_a_leader_that_is_cut_off_does_not_count(seed: int) -> None:
    fault = at("10s", partition="leader")

    assert of_leader("3s", fault, seed=seed).state == "FAIL"
    assert of_leader("60s", fault, seed=seed).state == "PASS"


@pytest.mark.slow
@pytest.mark.parametrize(
    "fault",
    [
        {"crash": ["m2", "m3"]},
        {"freeze": "m1"},
        {"freeze": ["m2", "m3"]},
        {"disk": "m1", "is": "stalled"},
        {"loss": "m1", "share": "100%"},
        {"partition": "m1", "port": 2377, "direction": "in"},
    ],
)
def test_a_leader_without_a_working_majority_cannot_commit(fault: Data) -> None:
    verdict = of_leader("3s", {"at": "10s", **fault, "for": "5s"})

    assert verdict.state == "FAIL"
    assert ", because of `" in verdict.seen
    assert "m1 still acted as the leader, but could not commit" in verdict.seen


@pytest.mark.parametrize(
    "entry",
    [{"crash": "m2"}, {"partition": "workers"}, {"partition": "m1", "port": 7946}, {"delay": "m1", "by": "100ms"}],
)
def test_a_fault_that_leaves_a_majority_causes_no_period_without_a_leader(entry: Data) -> None:
    assert of_leader("0s", {"at": "10s", **entry}).seen == "no outage"


def test_a_frozen_manager_works_again_after_a_restart() -> None:
    timeline = [at("10s", freeze="m1"), at("20s", crash="m1", for_="3s")]

    assert of_leader("60s", *timeline, cluster=WORKERS_ONLY, duration="100s").state == "PASS"


def test_a_failure_names_a_lost_quorum() -> None:
    assert of_leader("30s", at("10s", crash=["m1", "m2"])).seen.endswith(
        "because of `crash m1, m2`. Only 1 of 3 managers was working, which is no quorum"
    )


def test_a_second_manager_that_joins_causes_no_period_without_a_leader() -> None:
    assert of_leader("0s", at("10s", promote="w1"), cluster=WORKERS_ONLY).seen == "no outage"


@pytest.mark.parametrize(
    "fault", [{"partition": "m1"}, {"crash": ["m2", "m3"]}, {"freeze": ["m2", "m3"]}, {"disk": "m1", "is": "stalled"}]
)
def test_a_period_without_a_leader_ends_when_a_waiting_write_is_committed(fault: Data) -> None:
    """The connections between the managers may need longer than the fault."""
    write = at("11s", scale="web", replicas=7, via="m1")

    history = run({"restored_within": "1m"}, {"at": "10s", **fault, "for": "4s"}, write, cluster=THREE_MANAGERS).history

    [period] = history.without_leader
    committed = history.services.by_name["web"].events[-1].at
    assert period.since == 10_000_000
    assert 0 <= committed - period.until < 1_100_000  # at most one Raft heartbeat later


def test_hosts_that_have_no_swarm_yet_do_not_lack_a_leader() -> None:
    cluster = {"managers": 1, "swarm": "none"}

    assert of_leader("5s", at("60s", init_swarm="m1"), cluster=cluster, services={}).state == "PASS"


# ---- the shipped example ----
def test_the_demo_fails_when_containers_start_slowly() -> None:
    result = swarmsim.run(swarmsim.load("worker-crash", set={"services.web.x-sim.start": "100s"}))

    assert [verdict.name for verdict in result.verdicts if verdict.state == "FAIL"] == ["web restored within 25s"]
