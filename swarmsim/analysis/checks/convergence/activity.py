"""Decides whether a component's command starts the time limit for convergence again, as an operator's command does.

It does, unless the component never stops. A *series* is a run of commands without a long pause between them, and
without a fault, an operator's command or a change of load. A series must end within `MAX_ACTIVE_TIME`. Scaling down may
go on for longer, because that must end by itself.

All limits of `never-rests` for a component's changes are defined here, but they belong to two rules. `Convergence`
limits the length of a series in every run, or its own time limit could start again forever. `ChurnMonitor` finds a
repeated change much sooner, but must compare the stored specs, so it runs only with the invariants.

A service that a component has scaled to zero must not stay there under load.
"""

from collections import Counter
from collections.abc import Iterator

from swarmsim.api.values import Micros
from swarmsim.trace.events import ClientStarted, ComponentCommand, ServiceChanged
from swarmsim.trace.load import current_load
from swarmsim.trace.recorder import Recorded, Trace
from ..violation import Violation, violation
from .limits import MAX_COMPONENT_WAIT

STOPPED_UNDER_LOAD = "stopped-under-load"

#: An orchestrator may move tasks and run commands for this long after the last disturbance.
MAX_ACTIVE_TIME: Micros = 900_000_000
#: The most commands for one service or node in a series. A component that answers its own writes reaches this early.
MAX_COMMANDS = 1_000
#: How often a component may make the same change without a cause, and how often it may update a service's tasks.
MAX_REPEATS, MAX_UPDATES = 2, 5


class ComponentActivity:
    """The current series of commands. `is_endless` is true once it has exceeded a limit."""

    def __init__(self) -> None:
        self.since: Micros = 0  # the time of the first command of the series
        self.counts: Counter[str] = Counter()  # the commands of the series by target; empty if there is no series
        self.is_endless = False
        self._last_command: Micros = 0
        self._load_changes: list[Micros] = []

    def on_client_started(self, recorded: Recorded) -> None:
        client: ClientStarted = recorded.event
        self._load_changes += [recorded.at] if client.until is None else [recorded.at, client.until]

    def end_series(self) -> None:
        self.counts.clear()
        self.is_endless = False

    def on_command(self, recorded: Recorded, long_pause: Micros) -> None:
        command: ComponentCommand = recorded.event
        has_load_changed = any(self._last_command < at <= recorded.at for at in self._load_changes)
        if has_load_changed or recorded.at - self._last_command > long_pause:
            self.end_series()
        if not self.counts:
            self.since = recorded.at
        self._last_command = recorded.at
        self.counts[command.target] += 1
        is_over_limit = recorded.at - self.since > MAX_ACTIVE_TIME or self.counts[command.target] > MAX_COMMANDS
        if is_over_limit and command.added_replicas >= 0:
            self.is_endless = True


def services_left_at_zero(trace: Trace, end: Micros) -> Iterator[Violation]:
    """Yield the services that a component scaled to zero, and that have since had requests for six minutes."""
    commands = {(r.event.index, r.event.target) for r in trace.of(ComponentCommand) if r.event.added_replicas < 0}
    if not commands:
        return
    emptied: dict[str, Recorded] = {}
    for recorded in trace.of(ServiceChanged):
        e: ServiceChanged = recorded.event
        if e.replicas or e.action == "REMOVE":
            emptied.pop(e.service, None)
        elif (e.index, e.service) in commands:
            emptied[e.service] = recorded
    since = end - MAX_COMPONENT_WAIT
    for service, write in emptied.items():
        if write.at <= since and current_load(trace, service, end, started_by=since):
            template = "{service} was scaled to zero, and stays there although it gets requests"
            yield violation(STOPPED_UNDER_LOAD, template, service=service, at=write.at, cause=write.seq)
