"""Decides which runs are *long*, and gives the uptimes with which their reports and figures begin."""

from math import log

from swarmsim.api.values import UNITS, Micros
from swarmsim.trace.application import RequestPath
from . import History
from .uptime import Subject, Uptime, down_periods, uptime_of

#: From this length on, the replacement of a task takes less than a pixel of a figure.
LONG_RUN: Micros = 6 * UNITS["h"]


def is_long(history: History) -> bool:
    return history.end >= LONG_RUN and not history.is_raft_only


def measured_uptime(history: History, subject: Subject) -> Uptime | None:
    """Return the uptime of a subject, or None if the run's lack of outages proves nothing."""
    if history.why_not_measured and history.longest_outage is None:
        return None
    return uptime_of(history, subject)


def services_by_downtime(history: History) -> list[str]:
    """Return the names of the services other than jobs, worst first."""
    jobs = history.application.jobs
    names = (name for name, service in history.services.by_name.items() if not service.is_job and name not in jobs)
    return sorted(names, key=lambda name: (-history.downtime[name].total_down, -history.downtime[name].total_degraded))


def entry_points_by_downtime(history: History) -> list[RequestPath]:
    paths = (path for path in history.application.entry_points if path.service in history.downtime)
    return sorted(paths, key=lambda path: -sum(period.length for period in down_periods(history, path)))


def lowest_uptime(history: History) -> tuple[Subject, Uptime] | None:
    """Return the worst entry point with its uptime, or the worst service if there is no entry point."""
    subjects: list[Subject] = [*entry_points_by_downtime(history), *services_by_downtime(history)]
    return next(((subject, uptime) for subject in subjects if (uptime := measured_uptime(history, subject))), None)


def mark_height(length: Micros) -> float:
    """Return an outage's share of the height of its strip, on a logarithmic scale from a few seconds to a day."""
    return min(1, log(max(4, length / 1e6), UNITS["d"] / 1e6))
