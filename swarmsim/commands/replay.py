"""`swarmsim replay`: the HTML report of a saved trace (docs/viewer.md)."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ..errors import SwarmsimError
from ..files import is_stream
from .output import room_for, say, write
from .traces import open_trace


def replay(
    file: Annotated[str, typer.Argument(metavar="TRACE", help="A trace that `swarmsim run --trace` has written.")],
    html: Annotated[
        str | None, typer.Option(metavar="FILE", help="Where to write the page; default: TRACE.html beside it.")
    ] = None,
) -> int:
    """Write an interactive HTML report from a saved trace."""
    from ..trace.reader import is_trace_file
    from ..web import page_of_trace

    trace, _ = open_trace(file)
    out = html or f"{file.removesuffix('.gz').removesuffix('.jsonl')}.html"
    room_for(out)
    if is_trace_file(out):
        raise SwarmsimError(f"{out}: is a trace and is not overwritten; is the name of the output file missing?")
    write(out, [page_of_trace(trace, Path(file).name)])
    if not is_stream(out):
        say(f"{out} written: open it in a browser")
    return 0
