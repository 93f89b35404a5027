"""The check *harm*: nothing lasting went wrong that the file does not accept (docs/checks.md#harm).

`lasting_outages` and `data_harm` find the harm. This module leaves out what the file accepts and what another verdict
reports, and words the verdict.
"""

from collections.abc import Sequence

from ..checks import FAIL, PASS, UNKNOWN, ScenarioBinding, Verdict
from ..checks.consent import accepts_harm
from ..checks.convergence.slots import NO_LEADER
from ..checks.harms import Harm, HarmKind
from ..checks.verdict import HARM, Explanation
from ..checks.violation import violation
from ..invariants.result import FinishedRun
from .data_harm import data_harms, is_accepted_in_stack
from .lasting_outages import lasting_outages

_MADE_UP = "but only on the made-up nodes; give yours with --managers and --workers"


def harm_verdicts(result: FinishedRun, others: Sequence[Verdict]) -> list[Verdict]:
    """Return the check's verdict, or nothing if it passes."""
    harms = [harm for harm in find_harm(result) if not _is_reported(harm, result, others)]
    if len(result.scenario.assumed_roles) == 2:
        harms = [harm._replace(doubt=harm.doubt or _MADE_UP) if harm.rests_on_nodes else harm for harm in harms]
    certain = [harm for harm in harms if not harm.doubt]
    if not certain and not (harms and all(verdict.passed for verdict in others)):
        return []
    first, *more = (harm.text for harm in certain or harms)
    # A FAIL also states the harm in doubt, and how to accept it. Otherwise its lines would only make the run UNKNOWN.
    harms.sort(key=lambda harm: bool(harm.doubt))
    facts = tuple(f"{harm.text}." for harm in harms[1:])
    worst, advice = harms[0], [f"{harms[0].advice}."] if harms[0].advice else []
    remarks = (*advice, *_how_to_accept(harms, result))
    explanation = Explanation(worst.headline, facts, remarks=remarks, brief=worst._replace(reason="").headline)
    violations = tuple(
        violation(harm.kind.value, "{text}", text=harm.text, service=harm.service, at=harm.at) for harm in certain
    )
    state, at = FAIL if certain else UNKNOWN, result.ended_at
    return [Verdict(HARM, state, first, details=tuple(more), at=at, violations=violations, explanation=explanation)]


def find_harm(result: FinishedRun) -> list[Harm]:
    """Return the harm that the file does not accept, the worst first, and each kind once for a service."""
    scenario, history = result.scenario, result.history
    if result.early_violations or (scenario.by_invariants and not scenario.keeps_standard_checks):
        return []
    harms = [*data_harms(result), *lasting_outages(result)]
    expectations = ScenarioBinding(scenario, history).expectations() if harms else []
    first: dict[tuple[HarmKind, str], Harm] = {}
    for harm in harms:
        if not (is_accepted_in_stack(harm, scenario) or accepts_harm(expectations, harm, history)):
            first.setdefault((harm.kind, harm.service), harm)
    return list(first.values())


def _is_reported(harm: Harm, result: FinishedRun, others: Sequence[Verdict]) -> bool:
    """Return whether another verdict has failed for this harm, or a check has that `violates` expects to fail."""
    for verdict in (*result.standard_verdicts, *others):
        own = [problem for problem in verdict.violations if problem.service == harm.service]
        if harm.kind.is_about_data:
            if any(problem.variant in harm.causes for problem in own):  # as in the verdict of `--failure`
                return True
        elif verdict.always or verdict.expectation is None:
            if own or any(problem.kind == NO_LEADER for problem in verdict.violations):
                return True
        elif verdict.state is not PASS and own:
            if verdict.expectation.property in harm.kind.properties and _lasts_to_the_end(verdict, harm, result):
                return True
    return False


def _lasts_to_the_end(verdict: Verdict, harm: Harm, result: FinishedRun) -> bool:
    """Return whether an expectation has failed for the harm itself, and not for an earlier outage."""
    if verdict.at is None or verdict.at >= harm.at:
        return True
    if harm.kind is HarmKind.NO_COMMIT:
        return verdict.at >= result.history.without_leader[-1].since
    return not result.history.downtime[harm.service].outages


def _how_to_accept(harms: Sequence[Harm], result: FinishedRun) -> tuple[str, ...]:
    scenario, expectations = result.scenario, []
    causes: dict[str, list[str]] = {}  # by service
    for harm in harms:
        name = scenario.stack.short_name(harm.service)
        if not harm.service:
            expectations.append("- {convergence: waived}")
        elif harm.condition and not scenario.is_stack_file:
            expectations.append(f"- {{service: {name}, {harm.condition}}}")
        else:
            causes.setdefault(name, []).append(harm.causes[0])
    lines = ["To accept that, add to `expect`:", *expectations] if expectations else []
    for name, own in causes.items():
        value = own[0] if len(own) == 1 else f"[{', '.join(own)}]"
        lines += [f"To accept that, add to the service {name}:", f"x-sim: {{accept: {value}}}"]
    return tuple(lines)
