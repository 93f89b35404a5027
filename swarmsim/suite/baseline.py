"""How long services were under-replicated when all was well, kept in a file: `swarmsim test --baseline FILE`.

For each file and service it holds the longest time over the seeds, in seconds. Each service has its line, so a diff of
two versions shows which one changed.

The times are those of `history.downtime`. The first releases did not merge outages that are less than a second apart,
and counted partitioned tasks as serving. A file that is not listed under `measured as downtime` is compared that way.
Later ones did not count interrupted starts, which applies to files that are not listed under `interrupted starts`.

A service that had not recovered when a run ended has "never", and its time until then is under `until the run ended`.
Files not listed under `interrupted starts` have that time in place of "never", and look as if it recovered.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Any

from ..errors import SwarmsimError, relative, said
from ..files import encoding_of
from ..trace.saved import KIND_KEY, VERSION_KEY
from ..version import __version__
from .results import FileReport, SuiteRun

#: Shorter differences are no drift, whatever their percentage, in seconds.
MIN_INCREASE = 1.0
NEVER = "never"

Times = dict[str, float]  # by service


@dataclass
class Baseline:
    """The times of a file, and what they are compared with."""

    path: str
    seeds: str  # of which they are; "" for each file's own
    by_file: dict[str, Times] = field(default_factory=dict)  # by file, as its path from the baseline on
    current: list[str] = field(default_factory=list)  # those of the files that were measured as downtime
    with_starts: list[str] = field(default_factory=list)  # those of them for which interrupted starts were counted
    never: dict[str, set[str]] = field(default_factory=dict)  # by file: the services that did not recover

    def judge(self, report: FileReport, tolerated: float) -> bool:
        """Fail a report if a service was under-replicated for longer than before; False for an unknown file."""
        before = self.by_file.get(self._relative(report.file))
        if report.state != "PASS":
            return True
        if before is None:
            return False
        longer: list[tuple[float, str, SuiteRun]] = []
        file, never = self._relative(report.file), not_recovered(report.runs)
        as_before = longest(report.runs, self._method(file))
        for service, (now, run) in longest(report.runs).items():
            then = before.get(service)
            if service in self.never.get(file, ()):
                if service not in never:
                    continue  # any recovery is better than none
            elif then is not None and service in never and self._method(file) == "outages":
                run = never[service]
                text = f"{service}: never recovered with seed {run.seed}; {then:.1f} s in {self.path}"
                longer.append((inf, text, run))
                continue
            # An older method that finds much less than it did may have lost sight of the outage.
            if then is not None and as_before[service][0] >= then - max(MIN_INCREASE, then * tolerated):
                now, run = as_before[service]
            if then is not None and now > then * (1 + tolerated) and now - then > MIN_INCREASE:
                text = f"{service}: under-replicated for {now:.1f} s with seed {run.seed}; {then:.1f} s in {self.path}"
                longer.append((now - then, text, run))
        if longer:
            _, _, worst = max(longer, key=lambda one: one[0])
            worst.state, worst.lines = "FAIL", [text for _, text, _ in longer]
        return True

    def undecided(self, report: FileReport) -> list[str]:
        """The services that did not recover, if the baseline is too old to say whether they did before."""
        file = self._relative(report.file)
        if report.state != "PASS" or self._method(file) == "outages":
            return []
        return [service for service in not_recovered(report.runs) if service in self.by_file.get(file, ())]

    def _method(self, file: str) -> str:
        """The field of `SuiteRun` that is measured as this file's times were."""
        if file not in self.current:
            return "unmerged_outages"
        return "outages" if file in self.with_starts else "outages_without_starts"

    def record(self, reports: Iterable[FileReport]) -> None:
        """The times of those that passed; what is known of other files stays, as long as these are there."""
        folder = Path(self.path).parent
        self.by_file = {file: times for file, times in self.by_file.items() if (folder / file).exists()}
        for report in reports:
            if report.state == "PASS":
                found = longest(report.runs)
                self.by_file[self._relative(report.file)] = {
                    service: round(now, 1) for service, (now, _) in found.items()
                }
                self.never[self._relative(report.file)] = set(not_recovered(report.runs))
                self.current.append(self._relative(report.file))
                self.with_starts.append(self._relative(report.file))

    def text(self) -> str:
        by_file: dict[str, dict[str, float | str]] = {}
        until_end: dict[str, Times] = {}
        for file, times in sorted(self.by_file.items()):
            by_file[file] = dict(sorted(times.items()))
            for service in sorted(self.never.get(file, ())):
                until_end.setdefault(file, {})[service] = times[service]
                by_file[file][service] = NEVER
        current = [file for file in by_file if file in self.current]
        keys: dict[str, Any] = {"seconds short": by_file, "seeds": self.seeds or None, "measured as downtime": current}
        keys["interrupted starts"] = [file for file in by_file if file in self.with_starts]
        if until_end:
            keys["until the run ended"] = until_end
        keys |= {KIND_KEY: "baseline", VERSION_KEY: __version__}
        return json.dumps(keys, indent=2, ensure_ascii=False) + "\n"

    def _relative(self, file: str) -> str:
        return relative(file, Path(self.path).parent)


def longest(runs: Sequence[SuiteRun], method: str = "outages") -> dict[str, tuple[float, SuiteRun]]:
    """The longest time that each service was under-replicated, and the run in which it was."""
    found: dict[str, tuple[float, SuiteRun]] = {}
    for run in runs:
        for service, seconds in getattr(run, method).items():
            if service not in found or seconds > found[service][0]:
                found[service] = (seconds, run)
    return found


def not_recovered(runs: Sequence[SuiteRun]) -> dict[str, SuiteRun]:
    """Each service that lacked replicas at the end of a run, and the first such run."""
    return {service: run for run in reversed(runs) for service in run.not_recovered}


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
        keys = json.loads(text)
    except json.JSONDecodeError as error:
        # Only a damaged baseline may be deleted. Anything else is a file of the user's that was named by mistake.
        advice = _DELETE if '"seconds short"' in text else _OTHER
        raise SwarmsimError(f"{path}:{error.lineno}: invalid JSON: {error.msg}; {advice}") from None
    by_file = keys.get("seconds short") if isinstance(keys, dict) else None
    if not isinstance(by_file, dict):
        raise SwarmsimError(f"{path}: is not a baseline file: `seconds short` is missing; {_OTHER}")
    until_end = dict(_items(keys.get("until the run ended", {}), f"{path}: `until the run ended`"))
    never: dict[str, set[str]] = {}
    for file, times in by_file.items():
        ended = dict(_items(until_end.get(file, {}), f"{path}: `until the run ended`: `{file}`"))
        for service, seconds in _items(times, f"{path}: `{file}`"):
            if seconds == NEVER and service in ended:
                never.setdefault(file, set()).add(service)
                seconds = times[service] = ended[service]
            if isinstance(seconds, bool) or not isinstance(seconds, int | float):
                raise SwarmsimError(f"{path}: `{file}`: `{service}`: {said(seconds)} is not a valid number of seconds")
    lists = (keys.get(key) for key in ("measured as downtime", "interrupted starts"))
    current, with_starts = (files if isinstance(files, list) else [] for files in lists)
    return Baseline(path, str(keys.get("seeds") or ""), by_file, current, with_starts, never)


_DELETE = "delete it, and the next run will create it again"
_OTHER = "give --baseline the name of a baseline or of a new file, such as baseline.json"


def _items(times: Any, where: str) -> Iterable[tuple[str, Any]]:
    if not isinstance(times, dict):
        raise SwarmsimError(f"{where}: {said(times)} is not a mapping of services to seconds")
    return times.items()


__all__ = ["Baseline", "read_baseline"]
