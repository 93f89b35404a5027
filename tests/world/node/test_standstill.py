"""After a run's first hour, outages of managers and partitions are skipped, and the swarm wakes as if they were not."""

from bisect import bisect_right
from math import sqrt
from typing import Any

import pytest
from simpy.events import NORMAL

import swarmsim
from swarmsim.api.heartbeat import FIRST_HOUR
from swarmsim.api.states import NodeState
from swarmsim.machine import SECOND
from swarmsim.runner.live import Simulation
from swarmsim.trace import events
from swarmsim.world.node.standstill import election_interval
from swarmsim.world.sim.clock import call_later
from tests.support import nightly

#: The number of managers, their outage, and what else happens during it.
OUTAGES: dict[str, tuple[int, dict[str, Any], list[dict[str, Any]]]] = {
    "follower": (3, {"crash": "m2"}, [{"crash": "w1", "for": "1m"}]),
    "leader": (3, {"crash": "m1"}, [{"scale": "web", "replicas": 4}]),
    "follower, then the other": (3, {"crash": "m2", "how": "process"}, [{"crash": "m3", "for": "1m"}]),
    "one of three left": (3, {"crash": ["m1", "m2"]}, []),
    "two of five left": (5, {"crash": ["m2", "m3", "m4"]}, [{"crash": "m5", "for": "10s"}]),
    "only manager": (1, {"crash": "m1"}, [{"crash": "w1", "for": "1m"}]),
    "follower cut off": (3, {"partition": "m2"}, []),
    "leader and worker cut off": (3, {"partition": ["m1", "w1"]}, [{"crash": "w2", "for": "1m"}]),
    "worker cut off": (3, {"partition": "w1"}, [{"scale": "web", "replicas": 4}]),
    "two of five cut off": (5, {"partition": ["m2", "m3"]}, []),
    "three sides cut off": (3, {"partition": "m2"}, [{"partition": "m3", "for": "5m"}]),
    "one cut off, one crashed": (3, {"partition": "m2"}, [{"crash": "m3", "for": "5m"}]),
}


def simulation(managers: int, timeline: list[dict[str, Any]], seed: int = 1, **keys: Any) -> Simulation:
    gossip = keys.pop("gossip", False)
    cluster = {"managers": managers, "workers": 2, **keys.pop("cluster", {})}
    services = {"web": {"image": "web:1", "deploy": {"replicas": 3}}}
    scenario = swarmsim.Scenario(cluster=cluster, services=services, timeline=timeline, **keys)
    return Simulation(scenario, seed, live=False, gossip=gossip)


def outage(name: str, length: str, seed: int = 1, **keys: Any) -> Simulation:
    managers, fault, others = OUTAGES[name]
    timeline = [{"at": "61m", "for": length, **fault}, *({"at": "66m", **entry} for entry in others)]
    return simulation(managers, timeline, seed, **keys)


def measure(name: str, seed: int, skips: bool) -> dict[str, float]:
    """Run an outage that ends before or after TCP gives up. Without `skips`, all is sent after the idle first hour."""
    run = outage(name, "12m..22m", seed)

    def send_everything(_: object) -> None:
        run.cluster.network.exact = True
        run.cluster.network.wake_sleepers("")

    if not skips:
        call_later(run.env, send_everything, NORMAL, FIRST_HOUR)
    result = run.run_to_end()
    trace = result.trace
    began, ended = next(trace.of(events.FaultStarted)).at, max(r.at for r in trace.of(events.FaultEnded))
    ready = [r.at for r in trace.of(events.NodeChanged) if r.event.state is NodeState.READY]
    elected = [r.at for r in trace.of(events.BecameLeader)]
    started = [r.at for r in trace.of(events.ContainerStarted)]
    term = max(node.raft.term for node in run.cluster.nodes.values() if node.raft)
    return {
        "passes": result.passed,
        "until a leader": (max([ended, *elected]) - ended) / SECOND,
        "until all are READY": (max(ready) - ended) / SECOND,
        "until the last container": (max(started) - (ended if max(started) > ended else began)) / SECOND,
        "terms an hour": term * 3600 * SECOND / (ended - began),
        "failed sessions": len(list(trace.of(events.SessionFailed))),
    }


def distance(a: list[float], b: list[float]) -> float:
    """Return the Kolmogorov-Smirnov statistic of two sorted samples of one size."""
    return max(abs(bisect_right(a, value) - bisect_right(b, value)) for value in a + b) / len(a)


@pytest.mark.slow
@pytest.mark.parametrize("name", OUTAGES)
def test_skipping_changes_neither_verdicts_nor_recovery_times_nor_terms(name: str) -> None:
    seeds = range(nightly.size(8, 200))
    skipped, sent = ([measure(name, seed, skips) for seed in seeds] for skips in (True, False))

    assert all(run["passes"] for run in skipped + sent)
    for key in sent[0]:
        a, b = sorted(run[key] for run in skipped), sorted(run[key] for run in sent)
        assert distance(a, b) < 1.95 * sqrt(2 / len(seeds)), key  # the critical value for 0.1%


@pytest.mark.slow
@pytest.mark.parametrize("name", OUTAGES)
def test_a_longer_outage_costs_no_more_and_keeps_the_invariants(name: str) -> None:
    short, long = (outage(name, length, checks="invariants").run_to_end() for length in ("1h", "10h"))

    assert long.passed
    assert long.sim_events < 1.3 * short.sim_events


def test_skipped_terms_are_on_the_disk_of_a_survivor_that_crashes() -> None:
    timeline = [{"at": "1h", "crash": ["m1", "m2"], "for": "12h"}, {"at": "11h", "crash": "m3", "for": "3h"}]

    *_, restart = simulation(3, timeline).run_to_end().trace.of(events.RaftRestarted)

    assert (restart.event.node, restart.event.term) == ("m3", pytest.approx(36_000 / 14.5, rel=0.015))


@pytest.mark.slow
def test_reading_the_terms_does_not_change_the_run() -> None:
    read, unread = (outage("two of five left", "5h") for _ in range(2))
    call_later(read.env, lambda _: read.cluster.standstill.catch_up(), NORMAL, 3 * FIRST_HOUR)

    assert read.run_to_end().digest == unread.run_to_end().digest


def test_agents_find_a_survivor_that_forces_a_new_cluster() -> None:
    timeline = [{"at": "1h", "crash": ["m1", "m2"]}, {"at": "9h", "init_swarm": "m3", "force_new_cluster": True}]

    trace = simulation(3, timeline, duration="10h").run_to_end().trace

    assert {r.event.node for r in trace.of(events.NodeRegistered)} == {"m3", "w1", "w2"}


def test_a_leader_that_skips_heartbeats_knows_which_member_is_off() -> None:
    raft = simulation(3, [{"at": "1h", "crash": "m2"}], duration="5h").run_to_end().cluster.nodes["m1"].raft

    assert raft is not None and raft.skips_heartbeats
    assert dict(raft.group.statuses()) == {"m1": True, "m2": False, "m3": True}
    assert not raft.can_remove("m3")


@pytest.mark.slow
@pytest.mark.parametrize(("probes", "until"), [("lazy", 3600), ("exact", 3900)])
def test_every_election_is_held_in_the_first_hour_or_with_exact_probes(probes: str, until: int) -> None:
    run = simulation(3, [{"at": "10s", "crash": ["m1", "m2"]}], cluster={"probes": probes}, duration="65m")

    *_, last = run.run_to_end().trace.of(events.BecameCandidate)

    assert until - 20 < last.at / SECOND <= until


def test_a_lone_candidate_campaigns_once_in_each_timeout() -> None:
    assert election_interval(1, 10, 19) == pytest.approx((14.5, sqrt(99 / 12)))


def test_the_term_is_up_to_date_when_a_run_ends_or_pauses_without_a_quorum() -> None:
    ended = simulation(3, [{"at": "1h", "crash": ["m1", "m2"]}], duration="11h")
    paused = Simulation(ended.scenario)

    ended.run_to_end()
    paused.advance(11 * FIRST_HOUR)

    for run in (ended, paused):
        raft = run.cluster.nodes["m3"].raft
        assert raft is not None and raft.term == pytest.approx(36_000 / 14.5, rel=0.015)


def test_elections_are_held_if_an_entry_waits_for_one() -> None:
    waiting = {"at": "70m", "when": {"event": "BecameCandidate"}, "crash": "w1"}
    timeline: list[dict[str, Any]] = [{"at": "1h", "crash": ["m1", "m2"]}, waiting]

    *_, crash = simulation(3, timeline, duration="71m").run_to_end().trace.of(events.HostCrashed)

    assert crash.event.node == "w1"


def test_a_manager_that_was_cut_off_deposes_the_leader_with_its_skipped_terms() -> None:
    *_, elected = outage("follower cut off", "10h").run_to_end().trace.of(events.BecameLeader)

    assert elected.event.term == pytest.approx(36_000 / 14.5, rel=0.015)


@pytest.mark.slow
def test_gossip_is_skipped_during_a_partition_and_does_not_change_the_digest() -> None:
    name = "leader and worker cut off"
    short, long = (outage(name, length, gossip=True).run_to_end() for length in ("1h", "10h"))

    assert long.sim_events < 1.3 * short.sim_events
    assert long.digest == outage(name, "10h").run_to_end().digest


@pytest.mark.slow
@pytest.mark.parametrize("keys", [{"at": "50m"}, {"direction": "in"}, {"port": 2377}, {"peers": "managers"}], ids=str)
def test_every_election_is_held_in_an_early_or_incomplete_partition(keys: dict[str, Any]) -> None:
    run = simulation(3, [{"at": "61m", "partition": "m2", "for": "5m", **keys}])

    assert len(list(run.run_to_end().trace.of(events.BecameCandidate))) >= 300 // 20
