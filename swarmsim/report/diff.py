"""Two runs compared: their first meaningful difference, its causes, and their outcomes (docs/sweeps.md#diff).

Any change moves task ids, Raft indexes and most times by a few milliseconds, so traces cannot be compared line by line.
Instead, the events that an operator would notice are paired by what happened to whom. An event differs if it has no
counterpart in the other run, or if its counterpart is more than `TOLERANCE` away.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from itertools import zip_longest
from math import isnan
from typing import NamedTuple

from ..api.values import Micros
from ..checks.verdict import seconds
from ..history import History
from ..history.metrics import METRICS, Reading
from ..trace import events as ev
from ..trace.recorder import Recorded, Trace, plain
from .chain import chain
from .columns import WIDTH, aligned, wrap

TOLERANCE: Micros = 1_000_000
#: So many causes of an event are shown; the middle of a longer chain is left out.
CAUSES = 8

#: For each kind of event: the fields that say whom it concerns, and those that say what happened.
NOTICED: dict[type, tuple[tuple[str, ...], tuple[str, ...]]] = {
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


class Side(NamedTuple):
    """One of the two runs. `verdicts`: the state of each check by its name; None if a trace does not have them."""

    history: History
    verdicts: dict[str, str] | None


def compared(a: Side, b: Side) -> Iterator[str]:
    """The lines of the report on two runs whose digests differ."""
    pair = first_meaningful(a.history.trace, b.history.trace)
    if pair is None:
        end = seconds(min(a.history.end, b.history.end))
        yield f"Up to {end}, the same things happen in both runs, at most {seconds(TOLERANCE)} apart."
        yield from first_exact(a.history, b.history)
    else:
        yield "First meaningful difference:"
        for name, side, recorded in zip("AB", (a, b), pair, strict=True):
            yield from _with_causes(name, side.history, recorded)
    yield ""
    yield from _outcomes(a, b)


def first_meaningful(a: Trace, b: Trace) -> Pair | None:
    """The earliest noticeable event that differs, and its counterpart. Only the time that both runs cover counts."""
    ours, theirs = _noticed(a), _noticed(b)
    end = min(a.events[-1].at, b.events[-1].at)
    found = []
    for key in {**ours, **theirs}:
        pair = ours.get(key), theirs.get(key)
        first = min((one.at, one.seq) for one in pair if one is not None)
        if pair[0] is None or pair[1] is None:
            differs = first[0] + TOLERANCE < end
        else:
            differs = _what(pair[0]) != _what(pair[1]) or abs(pair[0].at - pair[1].at) > TOLERANCE
        found += [(first, pair)] if differs else []
    return min(found, key=lambda one: one[0])[1] if found else None


def _noticed(trace: Trace) -> dict[Hashable, Recorded]:
    """By kind, subject and how often that has occurred. The state in which the cluster is handed over is left out."""
    found: dict[Hashable, Recorded] = {}
    counts: Counter[Hashable] = Counter()
    for recorded in trace.of(*NOTICED):
        kind = type(recorded.event)
        subject = kind, *(getattr(recorded.event, field) for field in NOTICED[kind][0])
        before = found.get((subject, counts[subject]))
        if kind not in _REPEATED or before is None or _what(before) != _what(recorded):
            counts[subject] += 1
            found[subject, counts[subject]] = recorded
    return {key: one for key, one in found.items() if one.at or type(one.event) is ev.FaultStarted}


def _what(recorded: Recorded) -> list[object]:
    return [getattr(recorded.event, field) for field in NOTICED[type(recorded.event)][1]]


def _with_causes(name: str, history: History, recorded: Recorded | None) -> Iterator[str]:
    if recorded is None:
        yield f"  {name}  this does not happen"
        return
    links = chain(history, recorded.seq)
    for n, one in enumerate(links):
        if n < CAUSES or n == len(links) - 1:
            start = f"  {' ' if n else name} {one.at / 1e6:9.3f}  {'because ' if n else ''}"
            yield from wrap(one.text, WIDTH, start, " " * 23)
        elif n == CAUSES:
            yield f"{'':15}({len(links) - CAUSES - 1} more)"


def first_exact(a: History, b: History) -> Iterator[str]:
    """The first event that differs in any field. Like the digest, this ignores gossip."""
    events = ([one for one in run.trace if type(one.event) not in ev.BY_GOSSIP] for run in (a, b))
    for x, y in zip_longest(*events):
        if x is None or y is None or (x.at, type(x.event), x.event) != (y.at, type(y.event), y.event):
            yield "First difference in the traces:"
            yield from (*_with_causes("A", a, x), *_with_causes("B", b, y))
            if x is not None and y is not None and type(x.event) is type(y.event):
                fields = zip(("at", *x.event._fields), (x.at, *x.event), (y.at, *y.event), strict=True)
                yield from (f"  {name}: {plain(p)} in A, {plain(q)} in B" for name, p, q in fields if p != q)
            return


def _outcomes(a: Side, b: Side) -> Iterator[str]:
    ours, theirs = _outcome(a), _outcome(b)
    rows = [(name, ours.get(name, "-"), theirs.get(name, "-")) for name in {**ours, **theirs}]
    if a.verdicts is not None and b.verdicts is not None:
        rows += [(name, a.verdicts.get(name, "-"), b.verdicts.get(name, "-")) for name in {**a.verdicts, **b.verdicts}]
    different = [row for row in rows if row[1] != row[2]]
    yield from (
        _table([("Outcomes that differ:", "A", "B"), *different]) if different else ["The outcomes are the same."]
    )
    if a.verdicts is None or b.verdicts is None:
        yield "Verdicts were not compared, because a trace does not record them."


def _outcome(side: Side) -> dict[str, str]:
    history = side.history
    services = list(history.services.by_name)
    found = {"nodes": str(len(history.nodes.by_name))}
    found |= {metric.title: _reading(metric.read(history, services), metric.unit) for metric in METRICS.values()}
    for name, service in history.services.by_name.items():
        found[f"{name} at the end"] = f"{service.serving.now} of {service.wanted.now}"
    return found


def _reading(reading: Reading, unit: str) -> str:
    if isnan(reading.value):
        return "not measured"
    return (f"{reading.value:.1f} {unit}" if unit else f"{reading.value:.0f}") + ", not recovered" * reading.open_ended


def _table(rows: Sequence[tuple[str, str, str]]) -> list[str]:
    return aligned([rows[0], *((f"  {name}", *values) for name, *values in rows[1:])])


__all__ = ["Side", "compared", "first_exact", "first_meaningful"]
