"""How far things are, on a terminal: a line on the standard error, gone when all is done."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..trace.recorder import Recorded

#: A run that is over sooner shows no progress, in seconds.
AFTER = 1.0


@contextmanager
def progress_bar() -> Iterator[Callable[[int, int], None]]:
    """Gives who is told `(done, of)`; nothing is shown where nobody looks."""
    if not sys.stderr.isatty():
        yield lambda done, total: None
        return
    from rich.console import Console
    from rich.progress import BarColumn, MofNCompleteColumn, Progress, TimeElapsedColumn

    columns = (BarColumn(), MofNCompleteColumn(), TimeElapsedColumn())
    with Progress(*columns, console=Console(stderr=True), transient=True) as bar:
        runs = bar.add_task("runs", total=None)
        yield lambda done, total: bar.update(runs, completed=done, total=total)


@contextmanager
def progress_line() -> Iterator[Callable[[str], None]]:
    """Yields a function that shows a line of text in the place of the previous one, on a terminal only."""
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
    """Gives who hears the events of one run; `duration` in microseconds, None: not known."""
    if not sys.stderr.isatty():
        yield None
        return
    at, started, over = 0, time.perf_counter(), threading.Event()

    def hear(recorded: Recorded) -> None:
        nonlocal at
        at = recorded.at

    def tick(show: Callable[[str], None]) -> None:
        of = "" if duration is None else f" of {duration / 1e6:.0f} s"
        while not over.wait(AFTER):
            show(f"{at / 1e6:.1f} s{of} simulated in {time.perf_counter() - started:.0f} s")

    with progress_line() as show:
        thread = threading.Thread(target=tick, args=(show,), daemon=True)
        thread.start()
        try:
            yield hear
        finally:
            over.set()
            thread.join()


__all__ = ["progress_bar", "progress_line", "run_progress"]
