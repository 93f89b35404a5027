"""Tracks the timeline's entries (faults and steps): when each started and ended, and which nodes it affected."""

from collections.abc import Callable
from dataclasses import replace

from swarmsim.api.records import dataclass
from swarmsim.api.values import Micros
from swarmsim.trace import events
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.recorder import Recorded
from .step_function import Period


@dataclass
class TimelineAction:
    """A fault or step that was applied to the cluster.

    A crash caused directly from a notebook has no timeline entry, so its `event` is the `HostCrashed`.
    """

    at: Micros
    event: events.FaultStarted | events.StepSent | events.HostCrashed
    #: When the fault ended or the step was answered; None until then.
    ended_at: Micros | None = None
    error: str = ""  # set if the step was refused
    seq: int = 0  # the position of `event` in the trace
    is_split: bool = False  # it is a whole fault that has ended at different times for its nodes

    @property
    def label(self) -> str:
        return "" if isinstance(self.event, events.HostCrashed) else self.event.entry

    @property
    def verb(self) -> str:
        if isinstance(self.event, events.HostCrashed):
            return "crash"
        return self.event.verb if isinstance(self.event, events.StepSent) else self.event.kind

    @property
    def effect(self) -> Effect:
        return self.event.effect if isinstance(self.event, events.FaultStarted) else Effect.OTHER

    @property
    def nodes(self) -> tuple[str, ...]:
        return (self.event.node,) if isinstance(self.event, events.HostCrashed) else self.event.nodes

    def is_active_in(self, period: Period) -> bool:
        """Return whether a fault that lasts, or a step that awaits its answer, overlaps the period."""
        if isinstance(self.event, events.FaultStarted) and self.event.at_once:
            return period.since <= self.at < period.until
        return self.at < period.until and (self.ended_at is None or period.since < self.ended_at)


class EntryHistory:
    """The timeline's entries, by label. Objects created at 0 s are not entries, and have no label."""

    def __init__(self) -> None:
        self.began: dict[str, Micros] = {}
        self.ended: dict[str, Micros] = {}  # when a fault ended or a step was answered
        self.affected_nodes: dict[str, tuple[str, ...]] = {}
        self.not_fired: dict[str, str] = {}  # the reason why an entry could not start
        self.repairs: dict[str, tuple[str, ...]] = {}  # the faults that each `recover` or `heal` entry ended
        #: In order. A fault that ends at different times for its nodes is split into an action for each of those.
        self.actions: list[TimelineAction] = []
        self.by_seq: dict[int, TimelineAction] = {}  # a fault stays whole here
        self.parts: dict[int, TimelineAction] = {}  # the parts of split faults, by the seq of their ends
        self._open: dict[str | int, TimelineAction] = {}  # by a fault's entry, a step's seq, or a host's name
        self.steady_at: Micros | None = None
        self.failures_ended_at: Micros | None = None  # in a run with rates
        self.restored: Recorded | None = None  # the `StateRestored`, before which nothing is measured
        self.handlers: dict[type, Callable[[Recorded], None]] = {
            events.SteadyReached: self._on_steady,
            events.FailuresEnded: self._on_failures_ended,
            events.StateRestored: self._on_restored,
            events.EntryNotFired: self._on_not_fired,
            events.MomentReached: self._on_moment,
            events.ClientStarted: self._on_client_started,
            events.FaultStarted: self._on_entry_started,
            events.FaultEnded: self._on_fault_ended,
            events.RepairMade: self._on_repair,
            events.StepSent: self._on_entry_started,
            events.StepAnswered: self._on_step_answered,
            events.HostCrashed: self._on_host_crashed,
            events.HostStarted: self._on_host_started,
        }

    def disturbed_since(self, label: str) -> Micros | None:
        """Return when the entry began. A `recover` or `heal` stands for the faults that it ended."""
        return min((self.began[fault] for fault in self.repairs.get(label, ())), default=self.began.get(label))

    def _on_steady(self, recorded: Recorded) -> None:
        if self.steady_at is None:
            self.steady_at = recorded.at

    def _on_failures_ended(self, recorded: Recorded) -> None:
        self.failures_ended_at = recorded.at

    def _on_restored(self, recorded: Recorded) -> None:
        self.restored = recorded

    def _on_client_started(self, recorded: Recorded) -> None:
        """Record a client's entry. A client does not disturb the cluster, so it is not added to `actions`."""
        e: events.ClientStarted = recorded.event
        self.began[e.entry] = recorded.at
        self.affected_nodes[e.entry] = e.nodes
        if e.until is not None:
            self.ended[e.entry] = e.until

    def _on_moment(self, recorded: Recorded) -> None:
        self.began[recorded.event.entry] = recorded.at

    def _on_not_fired(self, recorded: Recorded) -> None:
        self.not_fired[recorded.event.entry] = recorded.event.reason

    def _on_entry_started(self, recorded: Recorded) -> None:
        e: events.FaultStarted | events.StepSent = recorded.event
        if e.entry:
            key = recorded.seq if type(e) is events.StepSent else e.entry
            action = self._open[key] = TimelineAction(recorded.at, e, seq=recorded.seq)
            self.actions.append(action)
            self.by_seq[recorded.seq] = action
            self.began.setdefault(e.entry, recorded.at)
            self.affected_nodes[e.entry] = e.targets if type(e) is events.FaultStarted else e.nodes

    def _on_repair(self, recorded: Recorded) -> None:
        e: events.RepairMade = recorded.event
        self.began[e.entry] = self.ended[e.entry] = recorded.at
        self.affected_nodes[e.entry] = e.nodes
        self.repairs[e.entry] = e.faults

    def _on_fault_ended(self, recorded: Recorded) -> None:
        e: events.FaultEnded = recorded.event
        action = self._open.get(e.entry)
        if action is not None and (e.remaining or action is not self.by_seq[action.seq]):
            self._split(action, recorded)
        if not e.remaining:
            self._close(e.entry, recorded.at)
            self._record_end(recorded)

    def _split(self, action: TimelineAction, end: Recorded) -> None:
        """Replace the open part of a fault with one that has ended, and one for any remaining nodes."""
        fault, index = action.event, self.actions.index(action)
        assert isinstance(fault, events.FaultStarted), f"{fault} is not a fault"
        over = fault._replace(nodes=end.event.nodes, duration=end.at - action.at)
        self.actions[index] = self.parts[end.seq] = replace(action, event=over, ended_at=end.at, is_split=False)
        if end.event.remaining:
            self.by_seq[action.seq].is_split = True
            self._open[fault.entry] = replace(action, event=fault._replace(nodes=end.event.remaining), is_split=False)
            self.actions.insert(index + 1, self._open[fault.entry])
        else:
            self.by_seq[action.seq].ended_at = end.at

    def _on_step_answered(self, recorded: Recorded) -> None:
        self._close(recorded.cause, recorded.at, recorded.event.error)
        self._record_end(recorded)

    def _record_end(self, recorded: Recorded) -> None:
        if recorded.event.entry:
            self.ended[recorded.event.entry] = recorded.at

    def _on_host_crashed(self, recorded: Recorded) -> None:
        if not recorded.cause:
            action = self._open[recorded.event.node] = TimelineAction(recorded.at, recorded.event, seq=recorded.seq)
            self.actions.append(action)
            self.by_seq[recorded.seq] = action

    def _on_host_started(self, recorded: Recorded) -> None:
        self._close(recorded.event.node, recorded.at)

    def _close(self, key: str | int, at: Micros, error: str = "") -> None:
        action = self._open.pop(key, None)
        if action is not None:
            action.ended_at, action.error = at, error


#: A longer list of targets is abbreviated.
MAX_LISTED_TARGETS = 12


def format_targets(target: str, limit: int = MAX_LISTED_TARGETS) -> str:
    """Return a command's targets, with a long list abbreviated as in `w1, w2 and 198 more`."""
    names = target.split(", ")
    return target if len(names) <= limit else f"{', '.join(names[:2])} and {len(names) - 2} more"


def format_groups(fault: events.FaultStarted) -> str:
    """Return a text such as `into [m1, w1], [m2, m3]`."""
    return "into " + ", ".join(f"[{format_targets(', '.join(group), 6)}]" for group in fault.groups)


def describe_command(e: events.ComponentCommand) -> str:
    """Return a text such as `Autoscaler: scale web to 6`."""
    return f"{e.component}: {format_step(e)}"


def format_step(e: events.StepSent | events.ComponentCommand) -> str:
    """Return a short description of a command: `scale web to 6`, `drain w1`, `create web: 12 × nginx:1.27`."""
    target = format_targets(e.target)
    if isinstance(e, events.StepSent) and e.verb == "create" and e.variant:
        return f"create {e.variant} {target}"
    if e.verb == "scale":
        return f"scale {target} {e.detail}"
    return f"{e.verb} {target}: {e.detail}" if e.detail else f"{e.verb} {target}"
