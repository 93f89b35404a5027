"""`swarmsim diff`: show where two runs first differ, and how their outcomes differ (docs/sweeps.md#diff)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from .option_groups import with_overrides
from .output import echo
from .seeds import seed_option
from .traces import open_trace

if TYPE_CHECKING:
    from swarmsim.analysis.report.diff import ComparedRun
    from swarmsim.scenario.options.settings import Setting


@with_overrides()
def diff(
    a: Annotated[str, typer.Argument(metavar="A", help="A trace, a scenario or a stack file.")],
    overrides: Overrides,
    b: Annotated[
        str | None, typer.Argument(metavar="[B]", help="The run to compare it with; default: a variant of A.")
    ] = None,
    seed: Annotated[
        list[int] | None, seed_option("Random seed for both runs; give it twice to use a different seed for each.")
    ] = None,
) -> int:
    """Compare two runs: the first meaningful difference, its cause, and the outcomes.

    A --set with two values gives one to each run. If nothing else distinguishes the runs, A is the file as it is, and
    B has the --set, --without, --with and --with-component options. Exit code: 0 if the runs are identical, else 1.

    Without a meaningful difference, it shows the first event that differs in any field.
    """
    from swarmsim.analysis.report.diff import diff_lines
    from swarmsim.tools.sweep.axes import Axis
    from swarmsim.trace.reader import is_trace_file

    axes = [Axis.parse(text) for text in overrides.set]
    seeds: list[int | None] = [*seed] if seed else [None]
    if len(seeds) > 2 or any(axis.size > 2 for axis in axes):
        raise SwarmsimError("diff compares two runs; give --seed and each --set at most two values, or use sweep")
    if all(map(is_trace_file, (a, b or a))) and (seed or overrides.given()):
        raise SwarmsimError("a trace cannot be changed by options; name the scenario instead")
    settings_a = [axis.settings()[0] for axis in axes]
    settings_b = [axis.settings()[-1] for axis in axes]
    overrides_a = overrides_b = overrides.dropping("set")
    if b is None and settings_a == settings_b and len(seeds) == 1:
        settings_a = []  # nothing else distinguishes the runs, so A is the file as it is
        overrides_a = overrides_b.dropping("without", "with_", "with_component")
        if not settings_b and overrides_a == overrides_b:
            raise SwarmsimError("nothing to compare; name a second file, or an option such as --set cluster.managers=5")
    run_a, name_a = _load_run(a, overrides_a, settings_a, seeds[0])
    run_b, name_b = _load_run(b or a, overrides_b, settings_b, seeds[-1])
    echo(f"A: {name_a}\nB: {name_b}")
    verdicts_agree = run_a.verdicts is None or run_b.verdicts is None or run_a.verdicts == run_b.verdicts
    if run_a.history.trace.digest() == run_b.history.trace.digest() and verdicts_agree:
        echo("The runs are identical.")
        return 0
    echo("\n".join(["", *diff_lines(run_a, run_b)]))
    return 1


def _load_run(file: str, overrides: Overrides, settings: list[Setting], seed: int | None) -> tuple[ComparedRun, str]:
    """Run a scenario or open a trace. Also return the command or file name that identifies the run."""
    from swarmsim.analysis.history import History
    from swarmsim.analysis.report.diff import ComparedRun
    from swarmsim.runner.run import run
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.trace.reader import is_trace_file

    if not is_trace_file(file):
        result = run(RunSpec(file, overrides).adding(set=settings).load(), seed)
        states = {verdict.name: str(verdict.state) for verdict in result.verdicts}
        return ComparedRun(result.history, states), result.again
    trace, saved = open_trace(file)
    verdicts = {verdict.name: str(verdict.state) for verdict in saved.verdicts} if trace.result else None
    return ComparedRun(History(trace), verdicts), file
