"""swarmsim: a Docker swarm's control plane in one Python process, deterministic, breakable, explainable.

    import swarmsim
    result = swarmsim.run("worker-crash", seed=1)
    print(result.passed, result.digest)

What Docker ships as code is written as machines: plain objects that take stimuli and return effects. SimPy runs each
machine as a process, and simulates the links, disks and containers around them.

docs/python.md lists the public names. docs/architecture.md says what is where, and which package may import which.

Names are imported when they are first used, so that `import swarmsim` costs nothing.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .version import __version__

if TYPE_CHECKING:
    from .errors import ScenarioError, SwarmsimError
    from .interactive import Cluster
    from .report.page import story
    from .runner.live import Simulation
    from .runner.run import Result, Scenario, load, run

__all__ = [
    "Cluster",
    "Result",
    "Scenario",
    "ScenarioError",
    "Simulation",
    "SwarmsimError",
    "__version__",
    "load",
    "run",
    "story",
]

_HOME = {
    "Cluster": "interactive",
    "Result": "runner.run",
    "Scenario": "runner.run",
    "ScenarioError": "errors",
    "Simulation": "runner.live",
    "SwarmsimError": "errors",
    "load": "runner.run",
    "run": "runner.run",
    "story": "report.page",
}
#: `swarmsim.explore.sweep` works after a plain `import swarmsim`.
_PUBLIC_MODULES = ("ablation", "checks", "components", "explore", "machine", "plots")


def __getattr__(name: str) -> Any:
    if name in _PUBLIC_MODULES:
        return import_module(f".{name}", __name__)
    if name not in _HOME:
        raise AttributeError(f"module 'swarmsim' has no attribute {name!r}")
    return getattr(import_module(f".{_HOME[name]}", __name__), name)


def __dir__() -> list[str]:
    return sorted(__all__)
