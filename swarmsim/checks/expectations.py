"""Does what was expected hold? Evaluates `Expectation`s over a `History` (docs/scenarios.md#expectations).

Three ways of saying when, each a function below:

    within, after   it becomes true at most T after the moment **and stays so** until a related entry or the end
    from, until     true at every instant of [from, until); a counter counts there
    neither         true at the end of the run; a counter counts the whole run

UNKNOWN: a moment never came, or the run ended before the matter was decided.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from ..api.states import NodeState, TaskState, UpdateState
from ..api.values import Micros
from ..history import History, StepFunction
from ..history.nodes import Node
from ..history.services import Service
from ..history.traffic import SERVED
from . import related
from .verdict import FAIL, PASS, UNKNOWN, Expectation, State, Verdict, counts_said, in_counts, seconds
from .violation import Violation, violation

Answer = tuple[State, str]


class Quantity(NamedTuple):
    """Something that an expectation is about: its value over time, when that is right, and how to say it."""

    steps: StepFunction[Any]
    right: Callable[[Any], bool]
    said: Callable[[Any], str]
    relation: related.Relation
    whose: str = ""


def evaluate(expectation: Expectation, history: History, end: Micros) -> Verdict:
    """The verdict on one expectation about services, nodes or leaders, of a run that ended at `end`."""
    e = expectation
    state, seen = (UNKNOWN, e.missing) if e.missing else _judge(e, history, end)
    if state is not FAIL:
        return Verdict(e.text, state, seen, e.line, undisturbed=state is PASS and _is_undisturbed(e, history, end))
    at = _failed_at(e, history, end)
    return Verdict(e.text, state, seen, e.line, at=at, violations=(_violation(e, seen, at, history),))


def _is_undisturbed(e: Expectation, history: History, end: Micros) -> bool:
    """Did a `within` pass without its condition ever being false between `after` and the deadline?"""
    if e.within is None or e.after is None or e.nothing_happens:
        return False
    stop = min(e.after + e.within[1], end) + 1
    return all(q.right(value) for q in _quantities(e, history) for _, _, value in q.steps.spans(e.after - 1, stop))


def _violation(e: Expectation, seen: str, at: Micros, history: History) -> Violation:
    """Its variant tells an expectation that was met at the wrong time from one that is still not met at the end."""
    is_counter = e.subject == "leader_changes" or e.property in ("started", "lost")
    variant = "count" if is_counter else "met-at-end" if holds_now(e, history) else "not-met"
    about = {e.subject: e.names[0]} if e.subject in ("service", "node") and len(e.names) == 1 else {}
    return violation("expectation", "{wanted}: {seen}", wanted=e.text, seen=seen, at=at, variant=variant, **about)


def _failed_at(e: Expectation, history: History, end: Micros) -> Micros:
    """When it was clear that it does not hold: the limit of `within`, or the first moment at which it was not so."""
    if e.within is not None and e.after is not None:
        return min(end, e.after + e.within[1])
    if e.at_end or e.subject == "leader_changes" or e.property == "started":
        return end
    stop = end + 1 if e.until is None else min(e.until, end + 1)
    return min(
        (
            since
            for q in _quantities(e, history)
            for since, _, value in q.steps.spans(e.from_, stop)
            if not q.right(value)
        ),
        default=end,
    )


def _judge(e: Expectation, history: History, end: Micros) -> Answer:
    if e.subject == "leader_changes":
        return _count(e, history.nodes.elected, end, "no other manager became leader", history)
    if e.property == "started":
        return _count(e, _service(e, history).started, end, "", history)
    if e.property == "lost":
        return _lost(e, history)
    quantities = _quantities(e, history)
    answers = [_when(e, q, history, end) for q in quantities]
    if len(answers) == 1:
        return answers[0]
    return _together(quantities, answers)


def _lost(e: Expectation, history: History) -> Answer:
    """Requests to the service that were not served, of all clients together."""
    clients = [client for client in history.clients if client.event.service == e.names[0]]
    sent = sum(client.sent for client in clients)
    if not sent:
        return UNKNOWN, "no requests were sent"
    lost = sent - sum(client.counts[SERVED] for client in clients)
    first = min((client.lost[0].since for client in clients if client.lost), default=0)
    counts: Any = e.wanted
    seen = f"{lost} of {sent}" + (f", the first at {seconds(first)}" if lost else "")
    return (PASS if in_counts(lost, counts) else FAIL), seen


def _together(quantities: Sequence[Quantity], answers: Sequence[Answer]) -> Answer:
    """Each of several nodes: the worst counts, and is named."""
    for state in (FAIL, UNKNOWN):
        bad = [(q.whose, seen) for q, (s, seen) in zip(quantities, answers, strict=True) if s is state]
        if bad:
            others = f" (and {len(bad) - 1} more)" if len(bad) > 1 else ""
            return state, f"{bad[0][0]}: {bad[0][1]}{others}"
    return PASS, f"each of {len(answers)}; {quantities[-1].whose}: {answers[-1][1]}"


# ---- what -------------------------------------------------------------------------------------------------
def _quantities(e: Expectation, history: History) -> list[Quantity]:
    if e.subject == "leader":
        return [_leader(e, history)]
    if e.subject == "node" and e.property == "state":
        state = NodeState[str(e.wanted).upper()]
        said = lambda s: s.name if s is not None else "not in the swarm"  # noqa: E731
        return [
            Quantity(node.state, lambda s: s is state, said, partial(related.to_node_state, node.name), node.name)
            for node in _nodes(e, history)
        ]
    counts: Any = e.wanted
    right = lambda n: in_counts(n, counts)  # noqa: E731
    if e.subject == "node":
        return [
            Quantity(node.running, right, str, partial(related.to_node_containers, node.name), node.name)
            for node in _nodes(e, history)
        ]
    service = _service(e, history)
    relation = partial(related.to_service, service.name)
    if e.property == "update":
        wanted = None if e.wanted == "none" else UpdateState[str(e.wanted).upper()]
        told = lambda s: s.name.lower() if s is not None else "no update"  # noqa: E731
        return [Quantity(service.update, lambda s: s is wanted, told, relation)]
    return [Quantity(_counted(e, service), right, str, relation)]


def _counted(e: Expectation, service: Service) -> StepFunction[int]:
    if e.property == "tasks":
        return service.tasks_in.get(TaskState[e.state.upper()], StepFunction(0))
    if e.property == "completed":
        return service.completed
    if e.property == "pending":
        return service.pending(e.error)
    return service.serving if e.property == "serving" else service.running


def _nodes(e: Expectation, history: History) -> list[Node]:
    """Those that the trace does not know have nothing, and are nothing."""
    return [history.nodes.by_name.get(name) or Node(name) for name in e.names]


def _service(e: Expectation, history: History) -> Service:
    return history.services.by_name.get(e.names[0]) or Service(e.names[0])


def _leader(e: Expectation, history: History) -> Quantity:
    said = lambda name: f"{name} leads" if name else "no leader"  # noqa: E731
    if e.names == ("any",):
        return Quantity(history.nodes.leader, lambda name: name != "", said, related.to_leader)
    if e.names == ("none",):
        return Quantity(history.nodes.leader, lambda name: name == "", said, related.to_leader)
    return Quantity(history.nodes.leader, lambda name: name in e.names, said, related.to_leader)


def holds_now(e: Expectation, history: History) -> bool:
    """Is what it asks true after the last event that the history heard? For a trigger's condition."""
    return not e.missing and all(q.right(q.steps.now) for q in _quantities(e, history))


# ---- when -------------------------------------------------------------------------------------------------
def _when(e: Expectation, q: Quantity, history: History, end: Micros) -> Answer:
    if e.within is not None:
        assert e.after is not None, f"`{e.text}`: within without after"
        return _within(e.within, e.after, q, history, end)
    if e.at_end:
        value = q.steps.at(end)
        return (PASS if q.right(value) else FAIL), f"{q.said(value)} at the end, {seconds(end)}"
    return _always(e.from_, e.until, q, end)


class Stretch(NamedTuple):
    """A time in which the value was right, or not; `until` None: to the end of the run."""

    since: Micros
    until: Micros | None
    right: bool
    value: Any


def _stretches(q: Quantity, start: Micros, end: Micros) -> list[Stretch]:
    """Right and wrong by turns from `start` to the end of the run, the last microsecond included."""
    out: list[Stretch] = []
    for since, until, value in q.steps.spans(start, end + 1):
        right = q.right(value)
        if out and out[-1].right == right:
            since, value = out[-1].since, value if not right else out[-1].value
            out.pop()
        out.append(Stretch(since, None if until > end else until, right, value))
    return out


def _within(within: tuple[Micros, Micros], after: Micros, q: Quantity, history: History, end: Micros) -> Answer:
    low, high = within
    if after > end:
        return UNKNOWN, f"the run ended at {seconds(end)}, before the `after` time"
    deadline = after + high
    stretches = _stretches(q, after, end)
    held_before = _held_before(q, after)
    for stretch in stretches:
        if stretch.since > deadline or (stretch.until is None and end < deadline):
            break
        if not stretch.right or (held_before and stretch.until is not None and stretch.until <= deadline):
            continue
        until = _until(stretch, q, history)
        if until is None:
            continue
        took = stretch.since - after
        if took < low:
            text = "already true at the `after` time" if not took else f"already after {seconds(took)}"
            return FAIL, f"{text}, sooner than {seconds(low)}"
        return PASS, f"held throughout, {until}" if held_before and not took else f"after {seconds(took)}, {until}"
    if end < deadline:
        return UNKNOWN, f"the run ended {seconds(end - after)} into the `within` period: {q.said(q.steps.at(end))}"
    return FAIL, _too_late(stretches, after, deadline, q, history, end)


def _held_before(q: Quantity, after: Micros) -> bool:
    """What a fault brings about in its own microsecond is not left over from before it."""
    return q.right(q.steps.at(after - 1)) and q.right(q.steps.at(after))


def _until(stretch: Stretch, q: Quantity, history: History) -> str | None:
    """How the stretch ended, if that was with the run or after a related entry; None if it ended by itself."""
    if stretch.until is None:
        return "to the end"
    disturbance = related.last_related(history, q.relation, stretch.since, stretch.until)
    if disturbance is None:
        return None
    if stretch.until - disturbance.at <= 1_000_000:
        return f"until {disturbance}"
    return f"until {seconds(stretch.until)}, after {disturbance}"


def _too_late(
    stretches: Sequence[Stretch], after: Micros, deadline: Micros, q: Quantity, history: History, end: Micros
) -> str:
    """`7 from 85.3 s to the end`; `only after 31.2 s`; `only temporarily, from 2.0 s to 3.1 s, then 0`."""
    late = next((s for s in stretches if s.right and s.since > deadline), None)
    passing = next((s for s in reversed(stretches) if s.right and s.since <= deadline), None)
    if passing is not None and passing.until is not None:
        if _held_before(q, after) and passing.until <= deadline:
            text = f"{q.said(q.steps.at(deadline))} at the deadline, {seconds(deadline)}; "
            text += f"it held until {seconds(passing.until)}"
            if cause := related.last_related(history, q.relation, max(after, passing.since), passing.until):
                text += f", after {cause}"
            return f"{text}, and again from {seconds(late.since)}" if late is not None else text
        then = q.said(q.steps.at(passing.until))
        text = f"only temporarily, from {seconds(passing.since)} to {seconds(passing.until)}, then {then}"
        return f"{text}; again after {seconds(late.since - after)}" if late is not None else text
    if late is not None:
        return f"only after {seconds(late.since - after)}"
    since, _, value = list(q.steps.spans(after, end + 1))[-1]
    return f"{q.said(value)} from {seconds(since)} to the end"


def _always(start: Micros, until: Micros | None, q: Quantity, end: Micros) -> Answer:
    if start > end:
        return UNKNOWN, f"the run ended at {seconds(end)}, before {seconds(start)}"
    stop = end + 1 if until is None else until
    if stop <= start:
        return UNKNOWN, f"the period from {seconds(start)} to {seconds(stop)} is empty"
    values: dict[str, None] = {}
    for since, to, value in q.steps.spans(start, min(stop, end + 1)):
        values[q.said(value)] = None
        if not q.right(value):
            length = "to the end" if to > end else f"to {seconds(to)}"
            return FAIL, f"{q.said(value)} from {seconds(since)} {length}"
    if stop > end + 1:
        return UNKNOWN, f"the run ended at {seconds(end)}, before {seconds(stop)}; it held until then"
    return PASS, _values_said(list(values)) + " throughout"


def _values_said(values: list[str]) -> str:
    if len(values) == 1:
        return values[0]
    if all(v.isdigit() for v in values):
        numbers = sorted(map(int, values))
        return f"{numbers[0]} to {numbers[-1]}"
    return ", ".join(values[:3])


def count_between(times: list[Micros], start: Micros, end: Micros) -> int:
    """How many of the ascending times lie in [start, end)."""
    return bisect_left(times, end) - bisect_left(times, start)


def _count(e: Expectation, times: list[Micros], end: Micros, none: str, history: History) -> Answer:
    counts: Any = e.wanted
    start = 0 if e.at_end else e.from_
    stop = end + 1 if e.until is None or e.at_end else e.until
    if start > end:
        return UNKNOWN, f"the run ended at {seconds(end)}, before {seconds(start)}"
    if stop <= start:
        return UNKNOWN, f"the period from {seconds(start)} to {seconds(stop)} is empty"
    n = count_between(times, start, min(stop, end + 1))
    seen = f"{n}, not {counts_said(counts)}"
    _, most = counts
    if most is not None and n > most:
        over = times[count_between(times, 0, start) + most]
        return FAIL, f"{seen}; the limit was exceeded at {seconds(over)}"
    if stop > end + 1:
        return UNKNOWN, f"{n} when the run ended at {seconds(end)}, before {seconds(stop)}"
    if not in_counts(n, counts):
        return FAIL, seen
    if n == 0 and e.subject == "leader_changes":
        leaders = [value for _, _, value in history.nodes.leader.spans(start, stop)]
        return PASS, f"{leaders[0]} led throughout" if len(leaders) == 1 and leaders[0] else none
    return (
        PASS,
        f"{n} in all" if start == 0 and stop > end else f"{n} between {seconds(start)} and {seconds(min(stop, end))}",
    )
