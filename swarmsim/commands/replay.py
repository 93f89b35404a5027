"""`swarmsim replay`: the HTML report of a saved trace (docs/viewer.md)."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ..errors import SwarmsimError
from ..files import note_input
from .output import room_for, write


def replay(
    file: Annotated[str, typer.Argument(metavar="TRACE", help="A trace that `swarmsim run --trace` has written.")],
    html: Annotated[
        str | None, typer.Option(metavar="FILE", help="Where to write the page; default: TRACE.html beside it.")
    ] = None,
) -> int:
    """Write the page of a saved trace, to click through in a browser."""
    from ..trace.reader import read_trace
    from ..web import page_of_trace

    out = html or f"{file.removesuffix('.jsonl')}.html"
    note_input(file)
    room_for(out)
    try:
        with open(file, encoding="utf-8") as lines:
            trace = read_trace(lines, file)
    except (OSError, UnicodeDecodeError) as error:
        why = error.strerror if isinstance(error, OSError) else "it is no text"
        raise SwarmsimError(f"{file}: cannot be read: {why}") from None
    write(out, [page_of_trace(trace, Path(file).name)])
    print(f"{out} written: open it in a browser")
    return 0
