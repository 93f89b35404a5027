"""Judges a count of the events that have certain values, such as `{event: BecameLeader, node: m3, count: 0}`."""

import re
from typing import Any

from swarmsim.analysis.history import History
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.api.values import Micros
from swarmsim.text import join_and
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..verdict import PASS, BoundExpectation, Counts, Explanation, format_counts
from .answer import Answer, counts_of, describe_timing
from .counters import EventCount, judge_count
from .due_events import unless_due


class TraceEvents(EventCount):
    def times(self, e: BoundExpectation, history: History) -> list[Micros]:
        return [recorded.at for recorded in _events(e, history) if e.events.matches(recorded.event)]

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        in_period = _in_period(e, history, end)
        counted = [recorded for recorded in in_period if e.events.matches(recorded.event)]
        answer = judge_count(e, [recorded.at for recorded in counted], end)._replace(counted=tuple(counted))
        answer = unless_due(answer, e, history, self.times)
        if answer.state is not PASS:
            return answer
        n, others = len(counted), len(in_period) - len(counted)
        sentence = f"there {'was' if n == 1 else 'were'} {_describe(e, (n, n))}{_including(counted, history)}"
        remark = f"; {others} had other values" if others and not n else ""
        sentence += f" (expected {format_counts(counts_of(e))}{remark})"
        # Every ready cluster has these at 0 s, so they do not show that anything happened.
        are_given = all(_is_first_role(r, history) or (not r.at and type(r.event) is ev.RaftRestarted) for r in counted)
        return answer._replace(
            sentence=sentence, undisturbed=are_given and counts_of(e)[0] > 0 and not e.nothing_happens
        )

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        n, (_, maximum) = len(answer.counted), counts_of(e)
        headline = f"expected {_describe(e, counts_of(e))}, but there {'was' if n == 1 else 'were'} {n}"
        surplus = answer.counted[maximum] if maximum is not None and n > maximum else None
        if surplus is not None and _is_first_role(surplus, history):
            surplus = None  # the headline has it
        return Explanation(headline + _including(list(answer.counted), history), surplus=surplus)


def _events(e: BoundExpectation, history: History) -> list[Recorded]:
    """Return all events that have the expectation's name."""
    kind = e.events.kind
    return [*(_first_roles(kind, history) if e.includes_start else ()), *history.trace.of(kind)]


def _in_period(e: BoundExpectation, history: History, end: Micros) -> list[Recorded]:
    stop = min(end + 1, FOREVER if e.until is None else e.until)
    return [recorded for recorded in _events(e, history) if e.from_ <= recorded.at < stop]


def _first_roles(kind: type, history: History) -> list[Recorded]:
    """Return the events of the Raft roles that a ready cluster has at 0 s. Its election precedes the trace."""
    ready: Any = next(history.trace.of(ev.SwarmReady), None)
    if ready is None or not (leader := ready.event.leader):
        return []
    term = next((r.event.term for r in history.trace.of(ev.RaftRestarted) if r.event.node == leader), 0)
    roles: list[Any] = [ev.BecameLeader(leader, term), ev.LeadershipGained(leader, term)]
    roles += [ev.BecameFollower(name, term, leader) for name in ready.event.managers if name != leader]
    return [ready._replace(event=event) for event in roles if type(event) is kind]


def _is_first_role(recorded: Recorded, history: History) -> bool:
    return type(history.trace[recorded.seq].event) is not type(recorded.event)


def _including(counted: list[Recorded], history: History) -> str:
    nodes = [recorded.event.node for recorded in counted if not recorded.at and _is_first_role(recorded, history)]
    return f", counting the role of {join_and(nodes)} at 0 s" if nodes else ""


def _describe(e: BoundExpectation, counts: Counts) -> str:
    """Return a text such as `at most 3 RestartScheduled events with service web from 10.0 s on`."""
    number = format_counts(counts)
    fields = join_and([_describe_field(e.events, *field) for field in e.events.fields], len(e.events.fields))
    text = f"{number} {e.events.event} event{'' if number.split()[-1] == '1' else 's'}{fields and f' with {fields}'}"
    return text if e.at_end else f"{text} {describe_timing(e)}"


def _describe_field(events: Any, key: str, value: str) -> str:
    with_units = re.sub(r"(?<![\w.])\d+(?=$|[],])", r"\g<0> µs", value) if events.is_time(key) else value
    return f"{key} {value or 'empty'}" if with_units == value else f"a {key} of {with_units}"
