"""Ranks the changes of `survive --mtbf` by the downtime that they save (docs/survive.md#what-to-change-first).

The stack as it is and each change are the variants of a sweep, so they meet the same failures.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from functools import cached_property, partial
from math import ceil
from typing import Any, NamedTuple

from swarmsim.advice.findings.finding import Basis, Cost, Fix
from swarmsim.advice.harm import is_lasting, judged
from swarmsim.advice.survive.bench import Bench
from swarmsim.advice.survive.changes import NO_LABELS, Change, list_changes
from swarmsim.advice.survive.examination import Examination
from swarmsim.advice.survive.report import Report
from swarmsim.api.values import TEN_YEARS, UNITS, Micros, format_duration, parse_any_duration, parse_duration
from swarmsim.blocks import paragraph
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.options.settings import Setting
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.text import count_of, join_and
from .formatting import format_number, format_time_estimate
from .grid import repeat_command
from .grid_results import MIN_MTBFS, SweepGrid, Variant, to_json_data
from .mean_uptime import Difference, DowntimeSample
from .run_downtime import subject_name
from .seed_loop import Progress, SeedLoop, Source
from .target import losing_data
from .uptime_report import basis

#: A change gets no more than these first seeds if it alters no downtime by more than this fraction in any of them.
FIRST_SEEDS, NO_EFFECT = 3, 0.02
#: These are enough for a change that leaves less than that fraction of the downtime.
FEWEST_SEEDS = 2
#: A saving of more than this fraction of the downtime is worth naming, even if chance could explain it.
SIZEABLE = 0.1
#: The estimate of the time assumes this many variants, because finding the changes also takes a while.
USUAL_VARIANTS = 8


class Saving(NamedTuple):
    fix: Fix
    saved: dict[str, Difference]  # by subject; empty if the change was not measured
    keeps_data: list[str]  # the services that no longer start without their data
    is_sizeable: bool  # the mean saving of some subject exceeds `SIZEABLE`

    @property
    def effects(self) -> list[tuple[str, Difference]]:
        """The subjects for which it makes a measurable difference, from the largest saving to the largest loss."""
        return sorted(
            (item for item in self.saved.items() if item[1].changes_downtime),
            key=lambda item: -item[1].down_per_year.value,
        )

    @property
    def seconds(self) -> float:
        """The largest saving of a subject, less the largest loss of another."""
        values = [0, *(saved.down_per_year.value for _, saved in self.effects)]
        return max(values) + min(values)

    @property
    def result(self) -> str:
        if is_lasting(self.fix):
            return "harmful"
        if self.seconds > 0:
            return "saves"
        if self.keeps_data:
            return "keeps data"
        if self.seconds < 0:
            return "costs"
        if self.is_sizeable:
            return "uncertain"
        return "no difference" if self.saved else "not measured"


_HEADINGS = {
    "saves": "What to change first (each change by itself):",
    "uncertain": "These may save downtime, but it takes more --seeds to tell:",
    "keeps data": "These keep data, and save no downtime:",
    "costs": "These add downtime:",
    "harmful": "Not advised as the stack is now, whatever they save:",
}


class Ranking:
    """`spec` is the stack with `--mtbf` and `--mttr`."""

    def __init__(self, spec: RunSpec) -> None:
        self._spec = RunSpec(spec.file, spec.overrides.printable())
        self._mtbf, self._mttr = parse_any_duration(spec.overrides.mtbf), parse_duration(spec.overrides.mttr)
        self._changes: list[Change] = []
        self._untried: list[Change] = []
        self.is_interrupted = False
        self.grid = SweepGrid("", [], [], [], has_rates=True)

    def announcement(self, report: Report, seeds: int, elapsed: float) -> str:
        """Estimate the time. A node's failure costs about as much as one of the runs that took `elapsed` seconds."""
        failures = USUAL_VARIANTS * seeds * len(report.nodes) * _duration(self._mtbf) / self._mtbf
        minutes = ceil(failures * elapsed / max(1, len(report.trials) + report.repair.runs) / 60)
        return f"Ranking the changes may take about {count_of(minutes, 'minute')}. Ctrl-C reports the finished seeds."

    def run(
        self, examination: Examination, report: Report, seeds: Sequence[int], jobs: int | None, progress: Progress
    ) -> list[str]:
        """Measure the changes, and return the lines for the report. After Ctrl-C, they have the finished seeds."""
        bench = examination.likely_bench
        try:
            self._measure(
                bench, list_changes(report, bench, examination.remedies_to_rank(report)), seeds, jobs, progress
            )
        except KeyboardInterrupt:
            self.is_interrupted = True
        except SwarmsimError as error:  # the findings are valid all the same
            self.grid.seeds.clear()
            return paragraph(report.hide_variables(f"warning: the changes were not ranked: {error}"))
        return list(self._lines()) if self.grid.seeds else []

    def _measure(
        self, bench: Bench, changes: Sequence[Change], seeds: Sequence[int], jobs: int | None, progress: Progress
    ) -> None:
        self._changes = [change for change in changes if not change.concerns_only_updates]
        self._untried = [change for change in changes if change.concerns_only_updates]
        with ExitStack() as files:
            sources = []
            for change in [Change(Fix("")), *self._changes]:
                fixed = files.enter_context(bench.loader(change.candidates))
                load = partial(_with_failures, fixed, self._mtbf, max(1, round(self._mttr * change.repair_factor)))
                sources.append(Source(self._spec, load))
                self.grid.variants.append(Variant((), partial(repeat_command, self._spec, ()), load()))
            looks = sorted({min(FEWEST_SEEDS, len(seeds)), min(FIRST_SEEDS, len(seeds)), len(seeds)})
            SeedLoop(self.grid, sources, {}, None, jobs, progress).run(seeds, looks, self._may_differ)

    def _ends_downtime(self, variant: Variant) -> bool:
        """Return whether a change has left almost no downtime in any run, and no data is at stake."""
        before, after = self.grid.samples(self.grid.variants[0]), self.grid.samples(variant)
        for name in self.grid.main_subjects:
            for run, base in zip(after[name].runs, before[name].runs, strict=False):
                if not run.is_complete or run.total >= NO_EFFECT * base.total or base.starts_without_data:
                    return False
        return bool(self.grid.main_subjects) and not self.grid.variants[0].unsafe

    def _saved(self, before: DowntimeSample, after: DowntimeSample, variant: Variant) -> Difference | None:
        """A change that ends the downtime saves that of all seeds. Its few runs rule out fewer rare outages."""
        if self._ends_downtime(variant):
            factor = len(before.runs) / len(after.runs)
            after = DowntimeSample(list(after.runs) * ceil(factor), after.unseen * factor)
        return before.minus(after)

    def _may_differ(self, variant: Variant) -> bool:
        grid, first = self.grid, self.grid.variants[0]
        if self._ends_downtime(variant):
            return False
        if len(variant.states) < FIRST_SEEDS:
            return True
        for name in grid.main_subjects:
            for run, base in zip(grid.downtimes(variant, name), grid.downtimes(first, name), strict=True):
                if abs(run.total - base.total) > NO_EFFECT * base.total:
                    return True
        return variant is first or losing_data(grid.samples(variant)) != losing_data(grid.samples(first))

    @cached_property
    def savings(self) -> list[Saving]:
        before, *others = map(self.grid.samples, self.grid.variants)
        savings = []
        for change, after, variant in zip(self._changes, others, self.grid.variants[1:], strict=True):
            names = self.grid.main_subjects
            saved = {name: each for name in names if (each := self._saved(before[name], after[name], variant))}
            # Only the seeds that both have run can show that a change keeps data.
            is_complete = saved and all(len(before[name].runs) == len(after[name].runs) for name in saved)
            kept = [name for name in losing_data(before) if is_complete and name not in losing_data(after)]
            lost = (name for name in losing_data(after) if name not in losing_data(before))
            costs = [Cost("empty-volume", (name,), f"{name} starts without its data", Basis.SIMULATED) for name in lost]
            harms = (harm for harm in variant.unsafe if harm not in self.grid.variants[0].unsafe)
            costs += [Cost(str(harm.cause), (harm.service,), harm.text, Basis.CATALOGUE) for harm in harms]
            limits = {name: SIZEABLE * self.grid.all_uptimes[name][0].down_per_year.value for name in saved}
            is_sizeable = any(each.down_per_year.value > limits[name] for name, each in saved.items())
            savings.append(Saving(judged(change.fix, [], costs), saved, kept, is_sizeable))
        return sorted(savings, key=lambda saving: (saving.result == "harmful", -saving.seconds))

    def _lines(self) -> Iterator[str]:
        grid, options = self.grid, self._spec.overrides
        rates = f"each node fails every {options.mtbf} and takes {options.mttr} to repair"
        yield f"Downtime a year, if {rates} ({count_of(len(grid.seeds), 'seed')}):"
        for name in grid.main_subjects:
            row = grid.all_uptimes[name][0]
            yield from paragraph(f"{subject_name(name)}: {row.observed} · uptime {row.text}", "  ", "    ")
        if not grid.main_subjects:
            yield f"  not measured; see {grid.variants[0].again(grid.seeds[0])}"
        if stores := losing_data(grid.samples(grid.variants[0])):
            yield from paragraph(f"Data comes first: {join_and(stores)} started without data, which counts as up.")
        for result, heading in _HEADINGS.items():
            savings = [saving for saving in self.savings if saving.result == result]
            yield from [heading] if savings else []
            for n, saving in enumerate(savings, 1):
                yield from paragraph(saving.fix.text, f"{n:3}. " if result == "saves" else "   - ", "       ")
                yield from paragraph(" ".join(filter(None, _sentences(saving))), "     ", "     ")
        for result, heading in (("no difference", "Nothing measurable is saved by"), ("not measured", "Not measured")):
            if texts := [saving.fix.text for saving in self.savings if saving.result == result]:
                yield from paragraph(f"{heading}: {' · '.join(texts)}")
        if any(NO_LABELS in saving.fix.caveats for saving in self.savings if saving.result not in _HEADINGS):
            yield NO_LABELS
        if self._untried:
            yield "The fixes for updates save nothing here, because these runs have no update."
        yield from basis(grid, grid.variants[:1])
        yield "In brackets: the 95% confidence interval."

    def as_json(self) -> Any:
        grid = self.grid
        changes = [
            {
                "change": saving.fix.text,
                "result": saving.result,
                "saves": {subject_name(name): saved for name, saved in saving.saved.items()},
                "keeps_data": saving.keeps_data,
                "costs": saving.fix.costs_as_json(),
                "caveats": list(saving.fix.caveats),
            }
            for saving in self.savings
        ]
        uptime = {subject_name(name): grid.uptime_data(name, 0) for name in grid.main_subjects}
        untried = [change.fix.text for change in self._untried]
        return to_json_data({"seeds": grid.seeds, "uptime": uptime, "changes": changes, "only_for_updates": untried})


def _sentences(saving: Saving) -> Iterator[str]:
    """Describe the largest saving, the largest loss, and the price of the change."""
    gains = [(name, saved) for name, saved in saving.effects if saved.down_per_year.value > 0]
    losses = [(name, saved.negated) for name, saved in reversed(saving.effects) if saved.down_per_year.value < 0]
    if saving.result == "uncertain":
        gains = [max(saving.saved.items(), key=lambda item: item[1].down_per_year.value)]
    if saving.keeps_data and not losses:  # state the price even if it is uncertain
        name, saved = min(saving.saved.items(), key=lambda item: item[1].down_per_year.value)
        losses = [(name, saved.negated)] if saved.down_per_year.value < 0 else []
    for verb, effects in (("Saves", gains), ("Costs", losses)):
        for name, (down, outages) in effects[:1]:
            count = (
                f" and {format_number(outages.value)} outages" if outages.excludes_zero and outages.value > 0 else ""
            )
            others = join_and([subject_name(other) for other, _ in effects[1:]], 2)
            yield f"{verb} {format_time_estimate(down)}{count} a year for {subject_name(name)}" + (
                f", and up to that for {others}." if others else "."
            )
    if saving.keeps_data:
        yield f"Keeps the data of {join_and(saving.keeps_data)}{'' if losses else ', at no measurable cost'}."
    yield from (saving.fix.warning, *saving.fix.caveats)


def _with_failures(load: Callable[[], Scenario], mtbf: Micros, mttr: Micros) -> Scenario:
    """Load a stack with the failures of `--mtbf`, and without clients, for a year or as long as that rate needs."""
    scenario = load()
    entries = [entry for entry in scenario.data.get("timeline") or () if "request" not in entry]
    entries.append({"crash": "nodes", "mtbf": format_duration(mtbf), "mttr": format_duration(mttr)})
    duration = format_duration(_duration(mtbf))
    return scenario.with_run_settings([Setting.of("duration", duration), Setting.of("timeline", entries)])


def _duration(mtbf: Micros) -> Micros:
    return min(TEN_YEARS, max(365 * UNITS["d"], MIN_MTBFS * mtbf))
