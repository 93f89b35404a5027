"""The report of `lab check --json` and `lab grade --json`.

- `lab`: `raft` or `reconciler`.
- `submissions`: for each one, its `name`, its `score` (the number of stages that pass), its `points`, its `stages`,
  and `notes` (which of several files `grade` chose, and what looks like a cheat). The score and all `points`
  are null if `check` leaves out seeds.
- A stage has `stage`, `state`, `passed` and `runs` (numbers of runs), `points` and `max_points`, `deductions` (lines
  that explain the points), `lines` (the explanation of a failure) and `again` (the command that repeats the failure, or
  null). `broken` has each broken `rule` with its `group`, which is a row of the rubric or `warnings`, and a `seed`
  that shows it.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from swarmsim.trace.saved import KIND_KEY, VERSION_KEY
from swarmsim.version import __version__
from .check import StageResult
from .grades import score, total_points


def as_json(lab: str, grades: Mapping[str, Sequence[StageResult]], notes: Mapping[str, list[str]]) -> dict[str, Any]:
    submissions = [
        {
            "name": name,
            "score": None if any(result.partial for result in results) else score(results),
            "points": None if any(result.partial for result in results) else total_points(results),
            "stages": list(map(_stage, results)),
            "notes": notes.get(name, []),
        }
        for name, results in grades.items()
    ]
    return {"lab": lab, "submissions": submissions, KIND_KEY: "lab report", VERSION_KEY: __version__}


def _stage(result: StageResult) -> dict[str, Any]:
    return {
        "stage": result.stage,
        "state": result.state,
        "passed": result.passed,
        "runs": result.runs,
        "points": None if result.partial else result.points,
        "max_points": result.max_points,
        "deductions": result.deductions,
        "broken": [{"rule": rule, "group": group.name, "seed": seed} for rule, group, seed, _ in result.broken],
        "lines": result.reasons,
        "again": result.command if result.reasons and result.command else None,
    }
