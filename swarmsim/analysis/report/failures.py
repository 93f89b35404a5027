"""Explains each verdict that did not pass. `run`, `test`, JUnit and the pytest plugin all print these blocks."""

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, NamedTuple

from swarmsim.api.grouping import group_pairs
from swarmsim.blocks import WIDTH, Excerpt, block_lines, margin_of, paragraph
from swarmsim.scenario.files.writer import as_flow
from swarmsim.swarm.ablation import RULES
from swarmsim.text import capitalize_first, format_seconds, join_and, strip_error, with_short_digests
from swarmsim.trace.recorder import Recorded
from ..checks.conclusion import verdicts_to_explain
from ..checks.consent import LastState, services_accepted
from ..checks.convergence.check import Convergence
from ..checks.expectations.binding import ScenarioBinding
from ..checks.expectations.outage_texts import Wait
from ..checks.explanations import explain_all
from ..checks.outcome import Finding, Outcome
from ..checks.result import RunResult
from ..checks.verdict import FAIL, HARM, PINS, STRICT, Explanation, Verdict
from ..history import History
from ..history.constraints import explain_unplaced_services
from ..history.tasks import with_readable_name
from .sentences import describe
from .settings import settings_of_wait
from .stopped_managers import stopped_managers
from .tested_causes import Statement, describe_cause, statement_lines, summarize_cause

MAX_SHARED_CAUSES = 2  # of each kind


class Failure(NamedTuple):
    """Everything that is known about why a verdict did not pass. Its block is made from this record alone."""

    verdict: Verdict
    explanation: Explanation
    excerpts: tuple[Excerpt, ...]
    findings: tuple[Finding, ...] = ()  # the limitations, advice and blame that `explanation` includes
    tested: tuple[Statement, ...] = ()  # what the repetitions of the run say about the cause
    passes_without: list[list[str]] | None = None

    def lines(self, width: int = WIDTH) -> list[str]:
        margin = margin_of([*self.excerpts, *(entry for statement in self.tested for entry in statement.entries)])
        texts = (self.explanation.headline, *self.explanation.sentences)
        lines = verdict_block(self.verdict, texts, self.excerpts, width, margin)
        return [*lines, *statement_lines(self.tested, margin, width)]

    def to_json(self) -> dict[str, Any]:
        texts = {"headline": self.explanation.headline, "sentences": list(self.explanation.sentences)}
        place = {"name": self.verdict.name, "state": str(self.verdict.state), "line": self.verdict.line}
        return {**place, **texts, "passes_without": self.passes_without}


def verdict_block(
    verdict: Verdict, texts: Sequence[str], excerpts: Sequence[Excerpt] = (), width: int = WIDTH, margin: str = ""
) -> list[str]:
    """Return the verdict's line with the first text, and below it the quoted lines and the other texts."""
    headline, *sentences = (with_short_digests(strip_error(text)) for text in texts)
    state = f"{verdict.state}  "
    return [
        *paragraph(headline, state, " " * len(state), width),
        *block_lines("", excerpts, sentences, width, margin),
    ]


def find_failures(result: RunResult, is_brief: bool = False) -> list[Failure]:
    """Return the verdicts that did not pass. The first one is the main one, and also has the causes that all share.

    With `is_brief`, a check that only points to another failure is a sentence of that one, and the tested causes and
    the limitations are short.
    """
    failures: list[Failure] = []
    left = [
        f for f in result.judgement.findings if f.outcome is Outcome.LIMITATION or f.advice or f.problem.responsible
    ]
    explained = explain_all(verdicts_to_explain(result), result.history)
    folded = group_pairs((each.points_to, verdict) for verdict, each in explained if each.points_to and is_brief)
    for verdict, explanation in explained:
        if explanation.points_to and is_brief:
            continue
        if explanation.surplus is not None:
            explanation = explanation.with_fact(_describe_surplus(explanation.surplus, result.history))
        checks = folded.pop(verdict.name, [])
        own = tuple(f for f in left if verdict.name != PINS and any(_explains(f, v) for v in (verdict, *checks)))
        left = [finding for finding in left if finding not in own]
        causes, remarks = list(explanation.causes), [] if verdict.name == HARM else list(explanation.remarks)
        remarks += _describe_findings(result, own, explanation, is_brief)
        if verdict.name == STRICT:
            caveats = (other.caveat for other in result.verdicts if other.caveat not in explanation.text)
            causes = [*(f"{capitalize_first(caveat)}." for caveat in islice(caveats, 1)), *causes]
        if not failures:
            managers = [manager.text for manager in stopped_managers(result.history)[:MAX_SHARED_CAUSES]]
            causes[1:1] = [f"{'; '.join(managers)}."] if managers else []
            causes += [f"{t}." for t in explain_unplaced_services(result.history).values() if t not in explanation.text]
            remarks += [
                f"The rule `{name}` is turned off: {RULES[name].description}." for name in result.scenario.without
            ]
            remarks += _advise_waiver(result, verdict)
        failure = Failure(verdict, explanation, _excerpts(result.scenario, verdict.line), own)
        cause = result.tested_causes.get(verdict.name)
        if cause and is_brief and verdict.name != STRICT:  # without its entries, a strict run fails for testing nothing
            earlier = {sentence for other in failures for sentence in other.explanation.remarks}
            remarks += (sentence for sentence in summarize_cause(result, cause) if sentence not in earlier)
        elif cause and not is_brief:
            tested = describe_cause(result, verdict.name, cause)
            if same := next((other for other in failures if other.tested == tested), None):
                tested = (Statement(f"The tested cause is the same as for `{same.verdict.name}`."),)
            failure = failure._replace(tested=tested, passes_without=cause.passes_without)
        remarks += map(_describe_folded, checks)
        remarks += explanation.remarks if verdict.name == HARM else ()  # the lines that accept it come last
        explanation = explanation._replace(causes=tuple(causes), remarks=tuple(remarks))
        failures.append(failure._replace(explanation=explanation))
    return failures


def _describe_surplus(surplus: Recorded, history: History) -> str:
    text = describe(with_readable_name(surplus.event, history), history.actions.get(surplus.seq))
    return f"The first one too many was at {format_seconds(surplus.at)}: {text}."


def _describe_folded(check: Verdict) -> str:
    text = f"`{check.name}` {'fails too' if check.state is FAIL else 'could not be decided'}"
    if check.violations and not check.violations[0].service:
        text += f": {check.violations[0].text.removesuffix('.')}"
    return f"{text}."


def failures_to_print(result: RunResult, has_times: bool = False, is_brief: bool = True) -> list[Failure]:
    """Return the failures with the settings of their waits. `has_times` is set if "Where the time went" has those."""
    failures = []
    for failure in find_failures(result, is_brief):
        causes = (text for cause in failure.explanation.causes for text in _with_settings(result, cause, has_times))
        failures.append(failure._replace(explanation=failure.explanation._replace(causes=tuple(causes))))
    return failures


def _with_settings(result: RunResult, sentence: str, has_times: bool) -> list[str]:
    history = result.history
    if not isinstance(sentence, Wait):
        return [sentence]
    outages = history.downtime[sentence.service].outages
    outage = next((outage for outage in outages if outage.since <= sentence.at < outage.until), None)
    if outage is None:
        return [sentence]
    if has_times and (sentence.service, outage) == history.worst_outage:
        return [sentence.beside_times] if sentence.beside_times else []
    settings = settings_of_wait(result, sentence.service, outage, sentence.phase)
    if not settings:
        return [sentence]
    return [f"{sentence.removesuffix('.')}; see {join_and([f'`{setting}`' for setting in settings])}."]


def _explains(finding: Finding, verdict: Verdict) -> bool:
    """Return whether the finding is about the verdict's subject, and arose before the verdict was certain.

    One about a node or the quorum concerns all services. A verdict without a time is certain only at the end.
    """
    problem = finding.problem
    services, nodes = ({getattr(own, key) for own in verdict.violations} - {""} for key in ("service", "node"))
    if verdict.certain_at is not None and not problem.responsible:
        if problem.at > verdict.certain_at:
            return False
        if not services and problem.service:  # the verdict is about a node or the leader
            return problem.node in nodes
    return not problem.service or not services or problem.service in services


def _describe_findings(
    result: RunResult, findings: Sequence[Finding], explanation: Explanation, is_brief: bool
) -> Iterator[str]:
    limitations = {finding.name: finding for finding in findings if finding.outcome is Outcome.LIMITATION}
    for name, finding in [] if result.history.is_raft_only else list(limitations.items())[:MAX_SHARED_CAUSES]:
        if is_brief:
            yield f"As in a real swarm, {finding.reason} (swarmsim list limitations {name})."
        else:
            yield f"SwarmKit limitation `{name}`: {finding.reason}. {finding.advice}"
    advice = dict.fromkeys(f.advice for f in findings if f.outcome is Outcome.UNSATISFIABLE and f.advice)
    yield from islice(advice, MAX_SHARED_CAUSES)
    blamed = next((finding.problem for finding in findings if finding.problem.responsible), None)
    if blamed is not None and blamed.responsible not in explanation.text:
        yield f"It happened {blamed.responsible}." if blamed.component else f"{capitalize_first(blamed.responsible)}."


def _advise_waiver(result: RunResult, verdict: Verdict) -> Iterator[str]:
    """Name the waiver if only *convergence* failed, and only for a last state that the scenario expects."""
    if verdict.name == Convergence.name and all(other.passed for other in result.verdicts if other is not verdict):
        expectations = ScenarioBinding(result.scenario, result.history).expectations()
        expected = services_accepted(result.history, expectations, *LastState)
        if verdict.violations and all(problem.service in expected for problem in verdict.violations):
            yield "If that is the state that you expect, add `{convergence: waived}`; its key `services` limits it."
        elif not result.history.nodes.leader.now and (
            result.history.is_raft_only or any(e.target == "none" for e in result.scenario.expect)
        ):
            yield "If you expect the run to end without a leader, add `{leader: none}`, without a time."


def failure_lines(failures: Sequence[Failure], width: int = WIDTH) -> list[str]:
    return [line for failure in failures for line in failure.lines(width)]


def _excerpts(scenario: Any, line: int) -> tuple[Excerpt, ...]:
    """Quote the expectation on that line. A timeline entry is only located, because it may contain a secret."""
    items = [scenario.data["expect"][e.index] for e in scenario.expect if e.line == line]
    text = f"- {as_flow(items[0])}" if len(items) == 1 else ""
    return (Excerpt(scenario.file, line, text),) if line else ()
