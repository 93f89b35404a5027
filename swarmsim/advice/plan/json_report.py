"""The report of `swarmsim plan --json`.

Times are in seconds, and `null` means never. A deploy removes no route between nodes, so a service or entry point is
unreachable only while it is down.

- `file`, `stack`, `from`, `nodes`, `seeds`, `again`: the input, and the command that repeats the plan.
- `now`: for a real swarm, the sentence on its state before the deploy.
- `state`, `duration`: `PASS`, `FAIL` or `UNKNOWN`, and the time until every update has completed.
- `services`: by name, each with its `action`, `requested` (the action if nothing were refused), `down`, `degraded`,
  `longest_unreachable`, `total_unreachable`, `hangs`, `why` and `changes`. A change has a `key`, `file`, `line`, `old`,
  `new`, `restarts` and `manual`. `down` and `degraded` are those of the worst seed, and `by_seed` has them for each.
  Both are the longest continuous time. `total_degraded` is the sum of the times degraded, with its worst seed.
- `times`, in each service of the new file: its `start` and `stop`. Each has a `source` (`given`, `measured` or
  `assumed`), the number of measured `tasks`, and its `shortest` and `longest` value. `until_ready` is false if the
  start lacks the time until the program answers, `with_stop` says that it includes the previous container's stop, and
  `always_killed` that no container stops by itself.
- `ends_on`, in each service: `new`, `old` after a rollback, `mixed` if old tasks remain, or `null` if it is unchanged.
- `undo`: if some new tasks fail, the commands that bring the whole stack back.
- `docker_exit_code`: the exit code of `docker stack deploy --detach=false`. It is `null` if the client may wait
  forever, or if the code depends on timing. `docker_client` says which, in a sentence.
- `requests`: for each `--request`, its `service`, `from`, and the requests `sent` and `lost` with the worst seed.
  `assumed_needs` has the guessed needs on which that count rests.
- `refused`: Docker's error messages. The real client prints only the first that it meets.
- `entry_points`: each has a `name`, `down`, `longest_unreachable` and `total_unreachable`.
- `findings`: each has a `level`, `rule`, `message`, `services`, `locations`, `details` and `fixes`. If both
  shapes were judged, `holds_on` lists `one node`, `several nodes` or both. A `folded` error does not fail the plan.
  Its `basis` is `simulated` (with these seeds), `docker` (by Docker's rules), `catalogue` (what is recorded about the
  program, also in `x-sim`) or `not-known` (the input does not show whether it happens).
  `tried_on` gives its level, or `null`, on the nodes of each shape that was tried.
  A fix has `costs`, each with a `rule`, `services`, a `text` and a `basis`.
- `shape`: unless the nodes were given, the shape that was `assumed`, `why`, and those that were `judged`.
- `one_node`: if both shapes were judged, the other keys describe several nodes. This one then has `nodes`, `duration`,
  `services`, `refused`, `entry_points`, `requests`, `undo`, `docker_exit_code` and `docker_client` for one node.
- `one_manager`: the same for one manager with workers, if a service is tied to managers.
- `assumptions`, `warnings`: sentences. `not_checked`: phrases.
"""

from typing import Any

from swarmsim.advice.findings.finding import Finding
from swarmsim.advice.impact.request_counts import RequestCount
from swarmsim.advice.impact.services import Impact, unreachable_as_json
from swarmsim.api.values import Micros
from swarmsim.scenario.workload.shapes import Shape
from swarmsim.trace.saved import KIND_KEY, VERSION_KEY
from swarmsim.version import __version__
from .assumptions import notes_on_times
from .client import client_exit_code, describe_client
from .report import KeyChange, Report
from .requests import worst_requests
from .versions import end_versions, undo_commands


def as_json(report: Report) -> dict[str, Any]:
    by_shape = report.by_shape()
    main = by_shape[Shape.SEVERAL if report.others else Shape.of(report.plan.scenario)]
    smaller = {shape: _rollout(own) for shape, own in by_shape.items() if own.plan is not main.plan}
    plan = main.plan
    return {
        "file": plan.scenario.file,
        "stack": plan.stack.name,
        "from": plan.running.description,
        "now": plan.running.now or None,
        "seeds": [rollout.seed for rollout in plan.rollouts],
        "state": report.state,
        "shape": report.guess.as_json() if report.guess else None,
        **_rollout(main),
        "one_node": smaller.get(Shape.ONE_NODE),
        "one_manager": smaller.get(Shape.ONE_MANAGER),
        "findings": list(map(_finding, report.tested(report.findings))),
        "assumptions": [*(assumption.text for assumption in main.assumptions), *notes_on_times(plan)],
        "not_checked": report.unchecked,
        "warnings": report.warnings,
        "again": report.command,
        KIND_KEY: "plan report",
        VERSION_KEY: __version__,
    }


def _rollout(report: Report) -> dict[str, Any]:
    """Return the keys that depend on the nodes."""
    plan, seen = report.plan, report.for_clients
    versions = end_versions(seen)
    return {
        "nodes": list(map(plan.hide_variables, plan.scenario.nodes)),
        "duration": _seconds(report.duration),
        "services": {
            plan.short_name(name): _service(report, name) | {"ends_on": versions.get(name)} for name in plan.changes
        },
        "refused": [plan.hide_variables(refusal.error) for refusal in plan.refusals],
        "entry_points": [
            {"name": plan.hide_variables(entry.name), "down": _down(worst), **unreachable_as_json(by_seed)}
            for (entry, worst), (_, by_seed) in zip(seen.entry_points, seen.entry_points_by_seed, strict=True)
        ],
        "requests": [_requests(report, requests) for requests in worst_requests(seen)],
        "undo": undo_commands(plan),
        "docker_exit_code": client_exit_code(seen),
        "docker_client": describe_client(seen),
    }


def _service(report: Report, name: str) -> dict[str, Any]:
    plan, impact, by_seed = report.plan, report.for_clients.impact(name), report.for_clients.impacts_by_seed(name)
    total_degraded = max((each.total_degraded for each in by_seed), default=0)
    return {
        "action": str(plan.changes[name].action),
        "requested": str(plan.requested[name].action),
        "changes": list(map(_change, report.key_changes(name))),
        "down": _down(impact),
        "degraded": _degraded(impact),
        "total_degraded": None if _degraded(impact) is None else _seconds(total_degraded),
        **unreachable_as_json(by_seed),
        "hangs": bool(plan.why_blocked(name)),
        "why": plan.why_blocked(name) or plan.changes[name].reason,
        "by_seed": [{"down": _down(each), "degraded": _degraded(each)} for each in by_seed],
        "times": plan.times[name].as_json() if name in plan.sent else None,
    }


def _requests(report: Report, requests: RequestCount) -> dict[str, Any]:
    service, source = map(report.plan.short_name, (requests.client.service, requests.client.source))
    counts = {"sent": requests.sent, "lost": requests.lost}
    needs = list(map(report.plan.short_name, requests.assumed_needs))
    return {"service": service, "from": source or None, **counts, "assumed_needs": needs}


def _change(change: KeyChange) -> dict[str, Any]:
    return {
        "key": change.key,
        "file": change.where.file,
        "line": change.where.line,
        "old": change.old,
        "new": change.new,
        "restarts": change.restarts,
        "manual": change.is_manual,
    }


def _finding(finding: Finding) -> dict[str, Any]:
    return {
        "level": finding.level,
        "rule": finding.code,
        "message": finding.message,
        "basis": str(finding.basis),
        "services": list(finding.services),
        "locations": [{"file": excerpt.file, "line": excerpt.line} for excerpt in finding.excerpts],
        "details": list(finding.details),
        "fixes": [{"text": fix.wording, "diff": list(fix.diff), "costs": fix.costs_as_json()} for fix in finding.fixes],
        "holds_on": list(map(str, finding.shapes)),
        "tried_on": dict(finding.tried_on),
        "folded": finding.is_folded,
    }


def _down(impact: Impact) -> float | None:
    return _seconds(None if impact.ends_down else impact.down)


def _degraded(impact: Impact) -> float | None:
    return _seconds(impact.degraded if impact.recovers or impact.ends_down else None)


def _seconds(time: Micros | None) -> float | None:
    return None if time is None else round(time / 1e6, 3)
