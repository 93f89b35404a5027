"""Compares two runs: their first meaningful difference, its causes, and their outcomes (docs/sweeps.md#diff).

Any change shifts task IDs, Raft indexes and most times by a few milliseconds, so traces cannot be compared line by
line. Instead, the events that an operator would notice are paired by kind and subject. An event differs if it has no
counterpart in the other run, or if its counterpart has other details or is more than `TOLERANCE` away.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from itertools import zip_longest
from math import isnan
from typing import NamedTuple

from swarmsim.api.values import Micros
from swarmsim.text import align_table, wrap
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded, Trace, to_json_value
from ..checks.verdict import format_seconds
from ..history import History
from ..history.metrics import METRICS, Reading
from .chain import chain
from .columns import WIDTH

TOLERANCE: Micros = 1_000_000
#: The maximum number of causes shown for an event. The middle of a longer chain is left out.
MAX_CAUSES = 8

#: For each kind of event that is compared: the fields that identify its subject, and the fields with its details.
COMPARED_FIELDS: dict[type, tuple[tuple[str, ...], tuple[str, ...]]] = {
    ev.FaultStarted: (("entry",), ("kind", "nodes", "tasks", "detail")),
    ev.FaultEnded: (("entry",), ()),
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
#: These are recorded again whenever their object is written, even if nothing noticeable has changed.
_REPEATED = (ev.NodeChanged, ev.ServiceChanged, ev.TaskNotPlaced)

Pair = tuple[Recorded | None, Recorded | None]


class ComparedRun(NamedTuple):
    """One of the two runs."""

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
        pair = events_a.get(key), events_b.get(key)
        first = min((recorded.at, recorded.seq) for recorded in pair if recorded is not None)
        if pair[0] is None or pair[1] is None:
            differs = first[0] + TOLERANCE < end
        else:
            differs = _details(pair[0]) != _details(pair[1]) or abs(pair[0].at - pair[1].at) > TOLERANCE
        differences += [(first, pair)] if differs else []
    return min(differences, key=lambda item: item[0])[1] if differences else None


def _index_events(trace: Trace) -> dict[Hashable, Recorded]:
    """Index noticeable events by kind, subject and occurrence. The initial state of the cluster is left out."""
    index: dict[Hashable, Recorded] = {}
    counts: Counter[Hashable] = Counter()
    for recorded in trace.of(*COMPARED_FIELDS):
        kind = type(recorded.event)
        subject = kind, *(getattr(recorded.event, field) for field in COMPARED_FIELDS[kind][0])
        previous = index.get((subject, counts[subject]))
        if kind not in _REPEATED or previous is None or _details(previous) != _details(recorded):
            counts[subject] += 1
            index[subject, counts[subject]] = recorded
    return {key: item for key, item in index.items() if item.at or type(item.event) is ev.FaultStarted}


def _details(recorded: Recorded) -> list[object]:
    return [getattr(recorded.event, field) for field in COMPARED_FIELDS[type(recorded.event)][1]]


def _with_causes(name: str, history: History, recorded: Recorded | None) -> Iterator[str]:
    if recorded is None:
        yield f"  {name}  this does not happen"
        return
    links = chain(history, recorded.seq)
    for n, link in enumerate(links):
        if n < MAX_CAUSES or n == len(links) - 1:
            start = f"  {' ' if n else name} {link.at / 1e6:9.3f}  {'because ' if n else ''}"
            yield from wrap(link.text, WIDTH, start, " " * 23)
        elif n == MAX_CAUSES:
            yield f"{'':15}({len(links) - MAX_CAUSES - 1} more)"


def first_exact(a: History, b: History) -> Iterator[str]:
    """Yield the lines about the first event that differs in any field. Like the digest, this ignores gossip."""
    events = ([recorded for recorded in run.trace if type(recorded.event) not in ev.GOSSIP_EVENTS] for run in (a, b))
    for x, y in zip_longest(*events):
        if x is None or y is None or (x.at, type(x.event), x.event) != (y.at, type(y.event), y.event):
            yield "First difference in the traces:"
            yield from (*_with_causes("A", a, x), *_with_causes("B", b, y))
            if x is not None and y is not None and type(x.event) is type(y.event):
                fields = zip(("at", *x.event._fields), (x.at, *x.event), (y.at, *y.event), strict=True)
                yield from (
                    f"  {name}: {to_json_value(p)} in A, {to_json_value(q)} in B" for name, p, q in fields if p != q
                )
            return


def _outcome_lines(a: ComparedRun, b: ComparedRun) -> Iterator[str]:
    outcome_a, outcome_b = _measure_outcome(a), _measure_outcome(b)
    rows = [(name, outcome_a.get(name, "-"), outcome_b.get(name, "-")) for name in {**outcome_a, **outcome_b}]
    if a.verdicts is not None and b.verdicts is not None:
        rows += [(name, a.verdicts.get(name, "-"), b.verdicts.get(name, "-")) for name in {**a.verdicts, **b.verdicts}]
    different = [row for row in rows if row[1] != row[2]]
    yield from (
        _table([("Outcomes that differ:", "A", "B"), *different]) if different else ["The outcomes are the same."]
    )
    if a.verdicts is None or b.verdicts is None:
        yield "Verdicts were not compared, because a trace does not record them."


def _measure_outcome(run: ComparedRun) -> dict[str, str]:
    history = run.history
    services = list(history.services.by_name)
    values = {"nodes": str(len(history.nodes.by_name))}
    values |= {
        metric.title: _format_reading(metric.read(history, services), metric.unit) for metric in METRICS.values()
    }
    for name, service in history.services.by_name.items():
        values[f"{name} at the end"] = f"{service.serving.now} of {service.desired.now}"
    return values


def _format_reading(reading: Reading, unit: str) -> str:
    if isnan(reading.value):
        return "not measured"
    text = f"{reading.value:.1f} {unit}" if unit else f"{reading.value:.0f}"
    return f"{text}, not recovered" if reading.open_ended else text


def _table(rows: Sequence[tuple[str, str, str]]) -> list[str]:
    return align_table([rows[0], *((f"  {name}", *values) for name, *values in rows[1:])])
