"""What gossip believes about each node over time: who suspects it, and who has declared it dead."""

from __future__ import annotations

from itertools import islice
from typing import NamedTuple

from ..trace import events as ev
from ..trace.recorder import Trace
from .step_function import StepFunction

MAX_NAMES = 4


class Observers(NamedTuple):
    """How many nodes hold a belief, and the names of the first few."""

    number: int = 0
    names: tuple[str, ...] = ()


class Belief(NamedTuple):
    suspected: Observers = Observers()
    dead: Observers = Observers()


def read_beliefs(trace: Trace) -> dict[str, StepFunction[Belief]]:
    """By the name of the observed node. An observer that crashes or leaves the swarm loses its beliefs."""
    found: dict[str, StepFunction[Belief]] = {}
    held: dict[str, tuple[dict[str, None], dict[str, None]]] = {}  # peer -> who suspects it, who declared it dead
    doubts: dict[str, dict[str, None]] = {}  # observer -> the peers that it has had doubts about
    for recorded in trace.of(ev.PeerSuspected, ev.PeerDeclaredDead, ev.PeerRecovered, ev.HostCrashed, ev.NodeLeft):
        e = recorded.event
        gone = type(e) in (ev.HostCrashed, ev.NodeLeft)
        for peer in doubts.pop(e.node, {}) if gone else [e.peer]:
            suspected, dead = held.setdefault(peer, ({}, {}))
            suspected.pop(e.node, None)
            dead.pop(e.node, None)
            if type(e) in (ev.PeerSuspected, ev.PeerDeclaredDead):
                (suspected if type(e) is ev.PeerSuspected else dead)[e.node] = None
                doubts.setdefault(e.node, {})[peer] = None
            belief = Belief(*(Observers(len(names), tuple(islice(names, MAX_NAMES))) for names in (suspected, dead)))
            found.setdefault(peer, StepFunction(Belief())).put(recorded.at, belief)
    return found
