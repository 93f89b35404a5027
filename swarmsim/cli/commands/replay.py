"""`swarmsim replay`: write the HTML report of a saved trace (docs/viewer.md)."""

from pathlib import Path
from typing import Annotated

import typer

from .output import Force, Outputs, echo, is_file_name, output_option
from .traces import open_trace


def replay(
    file: Annotated[str, typer.Argument(metavar="TRACE", help="A trace that `swarmsim run --trace` has written.")],
    html: Annotated[
        str | None,
        output_option("-o", "--output", help="Where to write the page; default: TRACE.html beside it."),
    ] = None,
    force: Force = False,
) -> int:
    """Write an interactive HTML report from a saved trace.

    The trace may be compressed with gzip. The exit code is 0 whatever its verdicts are.
    """
    from swarmsim.analysis.web import page_of_trace

    trace, _ = open_trace(file)
    out = html or f"{file.removesuffix('.gz').removesuffix('.jsonl')}.html"
    Outputs({"html": out}, force).write("html", [page_of_trace(trace, Path(file).name)])
    if is_file_name(out):
        echo(f"{out} written: open it in a browser")
    return 0
