"""Draws the figure of `swarmsim run`, in a second process if there is a second core.

Importing matplotlib takes about as long as a short run with its report, and a thread would have to take turns with the
simulation. So a process starts first, imports matplotlib, and waits for the trace. If it fails in any way, the figure
is drawn here instead, which also reports the error.
"""

from __future__ import annotations

import io
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    import subprocess

    from swarmsim.analysis.checks.heading import Heading
    from swarmsim.analysis.checks.result import RunResult
    from swarmsim.analysis.history import History

#: With more events, sending the trace and reading it again takes longer than importing matplotlib.
MAX_EVENTS = 20_000
#: The program of the second process. Its arguments are this process's `sys.path`.
_PROGRAM = f"import sys; sys.path[:] = sys.argv[1:]; from {__name__} import serve; serve()"


@contextmanager
def figure_drawer(in_parallel: bool, task: str = "") -> Iterator[Callable[[RunResult, str], bytes]]:
    """Yield a function that returns the figure of a result in a format such as `svg`, with the stages of `task`."""
    process = _start() if in_parallel and _is_worth_a_process() else None

    def draw(result: RunResult, file_format: str) -> bytes:
        import pickle

        from swarmsim.analysis.checks.heading import make_heading

        name = task
        if task:
            from swarmsim.analysis.report.why import full_name

            name = full_name(result.history, result.scenario.stack.name, task)
        arguments = (make_heading(result), result.ended_at / 1e6, file_format, name)
        if process is not None and len(result.trace) <= MAX_EVENTS:
            application = result.history.application
            picture, _ = process.communicate(pickle.dumps((result.trace.events, application, *arguments)))
            if process.returncode == 0:
                return picture
        return _draw(result.history, *arguments)

    try:
        yield draw
    finally:
        if process is not None:
            with process:  # closes the pipes, and waits
                process.terminate()


def _is_worth_a_process() -> bool:
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return cores > 1 and "matplotlib" not in sys.modules


def _start() -> subprocess.Popen[bytes] | None:
    import subprocess

    pipe = subprocess.PIPE
    with suppress(OSError):
        command = [sys.executable, "-c", _PROGRAM, *sys.path]
        return subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL)
    return None


def serve() -> None:
    """Read one run from the standard input, and write its figure to the standard output."""
    import gc
    import pickle

    gc.disable()  # the process ends after one figure
    import_plots()
    from swarmsim.analysis.history import History
    from swarmsim.trace.recorder import Trace

    trace = Trace()
    trace.events, application, *arguments = pickle.load(sys.stdin.buffer)
    trace.describe_application = lambda: application
    sys.stdout.buffer.write(_draw(History(trace), *arguments))
    sys.stdout.flush()
    os._exit(0)  # freeing matplotlib's objects would only keep the command waiting


def import_plots() -> None:
    from matplotlib import artist

    # matplotlib spends half of its import time listing the properties of each class for its docstrings.
    kwdoc = artist.kwdoc
    artist.kwdoc = lambda artist: ""
    try:
        import matplotlib.backends.backend_svg  # noqa: F401 (the usual format)

        import swarmsim.analysis.plots  # noqa: F401
    finally:
        artist.kwdoc = kwdoc


def _draw(history: History, heading: Heading, end: float, file_format: str, task: str = "") -> bytes:
    import_plots()
    from swarmsim.analysis.plots import run_figure

    picture = io.BytesIO()
    run_figure(history, heading, end=end, task=task).savefig(picture, format=file_format)
    return picture.getvalue()
