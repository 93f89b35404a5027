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

import json
from collections.abc import Iterator, Mapping
from typing import Any

from .events import RunEnded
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
