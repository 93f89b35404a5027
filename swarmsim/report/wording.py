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
from ..history.logs import CommittedEntry, LogOverwrite
from ..trace import events as ev
from . import notes, words_applications, words_cluster, words_run, words_services, words_tasks
from .lines import NoteGroup


def format_group(group: NoteGroup[Any], history: History) -> list[str]:
    """Return the text of a line, followed by any further lines that go below it."""
    return FORMATTERS[group.kind](group, history)


def group_mark(group: NoteGroup[Any]) -> str:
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

FORMATTERS: dict[type, Callable[[NoteGroup[Any], History], list[str]]] = {
    ev.SwarmReady: words_run.format_swarm_ready,
    ev.HostsReady: words_run.format_hosts_ready,
    ev.SteadyReached: words_run.format_steady,
    ev.EndlessLoopFound: words_run.format_loop,
    ev.RunEnded: words_run.format_end,
    notes.StepNote: words_run.format_command,
    ev.ClientStarted: words_run.format_client,
    notes.LateAnswer: words_run.format_late_answer,
    notes.FaultNote: words_run.format_fault,
    ev.FaultEnded: words_run.format_fault_end,
    notes.NotFired: words_run.format_not_fired,
    Broken: words_run.format_violation,
    notes.TooFewTasks: words_services.format_too_few,
    notes.TooManyTasks: words_services.format_too_many,
    notes.ServiceRecovered: words_services.format_recovered,
    notes.NodeDown: words_cluster.format_down,
    notes.NodeUnknown: words_cluster.format_unknown,
    notes.NodeReady: words_cluster.format_ready,
    notes.NodeDisconnected: words_cluster.format_disconnected,
    notes.NodeRemoved: words_cluster.format_removed,
    notes.NodeRoleChanged: words_cluster.format_role,
    notes.Leaderless: words_cluster.format_leaderless,
    ev.BecameLeader: words_cluster.format_elected,
    ev.BecameCandidate: words_cluster.format_candidate,
    ev.SteppedDown: words_cluster.format_stepped_down,
    LogOverwrite: words_cluster.format_overwritten,
    CommittedEntry: words_cluster.format_committed,
    ev.MembershipChanged: words_cluster.format_members,
    ev.StoreWedged: words_cluster.format_wedged,
    ev.LeaderUnknown: words_cluster.format_leader_unknown,
    ev.ProcessPanicked: words_cluster.format_panic,
    ev.NodeStopped: words_cluster.format_node_stopped,
    ev.ManagerStopped: words_cluster.format_manager_stopped,
    ev.NewClusterForced: words_cluster.format_forced_cluster,
    ev.ConnectionDelayed: words_cluster.format_backoff,
    ev.ConnectionRefused: words_cluster.format_refused,
    ev.GossipKeysOutdated: words_cluster.format_keys_outdated,
    ev.GossipKeysRenewed: words_cluster.format_keys_renewed,
    ev.LogRepaired: words_cluster.format_log_repaired,
    ev.SnapshotBroken: words_cluster.format_snapshot_broken,
    ev.TicksDiffer: words_cluster.format_ticks_differ,
    ev.RestartScheduled: words_tasks.format_replaced,
    ev.RestartRefused: words_tasks.format_not_replaced,
    ev.TaskPlaced: words_tasks.format_placed,
    ev.TaskNotPlaced: words_tasks.format_not_placed,
    ev.TaskNotAllocated: words_tasks.format_not_allocated,
    ev.ContainerExited: words_services.format_exits,
    LeftBehind: words_tasks.format_left_behind,
    notes.TaskCompleted: words_services.format_completed,
    notes.UpdateChanged: words_services.format_update,
    notes.UpdateProgress: words_services.format_progress,
    **words_applications.FORMATTERS,
}
