"""No attribute, option or JSON key of a release disappears."""

from __future__ import annotations

from importlib import import_module

import pytest

import swarmsim
from swarmsim.components import BinPack
from swarmsim.trace.events import FaultStarted
from . import interface

#: Attributes of 0.1.0 that were removed before 0.3.0 with the parts that they exposed. No manual named them, and they
#: have no counterpart. Never add to this list.
REMOVED = {
    "Cluster": "await_ready common joined keyrings",
    "Result": "wrong_event",
    "Scenario": "added called options",
}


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

    assert missing == {f"{owner}.{name}" for owner, names in REMOVED.items() for name in names.split()}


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
