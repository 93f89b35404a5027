"""The crash matrix: at each step from a service's spec to its containers, a node of each role crashes once.

What comes of it is one of four things (`Outcome`). Each scenario is the base with one entry,
`{when: {event: …}, crash: …, for: 30s}`, and can be written to a file.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import IntEnum
from functools import partial
from typing import Any, NamedTuple

from ..batch.in_order import DIED, InOrder
from ..checks.slots import LEFT_EMPTY
from ..runner.run import Result, run
from ..scenario.loader import Scenario
from ..scenario.selectors import NODE_OF_EVENT
from .begin import NOT_OF_BASE

Words = dict[str, Any]

#: The five stages of service creation, and what the node does then: the event that ends each step.
STEPS: dict[str, Words] = {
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
OUTAGE = "30s"


class Outcome(IntEnum):
    """The worst of several runs counts."""

    RECOVERED = 0
    LATE = 1  # all runs in the end, later than the bound of convergence allows
    DUPLICATED = 2  # more runs in the end than is wanted
    LOST = 3  # less runs in the end than is wanted, or nobody leads
    VIOLATED = 4  # a safety check or an invariant failed


class Cell(NamedTuple):
    step: str
    role: str
    outcome: Outcome | None  # None: it never came to that
    seed: int  # of the worst run
    words: Words


def scenario(base: Scenario, step: str, role: str) -> Words:
    kept = {key: value for key, value in base.words.items() if key not in NOT_OF_BASE}
    return {**kept, "timeline": [{"when": STEPS[step], "crash": ROLES[role], "for": OUTAGE}]}


def outcome_of(result: Result) -> Outcome | None:
    if not result.history.entries.acts or any(v.state == "UNKNOWN" for v in result.verdicts if v.name == "timeline"):
        return None
    if any(v.state == "FAIL" for v in result.standard_verdicts if v.name not in ("timeline", "convergence")):
        return Outcome.VIOLATED
    passed = all(v.passed for v in result.verdicts if v.name != "timeline")  # a client may be refused
    if passed and not any(finding.problem.kind == LEFT_EMPTY for finding in result.judgement.findings):
        return Outcome.RECOVERED
    services = [service for service in result.history.services.by_name.values() if not service.is_job]
    if result.cluster.leader() is None or any(s.serving.now < s.wanted.now for s in services):
        return Outcome.LOST
    return Outcome.DUPLICATED if any(s.running.now > s.wanted.now for s in services) else Outcome.LATE


def _cell(words: Words, file: str, seeds: Sequence[int], place: tuple[str, str]) -> Cell:
    step, role = place
    made = scenario(Scenario.of_words(words, file), step, role)
    found: list[tuple[Outcome, int]] = []
    for seed in seeds:
        outcome = outcome_of(run(Scenario.of_words(made, file), seed))
        found += [] if outcome is None else [(outcome, -seed)]
    worst, seed = max(found, default=(None, 0))
    return Cell(step, role, worst, -seed, made)


def matrix(base: Scenario, seeds: Sequence[int], jobs: int | None = None) -> Iterator[Cell]:
    """Row by row."""
    roles = [role for role in ROLES if (role != "worker" or base.workers) and (role != "follower" or base.managers[1:])]
    places = [(step, role) for step in STEPS for role in roles if _has_node(step) or role != "its node"]
    work, load = partial(_cell, base.words, base.file, tuple(seeds)), partial(Scenario.of_words, base.words, base.file)
    yield from InOrder(work, places, _died, jobs, loads=[load])


def _died(place: tuple[str, str]) -> Cell:
    raise RuntimeError(f"a crash of {place[1]} after `{place[0]}`: {DIED}")


def _has_node(step: str) -> bool:
    return step not in ("spec stored", "tasks created", "addresses given")


__all__ = ["Cell", "Outcome", "matrix", "outcome_of"]
