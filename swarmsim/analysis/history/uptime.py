"""Measures *uptime*: the share of the time, from `steady` on, in which a service is not down (see `downtime`).

The uptime of the managers is the share in which a leader can commit (see `leaderless`).
"""

from __future__ import annotations

from decimal import ROUND_FLOOR, Decimal
from typing import TYPE_CHECKING, NamedTuple

from swarmsim.api.values import Micros
from .step_function import FOREVER, Period

if TYPE_CHECKING:
    from . import History

#: Stands for the managers where the name of a service is expected.
LEADER = ""


class Uptime(NamedTuple):
    """A measured period, and the parts of it in which the subject was down."""

    period: Period
    down_periods: tuple[Period, ...]

    @property
    def down(self) -> Micros:
        return sum(period.length for period in self.down_periods)

    @property
    def percent(self) -> float:
        return 100 * (self.period.length - self.down) / self.period.length


def uptime_of(history: History, name: str, since: Micros | None = None, until: Micros = FOREVER) -> Uptime | None:
    """Measure a service or the `LEADER`, by default from `steady` to the end of the run.

    Return None if the period is empty or has no start, for a job, and for a service that desired no replica in it.
    """
    if since is None:
        since = history.entries.steady_at
    until = min(until, history.measured_until)
    if since is None or since >= until:
        return None
    if name == LEADER:
        down = history.without_leader
    else:
        service = history.services.by_name.get(name)
        if service is None or service.is_job or not any(count for _, _, count in service.desired.spans(since, until)):
            return None
        down = list(history.downtime[name].down_periods)
    parts = (Period(max(since, period.since), min(until, period.until)) for period in down)
    return Uptime(Period(since, until), tuple(part for part in parts if part.length > 0))


def format_uptime(percent: float) -> str:
    """Round down to two digits after the nines, as in `99.9973%`. Only a time without any outage is thus `100%`."""
    value = Decimal(repr(percent))
    decimals = max(2, 1 - (100 - value).adjusted())
    return f"{value.quantize(Decimal(1).scaleb(-decimals), ROUND_FLOOR).normalize():f}%"
