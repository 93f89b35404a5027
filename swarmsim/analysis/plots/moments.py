"""Finds the moments at which the logs are drawn: those that a user names, or those that show how the logs differed."""

import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language import time_refs
from swarmsim.scenario.language.time_refs import TimeRef
from swarmsim.text import format_timestamp
from ..checks import ScenarioBinding
from ..history import History
from ..history.log_states import main_repairs
from .time_axis import read_time

MAX_MOMENTS = 6
END = TimeRef("end")


class LogMoment(NamedTuple):
    at: Micros
    name: str = ""  # empty if the user gave only a time

    @property
    def title(self) -> str:
        time = format_timestamp(self.at, " s")
        time = re.sub(r"\.?0+ s$", " s", time)
        return f"{time}: {self.name}" if self.name else time


def read_moments(at: Any, scenario: Any, argument: str) -> list[TimeRef]:
    """Read a list of times, or a text with commas between them, and check them against the scenario if there is one."""
    if isinstance(at, str):
        at = at.split(",")
    values = list(at) if isinstance(at, Iterable) else [at]
    if not 1 <= len(values) <= MAX_MOMENTS:
        raise SwarmsimError(f"{argument}: give 1 to {MAX_MOMENTS} moments, not {len(values)}")
    try:
        return [_read_moment(value, scenario, argument) for value in values]
    except ValueError as error:
        raise SwarmsimError(f"{argument}: {error}") from None


def _read_moment(value: Any, scenario: Any, argument: str) -> TimeRef:
    if not isinstance(value, str):
        micros = read_time(value, argument)
        time = TimeRef(None, micros, micros)
    elif not value.strip():
        raise ValueError("a moment is empty; write times such as 0s,crash,end")
    else:
        time = time_refs.parse(value.strip())
    if time == END:
        return time
    if time.anchor == END.anchor:
        raise ValueError(f"`{time}` is after the end of the run")
    if scenario is not None:
        scenario.anchors.check(time)
    elif time.anchor is not None:
        raise ValueError(f"`{time}` needs the result of a run, because a trace has no scenario")
    return time


def find_moments(
    times: Iterable[TimeRef], scenario: Any, history: History, end: Micros
) -> tuple[list[LogMoment], list[str]]:
    """Return the moments that occurred in order of time, and a sentence about each of the others."""
    moments: list[LogMoment] = []
    missing: list[str] = []
    for time in dict.fromkeys(times):
        if time == END:
            moments.append(LogMoment(end, "the end"))
            continue
        at = ScenarioBinding(scenario, history).resolve_time(time, missing) if time.anchor else time.low
        if at is not None and at > end:
            missing.append(f"`{time}` is after the end of the run, at {LogMoment(end).title}")
        elif at is not None:
            moments.append(LogMoment(at, str(time) if time.anchor else ""))
    return sorted(moments, key=lambda moment: moment.at), missing


def telling_moments(history: History, end: Micros, start: Micros = 0) -> list[LogMoment]:
    """Return the moments just before the two main repairs of a log, if there were any, and the end."""
    moments = []
    for repair in main_repairs(history, start, end, 2):
        change = "loses entries" if repair.loses_entries else "catches up"
        moments.append(LogMoment(repair.at - 1, f"before {repair.server} {change}"))
    return [*moments, LogMoment(end, "the end" if end >= history.end else "")]
