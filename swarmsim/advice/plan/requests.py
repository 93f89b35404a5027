"""Reports the requests that a deploy loses: as counted with `--request`, or else as a proxy's settings imply."""

from collections.abc import Iterator, Sequence

from swarmsim.advice.findings.finding import Basis, Finding, Fix, Level
from swarmsim.advice.impact.request_counts import RequestCount, describe_assumed_needs
from swarmsim.advice.impact.services import Impact
from swarmsim.analysis.report.requests import describe_client
from swarmsim.scenario.steps.proxy import Forwarding, forwarding
from swarmsim.text import count_of, format_range, join_and
from .locations import about, finding, quote
from .planner import Plan
from .setup import routed_specs
from .stale_lists import StaleList, advice, describe_period, stale_lists


def worst_requests(plan: Plan) -> list[RequestCount]:
    """Return the requests of each client with the seed in which it lost most."""
    by_client = zip(*(rollout.requests for rollout in plan.rollouts), strict=True)
    return [max(by_seed, key=lambda requests: requests.lost) for by_seed in by_client]


def describe_requests(plan: Plan, requests: RequestCount) -> str:
    """Describe a client, such as `50/s from traefik to web`."""
    return describe_client(requests.client).replace(f" {plan.stack.name}_", " ")


def describe_count(plan: Plan, requests: RequestCount) -> str:
    """Describe a client's result, such as `70 of 102 lost, assuming that they need db`."""
    return f"{requests.lost} of {requests.sent} lost{_assumptions(plan, requests)}"


def _assumptions(plan: Plan, requests: RequestCount) -> str:
    version = "; the version of Traefik is assumed" if requests.client.is_route_assumed else ""
    return describe_assumed_needs([plan.short_name(name) for name in requests.assumed_needs]) + version


def request_findings(plan: Plan) -> Iterator[Finding]:
    uncounted = {stale.service: stale for stale in stale_lists(plan)}
    likely = {(name, stale.proxy.name): stale for name, stale in uncounted.items() if stale.is_likely}
    for requests in worst_requests(plan):
        stale = likely.get((requests.client.service, requests.client.source))
        if stale:
            uncounted.pop(stale.service, None)
        if requests.lost:
            yield _counted(plan, requests, stale)
    yield from _uncounted(plan, list(uncounted.values()))


def _counted(plan: Plan, requests: RequestCount, stale: StaleList | None) -> Finding:
    name = requests.client.service
    message = f"{requests.lost} of {count_of(requests.sent, 'request')} to {plan.short_name(name)} are lost"
    details, fix = _explain(plan, requests, stale)
    message, subject = message + _assumptions(plan, requests), describe_client(requests.client)
    return about(plan, name, "warning", "lost-requests", message, *details, fix=fix, subject=subject)


def _explain(plan: Plan, requests: RequestCount, stale: StaleList | None) -> tuple[list[str], Fix | str | None]:
    """Return the reasons why requests are lost. A fix is given only if no service on their path is down."""
    name, source = requests.client.service, requests.client.source
    proxy, service = routed_specs(plan, source, name)
    if mistake := (forwarding(proxy, service) if proxy else Forwarding()).mistake:
        return [f"Traefik has no route to {plan.short_name(name)}: {mistake.value}."], None
    if source and any(each.startswith("route") for each in plan.lost_by(name)):
        return [f"The count leaves out the requests that fail because a route to {plan.short_name(name)} ends."], None
    down = [other for other in dict.fromkeys((source, name, *requests.assumed_needs)) if plan.impact(other).down]
    details = [f"{plan.short_name(other)} {_time_down(plan.impact(other))}." for other in down]
    details += [describe_period([stale])] if stale else []
    if requests.assumed_needs:
        details.append("To say which services a service needs, use x-sim: {needs: [...]}.")
    if down or requests.assumed_needs:
        return details, None
    if stale:
        obstacles, fix = advice(plan, [stale])
        return [*details, *obstacles], fix
    if plan.is_simulated(name) and not plan.times[name].has_health_check:
        return ["Without a health check, a new container gets requests before it can answer."], "Add a healthcheck."
    return [], None


def _time_down(impact: Impact) -> str:
    return "stays down" if impact.ends_down else f"is down for {format_range([impact.down])}"


def _uncounted(plan: Plan, lists: Sequence[StaleList]) -> Iterator[Finding]:
    """Warn where the plan would otherwise promise a deploy without downtime. The other cases are notes."""
    down = [stale for stale in lists if stale.is_likely and plan.impact(stale.service).down]
    up = [stale for stale in lists if not plan.impact(stale.service).down]
    if certain := [stale for stale in up if stale.is_likely]:
        obstacles, fix = advice(plan, certain)
        details = [describe_period(certain), *obstacles]
        if not all(stale.entry.has_outside_proxy for stale in certain):
            details.append("To count these requests, add --request PROXY:SERVICE@RATE.")
        yield _about(plan, "warning", certain, "can fail during the deploy", details, fix)
    if down:
        yield _about(plan, "note", down, "can fail for longer than the service is down", [describe_period(down)])
    if unlikely := [stale for stale in up if not stale.is_likely]:
        details = ["The version of Traefik is not known, and not every version reads the label for the virtual IP."]
        yield _about(plan, "note", unlikely, "can fail during the deploy if Traefik is old", details)


def _about(
    plan: Plan, level: Level, lists: Sequence[StaleList], effect: str, details: list[str], fix: Fix | None = None
) -> Finding:
    names = join_and(list(dict.fromkeys(plan.hide_variables(stale.entry.name) for stale in lists)))
    services = [stale.service for stale in lists]
    quotes = [quote(plan, name, ("deploy", "labels")) for name in services[:3]]
    message, basis = f"requests to {names} {effect}", Basis.CATALOGUE if lists[0].is_likely else Basis.NOT_KNOWN
    return finding(
        plan, level, "lost-requests", message, services, quotes, details=details, fix=fix, subject=effect, basis=basis
    )
