"""`swarmsim diff`: show where two runs first differ, and how their outcomes differ (docs/sweeps.md#diff).

The report of `--json` has the two `runs`, each as a command or a file name, and says whether they are `identical`.
`outcomes` maps each measure or check that differs to its two values, as printed.
"""

from typing import TYPE_CHECKING, Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.files import note_input
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import last_line
from .option_groups import with_overrides
from .output import Force, Outputs, echo
from .progress import run_progress
from .report_options import Json
from .seeds import seed_option
from .traces import open_trace
from .unused_options import echo_assumed_cluster

if TYPE_CHECKING:
    from swarmsim.analysis.report.diff import ComparedRun
    from swarmsim.scenario.loader import Scenario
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
    json_: Json = None,
    force: Force = False,
) -> int:
    """Compare two runs: the first meaningful difference, its cause, and the outcomes.

    A --set with two values gives one to each run. If nothing else distinguishes the runs, A is the file as it is, and
    B has the --set, --without, --with and --with-component options. Exit code: 0 if the runs are identical, else 1.

    Without a meaningful difference, it shows the first event that differs in any field.
    """
    from swarmsim import __version__
    from swarmsim.analysis.report.diff import diff_lines, different_outcomes
    from swarmsim.tools.sweep.axes import Axis
    from swarmsim.trace.reader import is_trace_file
    from swarmsim.trace.saved import KIND_KEY, VERSION_KEY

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
    for file in (a, b or a):
        note_input(file)
    outputs = Outputs({"diff json": json_}, force)
    run_a, name_a, scenario_a = _load_run(a, overrides_a, settings_a, seeds[0])
    run_b, name_b, scenario_b = _load_run(b or a, overrides_b, settings_b, seeds[-1])
    echo(f"A: {name_a}\nB: {name_b}")
    echo_assumed_cluster(scenario_a, scenario_b)
    verdicts_agree = run_a.verdicts is None or run_b.verdicts is None or run_a.verdicts == run_b.verdicts
    is_identical = run_a.history.trace.digest() == run_b.history.trace.digest() and verdicts_agree
    echo("The runs are identical." if is_identical else "\n".join(["", *diff_lines(run_a, run_b)]))
    if json_ is not None:
        outcomes = {name: values for name, *values in different_outcomes(run_a, run_b)}
        report = {"runs": [name_a, name_b], "identical": is_identical, "outcomes": outcomes}
        outputs.write_json("diff json", report | {KIND_KEY: "diff report", VERSION_KEY: __version__})
    echo(last_line("A equals B" if is_identical else "A differs from B", code=int(not is_identical)))
    return int(not is_identical)


def _load_run(
    file: str, overrides: Overrides, settings: list[Setting], seed: int | None
) -> tuple[ComparedRun, str, Scenario | None]:
    """Run a scenario or open a trace. Also return the run's command or file name, and its scenario."""
    from swarmsim.analysis.history import History
    from swarmsim.analysis.report.diff import ComparedRun
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.tools.judged_run import run
    from swarmsim.trace.reader import is_trace_file

    if not is_trace_file(file):
        scenario = RunSpec(file, overrides).adding(set=settings).load()
        with run_progress(scenario.duration) as on_event:
            result = run(scenario, seed, on_event=on_event)
        states = {verdict.name: str(verdict.state) for verdict in result.verdicts}
        return ComparedRun(result.history, states), result.again, result.scenario
    trace, saved = open_trace(file)
    verdicts = {verdict.name: str(verdict.state) for verdict in saved.verdicts} if trace.result else None
    return ComparedRun(History(trace), verdicts), file, None
