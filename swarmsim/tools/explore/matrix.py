"""Runs the crash matrix: one crash for each kind of node at each step from a service's spec to its containers.

Each cell is the base scenario with one entry, `{when: {event: …}, crash: …, for: 30s}`, and can be saved as a file. Its
result is a `CrashOutcome`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from typing import Any

from swarmsim.analysis.checks.convergence.slots import LEFT_EMPTY, NO_TASK
from swarmsim.analysis.checks.verdict import HARM
from swarmsim.runner.batch.interruptions import Interruption, run_interrupted
from swarmsim.runner.batch.record import RunRecord
from swarmsim.runner.result import Result
from swarmsim.runner.run import run
from swarmsim.scenario.language.selectors import NODE_OF_EVENT
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from .component_counts import ComponentCounts, ComponentUse
from .generators.setup import KEYS_NOT_INHERITED

Keys = dict[str, Any]

#: The steps of creating a service, first on the leader and then on the node, with the event that ends each step.
STEPS: dict[str, Keys] = {
    "spec stored": {"event": "ServiceChanged"},
    "tasks created": {"event": "TaskChanged", "now": "NEW"},
    "addresses given": {"event": "TaskChanged", "now": "PENDING"},
    "node chosen": {"event": "TaskPlaced"},
    "sent to the node": {"event": "AssignmentsSent"},
    "accepted": {"event": "TaskAccepted"},
    "image pulled": {"event": "ImagePulled"},
    "container started": {"event": "ContainerStarted"},
    "reported running": {"event": "TaskChanged", "now": "RUNNING"},
}
ROLES = {"leader": "leader", "follower": "one of followers", "its node": NODE_OF_EVENT, "worker": "one of workers"}
CRASH_DURATION = "30s"


class CrashOutcome(IntEnum):
    """The outcome of a crash, from best to worst."""

    RECOVERED = 0
    LATE = 1  # all tasks run in the end, but later than the convergence bound allows
    DUPLICATED = 2  # more tasks than desired run in the end
    LOST = 3  # fewer tasks than desired run in the end, or there is no leader
    VIOLATED = 4  # another check failed, such as Raft's safety, an invariant or that of harm to data


@dataclass(kw_only=True)
class MatrixRun(RunRecord):
    """The record of one cell with one seed. `spec.keys` holds the whole scenario."""

    step: str
    role: str
    recovery: CrashOutcome | None = None  # None if the crash did not happen, or the run has no result
    components: ComponentUse | None = None  # None if the run has no result

    @property
    def name(self) -> str:
        return f"crash of {self.role} after {self.step}, seed {self.seed}"

    @property
    def rank(self) -> tuple[bool, int]:
        """A sort key; greater is worse."""
        return self.worker_died, -1 if self.recovery is None else self.recovery


def cell_scenario(base: Scenario, step: str, role: str) -> Keys:
    return {**_inherited(base), "timeline": [_entry(step, role)]}


def _inherited(base: Scenario) -> Keys:
    return {key: value for key, value in base.data.items() if key not in KEYS_NOT_INHERITED}


def _entry(step: str, role: str) -> Keys:
    return {"when": STEPS[step], "crash": ROLES[role], "for": CRASH_DURATION}


def recovery_of(result: Result) -> CrashOutcome | None:
    never_fired = any(v.state == "UNKNOWN" for v in result.decided if v.name == "timeline")
    if never_fired or not result.history.entries.actions:
        return None
    if any(v.state == "FAIL" for v in result.standard_verdicts if v.name not in ("timeline", "convergence")):
        return CrashOutcome.VIOLATED
    passed = all(v.passed for v in result.decided if v.name != "timeline")  # a client may be refused
    if passed and not any(finding.problem.kind in (LEFT_EMPTY, NO_TASK) for finding in result.judgement.findings):
        return CrashOutcome.RECOVERED
    history = result.history.as_desired
    services = [service for service in history.services.by_name.values() if not service.is_job]
    if result.cluster.leader() is None or not all(history.downtime[s.name].recovered for s in services):
        return CrashOutcome.LOST
    if any(s.running.now > s.desired.now for s in services):
        return CrashOutcome.DUPLICATED
    return CrashOutcome.VIOLATED if any(v.name == HARM for v in result.objections) else CrashOutcome.LATE


def matrix(
    base: Scenario, seeds: Sequence[int], jobs: int | None = None, counts: ComponentCounts | None = None
) -> Iterator[MatrixRun]:
    """Yield the worst run of each cell, row by row. All runs are added to `counts`."""
    has_role = {"worker": bool(base.workers), "follower": len(base.managers) > 1}
    roles = [role for role in ROLES if has_role.get(role, True)]
    cells = [(step, role) for step in STEPS for role in roles if _has_node(step) or role != "its node"]
    interruptions = (Interruption(_entry(*cell), seed) for cell in cells for seed in seeds)
    outcomes = run_interrupted(RunSpec(base.file, keys=_inherited(base)), interruptions, _judge, jobs)
    for step, role in cells:
        spec, runs = RunSpec(base.file, keys=cell_scenario(base, step, role)), []
        for seed, outcome in zip(seeds, outcomes, strict=False):
            record = MatrixRun.of_dead_worker(spec, seed, step=step, role=role)
            if outcome is not None:
                recovery, use = outcome
                state = "FAIL" if recovery else "PASS"
                record = MatrixRun(spec, seed, state, step=step, role=role, recovery=recovery, components=use)
            if counts is not None:
                counts.add(record.components)
            runs.append(record)
        yield max(runs, key=lambda record: record.rank)
    next(outcomes, None)  # lets the worker processes end


def _judge(scenario: Scenario, seed: int) -> tuple[CrashOutcome | None, ComponentUse]:
    result = run(scenario, seed)
    return recovery_of(result), ComponentUse.of(result)


def _has_node(step: str) -> bool:
    """Return whether the task has been assigned to a node by the end of this step."""
    return step not in ("spec stored", "tasks created", "addresses given")
