"""Options that change what happens in a run: added failures and clients, disabled rules, components."""

from __future__ import annotations

import shlex
from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated

import typer

from .added import COMPONENT, REQUEST, WITHOUT, Added, using
from .stack_options import StackOptions

if TYPE_CHECKING:
    from ..scenario.loader import Scenario


@dataclass(frozen=True)
class RunOptions:
    """The options of `run` that other commands take too, so that they can work on the very same run."""

    crash: Annotated[
        tuple[str, ...], typer.Option(metavar="NODES@AT[+FOR]", help="Add a crash, such as w1@10s+30s.")
    ] = ()
    request: Annotated[tuple[str, ...], REQUEST] = ()
    missing: Annotated[
        tuple[str, ...],
        typer.Option(metavar="IMAGE", help="Treat this image as missing from the registry; all other images exist."),
    ] = ()
    failure: Annotated[
        str | None, typer.Option(metavar="NAME", help="Apply one of the failures of `survive`, such as gone:w1.")
    ] = None
    without: Annotated[tuple[str, ...], WITHOUT] = ()
    with_: Annotated[
        tuple[str, ...], typer.Option("--with", metavar="RULE", help="Re-enable a rule that the file disables.")
    ] = ()
    with_component: Annotated[tuple[str, ...], COMPONENT] = ()

    def load(self, file: str, given: StackOptions) -> Scenario:
        """The scenario with these options applied. Its `options` keeps them for the command that repeats the run."""
        from ..scenario.loader import is_stack, load
        from ..scenario.shipped import found

        called, file = file, found(file, stack=bool(given.for_stacks()) or self.failure is not None)
        more = Added(list(self.crash), list(self.request))
        again = more.options()
        if is_stack(file):
            scenario = given.load(file, more.entries())
        else:
            given.check_unused()
            scenario = load(file, more=more.entries(), settings=given.settings())
        again += given.again()
        if self.failure is not None:
            from ..explore.failures import check_starting_state, chosen

            if not is_stack(file):
                check_starting_state(scenario)
            scenario = scenario.then([entry for one in chosen(scenario, [self.failure]) for entry in one.entries])
            again.append(f"--failure {shlex.quote(self.failure)}")
        scenario.called, scenario.options = called, " ".join(again)
        scenario.miss(self.missing)
        scenario.switch(self.without, self.with_)
        return using(scenario, self.with_component)
