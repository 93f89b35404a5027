"""`run(gossip=False)` skips gossip, and changes no result that does not depend on gossip."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.runner.result import Result
from swarmsim.runner.run import needs_gossip, run
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.explore.generators.generate import generate_scenario
from swarmsim.tools.suite.runs import run_one
from swarmsim.trace.events import GOSSIP_EVENTS, ContainerStarted, EndpointLearned, PeerSuspected, SwarmReady

ROOT = Path(__file__).parents[2]
FAULTY: dict[str, Any] = {
    "cluster": {"managers": 3, "workers": 3, "network": {"loss": "2%"}},
    "services": {"web": {"image": "nginx:1.27", "ports": ["80:80"], "deploy": {"replicas": 6}}},
    "timeline": [
        {"at": "4s", "crash": "w1", "for": "10s"},
        {"at": "5s", "partition": "w2", "for": "20s"},
        {"at": "6s", "loss": "w3", "share": "30%", "for": "9s"},
        {"at": "7s", "crash": "leader", "for": "5s"},
    ],
    "duration": "60s",
}
WEB = {"request": "web", "rate": "10/s", "for": "5s", "at": "4s"}


def observable(result: Result) -> list[Any]:
    """Return the digest, verdicts, longest outage and non-gossip events, without sequence numbers."""
    skipped = GOSSIP_EVENTS | {SwarmReady}  # it says whether gossip runs; the digest covers its other fields
    rest = [(r.at, r.event) for r in result.trace if type(r.event) not in skipped]
    verdicts = [(str(v.state), v.name, v.seen) for v in result.verdicts]
    return [result.digest, verdicts, result.history.longest_outage, rest]


def learned_elsewhere(result: Result) -> Iterator[bool]:
    """Yield, for each learned endpoint, whether its task runs on a different node."""
    places = {r.event.task: r.event.node for r in result.trace.of(ContainerStarted)}
    return (r.event.node != places[r.event.task] for r in result.trace.of(EndpointLearned))


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_skipping_gossip_changes_no_other_result(seed: int) -> None:
    scenario = swarmsim.Scenario(**FAULTY)

    full, less = run(scenario, seed), run(scenario, seed, gossip=False)

    assert any(full.trace.of(PeerSuspected)) and not any(less.trace.of(PeerSuspected))
    assert less.sim_events < full.sim_events
    assert observable(less) == observable(full)


@pytest.mark.parametrize("number", [5, 8])
def test_skipping_gossip_changes_no_other_result_in_generated_scenarios(number: int) -> None:
    scenario = swarmsim.Scenario.from_data(generate_scenario(number), f"drawn-{number}")

    assert observable(run(scenario, number, gossip=False)) == observable(run(scenario, number))


def test_batch_run_and_single_run_give_the_same_digest() -> None:
    file = str(ROOT / "scenarios" / "worker-crash.yaml")

    assert run_one(RunSpec(file), 2).digest == swarmsim.run(file, 2).digest


@pytest.mark.slow
@pytest.mark.parametrize(
    ("more", "needed"),
    [
        ({}, False),
        ({"timeline": [WEB]}, True),
        ({"timeline": [{"at": "4s", "delay": "w1", "by": "5ms..9ms", "for": "5s"}]}, True),
        ({"timeline": [{"when": {"event": "PeerSuspected"}, "crash": "w1"}]}, True),
        ({"timeline": [{"when": {"event": "TaskPlaced"}, "crash": "w1"}]}, False),
        ({"cluster": {"managers": 3, "workers": 3, "probes": "exact"}}, True),
    ],
)
def test_gossip_is_kept_if_the_scenario_depends_on_it(more: dict[str, Any], needed: bool) -> None:
    """Requests are routed by load balancers, and a random delay is drawn for each packet."""
    scenario = swarmsim.Scenario(**{**FAULTY, **more})

    assert needs_gossip(scenario) is needed
    result = run(scenario, gossip=False)
    assert any(learned_elsewhere(result)) is needed


@pytest.mark.parametrize(
    ("entry", "keys", "has_gossip"),
    [
        ({"partition": "w1"}, {}, True),
        ({"partition": "w1", "for": "10s"}, {}, False),
        ({"partition": "w1", "for": "10s"}, {"duration": "2m"}, False),
        ({"crash": "leader", "for": "10s"}, {"duration": "2m"}, False),
        ({"demote": "m2"}, {}, True),
        ({"crash": "leader"}, {"duration": "2m"}, False),
        ({"crash": "w1", "for": "10s"}, {"duration": "2m"}, False),
        ({"kill": "web.1"}, {"duration": "2m"}, False),
    ],
)
def test_gossip_is_kept_if_skipping_it_would_take_a_second_run(
    entry: dict[str, Any], keys: dict[str, Any], has_gossip: bool
) -> None:
    cluster, timeline = {"managers": 3, "workers": 3}, [{"at": "5s", **entry}]
    scenario = swarmsim.Scenario(cluster=cluster, services=FAULTY["services"], timeline=timeline, **keys)

    result, skipped = swarmsim.run(scenario, gossip=False), run(scenario, gossip=False)

    assert result.cluster.spec.gossip is has_gossip
    assert result.history_with_routes is result.history
    assert (skipped.history_with_routes is not skipped.history) is has_gossip
    assert observable(result) == observable(skipped)


def test_gossip_is_kept_for_custom_components() -> None:
    from swarmsim.components import BinPack

    assert needs_gossip(swarmsim.Scenario(**FAULTY).using([BinPack]))


@pytest.mark.parametrize(("replicas", "has_gossip"), [(6, False), (0, True)])
def test_a_partition_that_cuts_off_a_task_has_hit_without_gossip(replicas: int, has_gossip: bool) -> None:
    services = {"web": {"image": "web:1", "deploy": {"replicas": replicas}}}
    timeline = [{"at": "steady + 1s", "partition": "w1", "for": "10ms"}]
    scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 3}, services=services, timeline=timeline)

    assert swarmsim.run(scenario, gossip=False).cluster.spec.gossip is has_gossip
