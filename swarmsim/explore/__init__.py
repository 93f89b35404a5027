"""Searches for failing scenarios, and minimizes them: `swarmsim explore` and `swarmsim shrink` (docs/fuzzing.md).

    search.py       generates and runs one scenario per seed. Read this first.
    generators/     generates the random scenarios; start with `generate.py`
    budget.py       enforces the limits in a scenario's `budget:`
    situations.py   counts the interesting situations that a search has reached
    shrink.py       minimizes a failing scenario; `smallest.py` goes further for the failures of a search
    matrix.py       crashes each kind of node at each step of creating a service

This package also exports the Python API for measuring a scenario over many seeds:

    from swarmsim.explore import Span, sweep
    from swarmsim.trace.events import BecameLeader, HostCrashed

    scenario = swarmsim.load("scenarios/leader-crash.yaml")
    times = sweep(scenario, range(1, 1001), partial(Span, HostCrashed, BecameLeader))
"""

from typing import TYPE_CHECKING, Any

from .measure import Measure, Span
from .shrink import shrink
from .sweep import sweep

if TYPE_CHECKING:
    from .grid import run_grid


def __getattr__(name: str) -> Any:
    """Import `run_grid` lazily, because it imports the simulation, which `validate` does not need."""
    if name != "run_grid":
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    from .grid import run_grid

    return run_grid


__all__ = ["Measure", "Span", "run_grid", "shrink", "sweep"]
