"""Measures *uptime*: the share of the time, from `steady` on, in which a service is not down (see `downtime`).

An entry point is down while its requests get no answer (see `paths` and `closed_entry_points`).
The uptime of the managers is the share in which a leader can commit (see `leaderless`).
"""

from collections.abc import Sequence
from decimal import ROUND_FLOOR, Decimal
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.trace.application import RequestPath
from .closed_entry_points import closed_periods, moved_periods
from .edges import CallHistory
from .paths import intersection, path_down, service_down
from .step_function import FOREVER, Period, clip_periods, merge_periods

if TYPE_CHECKING:
    from . import History

#: Stands for the managers where the name of a service is expected.
LEADER = ""
#: Anything that has an uptime: the name of a service, the `LEADER`, or the path of an entry point.
Subject = str | RequestPath


class Uptime(NamedTuple):
    """A measured period, and the parts of it in which the subject was down."""

    period: Period
    down_periods: tuple[Period, ...]

    @property
    def down(self) -> Micros:
        return sum(period.length for period in self.down_periods)

    @property
    def ends_down(self) -> bool:
        return bool(self.down_periods) and self.down_periods[-1].until == self.period.until

    @property
    def percent(self) -> float:
        return 100 * (self.period.length - self.down) / self.period.length


def uptime_of(
    history: History, subject: Subject, since: Micros | None = None, until: Micros = FOREVER
) -> Uptime | None:
    """Measure a subject, by default from `steady` to the end of the run.

    Return None if the period is empty or has no start, for a job, and for a service that desired no replica in it.
    """
    if since is None:
        since = history.entries.steady_at
    until = min(until, _measured_until(history, subject))
    if since is None or since >= until:
        return None
    if subject != LEADER:
        service = history.services.by_name.get(subject if isinstance(subject, str) else subject.service)
        start = 0 if isinstance(subject, RequestPath) else since  # an entry point that was closed earlier is down
        if service is None or service.is_job or not any(count for _, _, count in service.desired.spans(start, until)):
            return None
    period = Period(since, until)
    return Uptime(period, tuple(clip_periods(down_periods(history, subject), period)))


def _measured_until(history: History, subject: Subject) -> Micros:
    """Include the wait for a route that gossip restores just after the end of a run without `duration`."""
    if isinstance(subject, RequestPath) and (down := down_periods(history, subject)) and down[-1].until > history.end:
        if all(history.unreachable[name].recovered for name in subject.services if name in history.unreachable):
            return down[-1].until + 1
    return history.measured_until


def down_periods(history: History, subject: Subject) -> Sequence[Period]:
    if isinstance(subject, RequestPath):
        return history.derived(_time_without_answer, subject)
    return history.without_leader if subject == LEADER else history.downtime[subject].down_periods


def _time_without_answer(history: History, path: RequestPath) -> list[Period]:
    def unavailable(name: str) -> list[Period]:
        return merge_periods(
            [*service_down(history, name, name in path.over_routes), *moved_periods(history, path, name)]
        )

    down = path_down(path.steps, unavailable)
    return merge_periods([*down, *closed_periods(history, path), *without_route(history, path)])


def without_route(history: History, path: RequestPath) -> list[Period]:
    """Return the periods in which no proxy that could forward to the path's service had a route to it."""
    calls = history.derived(_calls).by_pair
    known = [caller for caller, callee in calls if callee == path.service and caller not in path.services[1:]]
    proxies = known if path.route and path.has_outside_proxy else path.steps[0].services
    spans = (calls[proxy, path.service].spans(0, history.end) if proxy in known else () for proxy in proxies)
    broken = [[Period(since, until) for since, until, call in own if call.why] for own in spans]
    return intersection(*broken) if known and path.service not in proxies else []


def _calls(history: History) -> CallHistory:
    return CallHistory(history.trace)


def services_of(subject: Subject) -> list[str]:
    if isinstance(subject, RequestPath):
        return subject.services
    return [] if subject == LEADER else [subject]


def count_starts_without_data(history: History, subject: Subject) -> int:
    """Count only the starts whose data matters, as warnings and caveats do."""
    return sum(len(history.application.starts_without_data.get(name, ())) for name in services_of(subject))


def count_all_starts_without_data(history: History, subject: Subject) -> int:
    return sum(len(history.application.all_starts_without_data.get(name, ())) for name in services_of(subject))


def format_uptime(percent: float) -> str:
    """Round down to two digits after the nines, as in `99.9973%`. Only a time without any outage is thus `100%`."""
    value = Decimal(repr(percent))
    decimals = max(2, 1 - (100 - value).adjusted())
    return f"{value.quantize(Decimal(1).scaleb(-decimals), ROUND_FLOOR).normalize():f}%"
