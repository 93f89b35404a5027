"""Gives each row of the timeline its actor and its text.

Both come from `report.sentences`. A kind of row that needs more, such as the votes of an election, has a function in
one of the `text_` modules, which `FORMATTERS` lists. To add a kind of row, record its note in `collect`.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from swarmsim.analysis.checks.verdict import Broken, Verdict
from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.expired_waits import ExpiredWait
from swarmsim.analysis.history.local_data import LeftBehind
from swarmsim.analysis.history.logs import CommittedEntry, LogOverwrite
from swarmsim.api.values import UNITS
from swarmsim.text import format_seconds, format_timestamp, join_commas
from swarmsim.trace import events as ev
from ...data.lost_data import MissingData
from ..sentences import actor
from . import notes, text_applications, text_cluster, text_raft, text_run, text_services, text_tasks
from .collect import collect_notes, counted_notes, verdict_notes
from .gossip_notes import GossipNote, format_declared_dead, format_gossip, gossip_notes
from .lines import DEFAULT_WINDOW, Detail, NoteGroup, format_plain, group_notes, times_suffix
from .raft_notes import NewRoles, role_rows
from .task_notes import availability_notes

#: The kinds of rows that only `--all` and the viewer show.
_DETAILS = (ev.ConnectionDelayed, notes.ListedCount)
#: The rows that are not about the action of their event's actor.
_OTHER_ACTORS: dict[type, str] = {
    notes.MissedDeadline: "DEADLINE",
    Broken: "VIOLATION",
    GossipNote: "gossip",
    notes.AvailabilityChanged: "service",
    **dict.fromkeys((notes.CommandCommitted, CommittedEntry, LogOverwrite, NewRoles, ev.BecamePreCandidate), "Raft"),
}


def timeline_rows(
    history: History, verdicts: Sequence[Verdict], missing_data: Sequence[MissingData], with_details: bool = True
) -> list[NoteGroup[Any]]:
    all_notes = [*collect_notes(history, missing_data), *verdict_notes(history, verdicts)]
    shown = [note for note in all_notes if not isinstance(note.fact, _DETAILS)]
    changes = list(availability_notes(history, sorted(note.at for note in shown)))
    if with_details or history.asks_about("gossip"):
        changes = [*changes, *gossip_notes(history)]
    kept = [*(all_notes if with_details else shown), *changes]
    groups = group_notes([*kept, *counted_notes(history, verdicts, kept)], history.trace)
    if history.is_raft_only:
        groups = sorted([*groups, *role_rows(groups, history)], key=lambda group: group.at)
    return [group for group in groups if with_details or not _is_plain_setup(group, history)]


def _is_plain_setup(group: NoteGroup[Any], history: History) -> bool:
    """Return whether the row only says how the run begins, as the header does. A leader matters only if it changes."""
    if group.kind is ev.SwarmReady and not history.is_raft_only:
        return len(history.nodes.leader.values) == 1 and not text_run.unavailable_suffix(history)
    if group.kind is notes.StepNote and not group.first.event.entry:
        return len(format_group(group, history, with_details=False)) == 1
    return group.kind is ev.SteadyReached and not group.at


def group_actor(group: NoteGroup[Any], history: History) -> str:
    if text_tasks.describe_rest_of_update(group, history):
        return "agents"
    if group.kind is notes.MissedDeadline and group.first.was_met:
        return "VIOLATION"
    if group.kind in _OTHER_ACTORS:
        return _OTHER_ACTORS[group.kind]
    if group.kind in (notes.TaskStarted, notes.TaskStopped):
        return text_tasks.agent_name(group.events(history))
    return actor(history.trace[group.seq].event, history.actions.get(group.seq))


def format_group(group: NoteGroup[Any], history: History, with_details: bool = True) -> list[str]:
    """Return the text of a row, followed by any further lines that go below it."""
    if rest := text_tasks.describe_rest_of_update(group, history):
        return [rest + _span_suffix(group, history)]
    text, *more = FORMATTERS.get(group.kind, format_plain)(group, history)
    who = group_actor(group, history)
    for subject in (f"{who}: ", f"the {who} of ", f"the {who}s of ", f"the {who} "):  # the actor has its own column
        text = text.removeprefix(subject)
    suffix = _span_suffix(group, history)
    count = times_suffix(group, history)
    if suffix and count and text.endswith(count):  # one pair of parentheses takes both
        text, suffix = text.removesuffix(")"), f", {suffix.removeprefix(' (')}"
    lines = [text + suffix, *more]
    for other in group.between:
        other_text, *other_lines = format_group(other, history)
        who = group_actor(other, history)
        subject = f"{who} " if who.islower() and who not in ("gossip", "service") else ""  # others are no subjects
        lines += [f"in between, {subject}{other_text}", *other_lines]
    return [line for line in lines if with_details or not isinstance(line, Detail)]


def _span_suffix(group: NoteGroup[Any], history: History) -> str:
    """Give the time of a row's last event if that is later, and any new number of available replicas."""
    if group.is_part or group.until == group.at:
        return ""
    events = [history.trace[note.seq].event for note in group.all_notes]
    counts = []
    for name in dict.fromkeys(getattr(event, "service", "") for event in events):
        service = history.services.by_name.get(name)
        if service is not None and not service.is_job:
            available = history.replicas.of(name).counts[View.AVAILABLE]
            if available.at(group.until) != available.at(group.at):
                count = f"{available.at(group.until)}/{service.desired.at(group.until)}"
                counts.append(f"{name} {count}" if len(history.services.by_name) > 1 else count)
    remarks = [f"the last at {format_seconds(group.until)}"] if group.until - group.at > DEFAULT_WINDOW else []
    if history.is_raft_only and group.until - group.at >= UNITS["ms"]:  # its rows have milliseconds
        remarks = [f"the last at {format_timestamp(group.until, ' s')}"]
    remarks += [f"then {join_commas(counts, 2)}"] if counts else []
    return f" ({', '.join(remarks)})" if remarks else ""


FORMATTERS: dict[type, Callable[[NoteGroup[Any], History], list[str]]] = {
    ev.SwarmReady: text_run.format_swarm_ready,
    ev.SteadyReached: text_run.format_steady,
    ev.EndlessLoopFound: text_run.format_loop,
    ev.RunEnded: text_run.format_end,
    notes.StepNote: text_run.format_command,
    ev.ComponentCommand: text_run.format_component_command,
    ev.ClientStarted: text_run.format_client,
    notes.AnswerNote: text_run.format_answer,
    notes.FaultNote: text_run.format_fault,
    ev.FaultEnded: text_run.format_fault_end,
    notes.NotFired: text_run.format_not_fired,
    Broken: text_run.format_violation,
    notes.NodeDown: text_cluster.format_down,
    notes.OldEntryDown: text_run.format_old_entry,
    notes.NodeUnknown: text_cluster.format_unknown,
    notes.NodeReady: text_cluster.format_ready,
    notes.NodeRemoved: text_cluster.format_removed,
    ev.BecameLeader: text_cluster.format_elected,
    ev.BecameCandidate: text_cluster.format_candidate,
    ev.SteppedDown: text_cluster.format_stepped_down,
    LogOverwrite: text_cluster.format_overwritten,
    CommittedEntry: text_cluster.format_committed,
    ev.MembershipChanged: text_cluster.format_members,
    ev.StoreWedged: text_cluster.format_wedged,
    ev.LeaderUnknown: text_cluster.format_leader_unknown,
    ev.ProcessPanicked: text_cluster.format_panic,
    ev.ManagerStopped: text_cluster.format_manager_stopped,
    ev.NewClusterForced: text_cluster.format_forced_cluster,
    ev.ConnectionDelayed: text_cluster.format_backoff,
    ev.ConnectionRefused: text_cluster.format_refused,
    GossipNote: format_gossip,
    ev.PeerDeclaredDead: format_declared_dead,
    ev.GossipKeysOutdated: text_cluster.format_keys_outdated,
    ev.RestartScheduled: text_tasks.format_replaced,
    ev.TaskPlaced: text_tasks.format_placed,
    ev.TaskNotPlaced: text_tasks.format_not_placed,
    ev.ContainerExited: text_services.format_exits,
    LeftBehind: text_tasks.format_left_behind,
    MissingData: text_tasks.format_missing_data,
    ExpiredWait: text_tasks.format_expired_wait,
    notes.TaskCompleted: text_services.format_completed,
    notes.UpdateChanged: text_services.format_update,
    notes.MissedDeadline: text_run.format_deadline,
    notes.TaskStarted: text_tasks.format_started,
    notes.TaskStopped: text_tasks.format_stopped,
    notes.AvailabilityChanged: text_tasks.format_availability,
    notes.StagePassed: text_services.format_stage,
    notes.CommandCommitted: text_services.format_commit,
    notes.AddressSpread: text_services.format_address,
    notes.ListedCount: text_services.format_listed,
    ev.NodeChanged: text_cluster.format_joined,
    ev.ContainerHealthChanged: partial(format_plain, node=""),
    **text_applications.FORMATTERS,
    **text_raft.FORMATTERS,
}
