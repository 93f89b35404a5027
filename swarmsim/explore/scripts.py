"""Faults for a run of a user's command: `swarmsim explore FILE -- COMMAND` (docs/scripts.md#explore).

The command first runs without faults. That shows when it sends its requests, and what it means to change.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import Any

from ..checks.violation import Violation
from ..engine_api.command import run_command, with_intent
from ..engine_api.command_verdict import HANGS, CommandRun
from ..errors import SwarmsimError
from ..scenario.loader import Scenario
from ..sim import rng
from .budget import Budget
from .shrink import minimal, timeline_cuts

Words = dict[str, Any]

#: The faults, each with its weight. `own` is the manager that the command talks to. All end, and none loses data.
FAULTS: tuple[tuple[int, str, str, Words], ...] = (
    (3, "crash", "leader", {}),
    (2, "crash", "own", {"how": "process"}),
    (3, "partition", "leader", {}),
    (1, "freeze", "manager", {}),
    (3, "crash", "worker", {}),
    (1, "stop_engine", "worker", {}),
    (2, "partition", "worker", {}),
    (3, "kill", "task", {}),
    (2, "registry", "worker", {"is": "unreachable"}),
    (2, "registry", "all", {"is": "slow", "by": "20s"}),
)
#: How long a fault lasts, in milliseconds. A command that retries for a minute outlasts any one of them.
SHORTEST, LONGEST = 3_000, 40_000
#: A failure is run this many times before it is reported.
REPEATS = 3


@dataclass(frozen=True)
class Script:
    """A command, and what its run without faults has shown. Times are milliseconds after `anchor`."""

    command: tuple[str, ...]
    anchor: str = ""
    requests: tuple[int, ...] = ()  # empty if it fails without faults
    services: tuple[str, ...] = ()

    def drawn(self, seed: int, base: Scenario) -> Words:
        """The base with one to three more faults."""
        dice, budget = rng.stream(seed, "script"), Budget(base.budget, base.managers, base.workers)
        allowed = [one for one in FAULTS if one[1] in (base.budget.only or [one[1]])]
        allowed = [one for one in allowed if one[2] != "task" or self.services]
        if not allowed:
            verbs = ", ".join(dict.fromkeys(one[1] for one in FAULTS))
            raise SwarmsimError(f"{base.file}: `budget`: with a command, `only` must have one of {verbs}")
        wanted, entries = dice.choice((1, 1, 2, 3)), list[tuple[int, Words]]()
        for _ in range(20 if self.requests else 0):
            _, verb, aim, settings = dice.choices(allowed, [one[0] for one in allowed])[0]
            at, entry = self._moment(dice), {verb: self._target(aim, dice, base), **settings}
            if verb != "kill":
                entry["for"] = f"{budget.at_most(int(SHORTEST * (LONGEST / SHORTEST) ** dice.random()))}ms"
            if len(entries) < wanted and budget.allows(entry, at):
                budget.spend(entry, at)
                entries.append((at, entry))
        entries.sort(key=lambda one: one[0])
        # Names keep the anchors of the file's own entries unambiguous.
        own = base.words.get("timeline") or []
        names = [{"name": f"fault-{n}"} if own else {} for n in range(1, len(entries) + 1)]
        faults = [
            {"at": f"{self.anchor}{at}ms", **entry, **name} for (at, entry), name in zip(entries, names, strict=True)
        ]
        return {**base.words, "timeline": [*own, *faults], "seed": seed}

    def _moment(self, dice: Random) -> int:
        """Just before or during one of the first requests, or of any; or at any time until the last one."""
        kind = dice.random()
        if kind < 0.5:
            return max(dice.choice(self.requests[: 8 if kind < 0.25 else None]) + dice.randint(-5, 5), 1)
        return dice.randint(self.requests[0], self.requests[-1])

    def _target(self, aim: str, dice: Random, base: Scenario) -> Any:
        if aim == "task":
            return dice.choice(self.services)
        named = {"own": base.nodes[0], "leader": "leader", "all": base.nodes}
        return named.get(aim) or dice.choice(base.workers if aim == "worker" and base.workers else base.managers)

    def run(self, words: Words, file: str) -> CommandRun:
        return run_command(Scenario.of_words(words, file), words["seed"], self.command)


def first_run(base: Scenario, seed: int, command: Sequence[str]) -> tuple[Scenario, Script, CommandRun]:
    """The base with what the command means to change, and the run without generated faults."""
    done = run_command(base, seed, command)
    if cause_of(done):
        return base, Script(tuple(command)), done
    steady = done.result.history.entries.steady_at
    origin = steady if steady is not None and steady <= done.started_at else 0
    requests = tuple((at - origin) // 1000 for at in done.requests or [done.started_at])
    running = {(one.service, one.slot or one.node) for one in done.result.cluster.containers()}
    tasks = sorted(f"{name}.{slot}" for name, slot in running if name in base.services)
    changed = [task for task in tasks if task.rpartition(".")[0] in done.intent["changes"]]
    script = Script(tuple(command), "steady + " if origin else "", requests, tuple(changed or tasks))
    return base if any(one.is_fault for one in base.timeline) else with_intent(base, done), script, done


@dataclass
class Confirmed:
    """The smallest scenario of a failure, and how it behaved when it was repeated."""

    words: Words
    runs: list[CommandRun]
    cause: str

    @property
    def failed(self) -> list[CommandRun]:
        return [one for one in self.runs if cause_of(one) == self.cause]

    @property
    def is_deterministic(self) -> bool:
        return len({one.result.digest for one in self.runs}) == 1


def cause_of(done: CommandRun) -> str:
    return next((one.signature for one in violations_of(done)), "")


def violations_of(done: CommandRun) -> Iterator[Violation]:
    """The command's own first. Whether the swarm recovers from the faults is not asked here."""
    for verdict in reversed(done.result.verdicts):
        if verdict.state == "FAIL" and verdict.name not in ("convergence", "applications", "timeline"):
            yield from verdict.violations


def confirmed(script: Script, words: Words, file: str, cause: str) -> Confirmed:
    """Minimize the faults, and repeat what is left. If that does not always fail, try the scenario as it was found."""

    def fails(less: Words) -> bool:
        try:
            return cause_of(script.run(less, file)) == cause
        except SwarmsimError:  # what was left out is referred to
            return False

    # A run that hangs takes long, so its times stay as they are.
    small, _ = minimal(words, fails, candidates=partial(timeline_cuts, rounds=cause != HANGS))
    tried = []
    for candidate in [small] if small == words else [small, words]:
        tried.append(Confirmed(candidate, [script.run(candidate, file) for _ in range(REPEATS)], cause))
        if len(tried[-1].failed) == REPEATS:
            break
    return max(tried, key=lambda one: len(one.failed))
