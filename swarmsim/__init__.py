"""A deterministic simulator of Docker Swarm's control plane, in one Python process.

    import swarmsim
    result = swarmsim.run("worker-crash", seed=1)
    print(result.passed, result.digest)

Each folder is a layer, and imports only the layers below it (docs/architecture.md):

    cli/          the command line
    lab/          programming exercises for students
    tools/        the tools behind the commands, such as `test`, `explore`, `play` and `serve`
    advice/       `plan`, `survive` and `why`, which advise an operator
    runner/       runs one scenario, or many in parallel
    analysis/     judges a run and reports on it
    scenario/     the scenario language, stack files, faults and operators' commands
    components/   base classes for users' own schedulers, orchestrators and invariants
    world/        simulated hosts, links, disks and containers, run by SimPy
    swarm/        Docker's own logic: Raft, the managers, the agents and gossip
    trace/        the events that a run records
    api/          SwarmKit's objects and messages

Read `machine.py` first: it is the interface between `swarm/` and `world/`. docs/reference/python.md lists the public
names. They are imported on first use, so that `import swarmsim` is fast.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .version import __version__

if TYPE_CHECKING:
    from . import components as components
    from . import machine as machine
    from . import plots as plots
    from .analysis.report.page import story
    from .errors import ScenarioError, SwarmsimError
    from .runner.interactive import Cluster
    from .runner.result import Result
    from .scenario.loader import Scenario
    from .scenario.run_spec import load
    from .tools.explore.shrink import shrink
    from .tools.judged_run import Simulation, run
    from .tools.suite.crash_points import crash_points
    from .tools.sweep.grid import run_grid
    from .tools.sweep.measure import Measure, Span
    from .tools.sweep.seeds import sweep

__all__ = [
    "Cluster", "Measure", "Result", "Scenario", "ScenarioError", "Simulation", "Span", "SwarmsimError", "__version__",
    "crash_points", "load", "run", "run_grid", "shrink", "story", "sweep",
]  # fmt: skip

#: The module that defines each public name.
_DEFINED_IN = {
    "Cluster": "runner.interactive",
    "Measure": "tools.sweep.measure",
    "Result": "runner.result",
    "Scenario": "scenario.loader",
    "ScenarioError": "errors",
    "Simulation": "tools.judged_run",
    "Span": "tools.sweep.measure",
    "SwarmsimError": "errors",
    "crash_points": "tools.suite.crash_points",
    "load": "scenario.run_spec",
    "run": "tools.judged_run",
    "run_grid": "tools.sweep.grid",
    "shrink": "tools.explore.shrink",
    "story": "analysis.report.page",
    "sweep": "tools.sweep.seeds",
}


def _import_name(name: str) -> Any:
    if name in _DEFINED_IN:
        return getattr(import_module(f".{_DEFINED_IN[name]}", __name__), name)
    # Public modules are available after a plain `import swarmsim`.
    if name in ("components", "machine", "plots"):
        return import_module(f".{name}", __name__)
    raise AttributeError(f"module 'swarmsim' has no attribute {name!r}")


if not TYPE_CHECKING:  # or a type checker would accept every misspelled name
    __getattr__ = _import_name


def __dir__() -> list[str]:
    return sorted([*__all__, "components", "plots"])
