"""Words the report of a sweep with faults at a rate: the answer, its tables, and what the intervals rest on."""

from collections.abc import Iterator, Sequence

from swarmsim.analysis.checks.uptime_summary import describe_cause, describe_shares
from swarmsim.api.grouping import group_by
from swarmsim.api.values import TEN_YEARS, format_duration
from swarmsim.blocks import paragraph
from swarmsim.text import count_of, format_rough, join_and
from .dense_runs import MIN_UNSEEN
from .formatting import format_estimate, format_number, format_time, format_time_estimate, without_repeats
from .grid_results import MIN_MTBFS, SweepGrid, Variant
from .mean_uptime import MAX_SEEDS, MeanUptime
from .run_downtime import ENTRY_POINT, subject_name
from .target import TargetVerdict

#: Without `--all`, further subjects get tables only while all tables fit into this many lines.
MAX_TABLE_LINES = 30
#: Without `--all`, the number of variants or subjects that a list names.
MAX_NAMED = 3


def uptime_report(grid: SweepGrid, everything: bool) -> Iterator[str]:
    names = grid.failing_subjects or grid.subjects
    if everything:
        names = list(dict.fromkeys([*names, *grid.subjects]))
    yield from paragraph(_target_answer(grid) if grid.target else _comparison(grid, names))
    yield ""
    tables = list(_target_table(grid)) if grid.target else []
    in_tables = {grid.verdicts[variant].subject for variant in grid.variants} if grid.target else {names[0]}
    omitted: list[str] = []
    for name in names:
        own = list(_uptime_table(grid, name, everything)) if everything or not grid.target else []
        is_required = everything or (name == names[0] and name in in_tables)
        own += _difference_table(grid, name, is_required)
        if is_required or (own and not omitted and len(tables) + len(own) <= MAX_TABLE_LINES):
            tables += own
        elif any(row.outages for row in grid.all_uptimes[name]):
            omitted.append(name)
    yield from tables
    if omitted:
        ranges = [f"{subject_name(name)} {_range_of(grid.all_uptimes[name])}" for name in omitted]
        yield from paragraph(f"Also down in a year: {join_and(ranges, MAX_NAMED)}. --all has their tables.")
    yield from _incomplete_runs(grid)
    yield from basis(grid, grid.variants)
    yield f"In brackets: the {'' if grid.target else '95% '}confidence interval."


# ---- the answer ------------------------------------------------------------------------------------------


def _comparison(grid: SweepGrid, names: Sequence[str]) -> str:
    """Say what differs for the first subject, and if nothing does, for the next one that differs."""
    name = names[0]
    rows, subject = grid.all_uptimes[name], subject_name(name)
    if len(rows) == 1:
        return f"Downtime a year of {subject}: {rows[0].observed}."
    differing = [n for n, each in enumerate(grid.differences[name]) if each and each.is_measurable]
    if unmeasured := sum(not row.years for row in rows):
        return (
            f"{unmeasured} of {len(rows)} variants have no uptime, as happens if a service never gets all its replicas."
        )
    if not differing:
        same = f"Downtime a year of {subject}: {_range_of(rows)}, with no difference that these seeds can prove."
        others = [other for other in names if grid.differs(other)]
        return f"{same} {_comparison(grid, others)}" if others else same
    n = min(differing, key=lambda n: (bool(rows[n].lost_data), rows[n].down_per_year.value))
    first, other = (f"{rows[i].observed} with {grid.name_of(grid.variants[i])}" for i in (0, n))
    return f"Downtime a year of {subject}: {first}, but {other}."


def _range_of(rows: Sequence[MeanUptime]) -> str:
    values = sorted(row.down_per_year.value for row in rows if row.years)
    return "–".join(dict.fromkeys(map(format_time, values[:1] + values[-1:]))) or "not measured"


def _target_answer(grid: SweepGrid) -> str:
    assert grid.target is not None
    target = f"{grid.target.text} ({format_time(grid.target.allowed)} down a year)"
    by_verdict = group_by(grid.variants, lambda variant: grid.verdicts[variant].verdict)
    if meeting := by_verdict.get("meets"):
        more = f", and by {count_of(len(meeting) - 1, 'later variant')}" if len(meeting) > 1 else ""
        answer = f"{target} is met" + (f" with {grid.name_of(meeting[0])}{more}" if grid.axes else "")
    elif "undecided" in by_verdict:
        answer = f"These runs do not decide whether {target} is met"
    else:
        answer = f"{target} is missed" + (" by every variant" if grid.axes else "")
    if guessed := list(dict.fromkeys(name for variant in grid.variants for name in variant.guessed)):
        answer += f", counting the guess that requests need {join_and(guessed, MAX_NAMED)}"
    if left_out := _left_out(grid):
        answer += f". That does not hold if requests need {left_out}, whose downtime is higher"
    reasons = [verdict.reason for verdict in grid.verdicts.values() if verdict.reason]
    if reasons and list(by_verdict) == ["misses"]:
        scope = f"In {count_of(len(reasons), 'variant')}" if grid.axes else "Whatever the uptime"
        answer += f". {scope}, {' or '.join(dict.fromkeys(reasons))}"
    return f"{answer}."


def _left_out(grid: SweepGrid) -> str:
    """Name the services that are down for too long in the first variant that meets the target."""
    assert grid.target is not None
    for n, variant in enumerate(grid.variants):
        if grid.verdicts[variant].verdict == "meets":
            down = {name: rows[n].down_per_year.value for name, rows in grid.uptimes.items() if name}
            return join_and([name for name in down if down[name] > grid.target.allowed], MAX_NAMED)
    return ""


def target_summary(grid: SweepGrid) -> tuple[str, bool]:
    """Return the start of the command's last line, and whether some variant meets the target."""
    assert grid.target is not None
    verdicts = [grid.verdicts[variant].verdict for variant in grid.variants]
    meeting, undecided = verdicts.count("meets"), verdicts.count("undecided")
    word = "PASS" if meeting else "UNKNOWN" if undecided else "FAIL"
    text = f"{word}: {grid.target.text} met by {meeting} of {count_of(len(verdicts), 'variant')}"
    if left_out := _left_out(grid):
        text += f", if requests do not need {left_out}"
    return f"{text}, {undecided} undecided" if undecided else text, meeting > 0


# ---- the tables ------------------------------------------------------------------------------------------


def _target_table(grid: SweepGrid) -> Iterator[str]:
    verdicts = list(grid.verdicts.values())
    subjects = {subject_name(verdict.subject) for verdict in verdicts}
    cells = []
    for n, (variant, verdict) in enumerate(zip(grid.variants, verdicts, strict=True)):
        subject = subject_name(verdict.subject) if len(subjects) > 1 else ""
        cells.append(
            [_verdict_text(verdict), subject, grid.all_uptimes[verdict.subject][n].text, str(len(variant.states))]
        )
    kind = "entry point" if verdicts[0].subject.startswith(ENTRY_POINT) else "service"
    title = f"mean uptime of {min(subjects) if len(subjects) == 1 else f'the worst {kind}'}"
    missing = [n for n, verdict in enumerate(verdicts) if verdict.verdict == "misses" and not verdict.reason]
    rows = {grid.variants[n]: grid.all_uptimes[verdicts[n].subject][n] for n in missing}
    yield from grid.table(title, ["verdict", "of", "uptime", "seeds"], cells, list(_causes(grid, rows, False)))


def _verdict_text(verdict: TargetVerdict) -> str:
    if verdict.needs_seeds:
        return f"undecided: needs {_seeds(verdict.seeds_needed)} seeds"
    return f"{verdict.verdict}: {verdict.reason}" if verdict.reason else verdict.verdict


def _seeds(count: int | None) -> str:
    return f"over {MAX_SEEDS:,}" if count is None else f"about {count:,}"


def _uptime_table(grid: SweepGrid, name: str, everything: bool) -> Iterator[str]:
    rows = dict(zip(grid.variants, grid.all_uptimes[name], strict=True))
    cells = [
        [row.text, format_time(row.down_per_year.value), format_number(row.outages_per_year.value), row.lost_data]
        for row in rows.values()
    ]
    notes = list(_causes(grid, rows, everything))
    if planned := max((row.planned_per_year for row in rows.values() if row.outages), default=0):
        notes.append(
            f"{'up to ' if grid.axes else ''}{format_time(planned)} a year is planned, and not counted as chance"
        )
    if ended_down := sum(row.ended_down for row in rows.values()):
        notes.append(f"{count_of(ended_down, 'run')} ended during an outage, which counts only until then")
    if needed := [
        row.seeds_needed for row in rows.values() if row.outages and row.too_few_runs and not row.not_measured
    ]:
        most = _seeds(None if None in needed else max(filter(None, needed)))
        notes.append(f"rare outages could double the time down; {most} seeds are needed to rule that out")
    elif not any(row.outages or row.not_measured for row in rows.values()):
        notes.append("without an outage, ten times as many seeds are needed for each further nine")
    if everything:
        notes += [_worst_run(grid, variant, name) for variant in rows]
    years = format_number(max(row.years for row in rows.values()))
    title = (
        f"mean uptime of {name or 'the managers (a leader can commit)'}, over {years} year{'' if years == '1' else 's'}"
    )
    yield from grid.table(title, ["uptime", "down a year", "outages a year", "lost data"], cells, notes)


def _causes(grid: SweepGrid, rows: dict[Variant, MeanUptime], everything: bool) -> Iterator[str]:
    """Name the causes of each variant, or of the worst one if there are many."""
    variants = [variant for variant, row in rows.items() if row.causes]
    if len(grid.variants) > MAX_NAMED and not everything:
        variants = sorted(variants, key=lambda variant: -rows[variant].down_per_year.value)[:1]
    for variant in variants:
        label = f"with {grid.name_of(variant)}, " if grid.axes else ""
        text = f"{label}it was {describe_shares(rows[variant].causes, rows[variant].causes_by_entry)}"
        yield from (line[4:] for line in paragraph(text, "    ", "      "))


def _difference_table(grid: SweepGrid, name: str, even_if_equal: bool) -> Iterator[str]:
    differences = grid.differences[name]
    if grid.differs(name) or (even_if_equal and any(differences)):
        cells = [
            [
                format_time_estimate(each.down_per_year, "+"),
                format_estimate(each.outages_per_year, "+", number=_format_count),
            ]
            if each
            else ["", ""]
            for each in differences
        ]
        title = f"{subject_name(name)}: difference from the first variant, with the same seeds (*: beyond chance)"
        yield from grid.table(title, ["down a year", "outages a year"], cells, [], first_row=1)


def _format_count(count: float) -> str:
    return format_number(round(count, 3), "+")


def _worst_run(grid: SweepGrid, variant: Variant, name: str) -> str:
    ranks = [(not run.is_complete, run.total) for run in grid.downtimes(variant, name)]
    return variant.again(grid.seeds[ranks.index(max(ranks))])


# ---- what the result rests on ----------------------------------------------------------------------------


def _incomplete_runs(grid: SweepGrid) -> Iterator[str]:
    for name in grid.failing_subjects:
        counts = [row.not_measured for row in grid.all_uptimes[name]]
        if any(counts):
            yield f"{count_of(sum(counts), 'run')} could not be measured to the end, so the uptime may be much lower"
            yield f"    {_worst_run(grid, grid.variants[counts.index(max(counts))], name)}"
            return


def basis(grid: SweepGrid, variants: Sequence[Variant]) -> Iterator[str]:
    """Yield the lines on these variants' worst rare outage, on runs that are too short, and on assumptions."""
    # The outages of a variant that misses the target no longer matter, if there are others.
    candidates = [each for each in variants if not grid.target or grid.verdicts[each].verdict != "misses"] or variants
    yield from _rare_outage(grid, candidates)
    if short := next((variant for variant in variants if variant.is_too_short), None):
        longer = format_duration(min(TEN_YEARS, 2 * MIN_MTBFS * short.mtbf))
        yield from paragraph(
            f"warning: a run of {format_rough(short.duration)} is too short for an mtbf of {format_rough(short.mtbf)}. "
            "A fresh swarm is better spread than an old one, so the uptime may be too high, however many seeds you "
            f"add. Use --set duration={longer}."
        )
    for text in without_repeats([text for variant in candidates for text in variant.assumptions]):
        yield from paragraph(text)


def _rare_outage(grid: SweepGrid, variants: Sequence[Variant]) -> Iterator[str]:
    main = grid.main_subjects

    def rank(pair: tuple[Variant, str]) -> tuple[bool, bool, float]:
        """The worst outage is the one that goes furthest beyond those of the ordinary runs."""
        variant, name = pair
        seen = max(MIN_UNSEEN, *(run.longest for run in grid.downtimes(variant, name)))
        return name in main, variant.rare[name].is_endless, variant.rare[name].length / seen

    pairs = [(variant, name) for variant in variants for name, rare in variant.rare.items() if rare.length]
    if pairs:
        variant, name = max(pairs, key=rank)
        rare = variant.rare[name]
        length = "to the end" if rare.is_endless else f"for {format_time(rare.length)}"
        cause = describe_cause(rare.cause)
        yield from paragraph(f"Rare case, from an extra run: {subject_name(name)} down {length}, as {cause}.")
        yield f"again: {variant.dense_command(name)}"
    for variant in variants:
        stores = [name for name, rare in variant.rare.items() if rare.loses_data and not name.startswith(ENTRY_POINT)]
        if stores and not any(run.starts_without_data for run in grid.downtimes(variant, stores[0])):
            label = f" with {grid.name_of(variant)}" if grid.axes else ""
            yield from paragraph(f"warning: in an extra run with frequent failures{label}, {stores[0]} lost its data.")
            return
