"""Answers the user's expectations: a line for each, and the summary that starts the last line of a report."""

from __future__ import annotations

from swarmsim.machine import SECOND
from swarmsim.text import count_of, format_length, join_and
from swarmsim.trace.events import FaultStarted, HostCrashed
from ..checks.harm import summarize_harm
from ..checks.result import RunResult
from ..checks.verdict import FAIL, PASS, UNKNOWN, Verdict
from ..checks.warnings import COMPLETIONS, REPLICAS
from ..history import View
from ..history.endings import Ending, work_at_end
from ..history.long_runs import is_long
from .columns import wrap_each
from .phrases import with_short_digests

MAX_EXPECTATIONS = 8


def expectations_of(result: RunResult) -> list[Verdict]:
    texts = {expectation.text for expectation in result.scenario.expect}
    return [verdict for verdict in result.verdicts if verdict.name in texts]


def describe_verdict(verdict: Verdict) -> str:
    """Return the measure and the limit, without the causes of a failure."""
    if verdict.state is UNKNOWN:
        return f"`{verdict.name}` could not be decided"
    if verdict.passed:
        text = verdict.sentence or f"{verdict.name}: {verdict.seen}"
    elif verdict.explanation is None:
        text = f"the check `{verdict.name}` failed"
    else:
        text = verdict.explanation.summary or verdict.explanation.headline
    return with_short_digests(text)


def expectation_lines(verdicts: list[Verdict]) -> list[str]:
    """Return a line for each verdict. If there are too many, those that passed are left out first."""
    shown = sorted(verdicts, key=lambda verdict: verdict.passed)[:MAX_EXPECTATIONS]
    width = max((len(verdict.state) for verdict in shown), default=0) + 2
    texts = [f"{verdict.state:<{width}}{describe_verdict(verdict)}" for verdict in verdicts if verdict in shown]
    if len(verdicts) > len(shown):
        texts.append(f"--all lists {count_of(len(verdicts) - len(shown), 'more expectation')}")
    return wrap_each(texts, " " * width)


def sole_verdict(result: RunResult) -> Verdict | None:
    """Return the verdict that can speak for the whole run: its only expectation, or else its only failed check."""
    expectations = expectations_of(result)
    if result.state == PASS and result.harms:
        return None
    candidates = expectations if result.state == PASS else [v for v in result.verdicts if v.state == result.state]
    if len(candidates) != 1 or (candidates[0] in expectations and len(expectations) > 1):
        return None
    return candidates[0]


def sum_up(result: RunResult) -> str:
    """Count the expectations that have the run's state, and the other checks that did not pass."""
    expectations, worst = expectations_of(result), result.history.worst_outage
    total, count = len(expectations), sum(verdict.state == result.state for verdict in expectations)
    if result.state == PASS:
        if result.harms:
            return f"nothing that the file expects failed, but {join_and(list(summarize_harm(result.harms).values()))}"
        if not total and worst and not is_long(result.history) and result.history.downtime[worst[0]].recovered:
            return f"{worst[0]} had an outage of {format_length(worst[1].length)} (no limit was set)"
        texts = {0: "the built-in checks passed", 1: "the expectation was met", 2: "both expectations were met"}
        return texts.get(total, f"all {total} expectations were met")
    subjects = []
    if count:
        subjects.append("the expectation" if total == 1 else f"{count} of {total} expectations")
    checks = [verdict for verdict in result.verdicts if verdict.state == result.state and verdict not in expectations]
    if len(checks) == 1 and checks[0].always and not count:
        subjects.append(f"the check `{checks[0].name}`")
    elif checks:
        subjects.append(count_of(len(checks), "check"))
    return f"{' and '.join(subjects)} {'failed' if result.state == FAIL else 'stayed undecided'}"


def accounted_for(result: RunResult) -> set[str]:
    """Return the services whose missing replicas need no further mention: they have a warning, or have finished."""
    history = result.history
    warned = {harm.service for harm in result.harms if harm.kind in (REPLICAS, COMPLETIONS)}
    return warned | {name for name in history.services.by_name if work_at_end(history, name).ending is Ending.FINISHED}


def describe_not_back(result: RunResult) -> str:
    """Name the other services whose last outage lasts until the end of the run, or return ""."""
    history, known = result.history, accounted_for(result)
    names = [name for name, downtime in history.downtime.items() if not downtime.recovered and name not in known]
    if names and result.state == UNKNOWN:  # the run may have been too short
        return f"{join_and(names, 2)} had not recovered yet"
    if len(names) != 1:
        return f"{join_and(names, 2)} never came back in full" if names else ""
    available = history.replicas.of(names[0]).counts[View.AVAILABLE]
    desired = history.services.by_name[names[0]].desired.now
    if max(available.values, default=0) < desired:
        return f"{names[0]} never reached {count_of(desired, 'replica')}"
    return f"{names[0]} never came back" + (f" to {count_of(desired, 'replica')}" if available.now else "")


def offer_fault(result: RunResult) -> str:
    """Say that the run had no fault, and show how to add one. Return "" if it had one."""
    history, scenario = result.history, result.scenario
    if history.entries.not_fired or any(history.trace.of(FaultStarted, HostCrashed)):
        return ""
    nodes = history.nodes.by_name
    node = max([*scenario.workers, *scenario.managers], key=lambda name: name in nodes and nodes[name].running.now > 0)
    changes = (at for service in history.services.by_name.values() for at in service.running.times)
    seconds = min(max(changes, default=0), history.end * 3 // 4) // SECOND + 1
    at, steady = f"{seconds}s", history.entries.steady_at
    if steady is not None and seconds * SECOND <= steady:  # the crash would hit the first deploy
        wait = 5 if scenario.duration is None else min(5, (history.end - steady) // 2 // SECOND)
        at = f"steady+{wait}s"
    survive = "; `swarmsim survive` tries each failure" if scenario.stack.name else ""
    return f"No fault was injected. To try one, add `--crash {node}@{at}+60s`{survive}."
