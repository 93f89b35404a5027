"""The report of `swarmsim test --json`.

- `outcomes`: the number of runs with each outcome. `violation` includes the runs that have only expected violations,
  and the key `expected` counts those.
- `runs`: each has its `file`, `seed`, `state`, `digest`, `outcome`, `findings` and `downtime`, the command that repeats
  it (`again`), and an `error` if it has no result. With `--mutate`, `fails_with` names the first broken swarm on which
  each expectation failed.
- `broken_rules`: the rules that the failed runs broke, with the likeliest culprit first. Each has the `kind` of
  violation or the name of a file of the regression suite, the `part` of the swarm, and the `files` that broke it. A
  part is `orchestrator`, `updater`, `scheduler`, `allocator`, `dispatcher`, `raft`, `roles`, `api` or `agent`.
- `untested_components`, if there are any: the components from the options that acted in none of several files.

With `--crash-points`, a run that passed by itself has `crash_points`, and takes its `state` and `outcome` from there:

- `state`; the numbers of points in `total`, `tried` and `left_out`; the expectations that were `not_judged`; and
  `notes` on the writes of components that are not among the points.
- `groups`: the points with one effect, worst first. Each group has its `state`, `outcome` and `sentences`, the saved
  `scenario` and the command that runs it (`again`). Its `points` have the commit's `time` and the `interruptions`.

A run with a controller has `controller`: a `summary`, the number of `restarts`, and the lines of its `last_output`.
If some of its writes changed nothing, a `note` counts them.

`unused` lists the warnings of each run, and at the top those that `test` prints for each `file`.

A run has `caveats` if a verdict passed but leaves something out, such as a service that clients could not reach.

`downtime` is `null` if nothing was measured. Otherwise it has these keys for each service, with times in seconds:

- `uptime`: the percentage of the time from `steady` on in which it was not down, or `null` if that was not measured.
- `starts_without_data`: how often it started without its data, which `uptime` counts as up.
- `longest_down`, `total_down`, `longest_degraded`, `total_degraded` and `longest_recovery`.
- `recovered`: if this is false, the last outage counts until the end of the run.
- `longest_unreachable`, `total_unreachable`, `total_partly_unreachable` and `ends_unreachable` (true or false). These
  are `null` if routes may have been lost but gossip was not simulated.

`entry_points` lists the published ports and proxy routes. Each has its `name`, the services that its requests go
`through`, and those of them that are only `guessed`. Its `uptime`, `longest_down`, `total_down` and
`starts_without_data` cover all these services. `causes_by_entry` has each timeline entry's fraction of the time down.
In a long run, `assumptions` has a sentence for each assumption behind the uptimes.

For the keys of `findings`, see docs/reference/checks.md#violations-as-data.

`run --json` writes one item of `runs`, and adds `causes_by_entry` for each service, and three lists:

- `failures`: the `name`, `state` and `line` of each verdict that did not pass, with its `headline` and `sentences`.
  `passes_without` is its tested cause: a list of alternatives, each a list of the names of timeline entries. It is
  empty if no removal helps, and `null` if the cause was not tested or the repetitions decided nothing.
- `outages`: each one's `service`, when it `began`, its `duration`, whether it `recovered`, the `desired` and `lowest`
  number of replicas, and the `time_at_lowest`.
- `causes`: the causes that the report names, even if the run passed.

Each cause has a `kind`, a sentence (`text`), and lists of `nodes` and `services`. These are the kinds:

- `replica-lost`: the first `replicas` of the outage that began at the time `outage`, and the timeline `entries` that
  took them.
- `recovery-blocked`: the `phase` that kept that `outage` from ending for `duration` seconds, and the `entries` behind
  it. The main phase comes first. If no node could take the replica, `unsuitable` says whether each is `down`,
  `not ready`, `drained`, `paused`, `full` or `excluded`.
- `replica-runs-twice`: a container on a node that was marked DOWN overlapped its replacement for `duration` seconds.
- `node-fails-tasks`: the nodes could not start tasks, with Docker's `error`.
- `container-not-killed`: containers survived SIGKILL.
- `two-writers`: two containers could write to one volume or path (`source`) for `duration` seconds.
- `constraint-unmet`: at the end, no available node meets the constraint that `text` names.
- `stale-address`: at the end, the node's old `address` is still in use.
- `manager-disk-full`, `manager-log-corrupt`, `manager-cannot-start`: at the end, the manager has not recovered from
  this `error`.
"""

import json
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import groupby

from swarmsim.analysis.checks.conclusion import MAX_LINE
from swarmsim.analysis.checks.outcome import OutcomeTally
from swarmsim.api.grouping import group_pairs
from swarmsim.runner.batch.record import EXIT_FAILED, worst_state
from swarmsim.text import count_of, join_and, last_line, verdict_word
from .results import FileReport, SuiteRun
from .rule_groups import broken_rules


def tally(records: Iterable[SuiteRun]) -> OutcomeTally:
    totals = OutcomeTally()
    for record in records:
        if record.judgement is not None:
            totals.add(record.judgement, record.seed)
    return totals


def summary(reports: list[FileReport], seconds: float, code: int, idle: Sequence[str] = ()) -> str:
    """Return a line such as `FAIL: 1 passed, 1 failed, 1 unknown, 1 in error · 15 runs in 2.6 s · exit 2`."""
    labels = {
        "PASS": "passed",
        "FAIL": "failed",
        "UNKNOWN": "unknown",
        "ERROR": "in error",
        "DIFFERED": "not repeatable",
        "BUG": "stopped by a bug",
        "SKIPPED": "skipped",
    }
    by_state = group_pairs((report.state, report) for report in reports)
    parts, totals = [], []
    for state in filter(by_state.__contains__, labels):
        reservations = Counter(kind for report in by_state[state] for kind in report.reservations)
        counts = ", ".join(f"{count} with {kind}" for kind, count in reservations.items())
        totals.append(f"{len(by_state[state])} {labels[state]}")
        parts.append(totals[-1] + (f" ({counts})" if counts else ""))
    runs = sum(record.state not in ("ERROR", "SKIPPED") for r in reports for record in r.runs)
    runs += sum(record.crash_points.runs for r in reports for record in r.runs if record.crash_points is not None)
    if pinned := dict.fromkeys(subject for report in reports for subject in report.runs[0].pinned):
        parts.append(f"so nothing tested {join_and(list(pinned), 3)}")
    parts += [f"{join_and(idle)} never acted"] if idle else []
    worst = worst_state(record for report in reports for record in report.runs)
    is_unknown = worst == "UNKNOWN" or (code == EXIT_FAILED and worst != "FAIL")
    word = "UNKNOWN" if is_unknown else verdict_word(code)
    verdict = f"{word}: {', '.join(parts)}"
    took = f"{count_of(runs, 'run')} in {seconds:.1f} s"
    failed = (run for report in reports for run in report.runs if run.state == ("UNKNOWN" if is_unknown else "FAIL"))
    if (first := next(failed, None)) and first.conclusion:
        verdict = verdict if len(verdict) <= MAX_LINE // 3 else f"{word}: {', '.join(totals)}"  # the answer needs room
        return first.conclusion.line(f"{verdict} · ", took, code=code)
    return last_line(verdict, took, code=code)


def as_json(records: Sequence[SuiteRun], idle: Sequence[str] = ()) -> str:
    runs = [run.to_json() | ({} if run.fails_with is None else {"fails_with": run.fails_with}) for run in records]
    reports = [FileReport(file, list(group)) for file, group in groupby(records, lambda record: record.file)]
    unused = [{"file": report.file, **item.to_json()} for report in reports for item in report.unused]
    rules = [group.to_json() for group in broken_rules(reports)]
    data = {**tally(records).to_json(), "broken_rules": rules, "unused": unused, "runs": runs}
    return json.dumps(data | ({"untested_components": idle} if idle else {}), indent=2) + "\n"
