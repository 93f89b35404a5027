"""Decides lasting harm for every command, and words the verdict of the check *harm* (docs/checks.md#harm).

`RULES` find the harm. `run` leaves out what the file accepts and what another verdict reports. `plan` and `survive`
read `Result.harms` of the runs that they simulate.
"""

from collections.abc import Callable, Iterable, Sequence

from ..checks import FAIL, PASS, UNKNOWN, ScenarioBinding, Verdict
from ..checks.consent import accepts_harm
from ..checks.convergence.slots import NO_LEADER
from ..checks.harms import Harm, HarmKind
from ..checks.verdict import HARM, Explanation
from ..checks.violation import Violation, violation
from ..invariants.result import FinishedRun
from . import broken_calls, data_harm, lasting_outages

#: The worst first. Each finds `Harm` of the kinds in `checks/harms.py`.
RULES: tuple[Callable[[FinishedRun], Iterable[Harm]], ...] = (
    data_harm.refused_starts,
    data_harm.unusable_data,
    data_harm.writers_of_one_service,
    data_harm.writers_of_two_services,
    data_harm.separate_databases,
    data_harm.separate_volumes,
    data_harm.starts_without_data,
    broken_calls.broken_calls,
    lasting_outages.services_that_stay_down,
    lasting_outages.stalled_leader,
    lasting_outages.nodes_that_stay_down,
)
_MADE_UP = "but only on the made-up nodes; give yours with --managers and --workers"


def apply_rules(result: FinishedRun) -> list[Harm]:
    """Return the answers of all rules, including what is harmless or accepted."""
    accepts = result.stored_specs.accepts
    harms = (harm for rule in RULES for harm in rule(result))
    return [h._replace(is_accepted=h.is_accepted or accepts(h.service, h.at, h.causes)) for h in harms]


def harm_verdicts(result: FinishedRun, others: Sequence[Verdict]) -> list[Verdict]:
    """Return the check's verdict, or nothing if it passes."""
    harms = [harm for harm in find_harm(result) if not _is_reported(harm, result, others)]
    certain = [harm for harm in harms if not harm.doubt]
    if not certain and not (harms and all(verdict.passed for verdict in others)):
        return []
    first, *more = (harm.text for harm in certain or harms)
    # A FAIL also states the harm in doubt, and how to accept it. Otherwise its lines would only make the run UNKNOWN.
    harms.sort(key=lambda harm: bool(harm.doubt))
    facts = (*filter(None, [harms[0].path]), *(f"{harm.text}." for harm in harms[1:]))
    worst, advice = harms[0], [f"{harms[0].advice}."] if harms[0].advice else []
    guesses = dict.fromkeys(harm.remark for harm in harms if harm.remark)
    has_effects = worst.kind is HarmKind.BROKEN_CALL and not all(verdict.passed for verdict in others)
    remarks = (*advice, *guesses, *(() if has_effects else _how_to_accept(harms, result)))
    explanation = Explanation(worst.headline, facts, remarks=remarks, brief=worst._replace(reason="").headline)
    state, violations = FAIL if certain else UNKNOWN, tuple(map(as_violation, certain))
    return [
        Verdict(HARM, state, first, details=tuple(more), at=worst.at, violations=violations, explanation=explanation)
    ]


def as_violation(harm: Harm) -> Violation:
    return violation(harm.kind.value, "{text}", text=harm.text, fact=harm.fact, service=harm.service, at=harm.at)


def find_harm(result: FinishedRun) -> list[Harm]:
    """Return the harm that the file does not accept, the worst first, and each kind once for a service."""
    scenario, history = result.scenario, result.history
    if result.early_violations or (scenario.by_invariants and not scenario.keeps_standard_checks):
        return []
    harms = [harm for harm in result.harms if harm.counts]
    if len(scenario.assumed_roles) == 2:
        harms = [harm._replace(doubt=harm.doubt or _MADE_UP) if harm.rests_on_nodes else harm for harm in harms]
    expectations = ScenarioBinding(scenario, history).expectations() if harms else []
    return one_of_each(harm for harm in harms if not accepts_harm(expectations, harm, history))


def one_of_each(harms: Iterable[Harm]) -> list[Harm]:
    """Keep the first harm of each kind for a service, and prefer one that is certain."""
    kept: dict[tuple[HarmKind, str], Harm] = {}
    for harm in harms:
        key = harm.kind, harm.service or harm.other
        if kept.setdefault(key, harm).doubt and not harm.doubt:
            kept[key] = harm
    return list(kept.values())


def _is_reported(harm: Harm, result: FinishedRun, others: Sequence[Verdict]) -> bool:
    """Return whether another verdict has failed for this harm, or a check has that `violates` expects to fail."""
    verdicts = (*result.standard_verdicts, *others)
    expects_a_failure = any(verdict.violates for verdict in verdicts)
    if harm.kind is HarmKind.BROKEN_CALL and not expects_a_failure:
        return False  # the other verdicts have only its effects
    for verdict in (verdict for verdict in verdicts if expects_a_failure or not verdict.passed):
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
    return bool(harm.service) and not result.history.downtime[harm.service].outages


def _how_to_accept(harms: Sequence[Harm], result: FinishedRun) -> tuple[str, ...]:
    scenario, expectations = result.scenario, []
    causes: dict[str, list[str]] = {}  # by service
    stacks = (*scenario.deploys.values(), scenario.stack)
    in_files = {spec.name: stack.short_name(spec.name) for stack in stacks for spec in stack.services}
    for harm in harms:
        if harm.kind is HarmKind.NODE:
            expectations.append(f"- {{node: {harm.other}, state: down}}")
        elif not harm.service:
            expectations.append("- {convergence: waived}")
        elif harm.condition and not scenario.is_stack_file:
            expectations.append(f"- {{service: {scenario.stack.short_name(harm.service)}, {harm.condition}}}")
        else:
            causes.setdefault(harm.service, []).append(harm.causes[0])
    lines = ["To accept that, add to `expect`:", *expectations] if expectations else []
    for service, own in causes.items():
        name, value = in_files.get(service, service), own[0] if len(own) == 1 else f"[{', '.join(own)}]"
        if service in in_files:
            lines += [f"To accept that, add to the service {name}:", f"x-sim: {{accept: {value}}}"]
        else:  # Docker's client drops `x-sim`
            lines += [f"To accept that, give the service {name} this label:", f"x-sim.accept={value}"]
    return tuple(lines)
