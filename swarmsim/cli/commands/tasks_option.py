"""Reads `run --tasks SERVICE[@AT[+FOR]]`, and makes the slide that it asks for."""

from typing import TYPE_CHECKING

from swarmsim.errors import SwarmsimError
from .figure import import_plots
from .period_option import PeriodOption

if TYPE_CHECKING:
    from swarmsim.analysis.plots.style import Picture
    from swarmsim.runner.result import Result
    from swarmsim.scenario.loader import Scenario


class TasksOption(PeriodOption):
    """The service's name is checked after the run, because a command or a program can create it."""

    def __init__(self, text: str, scenario: Scenario) -> None:
        try:
            super().__init__(text, scenario)
        except (ValueError, SwarmsimError) as error:
            raise SwarmsimError(f"--tasks: {error}") from None

    def prepare(self, result: Result) -> list[str]:
        """Find the service and the period, and return the lines that the report prints about them."""
        import_plots()
        from swarmsim.analysis.plots.tasks import find_service

        self.history, (start, end) = result.history, self.period_in(result)
        try:
            find_service(self.history, self.what)
        except SwarmsimError as error:
            raise SwarmsimError(f"--tasks: {error}") from None
        if start is None or start >= self.history.end:
            self.period: list[float] = []
            return [f"the figure shows the whole run, which did not reach `{self.at}`"] if self.at else []
        self.period = [start / 1e6, min(end or self.history.end, self.history.end) / 1e6]
        return []

    def figure(self) -> Picture:
        from swarmsim.analysis.plots import tasks

        return tasks(self.history, self.what, *self.period)
