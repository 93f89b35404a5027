"""Reports the calls that are broken after a deploy (see `workload/calls.py`)."""

from collections.abc import Iterator

from swarmsim.advice.findings.finding import Basis, Finding, Level
from swarmsim.scenario.workload.calls import BrokenCall, Severity, Via
from swarmsim.scenario.workload.unrouted import OLD_TRAEFIK
from swarmsim.text import as_sentence, capitalize_first
from .locations import about
from .planner import Plan


def call_findings(plan: Plan) -> Iterator[Finding]:
    after = plan.calls_after
    broken = list(after.broken_since([plan.calls_before])) if after.broken else []
    yield from filter(None, (_finding(plan, each) for each in broken))


def certainly_unrouted(plan: Plan) -> set[str]:
    """Return the services for which `call_findings` states, without a doubt, that they get no route."""
    return {
        call.callee for call, each in plan.calls_after.broken.items() if call.via is Via.ROUTE and not each.flaw.doubt
    }


def _finding(plan: Plan, broken: BrokenCall) -> Finding | None:
    """A deploy can also break the call of a service that it leaves alone, even in another stack."""
    (call, flaw, severity, _), graph = broken, plan.calls_after
    old = plan.calls_before.broken.get(call)
    is_old = old is not None and (not old.flaw.doubt or old.severity is severity or bool(flaw.doubt))
    is_old &= not (flaw is OLD_TRAEFIK and severity is Severity.ERROR)
    involved = [call.service, call.caller, call.callee]
    involved += graph.strangers(call) if call.via in (Via.NEEDS, Via.GUESS) else []
    involved += [callee for caller, callee, _ in graph.calls if call.via is Via.API and caller == call.caller]
    name = next((name for name in involved if name in plan.sent and not plan.is_held_back(name)), "")
    if not name:
        return None
    hide = plan.hide_every_variable
    predicate = flaw.predicate._replace(rest=hide(flaw.predicate.rest))
    message = predicate if name == call.service else predicate.about([plan.short_name(call.service)])
    own = plan.short_name(call.service)
    doubt = "It is so before the deploy too." if is_old else ""
    level: Level = "warning" if is_old or severity is Severity.WARNING else "error"
    return about(
        plan,
        name,
        level,
        "no-route",
        message,
        graph.path(call),
        as_sentence(hide(flaw.reason), own),
        flaw.doubt or doubt,
        key=flaw.key if name == call.service else (),
        fix=f"{capitalize_first(hide(flaw.advice))}.",
        subject="" if call.via is Via.ROUTE else f"{own} to {plan.short_name(call.callee)}",
        is_doubt=level == "error" and severity is Severity.DOUBT,
        basis=Basis.NOT_KNOWN if flaw.doubt else Basis.DOCKER if call.via is Via.NEEDS else Basis.CATALOGUE,
    )
