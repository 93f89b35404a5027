"""Every fault and step declares what its section of the reference needs."""

from pathlib import Path

import pytest

import swarmsim
from docs.generate.actions import example_entry
from swarmsim.scenario.faults import FAULTS, Fault
from swarmsim.scenario.steps import STEPS, RaftStep, Step

pytestmark = pytest.mark.parametrize("action", [*FAULTS, *STEPS], ids=lambda action: action.verb)

SERVICES = 'services: {web: {image: "web:1", ports: ["80:80"]}}'
SWARM = 'cluster: {managers: 3, workers: 2, defaults: {plugins: ["csi:ebs"]}}'


def test_the_action_and_all_its_keys_are_described(action: type[Fault | Step]) -> None:
    assert action.__doc__
    assert not [name for name, field in action.model_fields.items() if not field.description]


def test_the_example_loads(action: type[Fault | Step], tmp_path: Path) -> None:
    lines = [SWARM, SERVICES, "timeline:"]
    if issubclass(action, RaftStep):
        lines = ["cluster: {managers: 3, only: raft}", "timeline:"]
    elif action.selector_fields[action.verb] == "stack":
        (tmp_path / "shop.yml").write_text(SERVICES, encoding="utf-8")
        lines = [SWARM, "stack: shop.yml", "timeline:"]
    elif action.verb in ("update_volume", "remove_volume"):
        lines.append("- {at: 0s, create_volume: data, driver: ebs}")
    path = tmp_path / "example.yaml"
    path.write_text("\n".join([*lines, example_entry(action)]), encoding="utf-8")

    swarmsim.load(path)

    assert action.example.startswith(f"{action.verb}: ")
