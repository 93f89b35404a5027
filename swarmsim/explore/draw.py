"""Scenarios drawn at random: a small cluster, a few services, and faults and commands that soon follow each other.

`draw(seed)` gives the words of a scenario that the language accepts (`entries`). Left out is what nothing heals, faults
that befall nodes and never end, such as a wiped disk, and what does no harm.

Every fault ends. Long after the last entry a global service is created, `probe`: it needs each node, its agent and the
managers, so it shows which of them lost touch without a word. The run ends when all is decided.
"""

from __future__ import annotations

import re
from math import ceil

from ..errors import SwarmsimError
from ..invariants import PROBE
from ..machine import SECOND
from ..scenario.loader import Scenario
from ..scenario.physics import numbers
from ..scenario.schema import BudgetWords
from ..sim import rng
from .begin import GROUP_VERBS, Words, begin, verbs
from .budget import Budget
from .clients import with_clients
from .objects import Objects
from .phases import Phases
from .sequence import InSequence, Look

#: Between the election timeouts of the generated Raft-only clusters, which are 1 s and 10 s.
_TYPICAL_TIMEOUT = 4 * SECOND


def draw(
    seed: int,
    base: Scenario | None = None,
    look: Look | None = None,
    group: bool = False,
    timeline: type[InSequence] = InSequence,
    phases: type[Phases] = Phases,
    quiet: int = 0,
) -> Words:
    """The scenario of that number: the same on every machine.

    `base`: whose cluster, services, cluster volumes and rules are taken instead of drawn ones.
    `look`: runs what is drawn so far of a swarm; then some entries begin right after an event that happened there.
    `group`: of a Raft group by itself, not of a swarm. `timeline`: how that of a swarm is drawn.
    `phases`: how the timeline of a Raft-only cluster is generated.
    `quiet`: how many milliseconds longer than usual the swarm is left alone before the last entry.
    """
    dice = rng.stream(seed, "draw")
    bounds = BudgetWords() if base is None else base.budget
    start = begin(dice, base, group and (not bounds.only or bool(bounds.of(GROUP_VERBS))))
    start.healed += quiet
    allowed = bounds.of(start.verbs if start.alone else (*start.verbs, *timeline.more_verbs))
    if not (start.alone or bounds.of(start.verbs)):
        timeline, allowed = Objects, bounds.of(Objects.more_verbs)
    if not allowed:
        text = "`budget`: none of the verbs in `only` can be generated for this cluster; write only: [crash, partition]"
        raise SwarmsimError(f"{file_of(base)}: {text}")
    words: Words = {**start.words, "timeline": [*start.volumes.values()], "seed": seed}
    if base is not None and base.compares:
        words["checks"] = "compare"
    drawing = dice, start, allowed, Budget(bounds, start.managers, start.workers), words
    if start.alone:
        phases(*drawing).fill()
        if base is not None and base.cluster.only:
            words["timeline"] = _at_pace_of(base, words["timeline"])
    else:
        timeline(*drawing).fill(look, file_of(base))
    return with_clients(words, file_of(base)) if base is not None and base.compares else words


def _at_pace_of(base: Scenario, timeline: list[Words]) -> list[Words]:
    """Times are drawn for election timeouts of a second or more. A faster cluster gets them in proportion."""
    raft, swarm = base.cluster.raft, base.cluster.swarm
    timeout = numbers(raft, swarm.heartbeat_tick, swarm.election_tick)[1] * raft.unit
    if timeout >= SECOND:
        return timeline

    def scaled(value: object) -> object:
        found = re.fullmatch(r"(\d+)ms", str(value))
        return f"{ceil(int(found[1]) * timeout / _TYPICAL_TIMEOUT)}ms" if found else value

    return [{key: scaled(value) for key, value in entry.items()} for entry in timeline]


def file_of(base: Scenario | None) -> str:
    """From where the files are found that a drawn scenario names."""
    return "drawn" if base is None else base.file


__all__ = ["PROBE", "draw", "file_of", "verbs"]
