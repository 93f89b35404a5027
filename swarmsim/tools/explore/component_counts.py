"""Counts the runs of a search in which each of the user's components acted (`runner/unused.py` defines that).

A correct component has nothing to do in many runs, so a single run proves nothing. But a search in which it never acts
has not tested it, and is UNKNOWN unless a run failed. The usual cause is a name that no scenario has, so the report
lists the names that the runs had. Runs without a result, such as those in which the component raised, are not counted.
"""

from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.analysis.checks.warnings import COMPONENT, Unused
from swarmsim.runner.batch.record import NamedRecord
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import count_of, format_names, join_and, natural_key
from swarmsim.trace.events import NodeChanged, ServiceChanged
from .generators.generate import base_file
from .generators.rollouts import EXTRA

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario

#: The report lists at most this many names of each kind.
MAX_NAMES = 20


class ComponentUse(NamedTuple):
    """The components that did not act in one run, and the names that they could have looked for, as JSON data."""

    idle: dict[str, str]  # class name -> the reason
    names: dict[str, list[str]]  # by kind of object; empty if all components acted

    @classmethod
    def of(cls, result: Result) -> ComponentUse:
        idle = {item.subject: item.reason for item in result.unused_in_run if item.kind == COMPONENT}
        return cls(idle, names_in(result) if idle else {})

    def merged(self, other: ComponentUse) -> ComponentUse:
        """Return the use in both runs together, in which a component is idle only if neither made it act."""
        reasons = self.idle if self.names.get("services") else other.idle  # a Raft-only cluster explains less
        idle = {name: reasons[name] for name in self.idle if name in other.idle}
        if not idle:
            return ComponentUse({}, {})
        return ComponentUse(idle, {kind: sorted({*names, *other.names[kind]}) for kind, names in self.names.items()})


def names_in(result: Result) -> dict[str, list[str]]:
    """Return the services, nodes and node labels that the swarm had at any time of the run."""
    nodes = [recorded.event for recorded in result.trace.of(NodeChanged)]
    return {
        "services": sorted({recorded.event.service for recorded in result.trace.of(ServiceChanged)}),
        "nodes": sorted({*result.scenario.managers, *(node.node for node in nodes if node.node)}),
        "node labels": sorted({f"{key}={value}" for node in nodes for key, value in node.labels}),
    }


class ComponentCounts:
    """The totals of a search. `advice` says how to make an idle component act, and `again` repeats the search."""

    def __init__(self, base: Scenario | None, advice: str, again: str) -> None:
        self.runs = 0
        self.acted = {} if base is None else {kind.__name__: 0 for kind in base.components}
        self._file, self._advice, self._again = base_file(base), advice, again
        self._in_all_runs: ComponentUse | None = None

    def add(self, use: ComponentUse | None) -> None:
        """Count a run. `use` is None if the run has no result."""
        if use is None:
            return
        self.runs += 1
        for name in self.acted:
            self.acted[name] += name not in use.idle
        self._in_all_runs = use if self._in_all_runs is None else self._in_all_runs.merged(use)

    @property
    def untested(self) -> list[Unused]:
        """A warning for each component that acted in no run."""
        idle = {} if self._in_all_runs is None else self._in_all_runs.idle
        return [Unused(COMPONENT, name, reason) for name, reason in idle.items()]

    @property
    def verdict(self) -> str:
        """The verdict of a search that has no failure, but has not tested a component."""
        return f"UNKNOWN: {join_and([item.subject for item in self.untested])} never acted"

    def lines(self) -> list[str]:
        runs = count_of(self.runs, "run")
        return [f"{name} acted in {count} of {runs}" for name, count in self.acted.items() if self.runs]

    def unknown_case(self) -> NamedRecord:
        """Return the result that says which components were not tested, and which names the runs had."""
        assert self._in_all_runs is not None, "no run has a result"
        lines = [*(item.text for item in self.untested), "the generated scenarios had only these names:"]
        for kind, names in self._in_all_runs.names.items():
            extras_last = sorted(names, key=lambda name: (name.startswith(EXTRA), natural_key(name)))
            lines.append(f"  {kind}: {format_names(extras_last, MAX_NAMES) or 'none'}")
        spec = RunSpec(self._file)
        return NamedRecord(spec, -1, "UNKNOWN", [*lines, self._advice], label="components", again=self._again)

    def to_json(self) -> dict[str, Any]:
        return {name: {"acted": count, "runs": self.runs} for name, count in self.acted.items()}
