"""No attribute, option or JSON key of a release disappears."""

from __future__ import annotations

from importlib import import_module

import pytest

import swarmsim
from swarmsim.components import BinPack
from swarmsim.trace.events import FaultStarted
from . import interface


def released(kind: str) -> set[str]:
    return {line for line in interface.released() if line.startswith(f"{kind} ")}


def test_every_released_attribute_exists() -> None:
    objects, missing = interface.main_objects(), set()
    for line in released("attribute") - set(interface.attributes()):
        module, _, path = line.removeprefix("attribute ").partition(":")
        owner, name = path.split(".")
        cls = getattr(import_module(module), owner)
        if not hasattr(objects.get(cls, cls), name):  # `Cluster` forwards names that it does not define
            missing.add(path)

    assert missing == set()


def test_the_record_has_the_members_that_the_manual_does_not_name() -> None:
    assert "attribute swarmsim.components:Outbox.is_one_way" in released("attribute")


def test_a_component_can_ask_whether_a_connection_works_in_one_direction_only() -> None:
    timeline = [{"at": "1s", "partition": "m2", "peers": "m1", "direction": "out", "port": 2377}]
    result = swarmsim.run(swarmsim.Scenario(cluster={"managers": 3}, timeline=timeline, duration="2s"))

    out = result.cluster.nodes["m1"].host.drivers["raft"].out

    assert (out.is_one_way("m2"), out.is_one_way("m3")) == (True, False)


def test_every_released_option_exists() -> None:
    assert len(released("option")) > 500
    assert sorted(released("option") - set(interface.options())) == []


@pytest.mark.slow
def test_every_released_json_key_is_written() -> None:
    assert len(released("key")) > 700
    assert sorted(released("key") - set(interface.json_keys())) == []


def test_a_result_can_be_repeated_without_its_components() -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 1}, services={"web": {"image": "nginx"}})
    result = swarmsim.run(scenario.using([BinPack]))

    plain = result.without_components(2)

    assert (len(result.scenario.components), plain.scenario.components, plain.seed) == (1, (), 2)


@pytest.mark.parametrize(
    ("fault", "is_partition"),
    [({"partition": "w1"}, True), ({"loss": "w1", "share": "100%"}, True), ({"loss": "w1", "share": "10%"}, False)],
)
def test_a_fault_is_a_partition_if_it_drops_every_packet(fault: dict[str, str], is_partition: bool) -> None:
    scenario = swarmsim.Scenario(cluster={"managers": 1, "workers": 1}, duration="2s", timeline=[{"at": "1s", **fault}])

    [started] = swarmsim.run(scenario).trace.of(FaultStarted)

    assert started.event.is_partition is is_partition


def test_an_old_name_of_a_class_method_works_on_the_class() -> None:
    assert swarmsim.Scenario.of_words({"cluster": {"managers": 3}}, "a.yaml").managers == ["m1", "m2", "m3"]


def test_a_scenario_says_how_it_was_loaded() -> None:
    scenario = swarmsim.load("worker-crash", crash="w2@20s")

    assert (scenario.called, scenario.options, scenario.added) == ("worker-crash", "--crash w2@20s", ())
    assert scenario.using([BinPack]).added == (BinPack,)


def test_a_result_names_the_event_at_which_a_violation_ended_it() -> None:
    scenario = swarmsim.load("worker-crash").but(checks="invariants")

    broken = swarmsim.run(scenario.but(without=["restart-delay"]))

    assert broken.trace[broken.wrong_event].at == broken.ended_at
    assert swarmsim.run(scenario).wrong_event == 0


def test_a_cluster_waits_for_a_node_only_as_long_as_it_is_told() -> None:
    swarm = swarmsim.Cluster(1, 1)

    swarm.await_ready("w1")
    with pytest.raises(TimeoutError, match="w9 is not READY after 2 s"):
        swarm.await_ready("w9", within=2_000_000)

    assert swarm.now == pytest.approx(2, abs=0.01)


def test_an_expectation_still_has_its_property_as_aspect() -> None:
    [expectation] = swarmsim.Scenario(cluster={"managers": 1}, expect=[{"node": "m1", "state": "ready"}]).expect

    assert expectation.aspect == expectation.property == "state"
