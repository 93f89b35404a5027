"""Shows progress as a line on the standard error, if that is a terminal. The line disappears at the end."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarmsim.trace.recorder import Recorded

#: Seconds between updates of a run's progress. A shorter run shows none.
UPDATE_INTERVAL = 1.0


@contextmanager
def progress_bar() -> Iterator[Callable[[int, int], None]]:
    """Yield a callback `(done, total)` that updates a progress bar. Without a terminal, the callback does nothing."""
    if not sys.stderr.isatty():
        yield lambda done, total: None
        return
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeElapsedColumn

    columns = (BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
    # Output for the terminal appears above the bar. Output for a file or pipe must still go there.
    console = Console(stderr=True, soft_wrap=True)
    with Progress(*columns, console=console, transient=True, redirect_stdout=sys.stdout.isatty()) as bar:
        runs = bar.add_task("runs", total=None)
        yield lambda done, total: bar.update(runs, completed=done, total=total)


@contextmanager
def progress_line() -> Iterator[Callable[[str], None]]:
    """Yield a function that replaces the progress line with a new text. Without a terminal, it does nothing."""
    is_shown = False

    def show(text: str) -> None:
        nonlocal is_shown
        if sys.stderr.isatty():
            is_shown = True
            print(f"\r\033[K{text}", end="", file=sys.stderr, flush=True)

    try:
        yield show
    finally:
        if is_shown:
            show("")


@contextmanager
def run_progress(duration: int | None) -> Iterator[Callable[[Recorded], None] | None]:
    """Yield an event listener that shows a run's progress, or None without a terminal.

    `duration` is the length of the run in microseconds, or None if that is unknown.
    """
    if not sys.stderr.isatty():
        yield None
        return
    from swarmsim.text import format_length, format_run_time

    at = 0  # the simulated time of the latest event
    started = time.perf_counter()
    finished = threading.Event()

    def on_event(recorded: Recorded) -> None:
        nonlocal at
        at = recorded.at

    def tick(show: Callable[[str], None]) -> None:
        total = "" if duration is None else f" of {format_run_time(duration)}"
        while not finished.wait(UPDATE_INTERVAL):
            show(f"{format_length(at)}{total} simulated in {time.perf_counter() - started:.0f} s")

    with progress_line() as show:
        thread = threading.Thread(target=tick, args=(show,), daemon=True)
        thread.start()
        try:
            yield on_event
        finally:
            finished.set()
            thread.join()
