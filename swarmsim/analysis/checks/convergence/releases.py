"""Finds the *broken releases*: updates that are paused at the end of a run, and whose new containers crash.

`slot_rules` exempts every service whose containers exit by themselves, and *applications* leaves a release alone if its
crashes have paused the update. Without this rule, no check would fail.

An exit with code 0 counts as a crash if the service used to keep running. A service that has no task left, because its
restart policy has given up on all of them, passes as it does if its tasks cannot start.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from swarmsim.analysis.history import History
from swarmsim.analysis.history.services import ServiceHistory
from swarmsim.api.states import UPDATE_PAUSED
from swarmsim.trace.events import ContainerExited
from ..verdict import BoundExpectation
from ..violation import Violation, violation
from .slots import BROKEN_RELEASE
from .watch import ConvergenceWatch

_TEMPLATE = "{service}: the new containers exit with code {code}, and the update stays {state}"


def broken_releases(
    history: History, watch: ConvergenceWatch, expectations: Sequence[BoundExpectation]
) -> Iterator[Violation]:
    """Yield a violation for each broken release whose pause the scenario does not expect."""
    for name, service in history.services.by_name.items():
        spec = service.event
        if spec is None or spec.update not in UPDATE_PAUSED or not spec.ends_alone or service.is_job:
            continue
        has_tasks = any(slot.tasks for slot in watch.services[name].slots.values())
        if not has_tasks or any(_expects_last_pause(e, service) for e in expectations if name in e.names):
            continue
        used_to_keep_running = any(not write.event.ends_alone for write in service.events)
        for recorded in history.trace.of(ContainerExited):
            e: ContainerExited = recorded.event
            is_crash = e.service == name and e.why == "exited" and (e.code or used_to_keep_running)
            if is_crash and history.tasks.by_id[e.task].last.template == spec.template:
                facts = {"service": name, "code": e.code, "state": spec.update.name.lower()}
                yield violation(BROKEN_RELEASE, _TEMPLATE, at=recorded.at, cause=recorded.seq, **facts)
                break


def _expects_last_pause(e: BoundExpectation, service: ServiceHistory) -> bool:
    """Return whether the expectation is about the last pause, and no earlier pause began in its period."""
    if e.property != "update" or e.expected not in ("paused", "rollback_paused"):
        return False
    if e.at_end:
        return True
    if e.batches:
        e = e.batches[-1].expectation
    start = e.from_ if e.after is None else e.after
    deadline = e.until if e.within is None else start + e.within[1]
    changes = zip(service.update.times, service.update.values, strict=True)
    *earlier, last = (at for at, state in changes if state in UPDATE_PAUSED)
    return all(at < start for at in earlier) and (deadline is None or last <= deadline)
