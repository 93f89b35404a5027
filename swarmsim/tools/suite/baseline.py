"""Implements `swarmsim test --baseline FILE`, which fails a scenario whose recovery times have grown.

For each scenario file and service, the baseline stores the longest under-replicated time over all seeds, in seconds.
Each service has its own line, so a diff shows which one changed. A service that had not recovered by the end of a run
is stored as "never", with its time so far under `until the run ended`.

In another release, the same seeds give other runs. A time from another release therefore fails a file only if no other
set of as many seeds gives that time either. `earlier releases` names the release of each file that an update kept.

The other keys say how each file was measured, so that it is compared by the same method.

A long run also stores its lowest uptime, and fails if the share of the time down grows by more than the tolerance.

A time that has fallen to less than half gets a warning, because the fault may no longer hit the service. If the service
has no outage at all any more, a strict run fails.
"""

# Older releases measured differently, and a file is compared using the method that it was recorded with:
#
# - Files not listed under `measured as downtime`: outages less than a second apart were not merged, and partitioned
#   tasks counted as serving.
# - Files not listed under `interrupted starts`: interrupted starts were not counted. A service that never recovered
#   was stored with its time so far, as if it had recovered.
# - Files not listed under `vacant nodes`: the outage of a global service ended when its node was marked DOWN.

import json
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.analysis.history.uptime import format_uptime
from swarmsim.api.json_input import parse_json
from swarmsim.errors import SwarmsimError, relative_path
from swarmsim.files import UndecodableText, decode_text, read_bytes
from swarmsim.text import describe_value, format_length, join_and
from swarmsim.trace.saved import KIND_KEY, VERSION_KEY
from swarmsim.version import __version__
from .results import FileReport, SuiteRun

#: An increase of up to this many seconds is always tolerated, whatever its percentage.
MIN_INCREASE = 1.0
#: A time from another release is compared with up to this many sets of seeds, and with fewer if the sets are large.
MAX_SEED_SETS, USUAL_RUNS = 20, 100
NEVER = "never"
BUILT_IN = "built in: "
_ADVICE_REPAIR = "correct it, or write a new file with --update-baseline and another name for --baseline"
_ADVICE_OTHER_FILE = "give --baseline the name of a baseline or of a new file, such as baseline.json"

Times = dict[str, float]  # seconds, by service
RunSeeds = Callable[[list[int]], Sequence[SuiteRun]]  # runs one file again with these seeds


class Regression(NamedTuple):
    increase: float  # in seconds
    text: str
    run: SuiteRun


@dataclass
class Baseline:
    """The contents of a baseline file."""

    path: str
    seeds: str  # the seeds that were measured, or "" if each file used its own seed
    by_file: dict[str, Times] = field(default_factory=dict)  # usually by the path relative to the baseline
    measured_as_downtime: list[str] = field(default_factory=list)  # the files listed under `measured as downtime`
    with_interrupted_starts: list[str] = field(default_factory=list)  # the files listed under `interrupted starts`
    with_vacant_nodes: list[str] = field(default_factory=list)  # the files listed under `vacant nodes`
    never_recovered: dict[str, set[str]] = field(default_factory=dict)  # by file: the services that did not recover
    releases: dict[str, str] = field(default_factory=dict)  # by file: the release that measured it, if it is another
    uptimes: dict[str, float] = field(default_factory=dict)  # by file with long runs: the lowest one, in percent

    def judge(self, report: FileReport, tolerance: float, run_seeds: RunSeeds) -> list[str]:
        """Fail the report if a service was under-replicated for longer than in the baseline.

        Return a warning for each service that took longer, but not with other seeds, if another release measured it.
        One that took much less time gets a warning too. A file that the baseline lacks becomes UNKNOWN, and so
        does one in which a new service has taken the place of another.
        """
        file = self._key(report)
        if report.state != "PASS":
            return []
        if file not in self.by_file:
            self._set_unknown(report, "lacks this file, so no time was compared; --update-baseline adds it")
            return []
        regressions, warnings = self._regressions(file, report.runs, tolerance), []
        if regressions and file in self.releases:
            origin = f"which {self.releases[file]} saved" if self.releases[file] else "which an earlier release saved"
            other_sets = _other_seed_sets(len(report.runs), run_seeds)
            for service, regression in list(regressions.items()):
                text = f"{regression.text}, {origin}"
                if any(self._gives_old_time(file, service, runs, tolerance) for runs in other_sets):
                    warnings.append(f"{text}; other seeds still give that time, so renew it with --update-baseline")
                    del regressions[service]
                else:
                    advice = "no other seeds give that time; if that is expected, use --update-baseline"
                    regressions[service] = regression._replace(text=f"{text}; {advice}")
        for service, old in self.by_file[file].items():
            new, run = longest_outages(report.runs).get(service, (0, report.runs[0]))
            if service in self.never_recovered.get(file, ()) and new:
                continue  # the old time is only the length of the run
            if new < old / 2 and old - new > MIN_INCREASE:
                seen = f"under-replicated for only {_length(new)}" if new else "no outage"
                text = f"{service}: {seen}, but {_length(old)} in {self.path}; check that the fault still hits it"
                text += ", and then use --update-baseline"
                if run.is_strict and not new:
                    regressions[service] = Regression(0, text, run)
                else:
                    warnings.append(text)
        if lower := self._lower_uptime(file, report.runs, tolerance):
            if file in self.releases:  # its seeds gave other failures
                warnings.append(f"{lower.text}, which another release saved; renew it with --update-baseline")
            else:
                regressions[""] = lower
        if regressions:
            worst = max(regressions.values(), key=lambda regression: regression.increase).run
            worst.state, worst.reasons = "FAIL", [regression.text for regression in regressions.values()]
        else:
            self._judge_renamed(report)
        return warnings

    def _judge_renamed(self, report: FileReport) -> None:
        gone = sorted(self.by_file[self._key(report)].keys() - longest_outages(report.runs).keys())
        if gone and (added := self.new_services(report)):
            names = f"has {join_and(gone, 3)}, but not {join_and(added, 3)}"
            self._set_unknown(report, f"{names}; rename the service in it, or use --update-baseline")

    def _set_unknown(self, report: FileReport, reason: str) -> None:
        for run in report.runs:
            run.state, run.conclusion, run.not_in_baseline = "UNKNOWN", None, (self.path, self.seeds)
            run.reasons = [f"{self.path} {reason}"]

    def _regressions(self, file: str, runs: Sequence[SuiteRun], tolerance: float) -> dict[str, Regression]:
        """Return the services that took longer than in the baseline.

        A service that no longer recovers fails whatever the tolerance. For one that did not recover in the baseline
        either, the times until the end of the run are compared.

        Times are compared by the method that measured the baseline, unless that method now finds much less.
        """
        regressions = {}
        counts_vacancies = file in self.with_vacant_nodes
        never = not_recovered(runs, "not_recovered" if counts_vacancies else "desired_not_recovered")
        by_old_method = longest_outages(runs, self._method(file))
        method = "outages" if counts_vacancies else "desired_outages"
        for service, (new, run) in longest_outages(runs, method).items():
            old = self.by_file[file].get(service)
            used_to_recover = service not in self.never_recovered.get(file, ())
            if old is None or (service not in never and not used_to_recover):
                continue  # the service is new, or it recovers for the first time
            if service in never and used_to_recover and file in self.with_interrupted_starts:
                run = never[service]
                text = f"{service}: never recovered with seed {run.seed}; {_length(old)} in {self.path}"
                regressions[service] = Regression(inf, text, run)
                continue
            # Use the baseline's method, unless it now measures much less, which suggests that it missed the outage.
            comparable, comparable_run = by_old_method[service]
            if comparable >= old - max(MIN_INCREASE, old * tolerance):
                new, run = comparable, comparable_run
            if new > old * (1 + tolerance) and new - old > MIN_INCREASE:
                text = f"{service}: under-replicated for {_length(new)} with seed {run.seed}"
                regressions[service] = Regression(new - old, f"{text}; {_length(old)} in {self.path}", run)
        return regressions

    def _lower_uptime(self, file: str, runs: Sequence[SuiteRun], tolerance: float) -> Regression | None:
        if file not in self.uptimes:
            return None
        old, (new, run) = self.uptimes[file], _lowest_uptime(runs)
        increase = (old - new) / 100 * run.ended_at / 1e6
        if 100 - new <= (100 - old) * (1 + tolerance) or increase <= MIN_INCREASE:
            return None
        text = f"the lowest uptime is {format_uptime(new)} with seed {run.seed}; {format_uptime(old)} in {self.path}"
        return Regression(increase, text, run)

    def _gives_old_time(self, file: str, service: str, runs: Sequence[SuiteRun], tolerance: float) -> bool:
        """Return whether these runs have about the baseline's time. A much shorter one means that a fault missed."""
        longest = longest_outages(runs, self._method(file)).get(service)
        if longest is None or service in self._regressions(file, runs, tolerance):
            return False
        old = self.by_file[file][service]
        return longest[0] >= old - max(MIN_INCREASE, old * tolerance)

    def not_measured_again(self, reports: Iterable[FileReport]) -> list[str]:
        """Return the files that have times here, but did not pass."""
        failed = (report for report in reports if report.state not in ("PASS", "SKIPPED"))
        return [report.file for report in failed if self._key(report) in self.by_file]

    def new_services(self, report: FileReport) -> list[str]:
        """Return the services of a passing file that have no time to compare with."""
        times = self.by_file.get(self._key(report))
        if report.state != "PASS" or times is None:
            return []
        return [service for service in longest_outages(report.runs) if service not in times]

    def undecided(self, report: FileReport) -> list[str]:
        """Return the unrecovered services for which the baseline is too old to show whether they used to recover."""
        file = self._key(report)
        if report.state != "PASS" or file in self.with_interrupted_starts:
            return []
        never = not_recovered(report.runs, "desired_not_recovered")
        return [service for service in never if service in self.by_file.get(file, ())]

    def _method(self, file: str) -> str:
        """Return the name of the `SuiteRun` field that is measured the same way as this file's baseline."""
        if file not in self.measured_as_downtime:
            return "unmerged_outages"
        if file not in self.with_interrupted_starts:
            return "outages_without_starts"
        return "outages" if file in self.with_vacant_nodes else "desired_outages"

    def record(self, reports: Iterable[FileReport]) -> None:
        """Store the times of the files that passed. Keep the entries of other files, if those files still exist."""
        folder = Path(self.path).parent
        self.by_file = {
            file: times for file, times in self.by_file.items() if file.startswith(BUILT_IN) or (folder / file).exists()
        }
        for report in reports:
            if report.state == "PASS":
                file, worst = self._key(report), longest_outages(report.runs)
                self.by_file[file] = {service: round(seconds, 1) for service, (seconds, _) in worst.items()}
                self.never_recovered[file] = set(not_recovered(report.runs))
                self.measured_as_downtime.append(file)
                self.with_interrupted_starts.append(file)
                self.with_vacant_nodes.append(file)
                self.releases.pop(file, None)
                self.uptimes.pop(file, None)
                if any(run.lowest_uptime for run in report.runs):
                    self.uptimes[file], _ = _lowest_uptime(report.runs)

    def text(self) -> str:
        by_file: dict[str, dict[str, float | str]] = {}
        until_end: dict[str, Times] = {}
        for file, times in sorted(self.by_file.items()):
            by_file[file] = dict(sorted(times.items()))
            for service in sorted(self.never_recovered.get(file, ())):
                until_end.setdefault(file, {})[service] = times[service]
                by_file[file][service] = NEVER
        current = [file for file in by_file if file in self.measured_as_downtime]
        keys: dict[str, Any] = {
            "seconds short": by_file,
            "seeds": self.seeds or None,
            "measured as downtime": current,
        }
        keys["interrupted starts"] = [file for file in by_file if file in self.with_interrupted_starts]
        keys["vacant nodes"] = [file for file in by_file if file in self.with_vacant_nodes]
        if until_end:
            keys["until the run ended"] = until_end
        if earlier := {file: self.releases[file] for file in by_file if file in self.releases}:
            keys["earlier releases"] = earlier
        if uptimes := {file: self.uptimes[file] for file in by_file if file in self.uptimes}:
            keys["lowest uptime"] = uptimes
        keys |= {KIND_KEY: "baseline", VERSION_KEY: __version__}
        return json.dumps(keys, indent=2, ensure_ascii=False) + "\n"

    def _key(self, report: FileReport) -> str:
        """Return the file's key. A built-in example is stored by its name, because its path depends on the install."""
        spec = report.runs[0].spec
        path = relative_path(spec.path, Path(self.path).parent)
        if spec.path == spec.file or path in self.by_file:  # release 0.3.0 stored an example by its path
            return path
        return BUILT_IN + Path(spec.path).name


def _other_seed_sets(size: int, run_seeds: RunSeeds) -> list[Sequence[SuiteRun]]:
    """Return the runs of several sets of seeds. A set in which a run did not pass has no valid times."""
    count = max(2, min(MAX_SEED_SETS, USUAL_RUNS // size))
    runs = run_seeds(list(range(1, count * size + 1)))
    sets = (runs[start : start + size] for start in range(0, len(runs), size))
    return [runs for runs in sets if all(run.state == "PASS" for run in runs)]


def longest_outages(runs: Sequence[SuiteRun], method: str = "outages") -> dict[str, tuple[float, SuiteRun]]:
    """Return each service's longest under-replicated time, and the run in which it occurred."""
    worst: dict[str, tuple[float, SuiteRun]] = {}
    for run in runs:
        for service, seconds in getattr(run, method).items():
            if service not in worst or seconds > worst[service][0]:
                worst[service] = (seconds, run)
    return worst


def _lowest_uptime(runs: Sequence[SuiteRun]) -> tuple[float, SuiteRun]:
    percents = ((run.lowest_uptime[0] if run.lowest_uptime else 100, run) for run in runs)
    return min(percents, key=lambda pair: pair[0])


def not_recovered(runs: Sequence[SuiteRun], method: str = "not_recovered") -> dict[str, SuiteRun]:
    """Map each service that was still under-replicated at the end of a run to the first such run."""
    return {service: run for run in reversed(runs) for service in getattr(run, method)}


def read_baseline(path: str) -> Baseline | None:
    """Read a baseline, or return None if the file is empty. Raise `SwarmsimError` if it is unreadable or invalid."""
    try:
        text = decode_text(read_bytes(path))
    except OSError as error:
        raise SwarmsimError(f"{path}: cannot be read: {error.strerror}") from None
    except UndecodableText as error:
        raise SwarmsimError(f"{path}:{error.line}: {error}, or name another file") from None
    if not text.strip():
        return None
    try:
        keys = parse_json(text)
    except json.JSONDecodeError as error:
        # Suggest repairing only a damaged baseline. Any other file was probably named by mistake.
        advice = _ADVICE_REPAIR if '"seconds short"' in text else _ADVICE_OTHER_FILE
        raise SwarmsimError(f"{path}:{error.lineno}: invalid JSON: {error.msg}; {advice}") from None
    except RecursionError, ValueError:  # nested too deeply, or a number with thousands of digits
        keys = None
    by_file = keys.get("seconds short") if isinstance(keys, dict) else None
    if not isinstance(by_file, dict):
        raise SwarmsimError(f"{path}: is not a baseline file: `seconds short` is missing; {_ADVICE_OTHER_FILE}")
    until_end = dict(_items(keys.get("until the run ended", {}), f"{path}: `until the run ended`"))
    never: dict[str, set[str]] = {}
    for file, times in by_file.items():
        ended = dict(_items(until_end.get(file, {}), f"{path}: `until the run ended`: `{file}`"))
        for service, seconds in _items(times, f"{path}: `{file}`"):
            if seconds == NEVER and service in ended:
                never.setdefault(file, set()).add(service)
                seconds = times[service] = ended[service]
            if isinstance(seconds, bool) or not isinstance(seconds, int | float):
                value = describe_value(seconds)
                raise SwarmsimError(f"{path}: `{file}`: `{service}`: {value} is not a valid number of seconds")
    lists = (keys.get(key) for key in ("measured as downtime", "interrupted starts", "vacant nodes"))
    as_downtime, with_starts, with_vacancies = (files if isinstance(files, list) else [] for files in lists)
    earlier = dict(_items(keys.get("earlier releases", {}), f"{path}: `earlier releases`"))
    releases = {file: str(earlier.get(file, keys.get(VERSION_KEY, ""))) for file in by_file}
    uptimes = dict(_items(keys.get("lowest uptime", {}), f"{path}: `lowest uptime`"))
    if not all(isinstance(percent, int | float) and 0 <= percent <= 100 for percent in uptimes.values()):
        raise SwarmsimError(f"{path}: `lowest uptime` has a value that is not a percentage; {_ADVICE_REPAIR}")
    return Baseline(
        path,
        seeds=str(keys.get("seeds") or ""),
        by_file=by_file,
        measured_as_downtime=as_downtime,
        with_interrupted_starts=with_starts,
        with_vacant_nodes=with_vacancies,
        never_recovered=never,
        releases={file: release for file, release in releases.items() if release != __version__},
        uptimes=uptimes,
    )


def _items(times: Any, where: str) -> Iterable[tuple[str, Any]]:
    if not isinstance(times, dict):
        raise SwarmsimError(f"{where}: {describe_value(times)} is not a mapping of services to seconds")
    return times.items()


def _length(seconds: float) -> str:
    return format_length(round(seconds * 1e6))
