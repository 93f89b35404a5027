"""Pairs each container with the one whose data it is meant to go on with, also across a new name of its service."""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from swarmsim.api.values import UNITS, Micros
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind, data_risks, is_minority, sparing
from swarmsim.scenario.workload.storage import Worth, data_mounts, share_files
from swarmsim.trace.events import ContainerExited, ContainerStarted
from swarmsim.trace.recorder import Recorded
from ..checks.result import RunResult
from .stored_specs import StoredSpecs

#: The time that a member of a cluster is assumed to need for copying the data from the others.
COPY_TIME: Micros = UNITS["h"]

Start = Recorded[ContainerStarted]


class Succession(NamedTuple):
    old: Start
    new: Start
    risks: list[DataRisk]  # to the data of the old container, as `workload/data_risks.py` decides
    is_minority: bool = False  # enough members of its cluster keep their data

    @property
    def losses(self) -> list[DataRisk]:
        """The risks to files that cannot be rebuilt."""
        return [risk for risk in self.risks if risk.worth is not Worth.REPLACEABLE]

    @property
    def lacks_data(self) -> bool:
        return not all(risk.seems_shared for risk in self.losses)


def find_successions(result: RunResult) -> list[Succession]:
    """Return the pairs in which the old container keeps data."""
    stored: StoredSpecs = result.stored_specs
    known: dict[tuple[int, int, str, str], list[DataRisk]] = {}
    successions = []
    for old, new in _pairs(result):
        if not (before := stored.layout(old)).folders:
            continue
        after, nodes = stored.layout(new), (old.event.node, new.event.node)
        if (key := (id(before), id(after), *nodes)) not in known:
            risks = data_risks(before.with_data_on(nodes[0]), after.running_on(nodes[1]))
            known[key] = [risk for risk in risks if risk.kind is not RiskKind.REDEFINED or nodes[0] != nodes[1]]
        is_kept = old.event.service != new.event.service and not _is_removed(result, old.event.service, new)
        successions.append(
            Succession(old, new, [r for r in known[key] if not (is_kept and r.kind.ends_with_container)])
        )
    starts = [each.new for each in successions if each.lacks_data]
    return [_sparing_minority(each, starts, stored) if each.risks else each for each in successions]


def _sparing_minority(succession: Succession, starts: list[Start], stored: StoredSpecs) -> Succession:
    """`starts` has those of all containers that lack their data."""
    new = succession.new
    first, last = (bisect_left(starts, new.at + time, key=lambda start: start.at) for time in (-COPY_TIME, COPY_TIME))
    tasks = Counter({start.event.name: start.event.service for start in starts[first:last]}.values())
    if not is_minority(stored.scenario_at(new.seq), new.event.service, tasks):
        return succession
    return succession._replace(risks=sparing(succession.risks), is_minority=True)


def _pairs(result: RunResult) -> Iterator[tuple[Start, Start]]:
    """Yield the start of each container with that of the next one in its slot.

    A global service has no slots. Its first container on a further node succeeds one that was stopped for good.
    """
    starts: list[Start] = result.stored_specs.starts
    stopped = {r.event.task for r in result.trace.of(ContainerExited) if r.event.why == "stopped"}
    last = {start.event.name: start for start in starts}
    ended: dict[str, list[Start]] = {}  # by global service
    previous: dict[str, Start] = {}  # by the task's name
    first: dict[str, Start] = {}  # by service
    steady_at = result.history.entries.steady_at or 0
    for start in starts:
        new = start.event
        if new.name in previous:
            yield previous[new.name], start
        elif ended.get(new.service) and start.at > steady_at:
            yield ended[new.service].pop(0), start
        elif new.service not in first and (old := _renamed_from(result, start, first)):
            yield previous.get(old.event.service + new.name.removeprefix(new.service), old), start
        previous[new.name] = start
        first.setdefault(new.service, start)
        if start is last[new.name] and new.task in stopped:
            if result.history.services.by_name[new.service].mode == "global":
                ended.setdefault(new.service, []).append(start)


def _renamed_from(result: RunResult, new: Start, earlier: dict[str, Start]) -> Start | None:
    """Return a container of the service that a new one replaces: one that has left, with the same or similar data."""
    stored: StoredSpecs = result.stored_specs
    creation = result.history.entry_behind(stored.writes[new.event.service][0][0].seq)
    if creation is None:  # it is a part of the set-up
        return None
    deploy = result.scenario.deploys.get(creation.label)
    listed = {spec.name for spec in deploy.services} if deploy else ()
    left = [
        start
        for name, start in earlier.items()
        if _is_removed(result, name, new) or (deploy and name.startswith(f"{deploy.name}_") and name not in listed)
    ]
    names, services = {start.event.service for start in left}, stored.scenario_at(new.seq).services if left else {}
    alike = None
    for old in left:
        mounts = data_mounts(stored.container(old))
        heirs = {name for name, spec in services.items() if share_files(mounts, data_mounts(spec.task.container))}
        if new.event.service in heirs:
            return old
        if not heirs - names - earlier.keys() and stored.layout(new).may_succeed(stored.layout(old)):
            alike = alike or old
    return alike


def _is_removed(result: RunResult, service: str, by: Start) -> bool:
    writes = (write for write in reversed(result.history.services.by_name[service].events) if write.seq < by.seq)
    return bool(next(writes).event.action == "REMOVE")
