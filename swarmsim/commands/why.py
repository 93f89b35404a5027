"""`swarmsim why`: the chain of causes behind a task, a node, a service, the leader or a check."""

from __future__ import annotations

from typing import Annotated

import typer

from .option_groups import with_option_groups
from .output import say
from .run_options import RunOptions
from .seeds import Seed
from .stack_options import StackOptions
from .times import parse_time


@with_option_groups
def why(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario or a stack file.")],
    subject: Annotated[str, typer.Argument(metavar="WHAT", help="A task, node, service or check, or leader.")],
    changes: RunOptions,
    given: StackOptions,
    at: Annotated[str | None, typer.Option(metavar="DURATION", help="At this moment; default: the end.")] = None,
    seed: Seed = None,
) -> None:
    """Say why a task, a node, a service, the leader or a check is as it is: the chain of causes, the latest first."""
    from ..report.causes import causes
    from ..report.why import full_name
    from ..runner.run import run as simulate

    moment = parse_time("--at", at)
    result = simulate(changes.load(file, given), seed)
    subject = full_name(result.history, result.scenario.stack.name, subject)
    say("\n".join(causes(result.history, result.verdicts, subject, moment)))
