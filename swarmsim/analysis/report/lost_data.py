"""Finds the containers that started without the data of their predecessor, as `workload/data_risks.py` decides.

The data is *lost* if it ended with the old container, and *left behind* if it still exists. `history.local_data` finds
the data that a slot's task left behind when it moved. The trace has no mounts, so this module reads the spec from which
each container was started.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import ContainerSpec, Mount
from swarmsim.api.values import UNITS, Micros
from swarmsim.scenario.compose.findings import Category, Cause
from swarmsim.scenario.compose.origin import accepted_findings
from swarmsim.scenario.workload.storage import Worth, driver_options, label_of
from swarmsim.trace.events import ContainerExited, ContainerStarted
from swarmsim.trace.recorder import Recorded
from ..checks.result import RunResult
from ..history.traffic import service_of

if TYPE_CHECKING:
    from swarmsim.scenario.workload.data_risks import DataRisk

#: The time that a member of a cluster is assumed to need for copying the data from the others.
COPY_TIME: Micros = UNITS["h"]


class MissingData(NamedTuple):
    """The task `name` started with the event `recorded`, without the data that was in `place` on `old_node`."""

    recorded: Recorded
    name: str
    old_node: str  # "" for shared storage
    place: str  # such as `volume data`, `/srv/db` or `no volume`
    reason: str
    is_lost: bool  # otherwise the data still exists in `place`
    is_certain: bool = True


def find_missing_data(result: RunResult) -> list[MissingData]:
    specs = result.container_specs
    starts = [recorded for recorded in result.trace.of(ContainerStarted) if recorded.event.task in specs]
    judge = _Judge(result.scenario, specs)
    pairs = [(old, recorded) for old, recorded in _successions(result, starts) if judge.risks(old, recorded.event)]
    tasks = Counter(service for service, _ in {(new.event.service, new.event.name) for _, new in pairs})
    first_uses: dict[tuple[str, str], int] = {}
    for recorded in starts:
        container = specs[recorded.event.task]
        for mount in container.mounts:
            first_uses.setdefault(_storage(container, mount, recorded.event.node), recorded.seq)
    missing = []
    for old, recorded in pairs:
        new = recorded.event
        for risk in judge.sparing_minorities(new.service, judge.risks(old, new), tasks):
            is_lost, reason = risk.kind.ends_with_container, risk.reason
            node = old.node if is_lost or risk.old is None else _storage(specs[old.task], risk.old, old.node)[0]
            if risk.kind == "other-storage" and risk.new is not None and _is_created_by_stack(risk.new):
                if first_uses.get(_storage(specs[new.task], risk.new, new.node)) == recorded.seq:
                    reason = f"it mounts an empty volume, {risk.new.source}, instead of {risk.place}"
            missing.append(
                MissingData(
                    recorded=recorded,
                    name=new.name,
                    old_node=node,
                    place=risk.place,
                    reason=reason,
                    is_lost=is_lost,
                    is_certain=risk.is_certain,
                )
            )
    return missing


def data_outside_volumes(result: RunResult) -> dict[str, str]:
    """Return, by the name of each task that has local storage, why its data is certainly not there."""
    from swarmsim.scenario.workload.images import refusing_row

    specs, names = result.container_specs, {name for name, _ in result.history.data.locations}
    judge = _Judge(result.scenario, specs)
    last = {r.event.name: r.event for r in result.trace.of(ContainerStarted) if r.event.task in specs}
    last = {name: start for name, start in last.items() if name in names and not refusing_row(specs[start.task])}
    risks = ((name, risk) for name, start in last.items() for risk in judge.risks(start, start))
    return {name: risk.reason for name, risk in risks if risk.is_certain and risk.kind in ("no-volume", "anonymous")}


def starts_without_data(result: RunResult) -> dict[str, list[Micros]]:
    """Return the times at which each service started without data that matters, or that may matter."""
    return dict(group_pairs((start.event.service, start.at) for start, _ in harmful_starts(result)))


def harmful_starts(result: RunResult) -> Iterator[tuple[Recorded, list[DataRisk]]]:
    """Yield those starts with their risks.

    Left out are a service that accepts `empty-volume`, and a member that has moved but can copy the data from its
    cluster. A member without a volume always counts, because one power cut would then lose everything.
    """
    specs = result.container_specs
    all_starts = [recorded for recorded in result.trace.of(ContainerStarted) if recorded.event.task in specs]
    judge = _Judge(result.scenario, specs, with_moves=True)
    risks = {new.seq: judge.risks(old, new.event) for old, new in _successions(result, all_starts)}
    starts = [result.trace[seq] for seq, own in risks.items() if not all(risk.seems_shared for risk in own)]
    times = [start.at for start in starts]
    for start in starts:
        close = starts[bisect_left(times, start.at - COPY_TIME) : bisect_left(times, start.at + COPY_TIME)]
        tasks = Counter({other.event.name: other.event.service for other in close}.values())
        if not judge.is_harmless(start.event.service, risks[start.seq], tasks):
            yield start, judge.sparing_minorities(start.event.service, risks[start.seq], tasks)


def all_starts_without_data(result: RunResult, important: Mapping[str, list[Micros]]) -> dict[str, list[Micros]]:
    """Return the times of the starts that the timeline shows without their data, and of the `important` ones."""
    starts = {(data.recorded.at, data.name) for data in result.history.data.left_behind}
    starts |= {(data.recorded.at, data.name) for data in find_missing_data(result)}
    shown: Counter[tuple[str, Micros]] = Counter((service_of(name), at) for at, name in starts)
    others = Counter((service, at) for service, times in important.items() for at in times)
    return dict(group_pairs(sorted((shown | others).elements())))


def _successions(result: RunResult, starts: list[Recorded]) -> Iterator[tuple[ContainerStarted, Recorded]]:
    """Yield each container with the start of the next one in its slot.

    A global service has no slots. Its first container on a further node succeeds one that was stopped for good.
    """
    stopped = {r.event.task for r in result.trace.of(ContainerExited) if r.event.why == "stopped"}
    last = {recorded.event.name: recorded.event for recorded in starts}
    ended: dict[str, list[ContainerStarted]] = {}  # by global service
    previous: dict[str, ContainerStarted] = {}  # by the task's name
    steady_at = result.history.entries.steady_at or 0
    for recorded in starts:
        new: ContainerStarted = recorded.event
        if new.name in previous:
            yield previous[new.name], recorded
        elif ended.get(new.service) and recorded.at > steady_at:
            yield ended[new.service].pop(0), recorded
        previous[new.name] = new
        if new is last[new.name] and new.task in stopped:
            if result.history.services.by_name[new.service].mode == "global":
                ended.setdefault(new.service, []).append(new)


class _Judge:
    """Asks for the risks between two containers, once for each pair of specs, because roles are slow to infer."""

    def __init__(self, scenario: Any, specs: Mapping[str, ContainerSpec], with_moves: bool = False) -> None:
        self._with_moves = with_moves  # whether to judge the moves within a slot, which the history has too
        self._scenario, self._specs = scenario, specs
        self._risks: dict[tuple[object, ...], list[DataRisk]] = {}
        self._scenarios: dict[str, Any] = {}

    def risks(self, old: ContainerStarted, new: ContainerStarted) -> list[DataRisk]:
        from swarmsim.scenario.workload.data_layout import data_layout
        from swarmsim.scenario.workload.data_risks import RiskKind, data_risks

        before, after = self._specs[old.task], self._specs[new.task]
        nodes = (old.node, new.node) if self._with_moves or old.name != new.name else ("", "")
        key = new.service, id(before), id(after), *nodes
        if key not in self._risks and (scenario := self._defining(new.service)) is not None:
            layout = data_layout(scenario, new.service, before)
            successor = layout if after is before else data_layout(scenario, new.service, after)
            risks = data_risks(layout.with_data_on(nodes[0]), successor.running_on(nodes[1]))
            risks = [risk for risk in risks if risk.kind is not RiskKind.REDEFINED or old.node != new.node]
            self._risks[key] = [risk for risk in risks if risk.worth is not Worth.REPLACEABLE]
        return self._risks.get(key, [])

    def sparing_minorities(self, service: str, risks: list[DataRisk], tasks: Counter[str]) -> list[DataRisk]:
        from swarmsim.scenario.workload.data_risks import sparing_minorities

        return sparing_minorities(self._defining(service), service, risks, tasks)

    def is_harmless(self, service: str, risks: list[DataRisk], tasks: Counter[str]) -> bool:
        from swarmsim.scenario.workload.data_risks import is_minority

        scenario = self._defining(service)
        accepted = accepted_findings(scenario.stack.part_defining(service), service)
        if Cause.EMPTY_VOLUME in accepted or Category.DATA in accepted:
            return True
        return all(risk.kind.is_about_nodes for risk in risks) and is_minority(scenario, service, tasks)

    def _defining(self, service: str) -> Any:
        """Return a scenario whose own stack defines the service, or None if only an API request does."""
        if service in self._scenario.services:
            return self._scenario
        if service in self._scenarios:
            return self._scenarios[service]
        for stack in self._scenario.deploys.values():
            services = {spec.name: spec for spec in stack.services}
            if service in services:
                self._scenarios[service] = self._scenario.copy_with(stack=stack, services=services)
                break
        return self._scenarios.setdefault(service, None)


def _is_created_by_stack(mount: Mount) -> bool:
    """Return whether the volume is empty at first. An external volume, which has no labels, may have been filled."""
    is_whole_volume = not (driver_options(mount).get("device") or mount.options.get("subpath"))
    return bool(mount.local_data and mount.options.get("labels")) and is_whole_volume


def _storage(container: ContainerSpec, mount: Mount, node: str) -> tuple[str, str]:
    """Return the node that has the mount's data, or "" if it is shared, and the mount's label."""
    is_local = mount.local_data and not container.behaviour.is_shared(mount.source)
    return node if is_local else "", label_of(mount)
