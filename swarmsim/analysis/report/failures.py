"""Writes a block for each verdict that did not pass. `run`, `test`, JUnit and the pytest plugin all end on these."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Any, NamedTuple

from swarmsim.blocks import WIDTH, Excerpt, block_lines, join_sections, margin_of, paragraph
from swarmsim.scenario.files.writer import as_flow
from swarmsim.swarm.ablation import RULES
from swarmsim.text import capitalize_first, join_and
from ..checks.consent import LastState, services_accepted
from ..checks.convergence.check import Convergence
from ..checks.expectations.binding import ScenarioBinding
from ..checks.expectations.outage_texts import Wait
from ..checks.explanations import explain_all
from ..checks.outcome import Finding, Outcome
from ..checks.result import RunResult
from ..checks.verdict import PINS, STRICT, Explanation, Verdict
from ..history.constraints import explain_unplaced_services
from .phrases import strip_error, with_short_digests
from .settings import settings_of_wait
from .stopped_managers import stopped_managers
from .tested_causes import Statement, describe_cause, statement_lines

MAX_BLOCKS = 4  # without `--all`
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
        texts = (self.explanation.headline, *self.explanation.sentences)
        headline, *sentences = (with_short_digests(strip_error(text)) for text in texts)
        margin = margin_of([*self.excerpts, *(entry for statement in self.tested for entry in statement.entries)])
        lines = block_lines(f"{self.verdict.state}: {headline}", self.excerpts, sentences, width, margin)
        return [*lines, *statement_lines(self.tested, margin, width)]

    def to_json(self) -> dict[str, Any]:
        texts = {"headline": self.explanation.headline, "sentences": list(self.explanation.sentences)}
        place = {"name": self.verdict.name, "state": str(self.verdict.state), "line": self.verdict.line}
        return {**place, **texts, "passes_without": self.passes_without}


def find_failures(result: RunResult) -> list[Failure]:
    """Return the verdicts that did not pass. The first one is the main one, and also has the causes that all share."""
    failures: list[Failure] = []
    left = [
        f for f in result.judgement.findings if f.outcome is Outcome.LIMITATION or f.advice or f.problem.responsible
    ]
    verdicts = result.verdicts
    if result.restarts is not None and not result.command_verdict.passed:
        verdicts = [result.command_verdict]  # the others say nothing if the controller did not run properly
    for verdict, explanation in explain_all(verdicts, result.history):
        own = tuple(finding for finding in left if verdict.name != PINS and _explains(finding, verdict))
        left = [finding for finding in left if finding not in own]
        causes = list(explanation.causes)
        remarks = [*explanation.remarks, *_describe_findings(own, explanation)]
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
        explanation = explanation._replace(causes=tuple(causes), remarks=tuple(remarks))
        failure = Failure(verdict, explanation, _excerpts(result.scenario, verdict.line), own)
        if cause := result.tested_causes.get(verdict.name):
            tested = describe_cause(result, verdict.name, cause)
            if same := next((other for other in failures if other.tested == tested), None):
                tested = (Statement(f"The tested cause is the same as for `{same.verdict.name}`."),)
            failure = failure._replace(tested=tested, passes_without=cause.passes_without)
        failures.append(failure)
    return failures


def failures_to_print(result: RunResult, has_times: bool = False) -> list[Failure]:
    """Return the failures with the settings of their waits. `has_times` is set if "Where the time went" has those."""
    failures = []
    for failure in find_failures(result):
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
        return [] if sentence.is_bare else [sentence]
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
    if verdict.at is not None and not problem.responsible:
        if problem.at > verdict.at:
            return False
        if not services and problem.service:  # the verdict is about a node or the leader
            return problem.node in nodes
    return not problem.service or not services or problem.service in services


def _describe_findings(findings: Sequence[Finding], explanation: Explanation) -> Iterator[str]:
    limitations = {finding.name: finding for finding in findings if finding.outcome is Outcome.LIMITATION}
    for name, finding in list(limitations.items())[:MAX_SHARED_CAUSES]:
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
        elif not result.history.nodes.leader.now and any(e.target == "none" for e in result.scenario.expect):
            yield "If you expect the run to end without a leader, add `{convergence: waived}`."


def failure_lines(failures: list[Failure], everything: bool = False, width: int = WIDTH) -> list[str]:
    """Return the blocks with the main one last, because a terminal shows the end of a report."""
    shown, others = (failures, []) if everything else (failures[:MAX_BLOCKS], failures[MAX_BLOCKS:])
    names = join_and([f"`{failure.verdict.name}`" for failure in others], MAX_BLOCKS)
    rest = paragraph(f"`--all` explains {len(others)} more that did not pass: {names}", width=width) if others else []
    return join_sections([rest, *(failure.lines(width) for failure in reversed(shown))])


def _excerpts(scenario: Any, line: int) -> tuple[Excerpt, ...]:
    """Quote the expectation on that line. A timeline entry is only located, because it may contain a secret."""
    items = [scenario.data["expect"][e.index] for e in scenario.expect if e.line == line]
    text = f"- {as_flow(items[0])}" if len(items) == 1 else ""
    return (Excerpt(scenario.file, line, text),) if line else ()
