"""Draws the usual figure of `swarmsim run`."""

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from matplotlib.figure import Figure

    from swarmsim.runner.result import Result


def import_plots() -> None:
    from matplotlib import artist

    # matplotlib spends half of its import time listing the properties of each class for its docstrings.
    kwdoc = artist.kwdoc
    artist.kwdoc = lambda artist: ""
    try:
        import swarmsim.analysis.plots  # noqa: F401
    finally:
        artist.kwdoc = kwdoc


def usual_figure(result: Result, task: str) -> Figure:
    """Return the figure of a run, with the stages of `task` if that is not empty."""
    import_plots()
    from swarmsim.analysis.checks.heading import make_heading
    from swarmsim.analysis.plots import run_figure
    from swarmsim.analysis.report.why import full_name

    name = task and full_name(result.history, result.scenario.stack.name, task)
    return run_figure(result.history, make_heading(result), end=result.ended_at / 1e6, task=name)
