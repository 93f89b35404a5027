"""Reads `run --messages WHAT[@AT[+FOR]]`, and makes the diagram that it asks for."""

from typing import TYPE_CHECKING

from swarmsim.api.values import Micros, format_duration, parse_duration
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.language import time_refs
from swarmsim.text import shell_quote
from .figure import import_plots

if TYPE_CHECKING:
    from swarmsim.analysis.plots.style import Picture
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario


class MessagesOption:
    """The option's value, checked against the scenario. The period is written as in `--crash`."""

    def __init__(self, text: str, scenario: Scenario) -> None:
        import_plots()
        from swarmsim.runner.messages.choice import check_subject

        self.what, has_period, period = text.partition("@")
        self.at: time_refs.TimeRef | None = None
        self.length: Micros | None = None
        try:
            check_subject(scenario, self.what)
            if has_period:
                self._read_period(period, scenario)
        except (ValueError, SwarmsimError) as error:
            raise SwarmsimError(f"--messages: {error}") from None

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

    def prepare(self, result: Result) -> list[str]:
        """Make the diagram, and return the lines that the report prints about it."""
        from swarmsim.analysis.checks import ScenarioBinding
        from swarmsim.analysis.plots.sequence_rows import Diagram
        from swarmsim.runner.messages.choice import diagram_of

        start = ScenarioBinding(result.scenario, result.history).resolve_time(self.at, missing=[])
        end = None if start is None or self.length is None else start + self.length
        if self.at is not None and start is None:
            diagram = Diagram(f"Messages from {self.at}", [], [], f"`{self.at.anchor}` did not occur in this run.")
        else:
            diagram = diagram_of(result, self.what, start, end)
        self.diagram = diagram
        if diagram.next_start is None:
            return [] if diagram.rows else [f"empty diagram: {diagram.caption}"]
        rest = "" if end is None else f"+{format_duration(max(1, end - diagram.next_start))}"
        option = shell_quote(f"{self.what}@{format_duration(diagram.next_start)}{rest}")
        return [f"next page: --messages {option}"]

    def figure(self) -> Picture:
        from swarmsim.analysis.plots.sequence import draw

        return draw(self.diagram)
