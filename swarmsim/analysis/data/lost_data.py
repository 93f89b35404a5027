"""Finds the containers that started without the data of their predecessor, as `workload/data_risks.py` decides.

The data is *lost* if it ended with the old container, and *left behind* if it still exists. `history.local_data` finds
the data that a slot's task left behind when it moved.
"""

from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from swarmsim.api.findings import Cause
from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import ContainerSpec, Mount
from swarmsim.api.values import Micros
from swarmsim.scenario.workload.data_risks import RiskKind, data_risks
from swarmsim.scenario.workload.images import refusing_row
from swarmsim.scenario.workload.storage import label_of
from swarmsim.trace.recorder import Recorded
from ..checks.result import RunResult
from ..history.traffic import service_of
from .successions import Succession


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
    """Return the data that containers lacked, apart from the moves within a slot, which the history has."""
    specs = result.container_specs
    if not specs or not any(each.losses for each in result.successions):
        return []
    first_uses: dict[tuple[str, str], int] = {}
    for start in result.stored_specs.starts:
        container = specs[start.event.task]
        for mount in container.mounts:
            first_uses.setdefault(_storage(container, mount, start.event.node), start.seq)
    missing = []
    for each in result.successions:
        old, new = each.old.event, each.new.event
        for risk in (risk for risk in each.losses if old.name != new.name or not risk.kind.is_about_nodes):
            is_lost, reason = risk.kind.ends_with_container, risk.reason
            node = old.node if is_lost or risk.old is None else _storage(specs[old.task], risk.old, old.node)[0]
            if risk.kind is RiskKind.OTHER_STORAGE and risk.new is not None and _is_created_by_stack(risk.new):
                if first_uses.get(_storage(specs[new.task], risk.new, new.node)) == each.new.seq:
                    reason = f"it mounts an empty volume, {risk.new.source}, instead of {risk.place}"
            missing.append(MissingData(each.new, new.name, node, risk.place, reason, is_lost, risk.is_certain))
    return missing


def data_outside_volumes(result: RunResult) -> dict[str, str]:
    """Return, by the name of each task that has local storage, why its data is certainly not there."""
    names = {name for name, _ in result.history.data.locations}
    if not names or not result.container_specs:
        return {}
    last = {start.event.name: start for start in result.stored_specs.starts if start.event.name in names}
    layouts = {name: result.stored_specs.layout(start) for name, start in last.items()}
    risks = (
        (name, r) for name, own in layouts.items() if not refusing_row(own.container) for r in data_risks(own, own)
    )
    return {name: risk.reason for name, risk in risks if risk.is_certain and risk.kind in ("no-volume", "anonymous")}


def starts_without_data(result: RunResult) -> dict[str, list[Micros]]:
    """Return the times at which each service started without data that matters, or that may matter.

    Left out are a service that accepts `empty-volume`, and a member that has moved but can copy the data from its
    cluster. A member without a volume always counts, because one power cut would then lose everything.
    """

    def counts(each: Succession) -> bool:
        if not each.lacks_data or (each.is_minority and all(risk.kind.is_about_nodes for risk in each.losses)):
            return False
        return not result.stored_specs.accepts(each.new.event.service, each.new.at, [Cause.EMPTY_VOLUME])

    return dict(group_pairs((each.new.event.service, each.new.at) for each in filter(counts, result.successions)))


def all_starts_without_data(result: RunResult, important: Mapping[str, list[Micros]]) -> dict[str, list[Micros]]:
    """Return the times of the starts that the timeline shows without their data, and of the `important` ones."""
    starts = {(data.recorded.at, data.name) for data in result.history.data.left_behind}
    starts |= {(data.recorded.at, data.name) for data in find_missing_data(result)}
    shown: Counter[tuple[str, Micros]] = Counter((service_of(name), at) for at, name in starts)
    others = Counter((service, at) for service, times in important.items() for at in times)
    return dict(group_pairs(sorted((shown | others).elements())))


def _is_created_by_stack(mount: Mount) -> bool:
    """Return whether the volume is empty at first. An external volume, which has no labels, may have been filled."""
    is_whole_volume = not (mount.device or mount.options.get("subpath"))
    return bool(mount.local_data and mount.options.get("labels")) and is_whole_volume


def _storage(container: ContainerSpec, mount: Mount, node: str) -> tuple[str, str]:
    """Return the node that has the mount's data, or "" if it is shared, and the mount's label."""
    is_local = mount.local_data and not container.behaviour.is_shared(mount)
    return node if is_local else "", label_of(mount)
