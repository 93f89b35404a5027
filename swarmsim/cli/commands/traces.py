"""Opens a saved trace for `replay`, `why` and `diff`."""

import sys
from typing import TYPE_CHECKING

from .output import echo

if TYPE_CHECKING:
    from swarmsim.analysis.report.saved import SavedResult
    from swarmsim.trace.saved import SavedTrace


def open_trace(file: str) -> tuple[SavedTrace, SavedResult]:
    """Return the trace and its recorded result. Print a warning if it is truncated or from another version."""
    from swarmsim.analysis.report.saved import saved_result
    from swarmsim.trace.reader import read_trace_file

    trace = read_trace_file(file)
    result = saved_result(trace)
    for warning in result.warnings:
        echo(f"{file}: warning: {warning}", file=sys.stderr)
    return trace, result
