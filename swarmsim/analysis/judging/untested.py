"""Makes a PASS that proves nothing UNKNOWN (docs/checks.md#a-test-must-test-something).

That is an expectation which `missed` finds untested, a timeline whose faults all hit nothing or that leaves out
repetitions, a component that never acted, or a controller that never wrote. It is the last step of judging, so that
commands with several runs can undo it for what another run has tested.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from swarmsim.scenario.faults.base import Fault
from swarmsim.trace.disturbs import Disturbs
from ..checks import UNKNOWN, TimelineCheck, Verdict
from ..checks.verdict import Explanation
from ..checks.warnings import COMPONENT, EXPECTATION, FAULT, ONLY_FIRST, Unused

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario


def untested_verdicts(
    scenario: Scenario, verdicts: Sequence[Verdict], unused: Sequence[Unused], idle_controller: Verdict | None
) -> Iterator[Verdict]:
    """Yield the verdicts that replace those of the same name and line, or that are new."""
    passed = {(verdict.name, verdict.line): verdict for verdict in verdicts if verdict.passed}
    reasons = {(item.subject, item.line): item for item in reversed(unused) if item.kind == EXPECTATION}
    expectations = [e for key, v in passed.items() if key in reasons and (e := v.expectation) and not e.nothing_happens]
    for e in expectations:
        verdict = _unknown(e.text, f"`{e.text}` was not tested", reasons[e.text, e.line].reason, e.line)
        yield replace(verdict, undisturbed=passed[e.text, e.line].undisturbed, expectation=e)
    accepts = [e.nothing_happens for e in scenario.expect]
    missed = [item for item in unused if item.kind == FAULT and not any(accepts)]
    if missed and not expectations and (TimelineCheck.name, 0) in passed and _are_all_faults(missed, scenario):
        advice = "change the fault, or add nothing_happens: true to an expectation"
        headline = f"nothing was tested, as `{missed[0].subject}` hit nothing"
        yield _unknown(TimelineCheck.name, headline, f"{missed[0].reason}; {advice}")
    elif first := next((item for item in unused if item.kind == ONLY_FIRST), None):
        if all(verdict.passed for verdict in verdicts if verdict.name == TimelineCheck.name):
            headline = f"line {first.line}: `{first.subject}` means only the first repetition"
            yield _unknown(TimelineCheck.name, headline, first.reason)
    if idle_controller is not None and idle_controller.passed and not any(accepts):
        reason = "it changed nothing; use a scenario in which it acts, or add nothing_happens: true to an expectation"
        verdict = _unknown(idle_controller.name, "the controller was not tested", reason)
        yield replace(verdict, details=idle_controller.details)
    if scenario.states_rule or (accepts and all(accepts)):
        return
    for item in (item for item in unused if item.kind == COMPONENT):
        advice = "use a scenario in which it acts, or one whose expectations all have nothing_happens: true"
        yield _unknown(item.subject, f"`{item.subject}` was not tested", f"{item.reason}; {advice}")


def _are_all_faults(missed: Sequence[Unused], scenario: Scenario) -> bool:
    """Return whether no fault is left. An image that is declared missing counts as one."""
    faults = (entry for entry in scenario.timeline if isinstance(entry.action, Fault) and not entry.is_drawn)
    labels = {entry.label for entry in faults if entry.action.disturbs is not Disturbs.NOTHING}
    labels |= {f"cluster.images: {image}" for image, platforms in scenario.cluster.images.items() if platforms is None}
    return bool(labels) and labels <= {item.subject for item in missed}


def _unknown(name: str, headline: str, reason: str, line: int = 0) -> Verdict:
    explanation = Explanation(f"{headline}: {reason}", brief=headline)
    seen = explanation.headline if name == TimelineCheck.name else f"not tested: {reason}"
    return Verdict(name, UNKNOWN, seen, line, explanation=explanation, is_untested=True)
