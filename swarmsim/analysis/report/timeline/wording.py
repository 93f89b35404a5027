"""Maps each kind of timeline line to the function that writes its text, and to the mark in front of it.

The text reads like an incident report: it gives the event, its cause, its duration, and the managers' view if that is
out of date. The functions are in the `text_` modules, by topic.

To add a kind of line, define its class in `notes`, record it in `collect`, write a function for its text, and list that
function in `FORMATTERS`.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from swarmsim.analysis.checks.verdict import Broken
from swarmsim.analysis.history import History
from swarmsim.analysis.history.expired_waits import ExpiredWait
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.logs import CommittedEntry, LogOverwrite
from swarmsim.trace import events as ev
from ..lost_data import MissingData
from . import notes, text_applications, text_cluster, text_run, text_services, text_tasks
from .lines import NoteGroup


def format_group(group: NoteGroup[Any], history: History) -> list[str]:
    """Return the text of a line, followed by any further lines that go below it."""
    return FORMATTERS[group.kind](group, history)


def group_mark(group: NoteGroup[Any]) -> str:
    """Return `>` for a command, `!` for a fault, `✗` for a violation, and otherwise no mark."""
    return MARKS.get(group.kind, "")


MARKS: dict[type, str] = {
    notes.StepNote: ">",
    notes.LateAnswer: ">",
    ev.ComponentCommand: ">",
    ev.ClientStarted: ">",
    notes.FaultNote: "!",
    ev.FaultEnded: "!",
    Broken: "✗",
}

FORMATTERS: dict[type, Callable[[NoteGroup[Any], History], list[str]]] = {
    ev.SwarmReady: text_run.format_swarm_ready,
    ev.HostsReady: text_run.format_hosts_ready,
    ev.SteadyReached: text_run.format_steady,
    ev.EndlessLoopFound: text_run.format_loop,
    ev.RunEnded: text_run.format_end,
    notes.StepNote: text_run.format_command,
    ev.ComponentCommand: text_run.format_component_command,
    ev.ClientStarted: text_run.format_client,
    notes.LateAnswer: text_run.format_late_answer,
    notes.FaultNote: text_run.format_fault,
    ev.FaultEnded: text_run.format_fault_end,
    notes.NotFired: text_run.format_not_fired,
    Broken: text_run.format_violation,
    notes.TooFewTasks: text_services.format_too_few,
    notes.TooManyTasks: text_services.format_too_many,
    notes.ServiceRecovered: text_services.format_recovered,
    notes.NodeDown: text_cluster.format_down,
    notes.NodeUnknown: text_cluster.format_unknown,
    notes.NodeReady: text_cluster.format_ready,
    notes.NodeDisconnected: text_cluster.format_disconnected,
    notes.NodeRemoved: text_cluster.format_removed,
    notes.NodeRoleChanged: text_cluster.format_role,
    notes.Leaderless: text_cluster.format_leaderless,
    ev.BecameLeader: text_cluster.format_elected,
    ev.BecameCandidate: text_cluster.format_candidate,
    ev.SteppedDown: text_cluster.format_stepped_down,
    LogOverwrite: text_cluster.format_overwritten,
    CommittedEntry: text_cluster.format_committed,
    ev.MembershipChanged: text_cluster.format_members,
    ev.StoreWedged: text_cluster.format_wedged,
    ev.LeaderUnknown: text_cluster.format_leader_unknown,
    ev.ProcessPanicked: text_cluster.format_panic,
    ev.NodeStopped: text_cluster.format_node_stopped,
    ev.ManagerStopped: text_cluster.format_manager_stopped,
    ev.NewClusterForced: text_cluster.format_forced_cluster,
    ev.ConnectionDelayed: text_cluster.format_backoff,
    ev.ConnectionRefused: text_cluster.format_refused,
    ev.GossipKeysOutdated: text_cluster.format_keys_outdated,
    ev.GossipKeysRenewed: text_cluster.format_keys_renewed,
    ev.LogRepaired: text_cluster.format_log_repaired,
    ev.SnapshotBroken: text_cluster.format_snapshot_broken,
    ev.TicksDiffer: text_cluster.format_ticks_differ,
    ev.RestartScheduled: text_tasks.format_replaced,
    ev.RestartRefused: text_tasks.format_not_replaced,
    ev.TaskPlaced: text_tasks.format_placed,
    ev.TaskNotPlaced: text_tasks.format_not_placed,
    ev.TaskNotAllocated: text_tasks.format_not_allocated,
    ev.ContainerExited: text_services.format_exits,
    LeftBehind: text_tasks.format_left_behind,
    MissingData: text_tasks.format_missing_data,
    ExpiredWait: text_tasks.format_expired_wait,
    notes.TaskCompleted: text_services.format_completed,
    notes.UpdateChanged: text_services.format_update,
    notes.UpdateProgress: text_services.format_progress,
    **text_applications.FORMATTERS,
}
