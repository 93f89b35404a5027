"""Builds the causal chain of an event, as `why` and the HTML report show it.

The chain consists of the recorded causes, plus the links that the trace implies: the dispatcher's message before an
agent acts, the restart delay before a replacement starts, and the election timeout before a candidacy. A partition is
shown with its effect: which nodes are cut off, and which managers keep the quorum.
"""

import re
from collections import Counter
from collections.abc import Iterator
from itertools import groupby
from statistics import median_high
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from swarmsim.trace.events import (
    ComponentCommand,
    HeartbeatExpired,
    HostCrashed,
    NodeChanged,
    NodeRegistered,
    ServiceChanged,
    SessionFailed,
    TaskChanged,
)
from swarmsim.trace.recorder import Recorded
from ..history import History
from ..history.elections import Timeout
from .partitions import explain_partitions
from .sentences import describe

MIN_FOLDED_ROUNDS = 3
MAX_REACTION_TIME: Micros = 1_000_000
#: The recorded cause can be about another node: the last of several that were written together, or the last dead
#: manager that an agent tried. For these kinds of effect and cause, the node's own last event of a kind replaces it.
OWN_CAUSES: dict[tuple[type, type], type] = {
    (HeartbeatExpired, NodeChanged): NodeChanged,
    (NodeRegistered, NodeChanged): NodeChanged,
    (NodeChanged, HostCrashed): SessionFailed,
}


class ChainLink(NamedTuple):
    at: Micros
    text: str


def chain(history: History, seq: int) -> list[ChainLink]:
    """Return the event `seq` and its causes, latest first."""
    links: list[ChainLink] = []
    for recorded in _causes(history, seq):
        if links:  # a partition's effects are shown only where the partition is a cause
            links += [ChainLink(recorded.at, text) for text in partition_effects(history, recorded.seq)]
        links.append(link(history, recorded.seq))
        if recorded.seq in history.pipeline.via:
            links.append(link(history, history.pipeline.via[recorded.seq]))
        if recorded.seq in history.election_timeouts:
            links.append(ChainLink(recorded.at, timeout_text(history.election_timeouts[recorded.seq])))
        if type(recorded.event) is ComponentCommand and not _is_reaction(history, recorded):
            break
    return links


def without_loops(links: list[ChainLink], history: History) -> list[ChainLink]:
    """Show each loop once, with its count. Its rounds may differ in their nodes and numbers."""

    def pattern(link: ChainLink) -> str:
        return re.sub(r"\d+", "", " ".join(word for word in link.text.split() if word not in history.nodes.by_name))

    first = {pattern(link): link for link in reversed(links)}
    shown: list[ChainLink] = []
    for is_new, group in groupby(links, lambda link: first[pattern(link)] is link or link is links[-1]):
        steps = list(group)
        rounds = median_high(Counter(map(pattern, steps)).values())  # the first round may be incomplete
        if is_new or rounds < MIN_FOLDED_ROUNDS:
            shown += steps
        else:
            shown.append(ChainLink(steps[0].at, f"steps like those above had already happened {rounds} times"))
    return shown


def _causes(history: History, seq: int) -> Iterator[Recorded]:
    """Yield the event and its causes, with the corrections of `OWN_CAUSES`."""
    trace = history.trace
    while seq:
        effect = trace[seq]
        yield effect
        seq = effect.cause
        kind = OWN_CAUSES.get((type(effect.event), type(trace[seq].event))) if seq else None
        if kind is not None and trace[seq].event.node != effect.event.node:
            own = (r.seq for r in trace.of(kind) if r.event.node == effect.event.node and r.seq < effect.seq)
            seq = max(own, default=seq)


def _is_reaction(history: History, command: Recorded) -> bool:
    """Return whether a component's command answers a recent commit. After a sleep, its recorded cause is outdated."""
    cause = history.trace[command.cause] if command.cause else None
    if cause is None or not isinstance(cause.event, TaskChanged | NodeChanged | ServiceChanged):
        return False
    return command.at - cause.at < MAX_REACTION_TIME


def link(history: History, seq: int) -> ChainLink:
    recorded = history.trace[seq]
    return ChainLink(recorded.at, describe(recorded.event, history.actions.get(seq)))


def partition_effects(history: History, seq: int) -> list[str]:
    """Describe the state of the network after an event that starts a partition. Other events get an empty list."""
    at = history.trace[seq].at
    starts_partition = any(block.seq == seq for block in history.reachability.blocks.at(at))
    return explain_partitions(history, at) if starts_partition else []


def timeout_text(timeout: Timeout) -> str:
    expires = f"{timeout.node}'s election timeout expires"
    if timeout.failed_term:
        return f"{expires}: its election in term {timeout.failed_term} got no majority"
    if not timeout.leader:
        return f"{expires}: it knows of no leader"
    duration = f" for at least {format_seconds(timeout.silent)}" if timeout.silent else ""
    return f"{expires}: no heartbeat from the leader {timeout.leader}{duration}"
