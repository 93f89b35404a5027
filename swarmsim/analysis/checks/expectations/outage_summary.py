"""Summarizes one outage. The text report, `test`, the figure, the page and the JSON all format this summary."""

from typing import Any, NamedTuple

from swarmsim.analysis.history import History, ServiceOutage, View
from swarmsim.analysis.history.downtime import time_at_lowest
from swarmsim.api.values import Micros
from swarmsim.text import format_length


class OutageSummary(NamedTuple):
    service: str
    outage: ServiceOutage
    at_lowest: Micros  # how long the service had its lowest number of replicas

    @classmethod
    def of(cls, history: History, service: str, outage: ServiceOutage, view: View = View.AVAILABLE) -> OutageSummary:
        return cls(service, outage, time_at_lowest(history, service, outage, view))

    def label(self, separator: str) -> str:
        """Return a text such as `4 of 6 for 16.3 s`, or `1/6 for 5.2 s in an outage of 16.3 s until the end`."""
        outage = self.outage
        text = f"{outage.lowest}{separator}{outage.desired} for {format_length(self.at_lowest)}"
        if self.at_lowest < outage.length:
            text += f" in an outage of {format_length(outage.length)}"
        return text if outage.is_over else f"{text} until the end"

    def sentence(self, state: str) -> str:
        """Return a text such as `At worst, 1 of 4 replicas was available, for 72.6 s.` `state` is the adjective."""
        lowest, desired, time = self.outage.lowest, self.outage.desired, format_length(self.at_lowest)
        if not lowest:
            return f"No replica of {self.service} was {state} for {time}."
        return f"At worst, {lowest} of {desired} replicas {'was' if lowest == 1 else 'were'} {state}, for {time}."

    def to_json(self) -> dict[str, Any]:
        """Return the summary with its times in seconds, but without the service's name."""
        outage = self.outage
        return {
            "began": outage.since / 1e6,
            "duration": outage.length / 1e6,
            "recovered": outage.is_over,
            "desired": outage.desired,
            "lowest": outage.lowest,
            "time_at_lowest": self.at_lowest / 1e6,
        }
