"""Maps each kind of timeline line to the function that writes its text, and to the mark in front of it.

The text reads like an incident report: it gives the event, its cause, its duration, and the managers' view if that is
out of date. The functions are in the `text_` modules, by topic.

To add a kind of line, define its class in `notes`, record it in `collect`, write a function for its text, and list that
function in `FORMATTERS`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ..checks.verdict import Broken
from ..history import History
from ..history.data import LeftBehind
from ..history.logs import Committed, Overwritten
from ..trace import events as ev
from . import notes, words_applications, words_cluster, words_run, words_services, words_tasks
from .lines import Group


def words_of(group: Group[Any], history: History) -> list[str]:
    """Return the text of a line, followed by any further lines that go below it."""
    return WORDS[group.kind](group, history)


def mark(group: Group[Any]) -> str:
    """Return `>` for an operator's action, `!` for a fault, `✗` for a violation, and otherwise no mark."""
    return MARKS.get(group.kind, "")


MARKS: dict[type, str] = {
    notes.StepNote: ">",
    notes.LateAnswer: ">",
    ev.ClientStarted: ">",
    notes.FaultNote: "!",
    ev.FaultEnded: "!",
    Broken: "✗",
}

WORDS: dict[type, Callable[[Group[Any], History], list[str]]] = {
    ev.SwarmReady: words_run.ready,
    ev.HostsReady: words_run.hosts_ready,
    ev.SteadyReached: words_run.steady,
    ev.EndlessLoopFound: words_run.loop,
    ev.RunEnded: words_run.end,
    notes.StepNote: words_run.step,
    ev.ClientStarted: words_run.client,
    notes.LateAnswer: words_run.late_answer,
    notes.FaultNote: words_run.fault,
    ev.FaultEnded: words_run.fault_end,
    notes.NotFired: words_run.not_fired,
    Broken: words_run.broken,
    notes.Below: words_services.below,
    notes.Above: words_services.above,
    notes.Settled: words_services.settled,
    notes.NodeDown: words_cluster.down,
    notes.NodeUnknown: words_cluster.unknown,
    notes.NodeReady: words_cluster.ready_again,
    notes.NodeDisconnected: words_cluster.disconnected,
    notes.NodeRemoved: words_cluster.removed,
    notes.NodeRoleChanged: words_cluster.role,
    notes.Leaderless: words_cluster.leaderless,
    ev.BecameLeader: words_cluster.elected,
    ev.BecameCandidate: words_cluster.candidate,
    ev.SteppedDown: words_cluster.stepped_down,
    Overwritten: words_cluster.overwritten,
    Committed: words_cluster.committed,
    ev.MembershipChanged: words_cluster.members,
    ev.StoreWedged: words_cluster.wedged,
    ev.LeaderUnknown: words_cluster.leader_unknown,
    ev.ProcessPanicked: words_cluster.panicked,
    ev.NodeStopped: words_cluster.node_stopped,
    ev.ManagerStopped: words_cluster.manager_stopped,
    ev.NewClusterForced: words_cluster.forced,
    ev.ConnectionDelayed: words_cluster.delayed,
    ev.ConnectionRefused: words_cluster.refused,
    ev.GossipKeysOutdated: words_cluster.keys_outdated,
    ev.GossipKeysRenewed: words_cluster.keys_renewed,
    ev.LogRepaired: words_cluster.log_repaired,
    ev.SnapshotBroken: words_cluster.snapshot_broken,
    ev.TicksDiffer: words_cluster.ticks_differ,
    ev.RestartScheduled: words_tasks.replaced,
    ev.RestartRefused: words_tasks.refused,
    ev.TaskPlaced: words_tasks.placed,
    ev.TaskNotPlaced: words_tasks.not_placed,
    ev.TaskNotAllocated: words_tasks.not_allocated,
    ev.ContainerExited: words_services.exits,
    LeftBehind: words_tasks.left_behind,
    notes.TaskCompleted: words_services.completed,
    notes.UpdateChanged: words_services.update,
    notes.UpdateProgress: words_services.progress,
    **words_applications.WORDS,
}
