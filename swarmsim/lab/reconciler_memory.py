"""Finds out whether a reconciler has failed because a new leader lacked what the old one remembered.

One new instance gets the calls of all leaders in order. If it decides otherwise than a later leader did, its variables
are the cause. A cache that changes no decision is therefore not blamed.
"""

import re
from annotationlib import Format, get_annotations
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from .calls import HandlerCall
from .reconciler import ServiceReconciler
from .reconciler_rules import ReconcileCall, violation
from .submission import Submission
from .variables import VariableFormatter, join

#: How many variables are shown, and how many are tested for whether they matter.
MAX_VARIABLES, MAX_TRIED = 3, 10
#: How many variables are listed if none is known to be the cause.
MAX_LISTED = 10
_DATA_TYPES = (int, float, str, list, tuple, set, frozenset, dict, type(None))


@dataclass
class PastCall:
    view: ReconcileCall
    is_first: bool  # of its leader
    decision: tuple[int, int, bool] | None = None  # see `decision_of`; None if it raised an exception
    is_committed: bool = False


def decision_of(view: ReconcileCall, created: list[int], stopped: list[str]) -> tuple[int, int, bool]:
    """Return the numbers of writes and whether they are safe. Which tasks they concern may be left to chance."""
    return len(created), len(stopped), violation(view, created, stopped) is None


def perform(
    submission: Submission, reconciler: Any, call: HandlerCall, view: ReconcileCall
) -> tuple[list[int], list[str]]:
    """Call the student's code, and return the slots of the tasks to create and the IDs of those to stop."""
    created: list[int] = []
    stopped: list[str] = []
    reconciler._created, reconciler._stopped, reconciler._handler_call = created, stopped, call
    submission.perform(call, reconciler)
    return created, [task.id for task in view.tasks if task.id in stopped and not task.stopped]


def describe_lost_memory(submission: Submission, calls: list[PastCall]) -> list[str]:
    """Return the lines that name the lost variables and the state, or no lines if memory was not the cause."""
    if submission.debugs or sum(call.is_first for call in calls) < 2:
        return []
    lost, view = _replay(submission, calls)
    if view is None:
        return []
    needed = [text for text in lost[:MAX_TRIED] if _replay(submission, calls, forgotten=text)[1] is not view]
    return _lines(needed or lost, view)


def _replay(
    submission: Submission, calls: list[PastCall], forgotten: str = ""
) -> tuple[list[str], ReconcileCall | None]:
    """Return what a leader lacked, and the first call that is decided otherwise with all of that but `forgotten`."""
    with suppress(Exception, SystemExit):  # her code may fail with its memory too
        reconciler = submission.create("Reconciler", ServiceReconciler)
        initial, lost = _variables(reconciler), []
        for past in calls:
            if past.is_first:
                lost = [text for text in _variables(reconciler) if text not in initial]
                _reset(forgotten, reconciler, submission.create("Reconciler", ServiceReconciler))
            if not past.is_committed and past is not calls[-1]:
                continue
            call = HandlerCall("", 0, "reconcile", past.view.arguments())
            decision = decision_of(past.view, *perform(submission, reconciler, call, past.view))
            if lost and decision != past.decision:
                return lost, past.view
    return [], None


def _reset(assignment: str, reconciler: Any, new: Any) -> None:
    """Give the variable of one of the texts of `_variables` the value that it has in a new instance."""
    if not assignment.startswith("self."):
        reconciler, new = reconciler._submission_module, new._submission_module
    name = re.split(r"\W", assignment.removeprefix("self."))[0]
    vars(reconciler).pop(name, None)
    if hasattr(new, name):
        vars(reconciler)[name] = getattr(new, name)


def _variables(reconciler: Any) -> list[str]:
    """Return an assignment for each attribute and global variable."""
    formatter, module = VariableFormatter(), vars(reconciler._submission_module)
    attributes = formatter.attributes(reconciler, get_annotations(ServiceReconciler, format=Format.FORWARDREF))
    values = {f"self.{name}": pieces for name, pieces in attributes.items()}
    data = {name: value for name, value in module.items() if isinstance(value, _DATA_TYPES) and name[:2] != "__"}
    return [f"{name} = {join(pieces, 160)}" for name, pieces in (values | formatter.variables(data)).items()]


def _lines(lost: list[str], view: ReconcileCall) -> list[str]:
    return [
        "The cause: the new leader has a new Reconciler, which lacks what the old one remembered:",
        *(f"  {text}" for text in lost[:MAX_VARIABLES]),
        "Decide from the state instead, which every call gets:",
        *_state_lines(view),
    ]


def _state_lines(view: ReconcileCall) -> list[str]:
    tasks = view.describe((task for task in view.tasks if not task.stopped), with_nodes=True) or "no task"
    return [f"  desired: {view.service.replicas} × {view.service.image}", f"  actual:  {tasks}"]


def describe_call(view: ReconcileCall, reconciler: Any) -> list[str]:
    """Return the lines that show the state which a call got, and the variables that the reconciler has after it."""
    lines = ["the state before the faulty call:", *_state_lines(view)]
    if variables := _variables(reconciler):
        lines += ["your variables after that call:", *(f"  {text}" for text in variables[:MAX_LISTED])]
    return lines
