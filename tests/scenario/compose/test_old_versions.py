"""An option such as `--role` can set `x-sim` in a file whose version has no extension keys."""

from pathlib import Path

import pytest

from swarmsim.errors import ScenarioError
from swarmsim.scenario.compose import Stack, load_stack

SERVICE = 'version: "3.3"\nservices:\n  db:\n    image: db\n'


def load(folder: Path, text: str, **x_sim: str) -> Stack:
    (folder / "old.yml").write_text(text)
    edits = {f"services.db.x-sim.{key}": value for key, value in x_sim.items()}
    return load_stack([str(folder / "old.yml")], name="old", env={}, edits=edits)


def test_an_option_can_set_x_sim_in_an_old_file(tmp_path: Path) -> None:
    (spec,) = load(tmp_path, SERVICE, role="stateful", start="7s").services

    assert spec.task.container.behaviour.start == (7_000_000, 7_000_000)


def test_the_value_of_the_option_is_still_checked(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="is not a role"):
        load(tmp_path, SERVICE, role="big")


def test_x_sim_in_the_old_file_itself_is_refused_as_docker_refuses_it(tmp_path: Path) -> None:
    with pytest.raises(ScenarioError, match="x-sim is not allowed"):
        load(tmp_path, f"{SERVICE}    x-sim: {{start: 1s}}\n", role="stateful")
