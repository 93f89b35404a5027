"""Tests the fixes: applies them together, runs the failures again, and tries the next fix where a finding remains.

A fix that gives its service a finding which it does not name as a trade-off is withdrawn. Normally only the kind of
each finding's worst failure is run again, with the first seed; `thorough` ends with all failures and all seeds.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from ..api.behaviour import reachable
from ..compose import origin
from ..compose.findings import Category, Cause
from ..errors import SwarmsimError
from ..report.phrases import both
from ..scenario.failure_cases import Failure, Placement, failures, kind_of
from ..scenario.loader import Scenario
from .experiment import Experiment
from .facts import Facts
from .findings import Hit, Key, Survey, Surveyor
from .fixes import Fix, proposals
from .impact import Impact
from .override import Setting, as_text
from .sensitivity import if_slow, starting_slowly

#: How often further fixes are tried if `thorough`: on some kinds of failure, and then on all failures.
ROUNDS, THOROUGH_ROUNDS = 4, 2
#: How often otherwise; in a stack with more than `MANY_SERVICES`, only once.
QUICK_ROUNDS, MANY_SERVICES = 2, 20

#: Loads the stack with an override file and node labels (`NODE:KEY=VALUE`) added. Must be picklable.
LoadFixed = Callable[[str, tuple[str, ...]], Scenario]

#: Causes that lie in a service's own settings. A fix can bring them to light by moving tasks, but cannot create them.
_LATENT = (
    Cause.RESTART_POLICY, Cause.RESTART_DELAY, Cause.KILLED, Cause.NO_HEALTHCHECK, Cause.EMPTY_VOLUME,
    Cause.NO_ROLLBACK, Cause.SHORT_MONITOR, Cause.CLEAN_EXIT, Cause.PORT_MOVES, Cause.SHARED_STORAGE,
)  # fmt: skip

_OF_THE_START = (Cause.NO_ADDRESS, Cause.START_PERIOD)

#: What a problem has become when it is gone, unless the downtime of the service says it.
_GONE = {
    Cause.EMPTY_VOLUME: "it keeps its data",
    Cause.TWO_WRITERS: "it has one writer",
    Cause.STALE_WRITER: "it has one writer",
    Cause.TWO_INSTANCES: "it runs once",
    Cause.CLUSTER_DOWN: "the quorum holds",
    Cause.QUORUM_LOST: "the quorum holds",
    Cause.QUORUM_IN_ZONE: "the quorum holds",
    Cause.KILLED: "it shuts down in time",
}


class Remedy(NamedTuple):
    """Fixes for one service's part in a finding, and their measured effect. `after` is "" for advice."""

    fixes: tuple[Fix, ...]
    before: str
    after: str = ""
    removes: bool = False
    compares: bool = False  # `before` and `after` are both downtimes
    assumes: str = ""  # what `after` depends on, with the figure for the other case

    @property
    def is_written(self) -> bool:
        return self.fixes[0].is_written


@dataclass
class Repair:
    """`written` are the fixes of the override; `after` is the stack with them, if `thorough` and it comes up."""

    remedies: dict[Key, list[Remedy]] = field(default_factory=dict)
    written: list[Fix] = field(default_factory=list)
    after: Survey | None = None
    unexpected: list[Hit] = field(default_factory=list)  # findings of `after` that are new and no trade-off
    uncovered: set[Key] = field(default_factory=set)  # those of them that other findings had only hidden
    accepted: list[Key] = field(default_factory=list)  # the trade-offs that the override records
    runs: int = 0
    error: str = ""  # why the fixes could not be tested


def labels_of(fixes: Sequence[Fix]) -> tuple[str, ...]:
    """The node labels that the fixes need, each on one node."""
    nodes = {fix.label[1]: fix.label[0] for fix in fixes if fix.label is not None}
    return tuple(f"{node}:{label}=true" for label, node in nodes.items())


def repair(before: Survey, surveyor: Surveyor, load: LoadFixed, thorough: bool) -> Repair:
    with TemporaryDirectory(prefix="swarmsim-") as folder:
        try:
            return _Search(before, surveyor, load, str(Path(folder) / "override.yml"), thorough).run()
        except SwarmsimError as error:
            if thorough:
                raise SwarmsimError(f"--fix: the stack cannot be loaded with the fixes: {error}") from None
            untested = {key: _untested(hit, before.scenario) for key, hit in before.hits.items()}
            return Repair(untested, error=str(error))


def _untested(hit: Hit, scenario: Scenario) -> list[Remedy]:
    return [Remedy((fix,), hit.problem.effect) for fix in islice(proposals(hit.problem, scenario, scenario), 1)]


class _Search:
    def __init__(self, before: Survey, surveyor: Surveyor, load: LoadFixed, path: str, thorough: bool) -> None:
        self.thorough = thorough
        self.before = before
        self.surveyor = surveyor
        self.load = load
        self.path = path
        self.known = dict(before.hits)  # the findings that no fix has caused
        self.uncovered: set[Key] = set()  # latent findings that showed only with the fixes; they are fixed, too
        self.unfixed = before  # the survey in which they were found
        self.latest = before  # for each kind of failure, its last runs
        self.applied: list[Fix] = []
        self.tried: set[tuple[str, str]] = set()
        self.runs = 0

    def run(self) -> Repair:
        thorough = self.thorough
        is_large = len(self.before.scenario.services) > MANY_SERVICES
        self._improve(ROUNDS if thorough else 1 if is_large else QUICK_ROUNDS, everything=False)
        if thorough and self.before.ready_after is None and self.latest.ready_after is not None:
            self.latest = self.unfixed = self._survey(None)
            self.known |= self.latest.hits
            self._improve(ROUNDS, everything=False)
        if thorough and self.applied:
            self.latest = self._survey(None)
            self._improve(THOROUGH_ROUNDS, everything=True)
        remedies = {key: self._written(hit) for key, hit in self.before.hits.items()}
        self._add_manual(remedies)
        self._note_instant_starts(remedies)
        if not thorough or self.latest.ready_after is None:
            return Repair(remedies, self.applied, runs=self.runs)
        accepted = self._to_accept()
        for key in self.latest.hits.keys() & accepted:
            self.latest.hits[key].fails = False
        return Repair(remedies, self.applied, self.latest, self._unexpected(), self.uncovered, accepted, self.runs)

    def _to_accept(self) -> list[Key]:
        """The price of the fixes. That of pinning is known even if no node failure was tried. Never lost data."""
        pinned = [fix.service for fix in self.applied if fix.pins]
        services = self.before.scenario.services
        needs = {name: dict(spec.task.container.behaviour.needs) for name, spec in services.items()}
        keys = [(Cause.PINNED, name) for name in pinned]
        keys += [(Cause.DEPENDENCY, name) for name in needs if set(reachable(needs, name)) & set(pinned)]
        for key, hit in self.latest.hits.items():
            was = self.known.get(key)
            is_price = was is None and key[0] not in _LATENT
            newly_fails = hit.fails and not (was and was.fails) and key[0] is not Cause.EMPTY_VOLUME
            if key in self._trade_offs and (is_price or newly_fails):
                keys.append(key)
        return [key for key in dict.fromkeys(keys) if not (key in self.known and self.known[key].fails)]

    # -- the fixes of the override --
    def _improve(self, rounds: int, everything: bool) -> None:
        kinds: set[str] = set()
        for remaining in range(rounds, -1, -1):
            self.uncovered |= {hit.key for hit in self._unexpected() if hit.problem.cause in _LATENT}
            harmful = self._harmful()
            if harmful:
                self.applied = [fix for fix in self.applied if fix not in harmful]
            else:
                kinds = self._apply_next() if remaining else set()
                if not kinds:
                    return
            survey = self._survey(None if everything else kinds)
            if not everything and self.latest is not self.unfixed:
                kept = [row for row in self.latest.rows if kind_of(row.failure.name).word not in kinds]
                survey = replace(survey, rows=kept + survey.rows)
            self.latest = survey

    def _apply_next(self) -> set[str]:
        """Apply the next fix for each finding that remains. Returns the kinds of failure that test them."""
        kinds, new = set(), set()
        to_fix = {*self.known, *self.uncovered, *self._trade_offs}
        if self.unfixed.ready_after is None and self.latest.ready_after is None:
            to_fix |= set(self.latest.hits)  # one reason for not starting can hide the next
        for hit in (hit for key, hit in self.latest.hits.items() if key in to_fix):
            for fix in proposals(hit.problem, self.before.scenario, self.latest.scenario):
                if not fix.is_written:
                    if hit.key in self.known:  # the user is offered this one
                        break
                    continue
                identity = (fix.service, fix.change)
                if identity not in self.tried:
                    self.applied.append(fix)
                    new.add(identity)
                    self.tried.add(identity)
                if identity in new:
                    kinds.add(hit.kind)
                    break
        rolls_back = any(fix.cause is Cause.NO_ROLLBACK and (fix.service, fix.change) in new for fix in self.applied)
        if self.thorough and rolls_back:  # `monitor` matters from now on
            kinds |= {row.failure.name for row in self.unfixed.rows} & {"late-crash"}
        if kinds:  # a fix for one service also helps those that need it
            kinds |= {hit.kind for (cause, _), hit in self.latest.hits.items() if cause is Cause.DEPENDENCY}
        return kinds

    @property
    def _trade_offs(self) -> set[Key]:
        return {(cause, fix.service) for fix in self.applied for cause in fix.introduces}

    def _unexpected(self) -> list[Hit]:
        expected = {*self.known, *self._trade_offs}
        new = [hit for key, hit in self.latest.hits.items() if key not in expected]
        if not self.surveyor.policy.all_kinds_decide:
            return new
        named = {"", *(row.failure.name for row in self.unfixed.rows)}
        return [hit for hit in new if not named.isdisjoint(hit.failures)]

    def _harmful(self) -> list[Fix]:
        """The fixes that may have caused the unexpected findings."""
        found: list[Fix] = []
        for hit in self._unexpected() if self.unfixed.ready_after is not None else ():
            if hit.key in self.uncovered:
                continue
            own = [fix for fix in self.applied if fix.service == hit.problem.service and _changes_placement(fix)]
            greedy = [fix for fix in self.applied if _adds_containers(fix)]
            if hit.problem.cause in (Cause.NO_ROOM, Cause.NO_START, Cause.NO_ADDRESS, Cause.UPDATE_STUCK):
                found += [fix for fix in greedy if fix in own] or own[-1:] or greedy
            else:
                found += own[-1:]
        return found

    def _survey(self, kinds: Collection[str] | None, experiment: Experiment | None = None) -> Survey:
        """The stack with the applied fixes, under the failures of these kinds; None: all."""

        def choose(scenario: Scenario, placement: Placement) -> list[Failure]:
            chosen = self.surveyor.choose(scenario, placement)
            if all(one.name != "clean-exit" for one in chosen):  # the fix for it removes it from the default cases
                chosen += [row.failure for row in self.unfixed.rows if row.failure.name == "clean-exit"]
            if kinds is None:
                return chosen
            # Even if the user has named a node, a fix may have moved the service to another.
            chosen += [one for one in failures(scenario, placement) if one not in chosen]
            return [one for one in chosen if kind_of(one.name).word in kinds]

        settings = (setting for fix in self.applied for setting in fix.settings)
        Path(self.path).write_text(as_text(settings, origin.version(self.before.scenario.stack)), encoding="utf-8")
        load = partial(_load, self.load, self.path, labels_of(self.applied), experiment)
        seeds = self.surveyor.seeds if kinds is None else self.surveyor.seeds[:1]
        survey = replace(self.surveyor, choose=choose, seeds=seeds).survey(load)
        self.runs += len(survey.trials)
        return survey

    def _written(self, hit: Hit) -> list[Remedy]:
        fixes = [self._named(fix, hit) for root in self._roots(hit) for fix in self._applied_for(root)]
        return [_measured(tuple(fixes), hit, self.latest)] if fixes else []

    def _roots(self, hit: Hit, seen: tuple[Key, ...] = ()) -> list[Hit]:
        """For a dependency, the findings that take the needed service down in the same failure; otherwise itself."""
        if hit.problem.cause is not Cause.DEPENDENCY:
            return [hit]
        needed = (other for (_, service), other in self.before.hits.items() if service == hit.problem.subject)
        outages = (other for other in needed if other.problem.cause.category is Category.OUTAGE)
        causes = (other for other in outages if hit.trial.failure in other.failures and other.key not in seen)
        return [root for other in causes for root in self._roots(other, (*seen, hit.key))]

    def _named(self, fix: Fix, hit: Hit) -> Fix:
        """A fix for another service than that of the finding says so."""
        if fix.service in ("", hit.problem.service):
            return fix
        return replace(fix, change=f"{fix.change} for {self.before.scenario.stack.short(fix.service)}")

    def _applied_for(self, hit: Hit) -> list[Fix]:
        """The fixes for this finding, and for those that they introduced in turn."""
        cause, service = hit.key
        own = [fix for fix in self.applied if fix.service == service]
        proposed = {fix.change for fix in proposals(hit.problem, self.before.scenario, self.before.scenario)}
        direct = [fix for fix in own if fix.cause is cause] or [fix for fix in own if fix.change in proposed]
        introduced = {one for fix in direct for one in fix.introduces if (one, service) not in self.known}
        introduced = {one for one in introduced if one.category is cause.category}
        if not hit.trial.failure and hit.problem.severe:  # all that it took to start the service
            introduced |= {
                fix.cause for fix in own if fix.cause in _OF_THE_START and (fix.cause, service) not in self.known
            }
        fixes = direct + [fix for fix in own if fix.cause in introduced and fix not in direct]
        # `replicas: 3` replaces `replicas: 2`.
        return list({tuple(path for path, _ in fix.settings): fix for fix in fixes}.values())

    # -- the fixes that are left to the user --
    def _add_manual(self, remedies: dict[Key, list[Remedy]]) -> None:
        manual: dict[Key, Fix] = {}
        for key, hit in self.before.hits.items():
            removed = any(remedy.removes for remedy in remedies[key])
            rest = self._successor(hit) if removed else hit
            found = proposals(rest.problem, self.before.scenario, self.latest.scenario) if rest is not None else ()
            fix = next((fix for fix in found if not fix.is_written), None)
            if fix is not None and (fix.experiment is not None or not removed):
                manual[key] = fix
        for key, hit in self.before.hits.items():
            tested = (
                manual[root.key] for root in self._roots(hit) if root.key in manual and manual[root.key].experiment
            )
            if key in manual and (fix := next(tested, None)):
                manual[key] = self._named(fix, hit)
        experiments = {key: fix.experiment for key, fix in manual.items() if fix.experiment is not None}
        kinds = {self.before.hits[key].kind for key in experiments}
        survey = self._survey(kinds, Experiment.of_all(experiments.values())) if experiments else self.latest
        for key, fix in manual.items():
            hit = self.before.hits[key]
            remedies[key].append(
                _measured((fix,), hit, survey) if key in experiments else Remedy((fix,), hit.problem.effect)
            )

    def _note_instant_starts(self, remedies: dict[Key, list[Remedy]]) -> None:
        """Without a health check, start-first stops the old container as soon as the new one has started."""
        slow: dict[str, Impact] | None = None
        for (cause, service), found in remedies.items():
            for i, remedy in enumerate(found):
                settings = [setting for fix in remedy.fixes if fix.service == service for setting in fix.settings]
                if not _starts_first(settings) or Facts(self.before.scenario, service).has_healthcheck:
                    continue
                if slow is None and cause is Cause.STOP_FIRST:
                    slow = starting_slowly(self._all_starting_first(remedies), self.surveyor.seeds[0])
                other = (slow or {}).get(service) if cause is Cause.STOP_FIRST else None
                if not Facts(self.before.scenario, service).startup:
                    figure = f" ({if_slow(other)})" if other else ""
                    found[i] = remedy._replace(assumes=f"this assumes an instant start and needs a healthcheck{figure}")

    def _all_starting_first(self, remedies: dict[Key, list[Remedy]]) -> Scenario:
        """The stack with the written fixes, and with the manual ones that set start-first."""
        fixes = (fix for found in remedies.values() for remedy in found for fix in remedy.fixes)
        manual = (fix.experiment for fix in fixes if fix.experiment and _starts_first(fix.settings))
        return Experiment.of_all(manual).apply(self.latest.scenario)

    def _successor(self, hit: Hit) -> Hit | None:
        """The finding that a fix has uncovered, if it keeps the same service down in the same kind of failure."""
        if hit.problem.cause.category is not Category.OUTAGE:
            return None
        new = _problems_in(self.latest, hit.kind) - _problems_in(self.before, hit.kind)
        for (cause, service), other in self.latest.hits.items():
            if service == hit.problem.service and cause.category is Category.OUTAGE and (cause, service) in new:
                return other
        return None


def _problems_in(survey: Survey, kind: str) -> set[Key]:
    trials = (trial for trial in survey.trials if kind_of(trial.failure).word == kind)
    return {(problem.cause, problem.service) for trial in trials for problem in trial.problems}


def _starts_first(settings: Sequence[Setting]) -> bool:
    return any("update_config" in path and value == "start-first" for path, value in settings)


def _adds_containers(fix: Fix) -> bool:
    return any(path[-1] == "replicas" or value == "start-first" for path, value in fix.settings)


def _changes_placement(fix: Fix) -> bool:
    """Only a change of how many containers run, or where, can do harm; other fixes allow more time or tries."""
    return any("placement" in path or path[-1] in ("replicas", "order") for path, _ in fix.settings)


def _measured(fixes: tuple[Fix, ...], hit: Hit, survey: Survey) -> Remedy:
    """What has become of a problem in a survey that ran the kind of its worst failure again."""
    before, (cause, service) = hit.problem.effect, hit.key
    trials = [trial for trial in survey.trials if kind_of(trial.failure).word == hit.kind]
    if left := survey.hits.get(hit.key):
        is_gone_here = trials and all(t.is_judged for t in trials) and hit.key not in _problems_in(survey, hit.kind)
        if is_gone_here and cause in _GONE:  # the figure of another kind of failure would read as the fix's effect
            return Remedy(fixes, before, f"{_GONE[cause]}, except in {both(list(left.failures), 3)}")
        after = left.problem.effect
        is_sentence = cause.category is Category.DATA and after != before  # `afterwards it has two writers for 2.8 s`
        return Remedy(fixes, before, f"it {after}" if is_sentence else after, False, cause not in _GONE)
    if survey.ready_after is None:
        return Remedy(fixes, before, "the stack does not come up")
    if not hit.trial.failure:
        return Remedy(fixes, before, _GONE.get(cause, "it starts"), True)
    if not trials or not all(trial.is_judged for trial in trials):
        return Remedy(fixes, before)
    # Losing the only manager is a finding of its own, and would hide what this fix does.
    trials = [trial for trial in trials if all(p.cause is not Cause.NO_MANAGER for p in trial.problems)] or trials
    worst = max((trial.impacts.get(service, Impact()) for trial in trials), key=lambda impact: impact.rank)
    return Remedy(fixes, before, _GONE.get(cause, str(worst)), True, cause not in _GONE and bool(hit.problem.weight))


def _load(load: LoadFixed, path: str, labels: tuple[str, ...], experiment: Experiment | None) -> Scenario:
    scenario = load(path, labels)
    return scenario if experiment is None else experiment.apply(scenario)
