"""Reads `run --logs MOMENTS`, and draws the slide that it asks for."""

from typing import TYPE_CHECKING

from .figure import import_plots

if TYPE_CHECKING:
    from swarmsim.analysis.plots.style import Picture
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario


class LogsOption:
    """The option's value, checked against the scenario."""

    def __init__(self, text: str, scenario: Scenario) -> None:
        import_plots()
        from swarmsim.analysis.plots.moments import read_moments

        self.times = read_moments(text, scenario, "--logs")

    def prepare(self, result: Result) -> list[str]:
        """Find the moments, and return the report's line for each one that did not occur."""
        from swarmsim.analysis.plots.moments import find_moments

        self.history = result.history
        self.moments, self.missing = find_moments(self.times, result.scenario, result.history, result.ended_at)
        return [f"logs not drawn: {reason}" for reason in self.missing]

    def figure(self) -> Picture:
        from swarmsim.analysis.plots.logs import logs_slide

        return logs_slide(self.history, self.moments, self.missing)
