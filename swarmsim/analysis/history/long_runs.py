"""Decides which runs are *long*, and gives the uptimes with which their reports and figures begin."""

from __future__ import annotations

from swarmsim.api.values import UNITS, Micros
from . import History
from .uptime import Uptime, uptime_of

#: From this length on, the replacement of a task takes less than a pixel of a figure.
LONG_RUN: Micros = 6 * UNITS["h"]


def is_long(history: History) -> bool:
    return history.end >= LONG_RUN and not history.is_raft_only


def measured_uptime(history: History, name: str) -> Uptime | None:
    """Return the uptime of a service or the leader, or None if the run's lack of outages proves nothing."""
    if history.why_not_measured and history.longest_outage is None:
        return None
    return uptime_of(history, name)


def services_by_downtime(history: History) -> list[str]:
    """Return the names of the services other than jobs, worst first."""
    names = (name for name, service in history.services.by_name.items() if not service.is_job)
    return sorted(names, key=lambda name: (-history.downtime[name].total_down, -history.downtime[name].total_degraded))
