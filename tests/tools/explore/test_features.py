"""The generated exercises cover every feature in a short search, and keep to the limits of the user's file."""

from typing import Any

import swarmsim
from swarmsim.tools.explore.budget import duration_ms
from swarmsim.tools.explore.search import ROTATION, scenario_for_seed
from .mutants import NEUTRAL

SEEDS = (20, 21, 40)  # one for each third of the exercises


def generated(**changes: Any) -> list[dict[str, Any]]:
    assert all(ROTATION[seed % len(ROTATION)].features_in == seed // len(ROTATION) for seed in SEEDS)
    return [scenario_for_seed(seed, NEUTRAL.but(**changes)) for seed in SEEDS]


def test_rare_settings_and_commands_are_generated_and_valid() -> None:
    scenarios = [swarmsim.Scenario.from_data(data, NEUTRAL.file) for data in generated()]

    tasks = [spec.task for scenario in scenarios for spec in scenario.services.values()]
    assert any(task.placement and task.placement.preferences for task in tasks)
    assert any(task.container.configs for task in tasks)
    assert {"api", "exit", "unhealthy"} <= {entry.verb for scenario in scenarios for entry in scenario.timeline}


def test_exercises_keep_to_the_budget_and_to_the_nodes_of_the_file() -> None:
    nodes = {"w1": {"labels": {"disk": "ssd"}}}

    scenarios = generated(cluster={"nodes": nodes}, budget={"only": ["crash", "scale"], "for": "4s"})

    entries = [entry for data in scenarios for entry in data["timeline"] if entry.get("create") != "probe"]
    assert all(("crash" in entry or "scale" in entry) and duration_ms(entry) <= 4_000 for entry in entries)
    assert all(data["cluster"]["nodes"] == nodes for data in scenarios)
