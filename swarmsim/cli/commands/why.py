"""`swarmsim why`: print the chain of causes behind a task, a node, a service, the leader or a check."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from .option_groups import with_overrides
from .output import echo
from .seeds import Seed
from .times import parse_time
from .traces import open_trace

#: Reports round the end of a run to a tenth of a second, so `--at` may be this many microseconds past it.
END_TOLERANCE = 50_000


@with_overrides()
def why(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario, a stack file, or a saved trace.")],
    subject: Annotated[
        str, typer.Argument(metavar="WHAT", help="A task, node, service, check or failed expectation, or `leader`.")
    ],
    overrides: Overrides,
    at: Annotated[
        str | None, typer.Option(metavar="TIME", help="Explain the state at this time; default: the end of the run.")
    ] = None,
    seed: Seed = None,
) -> None:
    """Explain the state of a task, node, service, check or the leader as a chain of causes, latest first."""
    from swarmsim.analysis.checks.verdict import format_seconds
    from swarmsim.analysis.history import History
    from swarmsim.analysis.report.why import explain
    from swarmsim.runner.run import run
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.trace.reader import is_trace_file

    time = parse_time("--at", at)
    ending = "the run ends"
    if is_trace_file(file):
        if seed is not None or overrides.given():
            raise SwarmsimError(f"{file}: a trace records a finished run; the only option that applies to it is --at")
        trace, saved = open_trace(file)
        history, verdicts, stack = History(trace), list(saved.verdicts), saved.stack
        ending = "the trace is truncated" if saved.is_truncated else ending
    else:
        result = run(RunSpec(file, overrides).load(), seed)
        history, verdicts, stack = result.history, result.verdicts, result.scenario.stack.name
    if time is not None and time > history.end + END_TOLERANCE:
        end = format_seconds(history.end)
        echo(f"warning: {ending} at {end}, before --at {at}; this is the state then", file=sys.stderr)
        time = None
    echo(explain(history, verdicts, stack, subject, time))
