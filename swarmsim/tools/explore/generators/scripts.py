"""Injects random faults while a user's command runs: `swarmsim explore FILE -- COMMAND` (docs/scripts.md#explore).

The command first runs without faults. That run shows when it sends its requests and what it intends to change.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any, NamedTuple

from swarmsim.analysis.checks.violation import Violation
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.scripts.command_verdict import HANG_VIOLATION, CommandRun
from swarmsim.tools.scripts.runs import run_command, with_expected_changes
from swarmsim.world.sim import rng
from ..budget import Budget
from ..shrink import minimize, smaller_timelines

YamlDict = dict[str, Any]


class FaultChoice(NamedTuple):
    weight: int
    verb: str
    target: str  # `own` is the manager that the command talks to
    settings: YamlDict


#: All these faults end, and none loses data.
FAULTS = (
    FaultChoice(3, "crash", "leader", {}),
    FaultChoice(2, "crash", "own", {"how": "process"}),
    FaultChoice(3, "partition", "leader", {}),
    FaultChoice(1, "freeze", "manager", {}),
    FaultChoice(3, "crash", "worker", {}),
    FaultChoice(1, "stop_engine", "worker", {}),
    FaultChoice(2, "partition", "worker", {}),
    FaultChoice(3, "kill", "task", {}),
    FaultChoice(2, "registry", "worker", {"is": "unreachable"}),
    FaultChoice(2, "registry", "all", {"is": "slow", "by": "20s"}),
)
#: The range of a fault's duration in milliseconds. A command that retries for a minute outlasts any single fault.
MIN_DURATION, MAX_DURATION = 3_000, 40_000
#: A failure is run this many times before it is reported.
REPEATS = 3


@dataclass(frozen=True)
class Script:
    """A user's command, and the observations from its run without faults."""

    command: tuple[str, ...]
    anchor: str = ""  # the prefix of each fault's time: "steady + " or ""
    requests: tuple[int, ...] = ()  # in milliseconds after `anchor`; empty if the command fails without faults
    tasks: tuple[str, ...] = ()  # the tasks that `kill` may target, such as `web.1`

    def generate(self, seed: int, base: Scenario) -> YamlDict:
        """Return the base scenario with one to three more faults."""
        random_source, budget = rng.stream(seed, "script"), Budget(base.budget, base.managers, base.workers)
        allowed = [fault for fault in FAULTS if not base.budget.only or fault.verb in base.budget.only]
        allowed = [fault for fault in allowed if fault.target != "task" or self.tasks]
        if not allowed:
            verbs = ", ".join(dict.fromkeys(fault.verb for fault in FAULTS))
            raise SwarmsimError(f"{base.file}: `budget`: with a command, `only` must have one of {verbs}")
        fault_count = random_source.choice((1, 1, 2, 3))
        entries: list[tuple[int, YamlDict]] = []
        # Up to 20 attempts to find faults that fit the budget.
        for _ in range(20 if self.requests else 0):
            (fault,) = random_source.choices(allowed, [fault.weight for fault in allowed])
            at = self._random_time(random_source)
            entry = {fault.verb: self._target(fault.target, random_source, base), **fault.settings}
            if fault.verb != "kill":  # the duration is log-uniform
                duration = int(MIN_DURATION * (MAX_DURATION / MIN_DURATION) ** random_source.random())
                entry["for"] = f"{budget.cap_duration(duration)}ms"
            if len(entries) < fault_count and budget.allows(entry, at):
                budget.spend(entry, at)
                entries.append((at, entry))
        base_entries = base.data.get("timeline") or []
        timeline = list(base_entries)
        for n, (at, entry) in enumerate(sorted(entries, key=lambda item: item[0]), 1):
            name = {"name": f"fault-{n}"} if base_entries else {}  # keeps the file's own anchors unambiguous
            timeline.append({"at": f"{self.anchor}{at}ms", **entry, **name})
        return {**base.data, "timeline": timeline, "seed": seed}

    def _random_time(self, random_source: Random) -> int:
        """Pick a time close to an early request, close to any request, or anywhere between the first and the last."""
        kind = random_source.random()
        if kind < 0.5:
            request = random_source.choice(self.requests[:8] if kind < 0.25 else self.requests)
            return max(request + random_source.randint(-5, 5), 1)
        return random_source.randint(self.requests[0], self.requests[-1])

    def _target(self, target_kind: str, random_source: Random, base: Scenario) -> Any:
        if target_kind == "task":
            return random_source.choice(self.tasks)
        named = {"own": base.nodes[0], "leader": "leader", "all": base.nodes}
        candidates = base.workers if target_kind == "worker" and base.workers else base.managers
        return named.get(target_kind) or random_source.choice(candidates)

    def run(self, data: YamlDict, file: str) -> CommandRun:
        return run_command(Scenario.from_data(data, file), data["seed"], self.command)


def first_run(base: Scenario, seed: int, command: Sequence[str]) -> tuple[Scenario, Script, CommandRun]:
    """Run the command without generated faults. Return the base plus the command's intent, the script and the run."""
    command_run = run_command(base, seed, command)
    if cause_of(command_run):
        return base, Script(tuple(command)), command_run
    steady = command_run.result.history.entries.steady_at
    origin = steady if steady is not None and steady <= command_run.started_at else 0
    requests = tuple((at - origin) // 1000 for at in command_run.requests or [command_run.started_at])
    running = {(c.service, c.slot or c.node) for c in command_run.result.cluster.containers()}
    tasks = sorted(f"{name}.{slot}" for name, slot in running if name in base.services)
    changed = [task for task in tasks if task.rpartition(".")[0] in command_run.intent["changes"]]
    script = Script(tuple(command), "steady + " if origin else "", requests, tuple(changed or tasks))
    if not any(entry.is_fault for entry in base.timeline):
        base = with_expected_changes(base, command_run)
    return base, script, command_run


@dataclass
class ConfirmedFailure:
    """The minimized scenario of a failure, and the runs that repeated it."""

    data: YamlDict
    runs: list[CommandRun]
    cause: str

    @property
    def failed(self) -> list[CommandRun]:
        return [run for run in self.runs if cause_of(run) == self.cause]

    @property
    def is_deterministic(self) -> bool:
        return len({run.result.digest for run in self.runs}) == 1


def cause_of(command_run: CommandRun) -> str:
    return next((violation.signature for violation in violations_of(command_run)), "")


def violations_of(command_run: CommandRun) -> Iterator[Violation]:
    """Yield the run's violations, the command's own first. The swarm's recovery from the faults is not judged."""
    for verdict in reversed(command_run.result.verdicts):
        if verdict.state == "FAIL" and verdict.name not in ("convergence", "applications", "timeline"):
            yield from verdict.violations


def confirm_failure(script: Script, data: YamlDict, file: str, cause: str) -> ConfirmedFailure:
    """Minimize the faults and repeat the result. If it does not always fail, also try the original scenario."""

    def fails(smaller: YamlDict) -> bool:
        try:
            return cause_of(script.run(smaller, file)) == cause
        except SwarmsimError:  # the scenario refers to something that was removed
            return False

    # A run that hangs is slow, so do not spend runs on rounding its times.
    small, _ = minimize(data, fails, candidates=partial(smaller_timelines, round_times=cause != HANG_VIOLATION))
    results = []
    for candidate in [small] if small == data else [small, data]:
        results.append(ConfirmedFailure(candidate, [script.run(candidate, file) for _ in range(REPEATS)], cause))
        if len(results[-1].failed) == REPEATS:
            break
    return max(results, key=lambda result: len(result.failed))
