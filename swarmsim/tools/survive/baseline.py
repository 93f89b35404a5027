"""Implements `survive --baseline`: only findings that are new, or worse than in an earlier JSON report, can fail."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from swarmsim.errors import SwarmsimError
from swarmsim.files import encoding_of
from swarmsim.scenario.failure_cases import FailureGroup, kind_of
from .findings import Survey, group_by_cause
from .json_report import report_as_json
from .report import Report

#: A time is worse if it has grown by more than this fraction plus one second.
TOLERANCE = 0.2


class Damage(NamedTuple):
    """The severity of a finding for one service. Times are in seconds, and infinite if it never recovers."""

    severe: bool
    in_updates: bool  # a normal update causes it, without any failure
    #: The longest time down.
    down: float
    #: The longest time until the service is back (`back_after` in the JSON report).
    longest: float

    def is_worse_than(self, old: Damage) -> bool:
        times = (self.down, old.down), (self.longest, old.longest)
        is_longer = any(new > previous * (1 + TOLERANCE) + 1 for new, previous in times)
        return is_longer or (self.severe and not old.severe) or (self.in_updates and not old.in_updates)


#: Keyed by the cause and the service's short name, as in the JSON report.
Baseline = Mapping[tuple[str, str], Damage]


def read_baseline(path: str) -> Baseline | None:
    """Read a baseline, or return None if the file is missing or empty."""
    try:
        data = Path(path).read_bytes()
        text = data.decode(encoding_of(data)).lstrip("\ufeff")
        return _damages(json.loads(text)) if text.strip() else None
    except FileNotFoundError:
        return None
    except OSError as error:
        raise SwarmsimError(f"{path}: cannot be read: {error.strerror}") from None
    except json.JSONDecodeError as error:
        problem = f"{path}:{error.lineno}: invalid JSON: {error.msg}"
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError):
        problem = f"{path}: is not a baseline of survive"
    raise SwarmsimError(f"{problem}; name a file that `survive --baseline` or `survive --json` wrote, or a new one")


def _damages(report: Mapping[str, Any]) -> Baseline:
    rows = {row["name"]: row["services"] for row in report["failures"]}
    damages = {}
    for finding in report["findings"]:
        for symptom in finding["services"]:
            is_timed = finding["category"] in ("outage", "release")
            impact = rows.get(symptom["failure"], {}).get(symptom["service"], {}) if is_timed else {}
            times = (impact.get(key, 0) for key in ("down", "back_after"))
            damages[finding["cause"], symptom["service"]] = Damage(
                bool(symptom.get("severe", symptom["fails"])),
                any(kind_of(name).group is FailureGroup.UPDATE for name in symptom["failures"]),
                *(math.inf if time is None else float(time) for time in times),
            )
    return damages


def compare(report: Report, baseline: Baseline) -> None:
    """Mark each finding as new, worse or unchanged. A stack that does not come up still fails."""
    current, survey = _damages(report_as_json(report)), report.survey
    if survey.ready_after is None:
        return
    for (cause, service), symptom in survey.symptoms.items():
        key = cause, report.short_name(service)
        previous = baseline.get(key)
        if previous is None:
            symptom.baseline = "new"
        else:
            symptom.baseline = "worse" if current[key].is_worse_than(previous) else "unchanged"
        symptom.fails = symptom.fails and symptom.baseline != "unchanged"
    _pass_known_failures(survey)


def _pass_known_failures(survey: Survey) -> None:
    """Pass the trials that failed only with symptoms from the baseline."""
    for trial in survey.trials:
        if trial.failing:
            trial.failing = [problem for problem in trial.failing if survey.symptoms[problem.key].fails]
            if not trial.failing:
                trial.state, trial.reasons = "PASS", []
    survey.findings[:] = group_by_cause(survey.symptoms.values())
