"""Checks the entries that have a rate against the rest of the scenario."""

from typing import Any, Protocol

from swarmsim.api.values import Micros
from ..language.problems import ProblemCollector
from ..language.rates import MAX_FAILURES
from ..language.resolved import TimelineEntry
from ..language.selectors import NodeGroup, NodesRunning, TargetOf, TaskSelector


class Scenario(Protocol):
    """The fields of `loader.Scenario` that these checks read."""

    timeline: list[TimelineEntry]
    duration: Micros | None
    services: dict[str, Any]
    hosts: list[Any]


def check_rates(scenario: Scenario, problems: ProblemCollector) -> None:
    """Report the first problem. The rest of the scenario must be valid."""
    failures = 0
    for entry in scenario.timeline:
        if entry.rate is None:
            continue
        path, sources = (*entry.path, "mtbf"), entry.rate.sources(entry.targets[entry.verb]).values()
        if scenario.duration is None:
            problems.add(path, "`mtbf` requires the scenario's `duration`; write duration: 365d at the top of the file")
            return
        count = 1 if entry.rate.together else sum(_size(source, scenario) for source in sources)
        cycle = entry.rate.mtbf + sum(entry.duration_range or ()) // 2
        failures += count * max(0, scenario.duration - entry.at.low) // cycle
        if failures > MAX_FAILURES:
            text = f"the rates give about {failures:,} failures, and the limit is {MAX_FAILURES:,}"
            problems.add(path, f"`mtbf`: {text}; write a shorter `duration` or a longer `mtbf`")
        elif not entry.rate.together and any(map(_is_changing_group, sources)):
            text = "these nodes are known only during the run, so they cannot each have a rate"
            problems.add(path, f"`mtbf`: {text}; write names or a group such as managers, or add together: true")
        elif entry.duration_range == (0, 0):
            problems.add((*entry.path, "for"), "`for`: the time to repair must be more than zero; write for: 1h")
        elif other := next((other for other in scenario.timeline if _is_named_like_a_failure(other, entry)), None):
            problems.add(
                (*other.path, "name"), f"`{other.label}` is also the name of a repetition; choose another name"
            )
        if problems.collected:
            return


def _size(source: Any, scenario: Scenario) -> int:
    """Estimate how many nodes or slots of a source fail independently."""
    if not isinstance(source, TaskSelector) or not source.is_whole_service:
        return 1
    mode = getattr(scenario.services.get(source.service), "mode", None)
    scales = [entry.action for entry in scenario.timeline if entry.targets.get("scale") == source.service]
    return max(getattr(setting, "replicas", len(scenario.hosts)) for setting in (mode, *scales))


def _is_changing_group(source: Any) -> bool:
    return isinstance(source, NodeGroup | TargetOf) or (isinstance(source, NodesRunning) and source.task is None)


def _is_named_like_a_failure(other: TimelineEntry, entry: TimelineEntry) -> bool:
    name, _, number = other.label.rpartition("-")
    return name == entry.label and number.isdigit()
