"""Generates the faults for a user's command: `swarmsim explore FILE -- COMMAND` (docs/scripts.md#explore).

The command first runs without faults. That run shows which writes it sends, and when it sends its requests.

Each seed adds one to three faults of 3 to 40 s. The timeline and the expectations of the file stay.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.scripts.command_verdict import Goal
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.serve.write_log import SentWrite, select_write
from swarmsim.world.sim import rng
from ..budget import Budget, YamlDict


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
#: A controller may repeat a write until the run ends. Only so many of its repetitions get faults.
MAX_REPEATED_WRITES = 3


@dataclass(frozen=True)
class RandomFaults:
    """A generator of faults at the times at which a command is active."""

    anchor: str  # the prefix of each fault's time: "steady + " or ""
    requests: tuple[int, ...]  # in milliseconds after `anchor`
    tasks: tuple[str, ...]  # the tasks that `kill` may target, such as `web.1`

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
        for _ in range(20):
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


def write_faults(writes: list[SentWrite], goal: Goal | None) -> Iterator[YamlDict]:
    """Yield each fault for each write of the run without faults, as a value for `command.fault`."""
    for index, write in enumerate(writes):
        selection = select_write(writes, index, goal.general_name(write.kind, write.name) if goal else write.name)
        if goal is None and selection.get("number", 1) > MAX_REPEATED_WRITES:
            continue
        # Losing the answer to a refused write would be the same as losing the request.
        effects = {"lose_request": True, "lose_answer": not write.error, "fail_rollout": write.starts_tasks}
        for effect in filter(effects.get, effects):
            yield {**selection, "effect": effect}


def observe(base: Scenario, first_run: CommandRun) -> RandomFaults:
    """Return the generator for a command whose run without generated faults was `first_run`."""
    steady = first_run.result.history.entries.steady_at
    origin = steady if steady is not None and steady <= first_run.started_at else 0
    requests = tuple((at - origin) // 1000 for at in first_run.requests or [first_run.started_at])
    running = {(c.service, c.slot or c.node) for c in first_run.result.cluster.containers()}
    tasks = sorted(f"{name}.{slot}" for name, slot in running if name in base.services)
    written = {write.name for write in first_run.writes if write.starts_tasks}
    changed = [task for task in tasks if task.rpartition(".")[0] in written]
    return RandomFaults("steady + " if origin else "", requests, tuple(changed or tasks))
