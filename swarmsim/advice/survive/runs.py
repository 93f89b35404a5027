"""Runs and judges the trials of `survive` in parallel. A trial is one run with one failure and one seed."""

import time
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from swarmsim.advice.impact.own_outages import own_impacts
from swarmsim.advice.impact.quorums import quorums
from swarmsim.advice.impact.request_counts import client_path, count_requests
from swarmsim.advice.impact.services import Impact, impacts, unreachable_impacts
from swarmsim.analysis.checks.verdict import FAIL, Verdict
from swarmsim.analysis.checks.violation import violation
from swarmsim.analysis.report.memory_limits import overcommitted
from swarmsim.analysis.report.summary import describe_left_behind
from swarmsim.api.findings import Cause, WorkloadRole
from swarmsim.api.values import Micros
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.runner.batch.processes import available_processors, workers_are_forked
from swarmsim.runner.description import may_lose_routes
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.scenario.survival.failure_cases import FailureCase, kind_of
from swarmsim.scenario.workload.entry_points import RequestPaths
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.variable_mask import VariableMask
from .deployment import CachedDeployment
from .diagnose import diagnose
from .early_stop import EarlyStop
from .trial import FailureTrials, Policy, ServiceProblem, Trial

#: Holds this worker process's deployment, so that it loads the stack only once.
_loaded: list[CachedDeployment] = []


def run_until_settled(scenario: Scenario, seed: int) -> Result:
    """Run until the outcome is certain. Gossip is simulated only if something depends on it."""
    return run(scenario, seed, until=EarlyStop(scenario).is_over, gossip=may_lose_routes(scenario))


def is_unjudged_job(scenario: Scenario, service: str) -> bool:
    """Return whether the service would have finished long before a real failure. `x-sim: {run: ...}` gets it judged."""
    facts = ServiceFacts(scenario, service)
    return facts.is_job or (roles(scenario)[service].role is WorkloadRole.JOB and facts.container.behaviour.run is None)


def judge(trial: Trial, result: Result, policy: Policy) -> None:
    """Fill in the trial from the run: the impact on each service, the resulting problems, and the verdict."""
    result = replace(result, desired_only=True)  # a global service survives the loss of a node
    history, short_name = result.history, result.scenario.stack.short_name
    hide = VariableMask.of(result.scenario).apply
    trial.loses_leader = bool(history.without_leader)
    trial.left_behind = list(map(hide, describe_left_behind(history)))
    trial.overcommitted = next(iter(overcommitted(result.scenario, history.trace)), "")
    for name, impact in impacts(history).items():
        trial.impacts[name] = replace(impact, why=hide(impact.why), stuck=hide(impact.stuck))
    trial.unreachable = unreachable_impacts(history, trial.impacts)
    trial.quorums = quorums(result, trial.impacts)
    problems = diagnose(result, trial.failure, trial.impacts, policy)
    trial.problems = [p._replace(effect=hide(p.effect), detail=hide(p.detail), doubt=hide(p.doubt)) for p in problems]
    if kind_of(trial.failure).loses_node and len(result.scenario.hosts) == 1 and policy.is_default:
        trial.problems = [problem for problem in trial.problems if problem.cause is Cause.QUORUM_LOST]
    for name in result.scenario.services:
        if trial.failure and is_unjudged_job(result.scenario, name):
            trial.impacts.pop(name, None)
            trial.unreachable.pop(name, None)
    trial.own = own_impacts(history, trial.impacts)
    trial.outages = {short_name(name): impact.longest / 1e6 for name, impact in trial.impacts.items()}
    _record_worst(trial, short_name, policy.within)
    if history.clients:
        _record_requests(trial, result)
    decides = kind_of(trial.failure).affects_exit_code
    trial.failing = [problem for problem in trial.problems if policy.fails(problem, decides)]
    not_fired = [f"`{entry}` did not happen: {why}" for entry, why in history.entries.not_fired.items()]
    if trial.failing:
        trial.state, trial.reasons = "FAIL", _reasons(trial.failing, result.scenario)
    elif not_fired:
        trial.state = "UNKNOWN" if decides or policy.all_kinds_decide else "SKIPPED"
        trial.reasons = not_fired


def _reasons(problems: Sequence[ServiceProblem], scenario: Scenario) -> list[str]:
    short_name = scenario.stack.short_name
    texts = (f"{short_name(p.service) or 'cluster'}: {p.effect}: {p.detail or p.cause.summary}" for p in problems)
    return list(dict.fromkeys(texts))


def verdicts_of_survive(failure: str, result: Result) -> list[Verdict]:
    """Return a failed check for what `survive` adds to the rules of harm in this run of a scenario with `--failure`."""
    trial = Trial(RunSpec(result.scenario.file), result.seed, failure=failure)
    judge(trial, result, Policy(all_kinds_decide=True))
    failing = [problem for problem in trial.failing if not problem.is_harm]
    if not failing:
        return []
    first, *others = _reasons(failing, result.scenario)
    problems = tuple(
        violation("not-survived", "{text}", text=problem.effect, service=problem.service, variant=str(problem.cause))
        for problem in failing
    )
    return [Verdict(f"survives {failure}", FAIL, first, details=tuple(others), violations=problems)]


def _record_requests(trial: Trial, result: Result) -> None:
    paths = RequestPaths(result.scenario)
    ends = ((client.event.service, client.event.source) for client in result.history.clients)
    by_client = {(service, source): client_path(paths, service, source) for service, source in ends}
    counts = count_requests(result.history, by_client, trial.impacts | trial.quorums, trial.unreachable)
    trial.sent = sum(count.sent for count in counts)
    trial.misdirected = sum(count.misdirected for count in counts)
    trial.lost = sum(count.lost for count in counts) - trial.misdirected
    needs = dict.fromkeys(name for count in counts for name in count.assumed_needs)
    trial.assumed_needs = list(map(result.scenario.stack.short_name, needs))


def _record_worst(trial: Trial, short_name: Callable[[str], str], within: Micros | None) -> None:
    """Store in the trial which service was worst affected, and how."""

    def rank(impact: Impact) -> tuple[bool, bool, bool, Micros]:
        too_long = within is not None and impact.longest > within
        return not impact.recovers or impact.crashing, too_long, impact.lowest == 0, impact.longest

    affected = {name: impact for name, impact in trial.impacts.items() if impact.longest}
    if affected:
        name, worst = max(affected.items(), key=lambda item: rank(item[1]))
        trial.service, trial.longest_outage = short_name(name), worst.longest / 1e6
        trial.lowest, trial.desired = worst.lowest, worst.desired
        trial.recovered = worst.recovers and not worst.crashing
        trial.why = worst.why or ("its containers crash again and again" if worst.crashing else "")
    stuck = (f"the update of {name} {impact.stuck}" for name, impact in trial.impacts.items() if impact.stuck)
    trial.stuck = next(stuck, "")


def try_one(policy: Policy, job: tuple[FailureCase, int]) -> Trial:
    """Run one trial in a worker process. Never raise: even a bug in swarmsim yields a record."""
    failure, seed = job
    started = time.perf_counter()
    trial = Trial(RunSpec(_loaded[0].scenario.file), seed, failure=failure.name)

    def judged(result: Result) -> Trial:
        judge(trial, result, policy)
        return trial

    try:
        failing = _loaded[0].with_failure(failure)
        trial = _loaded[0].run_forked(failing, seed, judged) or judged(run_until_settled(failing, seed))
    except Exception as error:
        trial = Trial.of_error(trial.spec, seed, error, failure=failure.name)
    trial.seconds = time.perf_counter() - started
    return trial


def try_all(
    load: Callable[[], Scenario],
    failures: Sequence[FailureCase],
    seeds: Sequence[int],
    spec_of: Callable[[str], RunSpec],
    policy: Policy,
    progress: Callable[[int, int], None],
    jobs: int | None = None,
    single_seed: Collection[str] = (),
) -> Iterator[FailureTrials]:
    """Yield the trials of each failure, in order. `spec_of` returns the `RunSpec` for a failure.

    The failures named in `single_seed` are tried with the first seed only.
    """
    # Order the runs by seed, because a worker caches the deployment for only one seed.
    other_seeds = [(failure, seed) for seed in seeds[1:] for failure in failures if failure.name not in single_seed]
    runs = [(failure, seed) for seed in seeds[:1] for failure in failures] + other_seeds
    rows = {failure.name: FailureTrials(failure) for failure in failures}
    work, on_crash = partial(try_one, policy), partial(_dead_worker_trial, spec_of)
    if workers_are_forked():
        deployment = _load(load, len(failures) > 1)
        with suppress(Exception):  # a worker meets the same error, and reports it as the result of its trial
            deployment.share(runs, jobs or available_processors())
        prepare = partial(_use, deployment)
    else:
        prepare = partial(_load_and_use, load, len(failures) > 1)
    trials = ParallelMap(work, runs, on_crash, jobs, prepare=prepare, loaders=[load])
    for done, trial in enumerate(trials, 1):
        trial.spec = spec_of(trial.failure)
        rows[trial.failure].trials.append(trial)
        progress(done, len(runs))
    yield from rows.values()


def _load(load: Callable[[], Scenario], reuse: bool) -> CachedDeployment:
    scenario = load()
    roles(scenario)  # fill the cache before forking
    return CachedDeployment(scenario, reuse)


def _use(deployment: CachedDeployment) -> None:
    _loaded[:] = [deployment]


def _load_and_use(load: Callable[[], Scenario], reuse: bool) -> None:
    _use(_load(load, reuse))


def _dead_worker_trial(spec_of: Callable[[str], RunSpec], job: tuple[FailureCase, int]) -> Trial:
    failure, seed = job
    return Trial.of_dead_worker(spec_of(failure.name), seed, failure=failure.name)
