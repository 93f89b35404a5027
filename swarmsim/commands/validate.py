"""`swarmsim validate`: check files without running them."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Annotated

import typer

from ..errors import SwarmsimError
from ..scenario.overrides import Overrides
from .option_groups import FILE_OPTIONS, with_overrides
from .output import say

if TYPE_CHECKING:
    from ..scenario.loader import Scenario


@with_overrides(*FILE_OPTIONS)
def validate(
    files: Annotated[
        list[str], typer.Argument(metavar="FILES", help="Scenarios, stack files, or folders that contain them.")
    ],
    overrides: Overrides,
) -> int:
    """Check files without running them, and report all errors."""
    from ..explore.suite import MISTAKE
    from ..scenario.finding import collect
    from ..scenario.run_spec import RunSpec
    from ..scenario.shipped import found

    scenarios, stacks = collect([found(file) for file in files])
    if not scenarios and not stacks:
        raise SwarmsimError(f"nothing to check: no file in {', '.join(files)}")
    bad = 0
    for file in [*scenarios, *stacks]:
        try:
            scenario = RunSpec.one_of_many(file, overrides).load()
        except SwarmsimError as error:
            say(error, file=sys.stderr)
            bad += 1
            continue
        for warning in scenario.warnings:
            say(f"{file}: warning: {warning}")
        say(f"{file}: OK, {_said(scenario)}" + (" (a stack file)" if file in stacks else ""))
    return MISTAKE if bad else 0


def _said(scenario: Scenario) -> str:
    from ..scenario.words import count_of

    nodes = f"{count_of(len(scenario.managers), 'manager')}, {count_of(len(scenario.workers), 'worker')}"
    many = len(scenario.timeline)
    entries = f"{many} entr{'y' if many == 1 else 'ies'}, {count_of(len(scenario.expect), 'expectation')}"
    return f"{nodes}, {count_of(len(scenario.services), 'service')}, {entries}"
