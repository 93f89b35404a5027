"""Generates and runs one scenario per seed, to find those that fail (docs/fuzzing.md#explore).

A seed always gives the same scenario, and records are yielded in seed order. The results therefore do not depend on the
number of processes, or on whether the search was interrupted and resumed. The *base* is an optional user scenario whose
cluster and services the generated scenarios reuse.

Of every 64 scenarios, these modules in `generators` make: `exercises` 9, `lifecycles` 6, `features` 8, `rollouts` 2,
`after_election` 2, `objects` 2, `sequence` 2, `outage` 6, `returning_node` 2 and `rush` 3. The rest are Raft-only
clusters of three to five servers: `phases` 8 and `takeovers` 14.

Scenarios that would not exercise a user's component are replaced (`churn`). Unless it changes Raft, the Raft-only
clusters give way to swarms in which one service is restarted, updated or moved many times, sometimes with an unusual
heartbeat period. If it changes only Raft, the swarms that are about services give way to clusters in which a stale
leader returns with a longer log. With an `Orchestrator`, every scenario ends with 6 more idle minutes, and every third
with 20. One that reads the load gets load that rises and falls before that (`load`).

If a run ends with a service that is impossible, or with an update that is stuck, it usually continues with commands
that repair this (`repairs`). The outcome of the seed is then that of the longer run.
"""

import re
import traceback
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.analysis.checks.convergence.limits import MAX_COMPONENT_WAIT
from swarmsim.analysis.checks.outcome import Finding, Judgement, Outcome
from swarmsim.analysis.checks.violation import violation
from swarmsim.analysis.checks.warnings import METHOD, Unused
from swarmsim.analysis.invariants.scope import swarm_components
from swarmsim.analysis.report.page import full_lines
from swarmsim.bugs import describe_bug
from swarmsim.components.loader import attribute_errors_to
from swarmsim.errors import ComponentMisuse, ScenarioError, SwarmsimError
from swarmsim.runner.batch.defaults import defaults_of
from swarmsim.runner.batch.fingerprint import ScenarioLoader, fingerprint
from swarmsim.runner.batch.log import RunLog
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.batch.record import RunRecord
from swarmsim.runner.batch.time_limit import limit_cpu_time
from swarmsim.runner.gc_tuning import collect_finished_run, infrequent_gc
from swarmsim.runner.live import Simulation
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.saved_failures import without_variables
from swarmsim.swarm.ablation import RULES
from swarmsim.swarm.manager.orchestrator.custom import Orchestrator
from swarmsim.swarm.raft.raft import RawNode
from swarmsim.trace.events import AccusationRefuted, ManagersListed, ProbeRescued
from swarmsim.trace.routes import ROUTE_EVENTS
from .component_counts import ComponentUse
from .generators.after_election import AfterElectionGenerator
from .generators.churn import ChurnGenerator, StaleLeaderGenerator
from .generators.exercises import ExerciseGenerator, ToleranceGenerator
from .generators.features import FeatureGenerator
from .generators.generate import base_file, generate_scenario
from .generators.lifecycles import LifecycleGenerator
from .generators.load import RUSH_TIME, with_load
from .generators.objects import ObjectGenerator
from .generators.outage import OutageGenerator
from .generators.phases import PhaseGenerator
from .generators.repairs import Repairs
from .generators.returning_node import ReturningNodeGenerator
from .generators.rollouts import RolloutGenerator
from .generators.rush import RushGenerator
from .generators.sequence import SequenceGenerator
from .generators.takeovers import TakeoverGenerator

YamlDict = dict[str, Any]

#: Stands for a Raft-only cluster, which has no generator for a swarm.
RAFT_ONLY = None
EVEN, ODD = 0, 1


class Turn(NamedTuple):
    """The generators for one seed of a rotation."""

    swarm: type[SequenceGenerator] | None
    raft: type[PhaseGenerator] = PhaseGenerator
    features_in: int | None = None  # in the `EVEN` or the `ODD` rotations, `FeatureGenerator` replaces `swarm`


#: The seeds take these turns in order, starting with seed 0.
ROTATION = (
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(ExerciseGenerator),
    Turn(RAFT_ONLY),
    Turn(OutageGenerator),
    Turn(ReturningNodeGenerator),
    Turn(RushGenerator),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(OutageGenerator),
    Turn(ExerciseGenerator, features_in=ODD),
    Turn(ObjectGenerator),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(AfterElectionGenerator, features_in=ODD),
    Turn(RAFT_ONLY),
    Turn(ExerciseGenerator),
    Turn(RAFT_ONLY),
    Turn(OutageGenerator, features_in=ODD),
    Turn(RolloutGenerator),
    Turn(ExerciseGenerator),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(LifecycleGenerator),
    Turn(ExerciseGenerator, features_in=EVEN),
    Turn(RushGenerator, features_in=EVEN),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(OutageGenerator, features_in=ODD),
    Turn(ToleranceGenerator, features_in=ODD),
    Turn(LifecycleGenerator),
    Turn(RAFT_ONLY),
    Turn(AfterElectionGenerator, features_in=EVEN),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(SequenceGenerator),
    Turn(RAFT_ONLY, TakeoverGenerator),
    Turn(LifecycleGenerator),
)
#: Extra milliseconds without any disturbance, added to a third of the scenarios if a user's orchestrator is loaded.
LONG_IDLE_TIME = 1_200_000
#: Nobody reads the report of a generated run. It is built for one seed in this many, to find runs that crash it.
REPORT_EVERY = 25
# Kinds of violation for a run that could not be finished.
REFUSED, CRASH, COMPONENT_ERROR = "scenario-refused", "crash", "component-error"
#: Timeouts are not minimized, because each repetition would take a minute.
TIMED_OUT = "run-timed-out"


@dataclass(kw_only=True)
class GeneratedRun(RunRecord):
    """The record of the generated scenario for one seed. `spec` names only the base's file, not the scenario itself.

    `lines` has the text of each violation, and `unused` the methods of components that were not called.
    """

    judgement: Judgement = Judgement()  # noqa: RUF009
    situations: tuple[tuple[str, int], ...] = ()  # how often each situation that the invariants count was reached
    was_stopped: bool = False  # the first violation ended the run
    reads_load: bool = False  # an orchestrator called `self.load`
    components: ComponentUse | None = None  # None if the run did not finish
    #: The scenario with its repairs, if the run may have to be minimized. A log does not keep it.
    scenario: YamlDict | None = field(default=None, compare=False, repr=False)

    @classmethod
    def of_judgement(cls, file: str, seed: int, judgement: Judgement, **extra: Any) -> GeneratedRun:
        """Create a record. Messages are rendered now, so that a record from a log equals a fresh one."""
        judgement = Judgement.from_json(judgement.to_json())
        lines = [problem.text for problem in judgement.violations]
        return cls(RunSpec(file), seed, "FAIL" if lines else "PASS", lines, judgement=judgement, **extra)

    @property
    def command(self) -> str:
        """Empty, because the scenario has no file yet."""
        return ""

    @property
    def cause(self) -> str:
        """A signature that is equal for runs with the same failure. It groups failures, and minimizing keeps it."""
        return self.judgement.signature

    def fails(self, strict: bool) -> bool:
        return self.state != "PASS" or (strict and self.judgement.outcome.is_caveat)

    def to_json(self) -> dict[str, Any]:
        summary = {"seed": self.seed, "state": self.state, "wrong": self.reasons}
        return {**summary, **self.judgement.to_json(), "situations": dict(self.situations)}


def with_comparison(base: Scenario | None, enabled: bool | None = None) -> Scenario | None:
    """Turn `checks: compare` on or off.

    It is on by default if a rule that models a SwarmKit quirk is disabled, because no other check would notice that.
    """
    if base is None or not (base.without or base.components):
        if enabled:
            raise SwarmsimError("--compare: nothing differs from SwarmKit; add --without RULE or --with-component NAME")
        return base
    if enabled is None:
        enabled = base.compares or any(RULES[rule].quirk for rule in base.without)
    return base if enabled == base.compares else base.but(checks="compare" if enabled else None)


def explore_seed(data: YamlDict | None, file: str, seed: int) -> GeneratedRun:
    """Generate and run the scenario for a seed. `data` is the base scenario as plain data, if there is one.

    If the run passes and an orchestrator has asked for the load in it, a second run with load takes its place.
    """
    base = None if data is None else Scenario.from_data(data, file)
    record = _generate_and_judge(base, file, seed, has_load=False)
    if record.reads_load and not record.reasons:
        without_load, record = record, _generate_and_judge(base, file, seed, has_load=True)
        if record.components is not None and without_load.components is not None:
            record.components = record.components.merged(without_load.components)
        record.reads_load = True  # even if this run timed out, so that its scenario can be generated again
    return record


def _generate_and_judge(base: Scenario | None, file: str, seed: int, has_load: bool) -> GeneratedRun:
    try:
        with limit_cpu_time():
            scenario = scenario_for_seed(seed, base, has_load)
    except Exception as error:
        return record_of_error(file, seed, error)
    record = judge_scenario(scenario, file, Repairs(base, seed, _idle_time(seed, base) * 1000))
    collect_finished_run()
    return record


def judge_scenario(data: YamlDict, file: str, repairs: Repairs | None = None) -> GeneratedRun:
    """Run a generated scenario and return its record. The scenario is valid, so rejecting it is a failure too.

    With `repairs`, a run that ends with an impossible service is prolonged, and the record is that of its last part.
    """
    seed, latest = data["seed"], data
    try:
        with limit_cpu_time(), infrequent_gc():
            scenario = _with_invariants(data, file)
            with attribute_errors_to(scenario.components):
                simulation = Simulation(scenario, seed, live=False)
                result = simulation.run_to_end()
            result = replace(result, counts_similar_runs=False)  # only the minimized scenario is worth that
            if seed % REPORT_EVERY == 0:
                full_lines(result)
            while repairs is not None and (longer := repairs.next_round(result)) is not None:
                latest = longer
                with attribute_errors_to(scenario.components):
                    result = simulation.prolong(result, _with_invariants(longer, file))
                result = replace(result, counts_similar_runs=False)
            record = _record_of_result(file, result)
    except Exception as error:
        record = record_of_error(file, seed, error)
    if latest is not data and record.reasons and record.cause != TIMED_OUT:
        return judge_scenario(latest, file)  # report only what a run of the user's file will show
    record.scenario = latest if record.fails(strict=True) else None
    return record


def _with_invariants(data: YamlDict, file: str) -> Scenario:
    # Give it a file name, so that the report does not search for options that derive it from the base.
    return Scenario.from_data(data, file).saved_as(f"explore-{data['seed']}.yaml").copy_with(by_invariants=True)


def _record_of_result(file: str, result: Result) -> GeneratedRun:
    assert result.observer is not None, "a generated scenario ran without invariants"
    uncalled = tuple(item for item in result.unused_in_run if item.kind == METHOD)
    situations = tuple(result.observer.situations().items())
    was_stopped = any(problem.signature == result.judgement.signature for problem in result.observer.violations[:1])
    extra = {"situations": situations, "unused": uncalled, "was_stopped": was_stopped}
    extra["reads_load"] = bool(result.cluster.load_readers)
    extra["components"] = ComponentUse.of(result)
    return GeneratedRun.of_judgement(file, result.seed, result.judgement, **extra)


def record_of_error(file: str, seed: int, error: Exception) -> GeneratedRun:
    """Record an exception. Exceptions of the same class from the same line count as the same failure."""
    if isinstance(error, ComponentMisuse):
        raise error  # no scenario is needed to see this mistake
    origin = error.__cause__ or error
    frame = traceback.extract_tb(origin.__traceback__)[-1]
    variant = f"{type(origin).__name__} at {Path(frame.filename).name}:{frame.lineno}"
    if isinstance(origin, TimeoutError):
        return _failure(file, seed, TIMED_OUT, f"the run did not end: {origin}")
    if isinstance(error, ScenarioError):
        text = error.problems[0].text  # all of these are raised on one line, so only their text differs
        rule = re.sub(r"`[^`]*`", "`…`", text.partition(";")[0])  # without the names and the advice
        return _failure(file, seed, REFUSED, f"a generated scenario was rejected: {text}", rule)
    if isinstance(error, SwarmsimError):
        return _failure(file, seed, COMPONENT_ERROR, str(error).partition("\n")[0], variant)
    return _failure(file, seed, CRASH, f"a bug in swarmsim: {describe_bug(error)}", variant)


def _failure(file: str, seed: int, kind: str, text: str, variant: str = "") -> GeneratedRun:
    finding = Finding.violation(violation(kind, "{text}", text=text, variant=variant))
    return GeneratedRun.of_judgement(file, seed, Judgement.of([finding]))


def run_with_invariants(scenario: Scenario, seed: int) -> Result:
    """Run a scenario with `checks: invariants`, whatever its file specifies."""
    result = run(scenario.copy_with(by_invariants=True), seed)
    return replace(result, counts_similar_runs=False)  # only the minimized scenario is worth that


def scenario_for_seed(seed: int, base: Scenario | None, has_load: bool = False) -> YamlDict:
    """Generate the scenario for a seed. If a preview run crashes, return the partial scenario that crashed it."""
    crashed: list[YamlDict] = []

    def preview(data: YamlDict) -> list[tuple[float, str, str]]:
        try:
            trace = run(Scenario.from_data(data, base_file(base)), seed).trace
        except Exception:
            crashed.append(data)
            raise
        ignored = (*ROUTE_EVENTS, ManagersListed, AccusationRefuted, ProbeRescued)  # nothing reacts to these
        events = (r for r in trace if type(r.event) not in ignored)
        return [(r.at / 1e6, type(r.event).__name__, getattr(r.event, "node", "")) for r in events]

    swarm_generator, raft_generator = _generators_for(seed, base)
    raft_only = swarm_generator is RAFT_ONLY
    generators = swarm_generator or SequenceGenerator, raft_generator
    idle_time = _idle_time(seed, base)
    try:
        if base is None or not has_load:
            return generate_scenario(seed, base, preview, raft_only, *generators, idle_time)
        data = generate_scenario(seed, base, preview, raft_only, *generators, RUSH_TIME + idle_time)
        return with_load(data, base, idle_time)
    except Exception:
        if not crashed:
            raise
        return crashed[0]  # this is enough to reproduce the crash


def _generators_for(seed: int, base: Scenario | None) -> tuple[type[SequenceGenerator] | None, type[PhaseGenerator]]:
    """Pick the swarm and Raft generators for a seed. Replace those that would not exercise the user's components."""
    rotation, position = divmod(seed, len(ROTATION))
    turn = ROTATION[position]
    generator = turn.swarm
    components = [] if base is None else swarm_components(base)
    raft_components = [kind for kind in components if issubclass(kind, RawNode)]
    if components and not raft_components and generator is RAFT_ONLY:
        return ChurnGenerator, PhaseGenerator
    about_services = (RolloutGenerator, ObjectGenerator, ExerciseGenerator, LifecycleGenerator, ToleranceGenerator)
    only_raft_differs = bool(components) and raft_components == components
    if only_raft_differs and generator in about_services:
        return RAFT_ONLY, StaleLeaderGenerator
    is_generated = base is None or not base.cluster.only  # `TakeoverGenerator` cannot use the base's own cluster
    if turn.features_in == rotation % 2 and not (only_raft_differs or (base and "stack" in base.data)):
        generator = FeatureGenerator  # it defines services, which a stack does not get
    return generator, turn.raft if is_generated else PhaseGenerator


def _idle_time(seed: int, base: Scenario | None) -> int:
    """Return the extra idle time. Only a long wait shows whether an orchestrator stops, and undoes its pauses."""
    has_orchestrator = base is not None and any(issubclass(kind, Orchestrator) for kind in base.components)
    if not has_orchestrator:
        return 0
    return LONG_IDLE_TIME if seed % 3 == 2 else MAX_COMPONENT_WAIT // 1000


def search(
    base: Scenario | None,
    seeds: Iterable[int],
    jobs: int | None = None,
    log: str | RunLog[GeneratedRun] | None = None,
    limit: float | None = None,
) -> Iterator[GeneratedRun]:
    """Yield the record of every seed in order, including those that passed.

    `log` saves the results, so that the search can be resumed. No new seed starts after `limit` seconds.
    """
    data = None if base is None else base.data
    file = base_file(base)
    work = partial(explore_seed, data, file)
    generate_scenario(0, base)  # fail early if no scenario can be generated from this base
    run_log = open_log(log, base) if isinstance(log, str) else log
    cached = run_log.get if run_log else None
    on_crash = partial(dead_worker_run, file)
    records = ParallelMap(work, seeds, on_crash, jobs, cached, limit=limit, loaders=_loaders(base))
    yield from run_log.save_new(records) if run_log else records


def dead_worker_run(file: str, seed: int) -> GeneratedRun:
    problem = violation("process-died", "{text}", text="the run has no result")
    judgement = Judgement.of([Finding(problem, Outcome.NOT_JUDGED, problem.kind, "its process died")])
    return GeneratedRun.of_dead_worker(RunSpec(file), seed, judgement=judgement)


def _loaders(base: Scenario | None) -> list[ScenarioLoader]:
    return [] if base is None else [partial(Scenario.from_data, base.data, base.file)]


def open_log(path: str, base: Scenario | None) -> RunLog[GeneratedRun]:
    """Open the log of a search. Only records of this version are decoded, so their keys may change between versions."""
    return RunLog(
        path,
        "explore",
        None if base is None else base.data,
        fingerprint(_loaders(base)),
        written_subject=None if base is None else without_variables(base.data, base.file),
        defaults={} if base is None else _defaults(base),
        key=lambda record: record.seed,
        encode=_to_log_line,
        decode=partial(_from_log, base_file(base)),
    )


def _defaults(base: Scenario) -> YamlDict:
    has_file = base.file != base_file(None)
    return defaults_of(base) if has_file else {"services": base.data["services"]}


def _to_log_line(record: GeneratedRun) -> dict[str, Any]:
    extra = {"uncalled": record.unused, "stopped": record.was_stopped, "load": record.reads_load}
    return {**record.to_json(), **extra, "components": record.components}


def _from_log(file: str, line: dict[str, Any]) -> GeneratedRun:
    unused = None if line.get("uncalled") is None else tuple(Unused(*fields) for fields in line["uncalled"])
    extra = {
        "situations": tuple(dict(line["situations"]).items()),
        "unused": unused,
        "was_stopped": bool(line.get("stopped")),
        "reads_load": bool(line.get("load")),
        "components": None if line.get("components") is None else ComponentUse(*line["components"]),
    }
    return GeneratedRun.of_judgement(file, line["seed"], Judgement.from_json(line), **extra)
