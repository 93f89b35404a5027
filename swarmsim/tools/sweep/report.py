"""Words the report of a sweep. With faults at a rate, it begins with `uptime_report`."""

from collections.abc import Callable, Iterator
from math import isnan

from swarmsim.analysis.checks.warnings import SETTING, unused_in_all
from swarmsim.analysis.history.uptime import format_uptime
from swarmsim.text import count_of, join_and
from .formatting import format_estimate, format_number
from .grid_results import SweepGrid
from .uptime_report import uptime_report


def report(grid: SweepGrid, has_named_measures: bool, has_clients: bool, everything: bool) -> Iterator[str]:
    """Yield all lines but the last. `everything` is the option `--all`."""
    is_brief = grid.has_rates and not (everything or has_named_measures)
    if grid.has_rates:
        yield from uptime_report(grid, everything)
    if not is_brief:
        yield from [""] if grid.has_rates else []
        yield from _tables(grid, grid.shown_measures, has_clients, everything)
    yield from _warnings(grid)
    yield from _untested(grid)
    yield from _caveats(grid, is_brief)
    for record in grid.died:
        yield from record.report()
    yield from [] if is_brief else [""]
    yield from _answer(grid, [] if grid.has_rates else grid.shown_measures)


def _tables(grid: SweepGrid, measures: list[str], has_clients: bool, everything: bool) -> Iterator[str]:
    zero_measures = [measure for measure in measures if grid.is_zero(measure)]
    for measure in measures:
        if measure not in zero_measures:
            rows, number = grid.rows[measure], _formatter(grid, measure)
            percentile = "5th percentile" if grid.is_uptime(measure) else "95th percentile"
            headings = ["median", percentile, "worst", "not recovered", "not measured", "difference", "higher/lower"]
            cells = [
                [
                    format_estimate(row.median, number=number),
                    format_estimate(row.p95, number=number),
                    number(row.worst),
                    str(row.never or ""),
                    str(row.not_measured or ""),
                    format_estimate(row.difference, "+"),
                    f"{row.higher}/{row.lower}" if row.difference else "",
                ]
                for row in rows
            ]
            if not everything:
                cells = _without_unknown_columns(cells)
            yield from grid.table(grid.title(measure), headings, cells, [row.again for row in rows if everything])
    rates = grid.pass_rates
    if all(rate.rate.value == 1 and not rate.not_recovered for rate in rates):
        pass_rate = format_estimate(rates[0].rate, scale=100)
        is_open = any(row.never for name in ("unreachable", "partly-unreachable") for row in grid.rows.get(name, ()))
        outcome = ", but some ended with unreachable tasks" if is_open else " and recovered"
        if caveats := sum(len(variant.caveats) for variant in grid.variants):
            outcome += f", {caveats} with a caveat"
        yield f"Every run passed{outcome}. Pass rate (%) of each variant: {pass_rate}."
    else:
        headings = ["passed", "not recovered", "difference"]
        cells = []
        for rate in rates:
            passed, difference = format_estimate(rate.rate, scale=100), format_estimate(rate.difference, "+", 100)
            cells.append([passed, str(rate.not_recovered), difference])
        yield from grid.table("pass rate (%)", headings, cells, [rate.again for rate in rates if everything])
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
        yield f"{subject} lowest with {grid.name_of(lowest)}: {number(low)}."
        yield f"It is highest with {grid.name_of(highest)}: {number(high)}."
        if not any(row.difference and row.difference.excludes_zero for row in grid.rows[measure]):
            yield "These seeds do not prove that any variant differs from the first."


def _warnings(grid: SweepGrid) -> Iterator[str]:
    """Warn about input that no run used, and then about input that only some variants did not use.

    A setting without effect in some variants is normal, because one value of a `--set` is often the file's own.
    """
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


def _untested(grid: SweepGrid) -> Iterator[str]:
    """Say once what no seed tested."""
    for name in dict.fromkeys(name for variant in grid.variants for name in variant.untested):
        variants = [variant for variant in grid.variants if name in variant.untested]
        only = "" if variants == grid.variants else f" (only with {join_and(list(map(grid.name_of, variants)), 3)})"
        yield f"UNKNOWN: {variants[0].untested[name]}{only}"


def _caveats(grid: SweepGrid, is_brief: bool) -> Iterator[str]:
    """Show the caveats of each variant's first run that has any, or with `is_brief` those of the first variant."""
    variants = [variant for variant in grid.variants if variant.caveats]
    others = f" (and in {len(variants) - 1} more, see --all)" if is_brief and len(variants) > 1 else ""
    for variant in variants[:1] if is_brief else variants:
        seed, caveats = next(iter(variant.caveats.items()))
        label = f" with {grid.name_of(variant)}" if grid.axes else ""
        runs = f"{len(variant.caveats)} of {count_of(len(variant.states), 'run')}"
        yield f"warning: a caveat in {runs}{label}{others}, such as seed {seed}:"
        yield from (f"  {caveat}" for caveat in caveats)


def _without_unknown_columns(cells: list[list[str]]) -> list[list[str]]:
    """Leave out the intervals of a column if none has both bounds. The percentile, in column 1, then goes too."""
    columns = []
    for n, column in enumerate(zip(*cells, strict=True)):
        if all("?" in cell for cell in column if cell):
            column = tuple("" if n == 1 else cell.partition(" [")[0] for cell in column)
        columns.append(column)
    return [list(row) for row in zip(*columns, strict=True)]


def _formatter(grid: SweepGrid, measure: str) -> Callable[[float], str]:
    if grid.is_uptime(measure):
        return lambda value: "" if isnan(value) else format_uptime(value).removesuffix("%")
    return format_number
