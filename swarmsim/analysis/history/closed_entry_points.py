"""Finds when an entry point was *closed*: its port was unpublished, or a service on its path was turned off.

That is no outage of any service, but users get no answer. An address is not closed before it first opens, or while
another entry point has taken it over. The trace has no numbers for ports in host mode, so they count as published while
their service has any such port.
"""

from __future__ import annotations

from functools import partial

from swarmsim.trace.application import RequestPath, addresses_of
from . import History
from .paths import path_down
from .reasons import View
from .step_function import Period, StepFunction, merge_periods, subtract_periods


def closed_periods(history: History, path: RequestPath) -> list[Period]:
    closed: list[Period] = []
    for address in path.addresses:
        if periods := _open_periods(history, path, address):
            since_opening = Period(periods[0].since, history.end)
            for other in history.application.entry_points:
                if other.name != path.name and address in other.addresses:
                    periods += _open_periods(history, other, address)
            closed += subtract_periods([since_opening], merge_periods(periods))
    return merge_periods(closed)


def _open_periods(history: History, path: RequestPath, address: str) -> list[Period]:
    closed = [*_without_replicas(history, path.service), *path_down(path.steps, partial(_turned_off, history))]
    if path.ports:
        ports = set(path.ports) if path.route else {address}  # any port of its proxy may serve a route
        closed += path_down(path.steps[:1], partial(_unpublished, history, path, ports))
    return list(subtract_periods([Period(0, history.end)], merge_periods(closed)))


def _turned_off(history: History, name: str) -> list[Period]:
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


def _unpublished(history: History, path: RequestPath, ports: set[str], name: str) -> list[Period]:
    """Return the periods in which the service published none of the ports."""
    published, service = StepFunction(False), history.services.by_name.get(name)
    for write in service.events if service else ():
        addresses = [address for port in write.event.ports for address in addresses_of(name, port)]
        if write.event.has_host_port:
            addresses += path.host_ports or path.ports  # if no file has one, a command has changed the mode
        published.put(write.at, not ports.isdisjoint(addresses))
    return [Period(since, until) for since, until, is_open in published.spans(0, history.end) if not is_open]
