"""Runs the crash matrix: one crash for each kind of node at each step from a service's spec to its containers.

Each cell is the base scenario with one entry, `{when: {event: …}, crash: …, for: 30s}`, and can be saved as a file. Its
result is a `CrashOutcome`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from itertools import groupby
from typing import Any

from swarmsim.analysis.checks.slots import LEFT_EMPTY
from swarmsim.runner.batch.parallel_map import ParallelMap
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
    VIOLATED = 4  # a safety check or an invariant failed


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
    kept = {key: value for key, value in base.data.items() if key not in KEYS_NOT_INHERITED}
    return {**kept, "timeline": [{"when": STEPS[step], "crash": ROLES[role], "for": CRASH_DURATION}]}


def recovery_of(result: Result) -> CrashOutcome | None:
    never_fired = any(v.state == "UNKNOWN" for v in result.verdicts if v.name == "timeline")
    if never_fired or not result.history.entries.actions:
        return None
    if any(v.state == "FAIL" for v in result.standard_verdicts if v.name not in ("timeline", "convergence")):
        return CrashOutcome.VIOLATED
    passed = all(v.passed for v in result.verdicts if v.name != "timeline")  # a client may be refused
    if passed and not any(finding.problem.kind == LEFT_EMPTY for finding in result.judgement.findings):
        return CrashOutcome.RECOVERED
    history = result.history.as_desired
    services = [service for service in history.services.by_name.values() if not service.is_job]
    if result.cluster.leader() is None or not all(history.downtime[s.name].recovered for s in services):
        return CrashOutcome.LOST
    return CrashOutcome.DUPLICATED if any(s.running.now > s.desired.now for s in services) else CrashOutcome.LATE


def matrix(
    base: Scenario, seeds: Sequence[int], jobs: int | None = None, counts: ComponentCounts | None = None
) -> Iterator[MatrixRun]:
    """Yield the worst run of each cell, row by row. All runs are added to `counts`."""
    has_role = {"worker": bool(base.workers), "follower": len(base.managers) > 1}
    roles = [role for role in ROLES if has_role.get(role, True)]
    cells = [(step, role) for step in STEPS for role in roles if _has_node(step) or role != "its node"]
    specs = {cell: RunSpec(base.file, keys=cell_scenario(base, *cell)) for cell in cells}
    items = ((specs[cell], seed, *cell) for cell in cells for seed in seeds)
    records = ParallelMap(_run_cell, items, _dead_worker_run, jobs, loaders=[RunSpec(base.file, keys=base.data).load])
    for _, cell_records in groupby(records, lambda record: (record.step, record.role)):
        runs = list(cell_records)
        if counts is not None:
            for record in runs:
                counts.add(record.components)
        yield max(runs, key=lambda record: record.rank)


def _run_cell(job: tuple[RunSpec, int, str, str]) -> MatrixRun:
    spec, seed, step, role = job
    result = run(spec.load(), seed)
    recovery, use = recovery_of(result), ComponentUse.of(result)
    return MatrixRun(
        spec, seed, "FAIL" if recovery else "PASS", step=step, role=role, recovery=recovery, components=use
    )


def _dead_worker_run(job: tuple[RunSpec, int, str, str]) -> MatrixRun:
    spec, seed, step, role = job
    return MatrixRun.of_dead_worker(spec, seed, step=step, role=role)


def _has_node(step: str) -> bool:
    """Return whether the task has been assigned to a node by the end of this step."""
    return step not in ("spec stored", "tasks created", "addresses given")
