"""Compares two runs: their first meaningful difference, its causes, and their outcomes (docs/sweeps.md#diff).

Any change shifts task IDs, Raft indexes and most times by a few milliseconds, so traces cannot be compared line by
line. Instead, the events that an operator would notice are paired by kind and subject. An event differs if it has no
counterpart in the other run, or if its counterpart has other details or is more than `TOLERANCE` away.
"""

from collections import Counter
from collections.abc import Hashable, Iterator
from itertools import zip_longest
from math import isnan
from typing import Any, NamedTuple

from swarmsim.api.values import Micros
from swarmsim.text import align_table, format_seconds, format_timestamp, wrap
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace, to_json_value
from ..history import History, View
from ..history.metrics import METRICS, UPTIME, Reading
from .chain import chain
from .columns import WIDTH

TOLERANCE: Micros = 1_000_000
#: The maximum number of causes shown for an event. The middle of a longer chain is left out.
MAX_CAUSES = 8

#: For each kind of event that is compared: the fields that identify its subject, and the fields with its details.
COMPARED_FIELDS: dict[type, tuple[tuple[str, ...], tuple[str, ...]]] = {
    ev.FaultStarted: (("entry",), ("kind", "nodes", "tasks", "detail")),
    ev.FaultEnded: (("entry",), ()),
    ev.RepairMade: (("entry",), ("nodes",)),
    ev.MomentReached: (("entry",), ()),
    ev.EntryNotFired: (("entry",), ()),
    ev.StepAnswered: (("entry", "verb", "target"), ("error",)),
    ev.BecameLeader: ((), ("node",)),
    ev.SteppedDown: (("node",), ()),
    ev.NodeChanged: (("node",), ("state", "availability", "role")),
    ev.ServiceChanged: (("service",), ("replicas", "image", "update")),
    ev.TaskPlaced: (("name",), ("node",)),
    ev.TaskNotPlaced: (("name",), ("explanation",)),
    ev.RestartRefused: (("name",), ()),
    ev.ContainerStarted: (("name",), ("node",)),
    ev.ContainerExited: (("name",), ("node", "code")),
}
#: These events are recorded again whenever their object is written, even if nothing noticeable has changed.
_REPEATED = (ev.NodeChanged, ev.ServiceChanged, ev.TaskNotPlaced)

Pair = tuple[Recorded | None, Recorded | None]


class ComparedRun(NamedTuple):
    history: History
    #: The state of each check by name, or None if the trace does not record verdicts.
    verdicts: dict[str, str] | None


def diff_lines(a: ComparedRun, b: ComparedRun) -> Iterator[str]:
    """Yield the lines of the report on two runs whose digests differ."""
    pair = first_meaningful(a.history.trace, b.history.trace)
    if pair is None:
        end = format_seconds(min(a.history.end, b.history.end))
        yield f"Up to {end}, the same things happen in both runs, at most {format_seconds(TOLERANCE)} apart."
        yield from first_exact(a.history, b.history)
    else:
        yield "First meaningful difference:"
        for name, run, recorded in zip("AB", (a, b), pair, strict=True):
            yield from _with_causes(name, run.history, recorded)
    yield ""
    yield from _outcome_lines(a, b)


def first_meaningful(a: Trace, b: Trace) -> Pair | None:
    """Return the earliest noticeable event that differs, and its counterpart, within the time that both runs cover."""
    events_a, events_b = _index_events(a), _index_events(b)
    end = min(a.events[-1].at, b.events[-1].at)
    differences = []
    for key in {**events_a, **events_b}:
        in_a, in_b = events_a.get(key), events_b.get(key)
        at, seq = min((recorded.at, recorded.seq) for recorded in (in_a, in_b) if recorded is not None)
        if in_a is None or in_b is None:
            differs = at + TOLERANCE < end  # near the end, the counterpart may just not have happened yet
        else:
            differs = _details(in_a) != _details(in_b) or abs(in_a.at - in_b.at) > TOLERANCE
        if differs:
            differences.append(((at, seq), (in_a, in_b)))
    return min(differences, key=lambda item: item[0])[1] if differences else None


def _index_events(trace: Trace) -> dict[Hashable, Recorded]:
    """Index noticeable events by kind, subject and occurrence. The initial state of the cluster is left out."""
    index: dict[Hashable, Recorded] = {}
    counts: Counter[Hashable] = Counter()
    for recorded in trace.of(*COMPARED_FIELDS):
        kind = type(recorded.event)
        subject_fields, _ = COMPARED_FIELDS[kind]
        subject: tuple[Any, ...] = kind, *(getattr(recorded.event, field) for field in subject_fields)
        previous = index.get((subject, counts[subject]))
        if kind not in _REPEATED or previous is None or _details(previous) != _details(recorded):
            counts[subject] += 1
            index[subject, counts[subject]] = recorded
    return {key: item for key, item in index.items() if item.at or type(item.event) is ev.FaultStarted}


def _details(recorded: Recorded) -> list[object]:
    _, detail_fields = COMPARED_FIELDS[type(recorded.event)]
    return [getattr(recorded.event, field) for field in detail_fields]


def _with_causes(name: str, history: History, recorded: Recorded | None) -> Iterator[str]:
    if recorded is None:
        yield f"  {name}  this does not happen"
        return
    links = chain(history, recorded.seq)
    for n, link in enumerate(links):
        if n < MAX_CAUSES or n == len(links) - 1:
            start = f"  {' ' if n else name} {format_timestamp(link.at):>9}  {'because ' if n else ''}"
            yield from wrap(link.text, WIDTH, start, " " * 23)
        elif n == MAX_CAUSES:
            yield f"{'':15}({len(links) - MAX_CAUSES - 1} more)"


def first_exact(a: History, b: History) -> Iterator[str]:
    """Yield the lines about the first event that differs in any field that is part of the digest."""
    events = ([r for r in run.trace if type(r.event) not in ev.UNHASHED_EVENTS] for run in (a, b))
    for x, y in zip_longest(*events):
        is_same_kind = x is not None and y is not None and type(x.event) is type(y.event)
        differences = list(_field_differences(x, y)) if is_same_kind else []
        if differences or not is_same_kind:
            yield "First difference in the traces:"
            yield from (*_with_causes("A", a, x), *_with_causes("B", b, y), *differences)
            return


def _field_differences(x: Recorded, y: Recorded) -> Iterator[str]:
    unhashed = ev.UNHASHED_FIELDS.get(type(x.event), ())  # an earlier release's trace may lack them
    for name, in_a, in_b in zip(("at", *x.event._fields), (x.at, *x.event), (y.at, *y.event), strict=True):
        if in_a != in_b and name not in unhashed:
            yield f"  {name}: {to_json_value(in_a)} in A, {to_json_value(in_b)} in B"


def different_outcomes(a: ComparedRun, b: ComparedRun) -> list[tuple[str, str, str]]:
    """Return the name and both values of each measure and verdict that differs."""
    outcome_a, outcome_b = _measure_outcome(a), _measure_outcome(b)
    for metric in (metric for metric in METRICS.values() if metric.extends):
        if all(outcome[metric.title] == outcome[METRICS[metric.extends].title] for outcome in (outcome_a, outcome_b)):
            del outcome_a[metric.title], outcome_b[metric.title]
    rows = [(name, outcome_a.get(name, "-"), outcome_b.get(name, "-")) for name in {**outcome_a, **outcome_b}]
    if a.verdicts is not None and b.verdicts is not None:
        rows += [(name, a.verdicts.get(name, "-"), b.verdicts.get(name, "-")) for name in {**a.verdicts, **b.verdicts}]
    return [(name, in_a, in_b) for name, in_a, in_b in rows if in_a != in_b]


def _outcome_lines(a: ComparedRun, b: ComparedRun) -> Iterator[str]:
    if different := [(f"  {name}", in_a, in_b) for name, in_a, in_b in different_outcomes(a, b)]:
        yield from align_table([("Outcomes that differ:", "A", "B"), *different])
    else:
        yield "The outcomes are the same."
    if a.verdicts is None or b.verdicts is None:
        yield "Verdicts were not compared, because a trace does not record them."


def _measure_outcome(run: ComparedRun) -> dict[str, str]:
    history = run.history
    services = list(history.services.by_name)
    values = {"nodes": str(len(history.nodes.by_name))}
    for name, metric in METRICS.items():
        if name != UPTIME:  # it would differ whenever the runs differ in length
            values[metric.title] = _format_reading(metric.read(history, services), metric.unit)
    for name, service in history.services.by_name.items():
        available = history.replicas.of(name).counts[View.AVAILABLE].now
        values[f"{name} at the end"] = f"{available} of {service.desired.now}"
    return values


def _format_reading(reading: Reading, unit: str) -> str:
    if isnan(reading.value):
        return "not measured"
    text = f"{reading.value:.1f} {unit}" if unit else f"{reading.value:.0f}"
    return f"{text}, not recovered" if reading.open_ended else text
