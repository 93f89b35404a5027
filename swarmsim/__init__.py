"""swarmsim: a Docker swarm's control plane in one Python process, deterministic, breakable, explainable.

    import swarmsim
    result = swarmsim.run("scenarios/worker-crash.yaml", seed=1)
    print(result.passed, result.digest)

One idea carries the design: *software is a machine; physics is a process.* What Docker ships as code is a machine, a
plain object that takes stimuli and gives effects; what the world does (a link, a disk, a container) is a SimPy process.

docs/architecture.md says what is where, and which package may import which.

Names are imported when they are first used, so that `import swarmsim` costs nothing.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Any

from .version import __version__

if TYPE_CHECKING:
    from .interactive import Cluster
    from .report.page import story
    from .runner.run import Result, Scenario, load, run

__all__ = ["Cluster", "Result", "Scenario", "__version__", "load", "run", "story"]

_HOME = {
    "Cluster": "interactive",
    "Result": "runner.run",
    "Scenario": "runner.run",
    "load": "runner.run",
    "run": "runner.run",
    "story": "report.page",
}


def __getattr__(name: str) -> Any:
    if name not in _HOME:
        raise AttributeError(f"module 'swarmsim' has no attribute {name!r}")
    return getattr(import_module(f".{_HOME[name]}", __name__), name)


def __dir__() -> list[str]:
    return sorted(__all__)
