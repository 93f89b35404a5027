"""Stops runs from becoming slower unnoticed, by counting the Python function calls of five reference runs.

The counts do not depend on the machine. If a change must raise one, say why in its commit message. A lower count
passes. `pytest --rewrite` records it, so that the gain is kept, but never records a higher one.
"""

import cProfile
import gc
import re
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

import swarmsim
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.explore.search import explore_seed
from swarmsim.tools.explore.smallest import shrink_failure
from swarmsim.tools.suite.runs import run_one

NEUTRAL = Path(__file__).parents[1] / "tools" / "explore" / "neutral.yaml"
TOLERANCE = 0.03


def worker_crash() -> None:
    result = swarmsim.run("worker-crash", gossip=False)
    assert result.passed and result.digest


def stack_loses_its_leader() -> None:
    result = swarmsim.run(swarmsim.load("shop").then([{"at": "steady + 5s", "crash": "leader", "for": "30s"}]))
    assert result.verdicts and result.history.downtime


def seed_of_test() -> None:
    assert run_one(RunSpec("worker-crash"), 1, for_json=False).state == "PASS"


def generated_runs() -> None:
    base = swarmsim.load(NEUTRAL)
    assert not any(explore_seed(base.data, base.file, seed).reasons for seed in (2, 5, 8))


def shrunk_failure() -> None:
    base = swarmsim.load(NEUTRAL).but(without=["max-attempts"])
    _, small = shrink_failure(base, explore_seed(base.data, base.file, 1))
    assert len(small["timeline"]) <= 1


CALLS = {
    worker_crash: 68_282,
    stack_loses_its_leader: 132_697,
    seed_of_test: 68_235,
    generated_runs: 539_598,
    shrunk_failure: 523_574,
}


def count_calls(run: Callable[[], None]) -> int:
    """Count the calls in swarmsim and SimPy, after a first run has done the imports and filled the caches."""
    run()
    gc.collect()  # closing the generators of an earlier run would count as calls
    gc.disable()
    try:
        with cProfile.Profile(builtins=False) as profile:
            run()
    finally:
        gc.enable()
    folders = (*swarmsim.__path__, *sys.modules["simpy"].__path__)
    functions = [entry for entry in profile.getstats() if not isinstance(entry.code, str)]  # a built-in has only a name
    return sum(entry.callcount for entry in functions if entry.code.co_filename.startswith(folders))


def record_count(name: str, calls: int) -> None:
    """Write a count into the table `CALLS` of this file."""
    file = Path(__file__)
    text = file.read_text(encoding="utf-8")
    file.write_text(re.sub(rf"(?m)^    {name}: [\d_]+,$", f"    {name}: {calls:_},", text), encoding="utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("run", CALLS, ids=lambda run: run.__name__)
def test_function_calls_grow_by_at_most_three_percent(run: Callable[[], None], pytestconfig: pytest.Config) -> None:
    calls = count_calls(run)

    assert calls > 0, "the profile has no function of swarmsim"
    assert calls <= CALLS[run] * (1 + TOLERANCE), f"{run.__name__}: {calls:_} calls"
    if calls < CALLS[run] and pytestconfig.getoption("--rewrite"):
        record_count(run.__name__, calls)
