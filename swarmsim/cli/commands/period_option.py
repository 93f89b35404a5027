"""Reads the value of an option that draws a part of a run: `WHAT[@AT[+FOR]]`, with the period as in `--crash`."""

from typing import TYPE_CHECKING

from swarmsim.api.values import Micros, parse_duration
from swarmsim.scenario.language import time_refs

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario


class PeriodOption:
    def __init__(self, text: str, scenario: Scenario) -> None:
        self.what, has_period, period = text.partition("@")
        self.at: time_refs.TimeRef | None = None
        self.length: Micros | None = None
        if has_period:
            self._read_period(period, scenario)

    def _read_period(self, period: str, scenario: Scenario) -> None:
        parts = [part.strip() for part in period.split("+")]
        start_parts = 1 if period[:1].isdigit() else 2  # AT is a duration, or an anchor plus a duration
        if not all(parts) or len(parts) > start_parts + 1:
            raise ValueError(f"`{self.what}@{period}` is not WHAT@AT+FOR; for example, write {self.what}@10s+30s")
        self.at = time_refs.parse(" + ".join(parts[:start_parts]))
        scenario.anchors.check(self.at)
        if len(parts) > start_parts:
            self.length = parse_duration(parts[start_parts])
            if not self.length:
                raise ValueError(f"the period `{period}` is empty; FOR must be longer than 0s")

    def period_in(self, result: Result) -> tuple[Micros | None, Micros | None]:
        """Return its start and end. Each is None if it is not given, or if the anchor did not occur."""
        from swarmsim.analysis.checks import ScenarioBinding

        start = ScenarioBinding(result.scenario, result.history).resolve_time(self.at, missing=[])
        return start, None if start is None or self.length is None else start + self.length
