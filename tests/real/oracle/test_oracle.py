"""Compares runs of swarmsim with facts about real clusters that were recorded in the same situations.

`facts/NAME.json` holds the facts of three recordings, and `NAME.yaml` reproduces their situation (see `compare.py`).
The recordings in `engine/` are of complete Docker engines. The others are of SwarmKit alone, with containers that do
nothing (`on_stop: complete`).

The rollback matches least closely: it visits replicas in a random order, and all three recordings happened to start
with those that were not running.
"""

import importlib.util
import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.recording import lines

HERE = Path(__file__).parent
NAMES = sorted(path.stem for path in HERE.glob("*.yaml"))
ENGINE_NAMES = sorted(path.stem for path in (HERE / "engine").glob("*.yaml"))
SEEDS = (1, 2, 3)
#: The percentage of facts that must hold. Real runs also differ, so one seed in three may miss a fact.
MIN_PERCENT = 97
MIN_ENGINE_PERCENT = 95
#: A rollback visits the slots in a random order. It has its own tests, because the recordings show only one order.
ROLLBACK = "update_failure_rollback"

_spec = importlib.util.spec_from_file_location("oracle_compare", HERE / "compare.py")
assert _spec is not None
assert _spec.loader is not None
compare: Any = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(compare)


def recording(name: str, seed: int, folder: Path = HERE) -> list[dict[str, Any]]:
    result = swarmsim.run(str(folder / f"{name}.yaml"), seed)
    return [json.loads(line) for line in lines(result.trace, name)]


def test_every_recording_has_a_scenario() -> None:
    assert sorted(path.stem for path in (HERE / "facts").glob("*.json")) == NAMES
    assert sorted(path.stem for path in (HERE / "engine" / "facts").glob("*.json")) == ENGINE_NAMES


@pytest.mark.parametrize("name", [name for name in NAMES if name != ROLLBACK])
def test_facts_of_swarmkit_recordings_hold(name: str) -> None:
    real = compare.real_facts(str(HERE / "facts"), name)

    held, total, misses = compare.compare(real, [recording(name, seed) for seed in SEEDS])

    assert held * 100 >= MIN_PERCENT * total, "\n".join([f"{held} of {total} facts of {name} hold", *misses])


@pytest.mark.parametrize("name", ENGINE_NAMES)
def test_facts_of_engine_recordings_hold(name: str) -> None:
    folder = HERE / "engine"
    real = compare.real_facts(str(folder / "facts"), name)

    held, total, misses = compare.compare(real, [recording(name, seed, folder) for seed in range(1, 6)])

    assert held * 100 >= MIN_ENGINE_PERCENT * total, "\n".join([f"{held} of {total} facts of {name} hold", *misses])


@pytest.fixture(scope="module")
def rollbacks() -> list[list[dict[str, Any]]]:
    return [recording(ROLLBACK, seed) for seed in range(1, 21)]


def rollback_stops_a_running_task(run: list[dict[str, Any]]) -> bool:
    """The recorded rollback does not: it starts with the two slots that await a restart, while the others fail."""
    started = next(i for i, line in enumerate(run) if line.get("update") == "ROLLBACK_STARTED")
    return any((line.get("state"), line.get("desired")) == ("RUNNING", "SHUTDOWN") for line in run[started:])


def test_a_rollback_that_visits_slots_in_the_recorded_order_matches_the_recordings(
    rollbacks: list[list[dict[str, Any]]],
) -> None:
    runs = [run for run in rollbacks if not rollback_stops_a_running_task(run)]

    held, total, misses = compare.compare(compare.real_facts(str(HERE / "facts"), ROLLBACK), runs)

    assert len(runs) >= 5
    assert held * 100 >= 95 * total, "\n".join([f"{held} of {total} facts hold", *misses])


def test_most_facts_of_the_recorded_rollback_hold_in_any_order_of_slots(rollbacks: list[list[dict[str, Any]]]) -> None:
    held, total, misses = compare.compare(compare.real_facts(str(HERE / "facts"), ROLLBACK), rollbacks)

    assert any(rollback_stops_a_running_task(run) for run in rollbacks)
    assert held * 100 >= 85 * total, "\n".join([f"{held} of {total} facts hold", *misses])


def test_a_rollback_for_earlier_failures_is_written_before_the_restarts_of_the_same_commit(
    rollbacks: list[list[dict[str, Any]]],
) -> None:
    """All three recordings show this. The replacements then have the old spec, so the rollback skips them."""
    raced = 0
    for run in rollbacks:
        started = next(i for i, line in enumerate(run) if line.get("update") == "ROLLBACK_STARTED")
        tasks = [line for line in run[:started] if line["ev"] == "task"]
        ran = max(line["t"] for line in tasks if (line["state"], line["desired"]) == ("RUNNING", "RUNNING"))
        failed = {line["id"] for line in tasks if line["state"] == "FAILED" and line["t"] < ran}
        since = [line for line in tasks if line["t"] >= ran and line["state"] == "FAILED"]
        if len(failed) >= 2 and since:
            raced += 1
            assert {line["desired"] for line in since} == {"RUNNING"}

    assert raced >= 5


def test_comparison_reports_facts_that_do_not_hold() -> None:
    """A run of a different scenario misses most facts."""
    real = compare.real_facts(str(HERE / "facts"), "worker_crash")

    held, total, misses = compare.compare(real, [recording("create", 1)])

    assert held * 100 < MIN_PERCENT * total
    assert misses
