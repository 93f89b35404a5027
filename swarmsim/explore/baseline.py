"""How long services were short when all was well, kept in a file: `swarmsim test --baseline FILE`.

For each file and service it holds the longest time over the seeds, in seconds. Each service has its line, so a diff of
two versions shows which one changed.

The times are those of `history.downtime`. The first releases did not merge outages that are less than a second apart,
and counted partitioned tasks as serving. A file that is not listed under `measured as downtime` is compared that way.
Later ones did not count interrupted starts, which applies to files that are not listed under `interrupted starts`.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..errors import SwarmsimError, relative, said
from ..files import encoding_of
from .suite import FileReport, Outcome

#: Shorter differences are no drift, whatever their share, in seconds.
LEAST = 1.0

Times = dict[str, float]  # by service


@dataclass
class Baseline:
    """The times of a file, and what they are compared with."""

    path: str
    seeds: str  # of which they are; "" for each file's own
    short: dict[str, Times] = field(default_factory=dict)  # by file, as its path from the baseline on
    current: list[str] = field(default_factory=list)  # those of the files that were measured as downtime
    with_starts: list[str] = field(default_factory=list)  # those of them for which interrupted starts were counted

    def judge(self, report: FileReport, tolerated: float) -> bool:
        """Fail a report of which a service was short for longer than before; False if nothing is known of the file."""
        before = self.short.get(self._place(report.file))
        if report.state != "PASS":
            return True
        if before is None:
            return False
        longer: list[tuple[float, str, Outcome]] = []
        as_before = longest(report.outcomes, self._method(self._place(report.file)))
        for service, (now, outcome) in longest(report.outcomes).items():
            then = before.get(service)
            # An older method that finds much less than it did may have lost sight of the outage.
            if then is not None and as_before[service][0] >= then - max(LEAST, then * tolerated):
                now, outcome = as_before[service]
            if then is not None and now > then * (1 + tolerated) and now - then > LEAST:
                text = (
                    f"{service}: under-replicated for {now:.1f} s with seed {outcome.seed}; {then:.1f} s in {self.path}"
                )
                longer.append((now - then, text, outcome))
        if longer:
            _, _, worst = max(longer, key=lambda one: one[0])
            worst.state, worst.lines = "FAIL", [text for _, text, _ in longer]
        return True

    def _method(self, place: str) -> str:
        """The field of `Outcome` that is measured as this file's times were."""
        if place not in self.current:
            return "old_services"
        return "services" if place in self.with_starts else "previous_services"

    def take(self, reports: Iterable[FileReport]) -> None:
        """The times of those that passed; what is known of other files stays, as long as these are there."""
        folder = Path(self.path).parent
        self.short = {file: times for file, times in self.short.items() if (folder / file).exists()}
        for report in reports:
            if report.state == "PASS":
                found = longest(report.outcomes)
                self.short[self._place(report.file)] = {service: round(now, 1) for service, (now, _) in found.items()}
                self.current.append(self._place(report.file))
                self.with_starts.append(self._place(report.file))

    def text(self) -> str:
        short = {file: dict(sorted(times.items())) for file, times in sorted(self.short.items())}
        current = [file for file in short if file in self.current]
        words = {"seconds short": short, "seeds": self.seeds or None, "measured as downtime": current}
        words["interrupted starts"] = [file for file in short if file in self.with_starts]
        return json.dumps(words, indent=2, ensure_ascii=False) + "\n"

    def _place(self, file: str) -> str:
        return relative(file, Path(self.path).parent)


def longest(outcomes: Sequence[Outcome], method: str = "services") -> dict[str, tuple[float, Outcome]]:
    """The longest time that each service was short, and the run in which it was."""
    found: dict[str, tuple[float, Outcome]] = {}
    for outcome in outcomes:
        for service, seconds in getattr(outcome, method).items():
            if service not in found or seconds > found[service][0]:
                found[service] = (seconds, outcome)
    return found


def read_baseline(path: str) -> Baseline | None:
    """None for an empty file. Raises `SwarmsimError` if it cannot be read, or is something else."""
    try:
        data = Path(path).read_bytes()
        text = data.decode(encoding_of(data))
    except OSError as error:
        raise SwarmsimError(f"{path}: cannot be read: {error.strerror}") from None
    except UnicodeDecodeError:
        raise SwarmsimError(f"{path}: is not a text file; {_OTHER}") from None
    if not text.strip():
        return None
    try:
        words = json.loads(text)
    except json.JSONDecodeError as error:
        # Only a damaged baseline may be deleted. Anything else is a file of the user's that was named by mistake.
        advice = _ANEW if '"seconds short"' in text else _OTHER
        raise SwarmsimError(f"{path}:{error.lineno}: invalid JSON: {error.msg}; {advice}") from None
    short = words.get("seconds short") if isinstance(words, dict) else None
    if not isinstance(short, dict):
        raise SwarmsimError(f"{path}: is not a baseline file: `seconds short` is missing; {_OTHER}")
    for file, times in short.items():
        for service, seconds in _items(times, f"{path}: `{file}`"):
            if isinstance(seconds, bool) or not isinstance(seconds, int | float):
                raise SwarmsimError(f"{path}: `{file}`: `{service}`: {said(seconds)} is not a valid number of seconds")
    lists = (words.get(key) for key in ("measured as downtime", "interrupted starts"))
    current, with_starts = (files if isinstance(files, list) else [] for files in lists)
    return Baseline(path, str(words.get("seeds") or ""), short, current, with_starts)


_ANEW = "delete it, and the next run will create it again"
_OTHER = "give --baseline the name of a baseline or of a new file, such as baseline.json"


def _items(times: Any, where: str) -> Iterable[tuple[str, Any]]:
    if not isinstance(times, dict):
        raise SwarmsimError(f"{where}: {said(times)} is not a mapping of services to seconds")
    return times.items()


__all__ = ["Baseline", "read_baseline"]
