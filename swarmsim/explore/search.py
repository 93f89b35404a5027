"""Many drawn scenarios, to find one that does not end well (docs/fuzzing.md#explore).

The scenario of a seed is the same everywhere (`draw`), and records come in the order of the seeds, so the list does not
depend on how many processes there are, nor on whether the search was interrupted and went on.
"""

from __future__ import annotations

import traceback
from collections.abc import Iterable, Iterator
from copy import copy
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..ablation import RULES
from ..batch.fingerprint import Load, fingerprint
from ..batch.in_order import InOrder
from ..batch.log import Log
from ..batch.record import RunRecord
from ..batch.time_limit import limited
from ..bugs import bug_said
from ..checks.outcome import Finding, Judgement, Outcome
from ..checks.violation import violation
from ..errors import ScenarioError, SwarmsimError
from ..invariants.scope import changes_of
from ..manager.orchestrator.beside import Orchestrator
from ..raft.raft import RawNode
from ..report.page import lines
from ..report.unused import METHOD, Unused
from ..runner.run import Result, run
from ..scenario.loader import Scenario
from ..scenario.run_spec import RunSpec
from .after_election import AfterElection
from .churn import Churn, StaleLeader
from .comeback import Comeback
from .draw import draw, file_of
from .exercises import Exercises, Tolerances
from .lifecycles import Lifecycles
from .objects import Objects
from .outage import Outage
from .phases import Phases
from .rollouts import Rollouts
from .rush import Rush
from .sequence import InSequence
from .takeovers import Takeovers

if TYPE_CHECKING:
    from .scripts import Script

Words = dict[str, Any]

#: How timelines are drawn, seed by seed. `GROUP`: of managers alone.
GROUP = None
TIMELINES = (
    GROUP, Exercises, GROUP, Outage, Comeback, Rush, GROUP, Outage,
    Exercises, Objects, GROUP, AfterElection, GROUP, Exercises, GROUP, Outage,
    Rollouts, Exercises, GROUP, Lifecycles, Exercises, Rush, GROUP, Outage,
    Tolerances, Lifecycles, GROUP, AfterElection, GROUP, InSequence, GROUP, Lifecycles,
)  # fmt: skip
#: The places in `TIMELINES` at which a generated Raft-only cluster gets `Takeovers` instead of `Phases`.
TAKEOVERS = (0, 6, 10, 18, 22, 28, 30)
#: Milliseconds without any disturbance that a third of the scenarios get if an orchestrator is loaded.
LONG_QUIET = 1_200_000
#: Of one run in so many the report is made, too: it may crash on what nobody thought of.
REPORTED = 5
# Kinds of violation for a run that could not be finished.
REFUSED, CRASH, COMPONENT_ERROR = "scenario-refused", "crash", "component-error"
#: This would take a minute each time it is repeated.
TIMED_OUT = "run-timed-out"


@dataclass(kw_only=True)
class GeneratedRun(RunRecord):
    """The generated scenario of one seed. `spec` names only the file of its base, which `drawn` needs as well.

    `lines` has the text of each violation, and `unused` the methods of components that were not called.
    """

    judgement: Judgement = Judgement()  # noqa: RUF009
    situations: tuple[tuple[str, int], ...] = ()  # each that its invariants name, and how often it was reached

    @classmethod
    def of_judgement(cls, file: str, seed: int, judgement: Judgement, **own: Any) -> GeneratedRun:
        """Messages are rendered here, so that a record from a log is equal to a fresh one."""
        judgement = Judgement.from_json(judgement.to_json())
        lines = [problem.text for problem in judgement.violations]
        return cls(RunSpec(file), seed, "FAIL" if lines else "PASS", lines, judgement=judgement, **own)

    @property
    def command(self) -> str:
        """Empty, because the scenario has no file yet."""
        return ""

    @property
    def cause(self) -> str:
        """Equal for results that count as the same failure: they are grouped by it, and minimizing preserves it."""
        return self.judgement.signature

    def fails(self, strict: bool) -> bool:
        return self.state != "PASS" or (strict and self.judgement.outcome.fails_if_strict)

    def to_json(self) -> dict[str, Any]:
        about = {"seed": self.seed, "state": self.state, "wrong": self.lines}
        return {**about, **self.judgement.to_json(), "situations": dict(self.situations)}


def comparing(base: Scenario | None, wanted: bool | None = None) -> Scenario | None:
    """With `checks: compare` or without. By default with, if a quirk is off: its loss shows in nothing else."""
    if base is None or not (base.without or base.components):
        if wanted:
            raise SwarmsimError("--compare: nothing differs from SwarmKit; add --without RULE or --with-component NAME")
        return base
    if wanted is None:
        wanted = base.compares or any(RULES[rule].quirk for rule in base.without)
    return base if wanted == base.compares else base.but(checks="compare" if wanted else None)


def look(words: Words | None, file: str, seed: int) -> GeneratedRun:
    """Draw the scenario of that seed and run it. `words`: of the base (`draw`)."""
    base = None if words is None else Scenario.of_words(words, file)
    try:
        with limited():
            scenario = drawn(seed, base)
    except Exception as error:
        return _crashed(file, seed, error)
    return judged(scenario, file)


def look_with(script: Script, words: Words, file: str, seed: int) -> GeneratedRun:
    """The same with a user's command, which has time limits of its own."""
    from .scripts import violations_of

    try:
        done = script.run(script.drawn(seed, Scenario.of_words(words, file)), file)
    except Exception as error:
        return _crashed(file, seed, error)
    return GeneratedRun.of_judgement(file, seed, Judgement.of(map(Finding.violation, violations_of(done))))


def judged(words: Words, file: str) -> GeneratedRun:
    """What is wrong with a drawn scenario. It is valid, so to refuse it is wrong, too."""
    seed = words["seed"]
    try:
        with limited():
            # With a file of its own, the report need not search for options that turn the base into this scenario.
            result = observed(Scenario.of_words(words, file).saved_as(f"explore-{seed}.yaml"), seed)
            if seed % REPORTED == 0:
                lines(result)
            uncalled = tuple(one for one in result.unused_in_run if one.kind == METHOD)
            situations = tuple(result.observer.situations().items()) if result.observer else ()
            return GeneratedRun.of_judgement(file, seed, result.judgement, situations=situations, unused=uncalled)
    except Exception as error:
        return _crashed(file, seed, error)


def _crashed(file: str, seed: int, error: Exception) -> GeneratedRun:
    """Errors are the same failure if they are of one class and were raised at one place."""
    origin = error.__cause__ or error
    frame = traceback.extract_tb(origin.__traceback__)[-1]
    variant = f"{type(origin).__name__} at {Path(frame.filename).name}:{frame.lineno}"
    if isinstance(origin, TimeoutError):
        return _failure(file, seed, TIMED_OUT, f"the run did not end: {origin}")
    if isinstance(error, ScenarioError):
        text = error.problems[0].text  # all such errors are raised at one place, so only their text tells them apart
        return _failure(file, seed, REFUSED, f"a generated scenario was rejected: {text}", text)
    if isinstance(error, SwarmsimError):
        return _failure(file, seed, COMPONENT_ERROR, str(error).partition("\n")[0], variant)
    return _failure(file, seed, CRASH, f"a bug in swarmsim: {bug_said(error)}", variant)


def _failure(file: str, seed: int, kind: str, text: str, variant: str = "") -> GeneratedRun:
    finding = Finding.violation(violation(kind, "{text}", text=text, variant=variant))
    return GeneratedRun.of_judgement(file, seed, Judgement.of([finding]))


def observed(scenario: Scenario, seed: int) -> Result:
    """A run with `checks: invariants`, whatever its file says."""
    judged = copy(scenario)
    judged.by_invariants = True
    return run(judged, seed)


def drawn(seed: int, base: Scenario | None) -> Words:
    """The scenario of that seed."""
    crashed: list[Words] = []

    def look(words: Words) -> list[tuple[float, str, str]]:
        try:
            trace = observed(Scenario.of_words(words, file_of(base)), seed).trace
        except Exception:
            crashed.append(words)
            raise
        return [(r.at / 1e6, type(r.event).__name__, getattr(r.event, "node", "")) for r in trace]

    timeline, phases = _timeline_of(seed, base)
    try:
        return draw(seed, base, look, timeline is GROUP, timeline or InSequence, phases, _quiet_time(seed, base))
    except Exception:
        if not crashed:
            raise
        return crashed[0]  # nothing more is needed


def _timeline_of(seed: int, base: Scenario | None) -> tuple[type[InSequence] | None, type[Phases]]:
    """Seeds that would not exercise the user's components get a timeline that does."""
    timeline = TIMELINES[seed % len(TIMELINES)]
    own = [] if base is None else changes_of(base)
    of_raft = [kind for kind in own if issubclass(kind, RawNode)]
    if own and not of_raft and timeline is GROUP:
        return Churn, Phases
    if own and of_raft == own and timeline in (Rollouts, Objects, Exercises, Lifecycles, Tolerances):
        return GROUP, StaleLeader
    is_generated = base is None or not base.cluster.only
    return timeline, Takeovers if is_generated and seed % len(TIMELINES) in TAKEOVERS else Phases


def _quiet_time(seed: int, base: Scenario | None) -> int:
    """Only a long quiet period shows whether an orchestrator that acts every few minutes ever stops."""
    has_orchestrator = base is not None and any(issubclass(kind, Orchestrator) for kind in base.components)
    return LONG_QUIET if has_orchestrator and seed % 3 == 2 else 0


def search(
    base: Scenario | None,
    seeds: Iterable[int],
    jobs: int | None = None,
    log: str | Log[GeneratedRun] | None = None,
    limit: float | None = None,
    script: Script | None = None,
) -> Iterator[GeneratedRun]:
    """The records in the order of the seeds, including those of runs that passed.

    `log`: a file that keeps what was done, to go on from there. `limit`: seconds after which no more seeds are begun.
    `script`: the user's command, which acts on the swarm in each run.
    """
    words, file = None if base is None else base.words, file_of(base)
    work = partial(look, words, file)
    if script is None or base is None:
        draw(0, base)  # a base of which nothing can be drawn is refused here
    else:
        script.drawn(0, base)
        work = partial(look_with, script, base.words, file)
    done = open_log(log, base) if isinstance(log, str) else log
    known = done.get if done else None
    found = InOrder(work, seeds, partial(_died, file), jobs, known, limit=limit, loads=_loads(base))
    yield from done.keep(found) if done else found


def _died(file: str, seed: int) -> GeneratedRun:
    problem = violation("process-died", "{text}", text="the run has no result")
    judgement = Judgement.of([Finding(problem, Outcome.NOT_JUDGED, problem.kind, "its process died")])
    return GeneratedRun.of_dead_worker(RunSpec(file), seed, judgement=judgement)


def _loads(base: Scenario | None) -> list[Load]:
    return [] if base is None else [partial(Scenario.of_words, base.words, base.file)]


def open_log(path: str, base: Scenario | None) -> Log[GeneratedRun]:
    """The log of a search from this base. Only records of this version are decoded, so their keys may change."""
    return Log(
        path,
        "explore",
        None if base is None else base.words,
        fingerprint(_loads(base)),
        key=lambda record: record.seed,
        encode=lambda record: {**record.to_json(), "uncalled": record.unused},
        decode=partial(_from_log, file_of(base)),
    )


def _from_log(file: str, line: dict[str, Any]) -> GeneratedRun:
    unused = None if line.get("uncalled") is None else tuple(Unused(*one) for one in line["uncalled"])
    own = {"situations": tuple(dict(line["situations"]).items()), "unused": unused}
    return GeneratedRun.of_judgement(file, line["seed"], Judgement.from_json(line), **own)


__all__ = ["GeneratedRun", "comparing", "drawn", "judged", "look", "observed", "open_log", "search"]
