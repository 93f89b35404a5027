"""Makes an upper limit on a count UNKNOWN if a run without `duration` ended while the next such event was due.

The trace shows whether anything may still happen. Only then is the run repeated for longer, which shows whether one of
the counted events is among it.
"""

from collections import Counter
from collections.abc import Callable

from swarmsim.analysis.history import History
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.states import TaskState
from swarmsim.api.values import UNITS, Micros
from swarmsim.text import format_seconds
from swarmsim.trace import events as ev
from ..verdict import PASS, UNKNOWN, BoundExpectation
from .answer import Answer, counts_of

#: Events that came twice in this time may go on. It also suffices for the consequences of an exit.
RECENT: Micros = 2 * UNITS["m"]
#: By then, the tasks of a lost node are orphaned and its gossip keys are outdated.
HOUSEKEEPING: Micros = 37 * UNITS["h"]
#: The longer run has at most this many restarts of a slot. A later exit of a counted service is due without it.
MAX_CYCLES = 100


def unless_due(
    answer: Answer, e: BoundExpectation, history: History, times: Callable[[BoundExpectation, History], list[Micros]]
) -> Answer:
    """Return the answer, or UNKNOWN in place of such a PASS. `times` gives the times of the counted events."""
    if answer.state is not PASS or e.until is not None or counts_of(e)[1] is None or history.with_duration is None:
        return answer
    end, cycles = history.end, _cycles(history) if e.subject in ("service", "event") else []
    exits = history.crash_loops.timed_containers() if cycles else []
    waits = [*cycles, *(container.exits_by - end for container in exits)]
    has_fault = any(type(a.event) is ev.FaultStarted and a.ended_at is None for a in history.entries.actions)
    if (has_fault or end > RECENT) and sum(at > end - RECENT for at in times(e, history)) > 1:
        waits.append(0)
    if has_fault and e.events and _counts_housekeeping(e, history):
        waits.append(HOUSEKEEPING)
    if not waits:
        return answer
    horizon = end + RECENT + min([max(waits), *(MAX_CYCLES * cycle for cycle in cycles)])
    due = [at for at in times(e, history.with_duration(horizon)) if at > end]
    if e.subject == "service" or (e.events and e.events.is_about_tasks):
        due += [c.exits_by for c in exits if c.exits_by > horizon and (not e.names or c.service in e.names)]
    if not due:
        return answer
    seen = f"the run ended at {format_seconds(end)}, and the next one was due at {format_seconds(min(due))}"
    return Answer(UNKNOWN, f"{seen}; set a `duration`, or give this count an `until`")


def _cycles(history: History) -> list[Micros]:
    """Return the time from one task to the next, for each service whose tasks may keep ending."""
    restarts = Counter(recorded.event.name for recorded in history.trace.of(ev.RestartScheduled))
    retried = {service_of(slot) for slot, count in restarts.items() if count > 1}
    specs = (service.event for service in history.services.by_name.values() if service.event)
    return [s.start_time + s.run_time + s.restart_delay for s in specs if s.ends_alone or s.service in retried]


def _counts_housekeeping(e: BoundExpectation, history: History) -> bool:
    """Return whether the count asks for it. A count of all changes of a task is not about the next day."""
    tasks = (recorded.event._replace(was=recorded.event.now) for recorded in history.trace.of(ev.TaskChanged))
    orphans = (task._replace(now=TaskState.ORPHANED) for task in tasks if not e.events.matches(task))
    return e.events.kind is ev.GossipKeysOutdated or any(map(e.events.matches, orphans))
