"""Finds when an entry point was *closed*: its port or route was removed, or a service on its path was turned off.

That is no outage of any service, but users get no answer. An address is not closed before it first opens, or while
another entry point has taken it over.
"""

from collections.abc import Sequence

from swarmsim.trace.application import PathStep, RequestPath
from . import History
from .paths import intersection, path_down, service_down
from .reasons import View
from .step_function import Period, StepFunction, merge_periods, subtract_periods


def closed_periods(history: History, path: RequestPath) -> list[Period]:
    closed: list[Period] = []
    for address in path.addresses:
        if periods := _open_periods(history, path, address):
            gaps = list(subtract_periods([Period(periods[0].since, history.end)], periods))
            for other in history.application.entry_points:
                if gaps and (address in other.addresses or (path.route and other.route)):
                    gaps = list(subtract_periods(gaps, _open_periods(history, other, address)))
            closed += gaps
    return merge_periods(closed)


def moved_periods(history: History, path: RequestPath, name: str) -> list[Period]:
    """Return the periods in which a port in host mode was on none of the nodes that its clients know.

    Those are the first nodes that ran the service in that mode, one for each replica.
    """
    if not (path.ports and name in path.steps[0].services and name in history.application.host_ports):
        return []
    service, tasks = history.services.by_name[name], history.replicas.of(name).tasks
    on_host, moved = StepFunction(False), list[Period]()
    for write in service.events:
        on_host.put(write.at, write.event.has_host_port and not write.event.ports)
    for since, until, is_on_host in on_host.spans(0, history.end):
        spans = ((task.node, *span) for task in tasks for span in task.status.spans(since, until))
        up = sorted((a, b, node) for node, a, b, status in spans if status and status.reason in View.AVAILABLE.value)
        unknown = list(dict.fromkeys(node for *_, node in up))[max(service.desired.values) :]
        if is_on_host and unknown:
            reached = merge_periods(Period(a, b) for a, b, node in up if node not in unknown)
            moved += subtract_periods([Period(up[0][0], until)], reached)
    return moved


def _open_periods(history: History, path: RequestPath, address: str) -> list[Period]:
    closed = [*_without_replicas(history, path.service), *_without_addresses(history, path.service, [address])]
    for step in path.steps:
        closed += history.derived(_step_closed, path, step)
    return list(subtract_periods([Period(0, history.end)], merge_periods(closed)))


def _step_closed(history: History, path: RequestPath, step: PathStep) -> list[Period]:
    """Return the periods in which one of the step's services was turned off, and too few of the others were up."""
    off = {name: turned_off(history, name) for name in step.services}
    if path.ports and step == path.steps[0]:  # any port of a proxy may serve a route
        for name in step.services:
            off[name] += _without_addresses(history, name, path.ports)
    lost = path_down(
        [step], lambda name: merge_periods(off[name] + service_down(history, name, name in path.over_routes))
    )
    return intersection(lost, merge_periods(period for periods in off.values() for period in periods))


def turned_off(history: History, name: str) -> list[Period]:
    if name in history.application.jobs:
        return []
    return [period for period in _without_replicas(history, name) if period.since > 0]


def _without_replicas(history: History, name: str) -> list[Period]:
    """Return the periods in which the service desired no replica, each extended until one was available."""
    if name not in history.services.by_name:
        return [Period(0, history.end)]
    available, periods = history.replicas.of(name).counts[View.AVAILABLE], []
    for since, until, desired in history.services.by_name[name].desired.spans(0, history.end):
        if not desired:
            back = next((at for at, _, count in available.spans(until, history.end) if count), history.end)
            periods.append(Period(since, back))
    return merge_periods(periods)


def _without_addresses(history: History, name: str, wanted: Sequence[str]) -> list[Period]:
    """Return the periods in which the service's spec had none of these ports or routes."""
    published = StepFunction(False)
    for at, addresses in history.application.addresses.get(name, ()):
        published.put(at, any(address in addresses for address in wanted))
    return [Period(since, until) for since, until, is_open in published.spans(0, history.end) if not is_open]
