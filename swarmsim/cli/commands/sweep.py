"""`swarmsim sweep`: measure how the results depend on a setting (docs/sweeps.md)."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from decimal import Decimal
from functools import partial
from itertools import chain, product
from math import inf, isinf, isnan
from typing import TYPE_CHECKING, Annotated, Any

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import align_table, count_of, last_line
from .option_groups import with_overrides
from .output import Force, Outputs, echo, figure_path, output_option, safe_file_name, write_figure
from .parallelism import Dask, Jobs, runs_on
from .progress import progress_bar
from .report_options import FigureFile, FigureFolder, Json, LogFile
from .seeds import parse_seeds, seeds_option
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.runner.result import Result
    from swarmsim.tools.sweep.grid_results import SweepGrid, Variant
    from swarmsim.tools.sweep.intervals import Estimate
    from swarmsim.tools.sweep.mean_uptime import MeanUptime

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

    started = time.perf_counter()
    names = [name.strip() for text in measure or () for name in text.split(",")]
    measures = [_UserMeasure(name, file) if ":" in name else name for name in dict.fromkeys(names)]
    axes = [Axis.parse(text) for text in overrides.set]
    plan = SweepPlan(RunSpec(file, overrides.dropping("set")), axes, parse_seeds(seeds), measures, service)
    # The variants are loaded again only for the options that need their content.
    variants = product(*(axis.settings() for axis in axes)) if overrides.env or overrides.private_image else ()
    warn_of_unused(overrides, [plan.spec.adding(set=settings).load() for settings in variants], has_report=True)
    figure = figure_path(figure, out, f"{safe_file_name(plan.name)}-sweep.svg", force)
    outputs = Outputs({"log": log, "figure": figure, "csv": csv, "sweep json": json_}, force, plan.measures)
    shapes = product(*(axis.settings() if overrides.mtbf else [axis.first()] for axis in axes))
    echo_assumed_cluster(*(plan.spec.adding(set=settings).load() for settings in shapes))
    run_log = None if log is None else plan.open_log(log)
    if run_log is not None and run_log.outdated:
        echo(f"{log}: {count_of(len(run_log.outdated), 'result')} from another version of swarmsim, kept but not used")
    grid = plan.grid
    try:
        with runs_on(dask, jobs), progress_bar() as progress:
            plan.run(jobs, run_log, progress)
    except KeyboardInterrupt:
        if not grid.seeds:
            raise
    if csv is not None:
        outputs.write("csv", grid.csv_lines())
    if json_ is not None:
        outputs.write("sweep json", _json_chunks(grid))
    if figure:
        write_figure(outputs, grid.plot())
    measures_shown = grid.shown_measures if all_ or measures or not grid.has_rates else []
    measures_compared = [] if grid.has_rates else measures_shown
    uptime_lines = _uptime_report(grid, all_) if grid.has_rates else ()
    for line in chain(
        uptime_lines,
        _report(grid, measures_shown, plan.has_clients, all_),
        _warnings(grid),
        _caveats(grid),
        *(record.report() for record in grid.died),
        _answer(grid, measures_compared),
    ):
        echo(line)
    if len(grid.seeds) < len(plan.seeds):
        echo(f"These results have only the first {len(grid.seeds)} of {len(plan.seeds)} seeds.")
        raise KeyboardInterrupt
    reused = run_log.reused if run_log is not None else 0
    runs = count_of(len(grid.variants) * len(grid.seeds) - reused, "run")
    size = f"{count_of(len(grid.variants), 'variant')} × {count_of(len(grid.seeds), 'seed')}"
    facts = [
        f"{reused} taken from {log}" if reused else "",
        f"{runs} in {time.perf_counter() - started:.1f} s",
        figure and f"figure: {figure}",
    ]
    code = exit_code(grid.died)
    echo(last_line(size, *facts, code=code))
    return code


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


# ---- the tables ------------------------------------------------------------------------------------------


def _uptime_report(grid: SweepGrid, everything: bool) -> Iterator[str]:
    from swarmsim.analysis.checks.uptime_summary import SCOPE

    headings = ["uptime", "down a year", "outages a year", "based on"]
    for name, rows in grid.all_uptimes.items():
        notes = []
        for variant, row in zip(grid.variants, rows, strict=True):
            ranks = [(not run.is_complete, sum(run.causes.values())) for run in grid.downtimes(variant, name)]
            label = f"with {_name(grid, variant)}, " if grid.axes else ""
            notes += [label + note for note in _uptime_notes(row)]
            if everything or row.not_measured:
                notes.append(variant.again(grid.seeds[ranks.index(max(ranks))]))
        title = f"mean uptime of {name or 'the managers (a leader can commit)'}"
        yield from _table(grid, title, headings, [_uptime_cells(row) for row in rows], notes)
    if any(row.too_few_runs and not row.not_measured for rows in grid.all_uptimes.values() for row in rows):
        yield "Too few runs: rare outages could more than double the time down. Quote the lower bound, or add seeds."
    yield from dict.fromkeys(text for variant in grid.variants for text in variant.assumptions)
    yield f"{SCOPE} Each run starts with a fresh swarm and unused restart attempts.\n"


def _uptime_cells(row: MeanUptime) -> list[str]:
    from swarmsim.analysis.checks.verdict import format_rough

    basis = f"{count_of(row.outages, 'outage')} in {_format_number(row.years)} years".replace(" 1 years", " 1 year")
    down, count = row.down_per_year, row.outages_per_year
    if row.outages:
        return [row.text, format_rough(round(down.value * 1e6)), _format_number(count.value), basis]
    return [row.text, "", "" if count.high is None else f"at most {_format_number(count.high)}", basis]


def _uptime_notes(row: MeanUptime) -> Iterator[str]:
    from swarmsim.analysis.checks.uptime_summary import describe_shares

    if row.lost_data:
        yield f"{row.lost_data} ({_format_number(row.starts_without_data / row.years)} a year), which the uptime hides"
    if row.causes:
        yield describe_shares(row.causes, row.causes_by_entry)
    if row.ended_down:
        yield f"{count_of(row.ended_down, 'run')} ended during an outage, which counts only until then"
    if row.not_measured:
        yield f"{count_of(row.not_measured, 'run')} could not be measured to the end, so the uptime may be much lower"


def _report(grid: SweepGrid, measures: list[str], has_clients: bool, everything: bool) -> Iterator[str]:
    zero_measures = [measure for measure in measures if grid.is_zero(measure)]
    for measure in measures:
        if measure not in zero_measures:
            rows, number = grid.rows[measure], _formatter(grid, measure)
            percentile = "5th percentile" if grid.is_uptime(measure) else "95th percentile"
            headings = ["median", percentile, "worst", "not recovered", "not measured", "difference", "higher/lower"]
            cells = [
                [
                    _format_estimate(row.median, number=number),
                    _format_estimate(row.p95, number=number),
                    number(row.worst),
                    str(row.never or ""),
                    str(row.not_measured or ""),
                    _format_estimate(row.difference, "+"),
                    f"{row.higher}/{row.lower}" if row.difference else "",
                ]
                for row in rows
            ]
            if not everything:
                cells = _without_unknown_columns(cells)
            yield from _table(grid, grid.title(measure), headings, cells, [row.again for row in rows if everything])
    rates = grid.pass_rates
    if all(rate.rate.value == 1 and not rate.not_recovered for rate in rates):
        pass_rate = _format_estimate(rates[0].rate, scale=100)
        is_open = any(row.never for name in ("unreachable", "partly-unreachable") for row in grid.rows.get(name, ()))
        outcome = ", but some ended with unreachable tasks" if is_open else " and recovered"
        if caveats := sum(len(variant.caveats) for variant in grid.variants):
            outcome += f", {caveats} with a caveat"
        yield f"Every run passed{outcome}. Pass rate (%) of each variant: {pass_rate}."
    else:
        headings = ["passed", "not recovered", "difference"]
        cells = []
        for rate in rates:
            passed, difference = _format_estimate(rate.rate, scale=100), _format_estimate(rate.difference, "+", 100)
            cells.append([passed, str(rate.not_recovered), difference])
        yield from _table(grid, "pass rate (%)", headings, cells, [rate.again for rate in rates if everything])
    if "lost" in zero_measures and not has_clients:
        zero_measures.remove("lost")
        yield "No requests were sent. To count lost ones, add a client: --request SERVICE@50/s."
    if zero_measures:
        yield f"Zero in every run: {', '.join(grid.title(measure).removesuffix(' (s)') for measure in zero_measures)}."
    # A run whose process died is never measured, so only a higher count needs this explanation.
    if any(sum(row.not_measured for row in grid.rows[measure]) > len(grid.died) for measure in measures):
        yield "Not measured: there was no outage, but an entry did not fire or a service could not be created."
        if any(map(grid.is_uptime, measures)):
            yield "A run also has no uptime if it ended early, never became steady, or had no service."
    if everything:
        yield "In brackets: the 95% confidence interval; ? means too few seeds. Below each table: each row's worst run."
    else:
        yield "In brackets: the 95% confidence interval, if the seeds suffice. --all adds details and the worst runs."
    if len(grid.variants) > 1 and (measures or any(rate.rate.value < 1 for rate in rates)):
        yield "Differences are relative to the first row, paired by seed; * marks an interval that excludes zero."


def _answer(grid: SweepGrid, shown: list[str]) -> Iterator[str]:
    """End on the result: how the variants compare in the main measure, and a run that did not pass."""
    yield ""
    measures = [measure for measure in shown if not grid.is_zero(measure)]
    if measures:
        main_measure = "recovery" if "recovery" in measures else measures[0]
        yield from _compare_medians(grid, main_measure)
    passed = [has_passed for variant in grid.variants for has_passed in variant.passed]
    if not all(passed):
        yield f"{passed.count(False)} of {count_of(len(passed), 'run')} did not pass."
        yield f"again: {min(grid.pass_rates, key=lambda rate: rate.rate.value).again}"


def _compare_medians(grid: SweepGrid, measure: str) -> Iterator[str]:
    pairs = zip(grid.rows[measure], grid.variants, strict=True)
    medians = [(row.median.value, variant) for row, variant in pairs if not isnan(row.median.value)]
    if not medians:
        return
    (low, lowest), (high, highest) = (choose(medians, key=lambda pair: pair[0]) for choose in (min, max))
    subject, number = f"The median of the {grid.title(measure)} is", _formatter(grid, measure)
    if number(low) == number(high):
        yield f"{subject} {number(low)}{' in every variant' if grid.axes else ''}."
    else:
        yield f"{subject} lowest with {_name(grid, lowest)}: {number(low)}."
        yield f"It is highest with {_name(grid, highest)}: {number(high)}."
        if not any(row.difference and row.difference.excludes_zero for row in grid.rows[measure]):
            yield "These seeds do not prove that any variant differs from the first."


def _name(grid: SweepGrid, variant: Variant) -> str:
    return " and ".join(f"{path}={label}" for path, label in zip(grid.axes, grid.labels(variant), strict=True))


def _warnings(grid: SweepGrid) -> Iterator[str]:
    """Warn about input that no run used, and then about input that only some variants did not use.

    A setting without effect in some variants is normal, because one value of a `--set` is often the file's own.
    """
    from swarmsim.analysis.checks.warnings import SETTING, unused_in_all

    common = unused_in_all(variant.unused for variant in grid.variants)
    labels_by_warning: dict[str, list[str]] = {}
    for variant in grid.variants:
        for unused in variant.unused:
            if unused.kind != SETTING and all(unused.subject != other.subject for other in common):
                labels_by_warning.setdefault(unused.warning, []).append(" ".join(grid.labels(variant)))
    yield from (item.warning for item in common)
    for warning, labels in labels_by_warning.items():
        more = f" and {len(labels) - 3} more" if len(labels) > 3 else ""
        yield f"{warning} (only with {', '.join(labels[:3])}{more})"


def _caveats(grid: SweepGrid) -> Iterator[str]:
    """Show the caveats of each variant's first run that has any."""
    for variant in (variant for variant in grid.variants if variant.caveats):
        seed, caveats = next(iter(variant.caveats.items()))
        label = f" with {_name(grid, variant)}" if grid.axes else ""
        runs = f"{len(variant.caveats)} of {count_of(len(grid.seeds), 'run')}"
        yield f"warning: a caveat in {runs}{label}, such as seed {seed}:"
        yield from (f"  {caveat}" for caveat in caveats)


def _table(grid: SweepGrid, title: str, headings: list[str], cells: list[list[str]], notes: list[str]) -> Iterator[str]:
    """Yield a table with a row for each variant, followed by the notes. Empty columns are left out."""
    short_names = [path.rpartition(".")[2] for path in grid.axes]
    names = short_names if len(set(short_names)) == len(short_names) else list(grid.axes)
    rows = [[*names, *headings]]
    rows += [[*grid.labels(variant), *row] for variant, row in zip(grid.variants, cells, strict=True)]
    columns = [column for column in zip(*rows, strict=True) if any(column[1:])]
    yield title
    yield from (f"  {line}" for line in align_table(list(zip(*columns, strict=True))))
    yield from (f"    {note}" for note in notes)
    yield ""


def _without_unknown_columns(cells: list[list[str]]) -> list[list[str]]:
    """Leave out the intervals of a column if none has both bounds. The percentile, in column 1, then goes too."""
    columns = []
    for n, column in enumerate(zip(*cells, strict=True)):
        if all("?" in cell for cell in column if cell):
            column = tuple("" if n == 1 else cell.partition(" [")[0] for cell in column)
        columns.append(column)
    return [list(row) for row in zip(*columns, strict=True)]


def _formatter(grid: SweepGrid, measure: str) -> Callable[[float], str]:
    from swarmsim.analysis.history.uptime import format_uptime

    if grid.is_uptime(measure):
        return lambda value: "" if isnan(value) else format_uptime(value).removesuffix("%")
    return _format_number


def _format_estimate(
    estimate: Estimate | None, sign: str = "", scale: int = 1, number: Callable[[float], str] | None = None
) -> str:
    if estimate is None or isnan(estimate.value):
        return ""
    number = number or partial(_format_number, sign=sign)
    value, low, high = ("?" if part is None else number(part * scale) for part in estimate)
    return f"{value} [{low}, {high}]" + (" *" if sign and estimate.excludes_zero else "")


def _format_number(value: float, sign: str = "") -> str:
    """Format a number to three significant digits, or as an integer from 100. `sign` is "+" for a difference."""
    if isnan(value):
        return ""
    if isinf(value):
        return "forever" if value == inf and not sign else f"{value:+}"
    text = f"{abs(value):.0f}" if abs(value) >= 100 else f"{Decimal(f'{abs(value):.3g}'):f}"
    if value == 0:
        return text
    return f"-{text}" if value < 0 else f"{sign}{text}"
