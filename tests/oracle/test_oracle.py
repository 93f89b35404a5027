"""Runs of swarmsim against facts of real clusters, recorded in the same situations.

`facts/NAME.json` holds what was read off three recordings each; `NAME.yaml` re-enacts them. See `compare.py`. Those in
`engine/` are of whole engines, the others of SwarmKit alone, with containers that do nothing (`on_stop: complete`).
"""

from __future__ import annotations

import importlib.util
import json
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.recording import lines

HERE = Path(__file__).parent
NAMES = sorted(path.stem for path in HERE.glob("*.yaml"))
OF_ENGINES = sorted(path.stem for path in (HERE / "engine").glob("*.yaml"))
SEEDS = (1, 2, 3)
#: Of a hundred facts, so many must hold; a fact that one seed in three misses is within what real runs differ by.
SHARE = 97
SHARE_OF_ENGINES = 95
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


def test_every_recorded_situation_is_re_enacted() -> None:
    assert sorted(path.stem for path in (HERE / "facts").glob("*.json")) == NAMES
    assert sorted(path.stem for path in (HERE / "engine" / "facts").glob("*.json")) == OF_ENGINES


@pytest.mark.parametrize("name", [name for name in NAMES if name != ROLLBACK])
def test_the_facts_of_the_recordings_hold(name: str) -> None:
    real = compare.real_facts(str(HERE / "facts"), name)

    held, total, misses = compare.compare(real, [recording(name, seed) for seed in SEEDS])

    assert held * 100 >= SHARE * total, "\n".join([f"{held} of {total} facts of {name} hold", *misses])


@pytest.mark.parametrize("name", OF_ENGINES)
@pytest.mark.mostly_slow(keep_every=4)
def test_the_facts_of_recorded_engines_hold(name: str) -> None:
    folder = HERE / "engine"
    real = compare.real_facts(str(folder / "facts"), name)

    held, total, misses = compare.compare(real, [recording(name, seed, folder) for seed in range(1, 6)])

    assert held * 100 >= SHARE_OF_ENGINES * total, "\n".join([f"{held} of {total} facts of {name} hold", *misses])


@pytest.fixture(scope="module")
def rollbacks() -> list[list[dict[str, Any]]]:
    return [recording(ROLLBACK, seed) for seed in range(1, 21)]


def rollback_stops_a_running_task(run: list[dict[str, Any]]) -> bool:
    """In the recordings it does not: it first takes the two slots that wait for a restart, while the others fail."""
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
    """As in all three recordings. The successors then have the old spec, and the rollback leaves them alone."""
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


def test_a_fact_that_does_not_hold_is_found() -> None:
    """The comparison can fail: a run of another situation misses most facts."""
    real = compare.real_facts(str(HERE / "facts"), "worker_crash")

    held, total, misses = compare.compare(real, [recording("create", 1)])

    assert held * 100 < SHARE * total
    assert misses
