"""Shows progress on the standard error. A terminal gets one line that disappears, and a log a line every 30 s."""

import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from swarmsim.runner.threads import repeating

if TYPE_CHECKING:
    from swarmsim.trace.recorder import Recorded

#: Seconds between updates of a run's progress. A shorter run shows none.
UPDATE_INTERVAL = 1.0
#: Seconds between the lines in a file or pipe, such as the log of CI.
LOG_INTERVAL = 30.0


@contextmanager
def progress_bar() -> Iterator[Callable[..., None]]:
    """Yield a callback `(done, total, phase="")` that updates a progress bar, or else the text for the log."""
    rounds: Counter[str] = Counter()

    def label(phase: str, done: int) -> str:
        """Number the rounds of a phase that starts counting again."""
        rounds[phase] += done == 1
        return phase and (f"{phase}, round {rounds[phase]}: " if rounds[phase] > 1 else f"{phase}: ")

    if not sys.stderr.isatty():
        with progress_line() as show:
            yield lambda done, total, phase="": show(f"{label(phase, done)}{done} of {total} done")
        return
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeElapsedColumn

    columns = ("{task.description}", BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
    # Output for the terminal appears above the bar. Output for a file or pipe must still go there.
    console = Console(stderr=True, soft_wrap=True)
    bar = Progress(*columns, console=console, transient=True, redirect_stdout=sys.stdout.isatty(), auto_refresh=False)
    with bar, repeating(0.1, lambda _: bar.refresh()):  # rich's own thread would not stop for a fork
        runs = bar.add_task("", total=None)
        yield lambda done, total, phase="": bar.update(
            runs, completed=done, total=total, description=label(phase, done)
        )


@contextmanager
def progress_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that replaces the text of the progress line."""
    latest, is_terminal = "", sys.stderr.isatty()

    def show(text: str) -> None:
        nonlocal latest
        latest = text
        if is_terminal:
            print(f"\r\033[K{text}", end="", file=sys.stderr, flush=True)

    def remind(seconds: float) -> None:
        if is_terminal:
            show(latest or "still running")
        else:
            print(f"still running after {seconds:.0f} s{latest and ': '}{latest}", file=sys.stderr, flush=True)

    try:
        with repeating(LOG_INTERVAL, remind):
            yield show
    finally:
        if latest:
            show("")


@contextmanager
def run_progress(duration: int | None) -> Iterator[Callable[[Recorded], None]]:
    """Yield an event listener that shows a run's progress.

    `duration` is the length of the run in microseconds, or None if that is unknown.
    """
    from swarmsim.text import format_length, format_run_time

    at = 0  # the simulated time of the latest event
    total = "" if duration is None else f" of {format_run_time(duration)}"

    def on_event(recorded: Recorded) -> None:
        nonlocal at
        at = recorded.at

    def update(seconds: float) -> None:
        show(f"{format_length(at)}{total} simulated" + (f" in {seconds:.0f} s" if sys.stderr.isatty() else ""))

    with progress_line() as show, repeating(UPDATE_INTERVAL, update):
        yield on_event
