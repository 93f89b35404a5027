"""Suggests a first fault for a run that had none."""

from swarmsim.machine import SECOND
from swarmsim.trace.events import FaultStarted, HostCrashed
from ..checks.result import RunResult


def offer_fault(result: RunResult) -> str:
    """Say that the run had no fault, and show how to add one. Return "" if it had one."""
    history, scenario = result.history, result.scenario
    if history.entries.not_fired or any(history.trace.of(FaultStarted, HostCrashed)):
        return ""
    nodes = history.nodes.by_name
    node = max([*scenario.workers, *scenario.managers], key=lambda name: name in nodes and nodes[name].running.now > 0)
    changes = (at for service in history.services.by_name.values() for at in service.running.times)
    seconds = min(max(changes, default=0), history.end * 3 // 4) // SECOND + 1
    at, steady = f"{seconds}s", history.entries.steady_at
    if steady is not None and seconds * SECOND <= steady:  # the crash would hit the first deploy
        wait = 5 if scenario.duration is None else min(5, (history.end - steady) // 2 // SECOND)
        at = f"steady+{wait}s"
    survive = "; `swarmsim survive` tries each failure" if scenario.stack.name else ""
    return f"No fault was injected. To try one, add `--crash {node}@{at}+60s`{survive}."
