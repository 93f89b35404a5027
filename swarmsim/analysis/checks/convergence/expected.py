"""Decides whether a file expects the state in which its swarm fails to converge."""

from collections.abc import Sequence

from swarmsim.trace.events import FaultStarted
from ...history import History
from ...history.endings import work_at_end
from ..consent import LastState, accepted_state, lasts_to_the_end
from ..verdict import BoundExpectation
from ..violation import Violation
from . import slots


def expects_ending(met: Sequence[BoundExpectation], problems: Sequence[Violation], history: History) -> bool:
    """Return whether expectations that were met describe all that keeps the swarm from converging.

    Only a count that rules out all replicas expects a shortfall. One such as `running: 1..` merely allows it.
    """
    faults = (action for action in history.entries.actions if isinstance(action.event, FaultStarted))
    times = (*(action.at for action in history.entries.actions), *(fault.ended_at or 0 for fault in faults))
    last_entry, expected = max(times, default=0), set()
    for e in (e for e in met if lasts_to_the_end(e) and (e.after is None or e.parts()[-1].after == last_entry)):
        state = accepted_state(e, history)
        is_exact = state is LastState.SHORT and e.expected[1] is not None
        if (e.subject, e.names) == ("leader", ("none",)):
            # Without a leader, lost containers are not replaced. The check *harm* judges those.
            expected |= {(slots.NO_LEADER, ""), *((slots.NO_CONTAINER, name) for name in history.services.by_name)}
        elif state is LastState.PENDING or (is_exact and e.expected[1] < work_at_end(history, e.names[0]).needed):
            expected.add((slots.NOT_RUNNING, e.names[0]))
    return bool(problems) and all((problem.kind, problem.service) in expected for problem in problems)
