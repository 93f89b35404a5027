"""Measures what the fixes for a symptom achieve, and decides whether they are worth offering."""

import statistics
from collections.abc import Sequence
from typing import NamedTuple

from swarmsim.advice.findings.kinds import KINDS
from swarmsim.advice.impact.services import Impact
from swarmsim.api.findings import Category, Cause
from swarmsim.api.values import Micros
from swarmsim.text import format_length, join_and
from .findings import Survey, Symptom
from .fixes import Candidate
from .fixes.fix import as_manual
from .trial import NOTABLE, Trial, most_unreachable

#: Luck changes an outage by up to half, so a smaller gain is measured again with this many seeds.
MIN_SEEDS = 3
#: A fix is better if the outage shrinks to less than this fraction.
_BETTER = 0.9


class Remedy(NamedTuple):
    """The fixes for one symptom, and their measured effect."""

    fixes: tuple[Candidate, ...]
    before: str  # the symptom's effect without the fixes, such as `down 20.1 s`
    after: str = ""  # the effect with them; empty for untested advice
    removes: bool = False  # the fixes remove the symptom
    compares: bool = False  # `before` and `after` are both downtimes
    assumes: str = ""  # an assumption behind `after`, with the result if it is false
    impact: Impact | None = None  # the service's impact with the fixes, if `after` describes one
    unreachable: Impact | None = None  # the time unreachable with the fixes, if it outlasts `impact`
    leaves_finding: bool = False  # the symptom is still there in the kind of failure that showed it best
    means: tuple[Micros, Micros] | None = None  # the mean time down before and after, if they were compared
    elsewhere: Remedy | None = None  # the effect on the other shape, if the symptom is there too
    loses_data: bool = False  # with the fixes, the service came back without its data in that kind of failure
    seed: int | None = None  # the seed of the runs that measured `impact`
    is_shared: bool = False  # those runs also had other fixes, so these alone give other times with that seed

    @property
    def is_written(self) -> bool:
        return all(fix.is_written for fix in self.fixes)


def measure_remedy(fixes: tuple[Candidate, ...], symptom: Symptom, survey: Survey) -> Remedy:
    """Measure the fixes' effect on a symptom, using a survey that repeated the kind of its worst failure."""
    before, (cause, service) = symptom.problem.effect, symptom.key
    trials = [trial for trial in survey.trials if symptom.is_measured_by(trial.failure)]
    all_judged = bool(trials) and all(trial.is_judged for trial in trials)
    rows = [row for row in survey.rows if symptom.is_measured_by(row.failure.name)]
    remaining = Survey(survey.scenario, survey.start, survey.ready_after, rows).symptoms.get(symptom.key)
    if remaining is None and KINDS[cause].resolved:
        remaining = survey.symptoms.get(symptom.key)
    if remaining is not None:
        is_in_same_kind = any(problem.key == symptom.key for trial in trials for problem in trial.problems)
        if all_judged and KINDS[cause].resolved and not is_in_same_kind:
            # The symptom remains only in other kinds of failure, whose times would look like the fix's effect.
            return Remedy(fixes, before, f"{KINDS[cause].resolved}, except in {join_and(list(remaining.failures), 3)}")
        return _with_other_effects(_symptom_remains(fixes, symptom, remaining, is_in_same_kind), service, trials)
    # If other services keep the stack from coming up, they have findings of their own.
    if survey.ready_after is None and (symptom.trial.failure or any(name == service for _, name in survey.symptoms)):
        return Remedy(fixes, before, "the stack does not come up", leaves_finding=True)
    if not symptom.trial.failure:
        return Remedy(fixes, before, KINDS[cause].resolved or "it starts", removes=True)
    if not all_judged:
        return Remedy(fixes, before)
    return _symptom_is_gone(fixes, symptom, trials)


def _symptom_remains(
    fixes: tuple[Candidate, ...], symptom: Symptom, remaining: Symptom, is_in_same_kind: bool
) -> Remedy:
    assert remaining.key == symptom.key, f"{remaining.key} is compared with {symptom.key}"
    (cause, service), before, after = symptom.key, symptom.problem.effect, remaining.problem.effect
    if cause.category is Category.DATA and after != before:
        after = f"it {after}"  # `afterwards it has two writers for 2.8 s`
    has_ended = symptom.problem.severe and not remaining.problem.severe  # the outage is no longer a lasting one
    return Remedy(
        fixes,
        before,
        after,
        compares=not KINDS[cause].resolved,
        impact=remaining.trial.impacts.get(service) if remaining.problem.weight else None,
        leaves_finding=is_in_same_kind and not has_ended,
    )


def _symptom_is_gone(fixes: tuple[Candidate, ...], symptom: Symptom, trials: Sequence[Trial]) -> Remedy:
    assert trials, f"no run has repeated {symptom.kind}"
    cause, service = symptom.key
    # Losing the only manager is a separate finding, and would hide the effect of this fix.
    trials = [trial for trial in trials if all(p.cause is not Cause.NO_MANAGER for p in trial.problems)] or trials
    worst = max((trial.impacts.get(service, Impact()) for trial in trials), key=lambda impact: impact.rank)
    after = KINDS[cause].resolved or str(worst)
    compares = not KINDS[cause].resolved and bool(symptom.problem.weight)
    remedy = Remedy(fixes, symptom.problem.effect, after, removes=True, compares=compares, impact=worst)
    if compares and worst.is_permanent and worst.rank[:4] >= symptom.impact.rank[:4]:
        return remedy._replace(removes=False, leaves_finding=True)  # the outage only has another cause now
    return _with_other_effects(remedy, service, trials)


def _with_other_effects(remedy: Remedy, service: str, trials: Sequence[Trial]) -> Remedy:
    """Add what the time down does not show: data that is left behind, and a longer time unreachable."""
    problems = {problem.key for trial in trials for problem in trial.problems}
    remedy = remedy._replace(loses_data=(Cause.EMPTY_VOLUME, service) in problems)
    trial = most_unreachable(service, trials)
    if trial is None or remedy.impact is None or not trial.unreachable[service].outlasts(remedy.impact, NOTABLE):
        return remedy
    return remedy._replace(unreachable=trial.unreachable[service])


def may_be_luck(remedy: Remedy, symptom: Symptom) -> bool:
    """Return whether a remedy replaces one outage that ends by another that is not clearly shorter."""
    before, after = symptom.impact, remedy.impact
    is_brief = before.down and not (before.is_permanent or before.paused)
    if not (remedy.compares and remedy.removes and is_brief) or after is None:
        return False
    return after.ends_down or after.down > before.down / 2


def mean_time_down(survey: Survey, symptom: Symptom) -> float:
    """Return the mean over the seeds of the service's longest time down in the symptom's kind of failure."""
    by_seed: dict[int, float] = {}
    for trial in (trial for trial in survey.trials if symptom.is_measured_by(trial.failure)):
        impact = trial.impacts.get(symptom.problem.service, Impact())
        by_seed[trial.seed] = max(by_seed.get(trial.seed, 0), float("inf") if impact.ends_down else impact.down)
    return statistics.mean(by_seed.values()) if by_seed else float("inf")


def with_means(remedy: Remedy, before: float, after: float) -> Remedy:
    """Return the remedy with its mean times, or as one that leaves the finding if it is no better."""
    if not after < before * _BETTER:
        return remedy._replace(removes=False, leaves_finding=True, impact=None)
    if before == float("inf"):
        return remedy
    old, new = (f"down {format_length(round(time))}" for time in (before, after))
    return remedy._replace(before=old, after=new, means=(round(before), round(after)))


def as_advice(remedy: Remedy, symptom: Symptom) -> Remedy | None:
    """Turn a remedy that leaves its finding into advice if it at least halves the outage. Otherwise return None."""
    before, after = symptom.impact, remedy.impact
    if not remedy.compares or after is None or not (before.recovers and after.recovers):
        return None
    if after.longest > before.longest / 2 or after.down > before.down:
        return None
    times = f"from {format_length(before.longest)} to {format_length(after.longest)}"
    fixes = tuple(as_manual(fix) if fix.is_written else fix for fix in remedy.fixes)
    return Remedy(fixes, remedy.before, assumes=f"this only shortens the outage, {times}")
