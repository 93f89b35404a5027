"""Reads `run --messages WHAT[@AT[+FOR]]`, and makes the diagram that it asks for."""

from typing import TYPE_CHECKING

from swarmsim.api.values import format_duration
from swarmsim.errors import SwarmsimError
from swarmsim.text import shell_quote
from .figure import import_plots
from .period_option import PeriodOption

if TYPE_CHECKING:
    from swarmsim.analysis.plots.style import Picture
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario


class MessagesOption(PeriodOption):
    """The option's value, checked against the scenario."""

    def __init__(self, text: str, scenario: Scenario) -> None:
        import_plots()
        from swarmsim.runner.messages.choice import check_subject

        try:
            check_subject(scenario, text.partition("@")[0])
            super().__init__(text, scenario)
        except (ValueError, SwarmsimError) as error:
            raise SwarmsimError(f"--messages: {error}") from None

    def prepare(self, result: Result) -> list[str]:
        """Make the diagram, and return the lines that the report prints about it."""
        from swarmsim.analysis.plots.sequence_rows import Diagram
        from swarmsim.runner.messages.choice import diagram_of

        start, end = self.period_in(result)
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
