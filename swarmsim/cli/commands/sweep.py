"""`swarmsim sweep`: measure how the results depend on a setting (docs/sweeps.md)."""

import json
import time
from collections.abc import Callable, Iterator
from itertools import product
from typing import TYPE_CHECKING, Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.scenario.options.seeds import parse_seeds
from swarmsim.text import count_of, last_line
from .option_groups import with_overrides
from .output import Force, Outputs, echo, figure_path, output_option, safe_file_name, write_figure
from .parallelism import Dask, Jobs, runs_on
from .progress import progress_bar
from .report_options import FigureFile, FigureFolder, Json, LogFile
from .seeds import seeds_option
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.tools.sweep.grid_results import SweepGrid

Measures = Annotated[
    list[str] | None,
    typer.Option(
        metavar="NAME",
        help="Measure only this: down, degraded, unreachable, partly-unreachable, recovery, leaderless, "
        "lost, starts, false-downs, uptime, or MODULE:FUNCTION.",
    ),
]


@with_overrides()
def sweep(
    file: Annotated[str, typer.Argument(metavar="FILE", help="A scenario or a stack file.")],
    overrides: Overrides,
    seeds: Annotated[str, seeds_option("Run every variant with these seeds.")] = "1..100",
    measure: Measures = None,
    service: Annotated[str | None, typer.Option(metavar="NAME", help="Measure only this service.")] = None,
    target: Annotated[
        str | None,
        typer.Option(
            metavar="PERCENT",
            help="Decide which variants reach this mean uptime, such as 99.99%; exit with 1 if none does.",
        ),
    ] = None,
    all_: Annotated[
        bool, typer.Option("--all", help="Show all tables and columns, and the command for each row's worst run.")
    ] = False,
    out: FigureFolder = None,
    figure: FigureFile = None,
    csv: Annotated[str | None, output_option(help="Write one row for each run.")] = None,
    json_: Json = None,
    log: LogFile = None,
    force: Force = False,
    jobs: Jobs = None,
    dask: Dask = None,
) -> int:
    """Run every combination of some settings on the same seeds, and compare the results.

    Give each --set a list or a range: --set cluster.managers=3,5,7 --set cluster.network.latency=10ms..50ms:20ms
    """
    from swarmsim.runner.batch.record import exit_code
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.tools.sweep.axes import Axis
    from swarmsim.tools.sweep.grid import SweepPlan
    from swarmsim.tools.sweep.report import report
    from swarmsim.tools.sweep.uptime_report import target_summary

    started = time.perf_counter()
    names = [name.strip() for text in measure or () for name in text.split(",")]
    measures = [_UserMeasure(name, file) if ":" in name else name for name in dict.fromkeys(names)]
    axes = [Axis.parse(text) for text in overrides.set]
    plan = SweepPlan(
        RunSpec(file, overrides.dropping("set")), axes, parse_seeds(seeds), measures, service, _parse_target(target)
    )
    # The variants are loaded again only for the options that need their content.
    variants = product(*(axis.settings() for axis in axes)) if overrides.env or overrides.private_image else ()
    warn_of_unused(overrides, [plan.spec.adding(set=settings).load() for settings in variants], has_report=True)
    figure = figure_path(figure, out, f"{safe_file_name(plan.name)}-sweep.svg", force)
    outputs = Outputs({"log": log, "figure": figure, "csv": csv, "sweep json": json_}, force, plan.measures)
    shapes = product(*(axis.settings() if overrides.mtbf else [axis.first()] for axis in axes))
    echo_assumed_cluster(*(plan.spec.adding(set=settings).load() for settings in shapes))
    if plan.grid.has_rates and len(plan.assumed_labels) > 1:
        echo("assumed: other node labels for each variant, so pinned tasks meet other failures; add --label")
    run_log = None if log is None else plan.open_log(log)
    if run_log is not None and run_log.outdated:
        echo(f"{log}: {count_of(len(run_log.outdated), 'result')} from another version of swarmsim, kept but not used")
    grid, is_interrupted = plan.grid, False
    try:
        with runs_on(dask, jobs), progress_bar() as progress:
            plan.run(jobs, run_log, progress)
    except KeyboardInterrupt:
        if not grid.seeds:
            raise
        is_interrupted = True
    if csv is not None:
        outputs.write("csv", grid.csv_lines())
    if json_ is not None:
        outputs.write("sweep json", _json_chunks(grid))
    if figure:
        write_figure(outputs, grid.plot())
    for line in report(grid, bool(measures), plan.has_clients, all_):
        echo(line)
    if is_interrupted:
        echo(f"These results have only the first {len(grid.seeds)} of {len(plan.seeds)} seeds.")
        raise KeyboardInterrupt
    reused = run_log.reused if run_log is not None else 0
    runs = count_of(sum(len(variant.states) for variant in grid.variants) - reused, "run")
    summary = f"{count_of(len(grid.variants), 'variant')} × {count_of(len(grid.seeds), 'seed')}"
    facts = [
        f"{reused} taken from {log}" if reused else "",
        f"{runs} in {time.perf_counter() - started:.1f} s",
        figure and f"figure: {figure}",
    ]
    code = exit_code(grid.died)
    if grid.target:
        summary, is_met = target_summary(grid)
        code = code or int(not is_met)
    echo(last_line(summary, *facts, code=code))
    return code


def _parse_target(text: str | None) -> float | None:
    from swarmsim.scenario.language.schema import check_uptime

    try:
        percent = None if text is None else float(check_uptime(text).removesuffix("%"))
    except ValueError as error:
        raise SwarmsimError(f"--target: {error}") from None
    if percent == 100:
        raise SwarmsimError("--target: no number of runs can prove 100%; write a lower limit, such as 99.999%")
    return percent


class _UserMeasure:
    """A `--measure MODULE:FUNCTION`. It is pickled by name, and each process imports it as it would a component."""

    def __init__(self, name: str, file: str) -> None:
        from swarmsim.components.modules import load_module

        self.name, self.file = name, file
        module, _, self.__name__ = name.partition(":")
        try:
            if not all(part.isidentifier() for part in (*module.split("."), self.__name__)):
                raise ValueError(f"`{name}` is not MODULE:FUNCTION; for example, write mine:moves")
            function = getattr(load_module(module, file), self.__name__, None)
            if not callable(function):
                raise ValueError(f"`{module}` has no function `{self.__name__}`")
        except ValueError as error:
            raise SwarmsimError(f"--measure: {str(error).replace('module:Class', 'module:function')}") from None
        self.function: Callable[[Result], float] = function
        self.__module__ = module  # for `fingerprint`

    def __call__(self, result: Result) -> float:
        return self.function(result)

    def __reduce__(self) -> tuple[Any, ...]:
        return _UserMeasure, (self.name, self.file)


def _json_chunks(grid: SweepGrid) -> Iterator[str]:
    """Yield the JSON report one run at a time, so that the runs are never all in memory as objects."""
    from swarmsim.tools.sweep.grid_results import to_json_data

    yield json.dumps(grid.summary(), indent=2).removesuffix("\n}") + ',\n  "runs": ['
    for n, record in enumerate(grid.runs()):
        yield f"{',' if n else ''}\n    {json.dumps(to_json_data(record))}"
    yield "\n  ]\n}\n"
