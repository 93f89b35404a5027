"""How long a task waits while its node joins an overlay network on which a member does not answer."""

from statistics import median
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.history.traffic import REFUSED, SERVED
from swarmsim.analysis.report.causes import explain_causes
from swarmsim.api.states import TaskState
from swarmsim.machine import SECOND
from swarmsim.swarm.gossip import GossipConfig
from swarmsim.swarm.gossip.suspicion import estimate_detection
from swarmsim.trace import events as ev
from swarmsim.world.sim import rng

Entry = dict[str, Any]

CRASH = {"at": "10s", "crash": "w2"}


def on(*nodes: str, replicas: int = 1, **keys: Any) -> dict[str, Any]:
    """Return a service on the network `lab` that may run only on these workers."""
    constraints = [f"node.hostname != {name}" for name in ("m1", "w1", "w2", "w3", "w4") if name not in nodes]
    deploy = {"replicas": replicas, "placement": {"constraints": constraints}}
    return {"image": "app:1", "networks": ["lab"], "deploy": deploy, "x-sim": {"pull": "2s", "start": "0.5s"}, **keys}


def start(at: str = "11s", replicas: int = 1) -> Entry:
    return {"at": at, "scale": "store", "replicas": replicas}


def run(*timeline: Entry, gossip: bool = False, duration: str | None = "80s", **services: Any) -> swarmsim.Result:
    """Run a swarm in which w2 is on the network, and `store` has no replicas yet and belongs on w3."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 4},
        networks={"lab": {}, "back": {}},
        services={"api": on("w2"), "store": on("w3", replicas=0), **services},
        timeline=list(timeline),
        **({"duration": duration} if duration else {}),
    )
    return swarmsim.run(scenario, gossip=gossip)


def waits(result: swarmsim.Result) -> list[int]:
    """Return how long each task waited for its networks, in whole seconds."""
    began = {r.event.task: r.at for r in reversed(list(result.trace.of(ev.NetworkSyncAwaited)))}
    return [round((r.at - began[r.event.task]) / SECOND) for r in result.trace.of(ev.NetworkSyncEnded)]


def block(node: str, port: int | str, **keys: Any) -> Entry:
    return {"at": "10s", "partition": node, "port": port, **keys}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "at", "expected"),
    [
        pytest.param(CRASH, "11s", [10], id="off"),
        pytest.param(CRASH, "25s", [], id="declared dead"),
        pytest.param({"at": "10s", "crash": "w1"}, "11s", [], id="off but no member"),
        pytest.param({**CRASH, "for": "3.5s"}, "11s", [3], id="boots and refuses"),
        pytest.param({**CRASH, "how": "process"}, "11s", [], id="engine killed"),
        pytest.param({"at": "10s", "stop_engine": "w2"}, "11s", [], id="engine stopped"),
        pytest.param({"at": "10s", "leave": "w2"}, "11s", [], id="left the swarm"),
        pytest.param({"at": "10s", "partition": "w2"}, "11s", [10], id="partitioned"),
        pytest.param({"at": "10s", "partition": "w2", "for": "7s"}, "11s", [7], id="partition ends"),
        pytest.param({"at": "10s", "partition": "w2", "peers": "w3"}, "40s", [10], id="alive through helpers"),
        pytest.param({"at": "10s", "freeze": "w2"}, "11s", [30], id="frozen"),
        pytest.param({"at": "10s", "freeze": "w2", "for": "15s"}, "11s", [14], id="resumes"),
        pytest.param({"at": "10s", "freeze": "w2"}, "25s", [], id="frozen and declared dead"),
        pytest.param(block("w2", 7946), "11s", [10], id="7946 of the member"),
        pytest.param(block("w2", 7946), "25s", [], id="7946 of the member, later"),
        pytest.param(block("w3", 7946), "25s", [10], id="7946 of the joining node, which is slow to give up"),
        pytest.param(block("w3", 7946), "60s", [], id="7946 of the joining node, later"),
        pytest.param(block("w2", "7946/tcp"), "60s", [10], id="tcp"),
        pytest.param(block("w3", "7946/tcp", direction="in"), "40s", [30], id="tcp of the answer"),
        pytest.param(block("w2", "7946/udp"), "11s", [], id="udp"),
        pytest.param(block("w2", 2377), "11s", [], id="another port"),
    ],
)
def test_first_task_waits_for_a_member_that_does_not_answer(fault: Entry, at: str, expected: list[int]) -> None:
    assert waits(run(fault, start(at))) == expected


def test_moved_task_is_away_as_long_as_on_real_docker() -> None:
    """Docker 29.7.2 took 11.5 s in two runs."""
    timeline = [{"at": "0s", "pause": "w3"}, {"at": "6s", "activate": "w3"}, CRASH, {"at": "11s", "drain": "w1"}]

    result = run(*timeline, store=on("w1", "w3"))

    [stopped] = (r.at for r in result.trace.of(ev.EndpointDropped) if r.event.name == "store.1")
    started = list(result.trace.of(ev.ContainerStarted))[-1]
    assert started.event.node == "w3"
    assert (started.at - stopped) / SECOND == pytest.approx(11.5, abs=0.3)


def test_second_dead_member_is_declared_dead_before_its_turn() -> None:
    assert waits(run({"at": "10s", "crash": ["w2", "w4"]}, start("13s"), mail=on("w4"))) == [10]


def test_members_that_gossip_keeps_alive_are_awaited_in_turn() -> None:
    assert waits(run(block("w3", "7946/tcp"), start(), mail=on("w4"))) == [20]


def test_networks_are_joined_in_turn() -> None:
    both = {"networks": ["lab", "back"]}
    services = {"api": on("w2", **both), "store": on("w3", replicas=0, **both)}

    assert waits(run(block("w2", "7946/tcp"), start(), **services)) == [20]
    assert waits(run(CRASH, start(), **services)) == [10]


def test_tasks_on_one_node_wait_for_the_same_join() -> None:
    assert waits(run(CRASH, start(replicas=2), start("15s", replicas=3))) == [10, 10, 6]


def test_node_that_is_on_the_network_does_not_wait() -> None:
    assert waits(run(CRASH, start(), mail=on("w3"))) == []


def test_node_whose_tasks_have_stopped_is_no_member() -> None:
    assert waits(run({"at": "4s", "scale": "api", "replicas": 0}, CRASH, start())) == []


def test_node_joins_again_after_stopping_its_only_container() -> None:
    update = {"at": "9s", "update": "store", "force": True}

    assert waits(run(update, CRASH, store=on("w3"))) == [10]
    assert waits(run(update, CRASH, store=on("w3"), mail=on("w3"))) == []


def test_task_does_not_wait_for_ingress_on_a_node_that_has_been_running() -> None:
    published = on("w3", replicas=0, networks=[], ports=["80:80"])

    assert waits(run(CRASH, start(), store=published)) == []


def test_task_waits_for_ingress_on_a_node_that_has_just_restarted() -> None:
    published = on("w3", replicas=0, networks=[], ports=["80:80"])
    timeline = [block("w3", "7946/tcp", peers="w1"), {"at": "12s", "stop_engine": "w3", "for": "1s"}, start("18s")]

    [waited] = run(*timeline, store=published).trace.of(ev.NetworkSyncAwaited)

    assert waited.event.peer == "w1"


@pytest.mark.parametrize("fault", [CRASH, block("w3", "7946/tcp")])
def test_restarted_node_does_not_wait_for_members_that_it_has_not_heard_of(fault: Entry) -> None:
    result = run(fault, {"at": "10.5s", "crash": "w3", "for": "0.1s"}, start("11s"))

    assert any(r.event.node == "w3" for r in result.trace.of(ev.ContainerStarted))
    assert waits(result) == []


def test_task_that_is_stopped_while_it_waits_ends_after_the_join() -> None:
    result = run(CRASH, start(), {"at": "13s", "drain": "w3"})

    [joined] = result.trace.of(ev.NetworkSyncEnded)
    ended = next(r for r in result.trace.of(ev.TaskChanged) if r.event.now is TaskState.SHUTDOWN)
    assert ended.event.task == joined.event.task
    assert ended.at > joined.at
    assert not any(r.event.node == "w3" for r in result.trace.of(ev.ImagePulled, ev.ContainerStarted))


@pytest.mark.parametrize("fault", [CRASH, block("w3", 7946), block("w2", "7946/tcp")])
def test_run_is_the_same_with_and_without_gossip(fault: Entry) -> None:
    simulated = run(fault, start("14s"), gossip=True)
    skipped = simulated.run_variant(simulated.scenario, simulated.seed)

    assert not skipped.cluster.spec.gossip
    assert waits(skipped) == [10]
    assert skipped.digest == simulated.digest


@pytest.mark.slow
@pytest.mark.parametrize(("workers", "dead"), [(2, ["w1"]), (3, ["w1", "w2"]), (7, ["w1"]), (3, ["m1", "w1", "w2"])])
def test_estimated_detection_time_agrees_with_simulated_gossip(workers: int, dead: list[str]) -> None:
    timeline = [{"at": "1s", "crash": dead}]
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": workers}, timeline=timeline, duration="50s")
    seeds, count = range(1, 8), workers + 1
    verdicts = (swarmsim.run(scenario, seed).trace.of(ev.PeerDeclaredDead) for seed in seeds)
    simulated = [next(r.at for r in events if r.event.peer == "w1") - SECOND for events in verdicts]

    estimated = [estimate_detection(GossipConfig(), count, count - len(dead), rng.stream(n, "")) for n in range(100)]

    assert median(estimated) == pytest.approx(median(simulated), rel=0.2)


def test_outage_names_the_member_and_its_fault() -> None:
    result = run(CRASH, start())

    text = " ".join(" ".join(explain_causes(result.history, [], "store", 15 * SECOND)).split())

    assert "w3 must sync with w2, which is off" in text
    assert "crash w2" in text
    assert (
        result.history.replicas.of("store").replicas["store.1"].status.at(15 * SECOND).phase == "network sync with w2"
    )
    assert "sync" not in " ".join(explain_causes(result.history, [], "store", 22 * SECOND))


def test_long_wait_is_not_late_convergence() -> None:
    others = {name: on(name) for name in ("m1", "w1", "w4")}

    result = run(block("w3", "7946/tcp", direction="in", peers="workers"), start(), duration=None, **others)

    assert waits(result) == [90]
    assert result.passed


def test_run_waits_for_the_delayed_start_of_a_container_that_exits_by_itself() -> None:
    once = on("w3")
    once["x-sim"]["run"] = "60s"
    timeline = [block("w3", "7946/tcp", direction="in", peers="workers"), {"at": "11s", "create": "once"}]

    result = run(*timeline, duration=None, once=once, mail=on("w4"))

    assert waits(result) == [60]
    assert any(r.event.service == "once" for r in result.trace.of(ev.ContainerStarted))


def test_task_that_must_fail_is_still_retried_on_time_while_it_waits() -> None:
    broken = on("w3", replicas=0)
    broken["x-sim"]["fail"] = "start"
    others = {name: on(name) for name in ("w1", "w4")}

    result = run(block("w3", "7946/tcp", direction="in", peers="workers"), start(), store=broken, **others)

    assert result.outcome == "unsatisfiable"


def reboot(*timeline: Entry, seed: int = 1, engine_start: str = "200ms") -> swarmsim.Result:
    """Run a swarm in which only w1 can run `db`."""
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "engine_start": engine_start},
        networks={"lab": {}},
        services={"db": on("w1")},
        timeline=list(timeline),
        duration="70s",
    )
    return swarmsim.run(scenario, seed=seed)


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        pytest.param({"crash": "w1", "for": "500ms"}, [30], id="back before it is suspected"),
        pytest.param({"crash": "w1", "for": "3s"}, [], id="suspected"),
        pytest.param({"stop_engine": "w1", "for": "500ms"}, [], id="said goodbye"),
        pytest.param({"crash": ["m1", "w1"], "for": "200ms"}, [], id="nobody remembers it"),
    ],
)
def test_a_node_waits_for_its_old_name_after_a_quick_reboot(fault: Entry, expected: list[int]) -> None:
    assert waits(reboot({"at": "10s", **fault})) == expected


def with_port(*timeline: Entry, workers: int = 2, **keys: Any) -> swarmsim.Scenario:
    """Return a swarm in which only m1 runs `web`, so that no task waits on w1."""
    web = {"image": "web:1", "ports": ["80:80"], "deploy": {"placement": {"constraints": ["node.role == manager"]}}}
    cluster = {"managers": 1, "workers": workers, "engine_start": "100ms"}
    return swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=list(timeline), **keys)


QUICK_REBOOT = {"at": "10s", "crash": "w1", "for": "400ms"}


@pytest.mark.parametrize(
    ("faults", "node", "seconds"),
    [
        pytest.param([QUICK_REBOOT], "w1", 26, id="waits for its old name"),
        pytest.param([{**QUICK_REBOOT, "how": "process"}], "w1", 26, id="only its engine died"),
        pytest.param([QUICK_REBOOT], "w2", 0, id="another node"),
        pytest.param([{"at": "10s", "stop_engine": "w1", "for": "400ms"}], "w1", 0, id="said goodbye"),
        pytest.param([{**QUICK_REBOOT, "at": "1s"}, QUICK_REBOOT], "w1", 26, id="a second wait outlasts the first"),
    ],
)
def test_a_node_refuses_requests_until_it_has_joined_ingress(faults: list[Entry], node: str, seconds: int) -> None:
    requests = {"at": "15s", "request": "web", "to": node, "rate": "1/s", "for": "40s"}

    [client] = swarmsim.run(with_port(*faults, requests)).history.clients

    assert client.counts[REFUSED] == seconds
    assert client.counts[SERVED] == 40 - seconds


def test_a_node_does_not_route_to_a_task_that_ended_while_it_waited() -> None:
    result = swarmsim.run(with_port(QUICK_REBOOT, {"at": "15s", "exit": "web"}, duration="60s"))

    [joined] = result.trace.of(ev.IngressJoined)
    learned = [r for r in result.trace.of(ev.EndpointLearned) if r.event.node == "w1" and r.at > 10 * SECOND]
    assert [(r.at, r.event.task) for r in learned] == [(joined.at, c.task) for c in result.cluster.containers()]


@pytest.mark.parametrize("gossip", [True, False])
@pytest.mark.parametrize(("limit", "passes"), [("25s", False), ("35s", True)])
def test_a_service_is_unreachable_while_its_only_client_waits(limit: str, passes: bool, gossip: bool) -> None:
    scenario = with_port(QUICK_REBOOT, workers=1, expect=[{"service": "web", "reachable_within": limit}])

    assert swarmsim.run(scenario, gossip=gossip).passed is passes


def test_the_end_of_a_wait_is_foreseen_when_the_run_ends_first() -> None:
    result = swarmsim.run(with_port(QUICK_REBOOT, workers=1))

    [began], [expected] = result.trace.of(ev.IngressAwaited), result.trace.of(ev.RouteExpected)
    assert expected.at + expected.event.after == began.at + 30 * SECOND


@pytest.mark.slow
def test_a_reboot_of_two_seconds_races_with_the_suspicion() -> None:
    """On Docker 29.7.2, two of four such runs waited."""
    runs = [reboot({"at": "10s", "crash": "w1", "for": "1s"}, seed=seed, engine_start="1s") for seed in range(1, 21)]

    assert 5 <= sum(waits(result) == [30] for result in runs) <= 15
