"""Defines the format of a trace file (docs/viewer.md#saved-traces).

Every line is one event, so a program that reads the file needs to handle only one kind of line. Data about the whole
run is added as extra keys: the first line has the file kind and the swarmsim version, and the last line has the result.

- `ev` is the kind of event, and is followed by its fields (docs/reference/events.md).
- `seq` is the number of the event, from 1, and `at` is its time in microseconds.
- `cause` is the `seq` of the event that led to it, or 0.
- `file_kind` and `swarmsim` are on the first line.
- `result` is on the last line. It has `state`, `verdicts`, `ended_at` (microseconds), `digest`, `seed`, the command
  that repeats the run (`again`), and the texts of the page's heading.

`file_kind`, `swarmsim` and `result` are not part of the digest. A script can read the result with
`tail -n 1 crash.jsonl | jq .result.state`.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterator, Mapping
from typing import Any

from .events import GOSSIP_EVENTS, RunEnded
from .recorder import Trace

VERSION_KEY = "swarmsim"
KIND_KEY = "file_kind"
RESULT_KEY = "result"


def file_lines(trace: Trace, version: str, result: Mapping[str, Any]) -> Iterator[str]:
    """Yield the lines of a trace file, without newlines."""
    lines = trace.lines()
    previous = _with_key(_with_key(next(lines), KIND_KEY, "trace"), VERSION_KEY, version)
    for line in lines:
        yield previous
        previous = line
    yield _with_key(previous, RESULT_KEY, result)


def _with_key(line: str, key: str, value: Any) -> str:
    return f'{line[:-1]},"{key}":{json.dumps(value, separators=(",", ":"))}}}'


class SavedTrace(Trace):
    """A trace that was read from a file."""

    def __init__(self) -> None:
        super().__init__()
        self.version = ""  # the swarmsim version that wrote the file; empty for files that predate this key
        self.result: Mapping[str, Any] | None = None  # None if the file is truncated or has no version
        self.run_digest = ""  # the digest that the run printed; `digest()` differs if events have gained fields since
        self.ignored_from = 0  # the line number of the first line after the end of the run, or 0

    @property
    def is_truncated(self) -> bool:
        return self.result is None if self.version else not any(self.of(RunEnded))


class UnversionedDigest:
    """A digest calculator for old trace files, which do not contain the digest that their run printed.

    The earliest releases hashed every line, and later ones leave out gossip. Files of the earliest releases are
    recognized by the absence of the fields in `_ADDED_LATER`.
    """

    _GOSSIP = frozenset(kind.__name__ for kind in GOSSIP_EVENTS)
    _ADDED_LATER = (("StepSent", "stops"), ("FaultStarted", "stops"), ("ServiceChanged", "run_time"))

    def __init__(self) -> None:
        self._all, self._without_gossip = hashlib.sha256(), hashlib.sha256()
        self._numbers = [0]  # for each `seq`, the event's number when gossip is left out
        self._count = 0  # the number of events other than gossip
        self._is_earliest = False

    def add(self, event: Mapping[str, Any]) -> None:
        self._is_earliest |= any(event["ev"] == kind and field not in event for kind, field in self._ADDED_LATER)
        self._all.update(self._line(event))
        cause = self._numbers[event["cause"]]
        if event["ev"] in self._GOSSIP or event["ev"] == "ManagersListed":
            self._numbers.append(cause)
            return
        self._count += 1
        self._numbers.append(self._count)
        self._without_gossip.update(self._line({**event, "seq": self._count, "cause": cause}))

    def hexdigest(self) -> str:
        return (self._all if self._is_earliest else self._without_gossip).hexdigest()

    @staticmethod
    def _line(event: Mapping[str, Any]) -> bytes:
        separator = "" if event["seq"] == 1 else "\n"
        return (separator + json.dumps(event, sort_keys=True, separators=(",", ":"))).encode()
