"""Explains a failure of a property that counts events (see `counters`)."""

from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.downtime import MIN_UPTIME, outage_periods
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.analysis.history.traffic import SERVED, service_of
from swarmsim.api.values import Micros
from swarmsim.text import capitalize_first, count_of, format_length, format_seconds
from swarmsim.trace.events import ContainerStarted, EndpointDropped
from ..verdict import BoundExpectation, Explanation
from .answer import counts_of, describe_timing, describe_wanted
from .outage_texts import explain_outage
from .state_texts import explain_change, explain_election, explain_shortfall

#: The most elections that are explained.
MAX_ELECTIONS = 2


def explain_lost_requests(e: BoundExpectation, history: History) -> Explanation:
    name = e.names[0]
    clients = [client for client in history.clients if client.event.service == name]
    sent = sum(client.sent for client in clients)
    lost = sent - sum(client.counts[SERVED] for client in clients)
    headline = f"expected {describe_wanted(e)} to {name}, but {lost} of {sent} were lost"
    periods = [period for client in clients for period in client.lost]
    if not periods:
        return Explanation(headline)
    # If no loss is allowed, the first one decides. Otherwise, the longest period is the best account of the total.
    allows_none = counts_of(e)[1] == 0
    shown = min(periods) if allows_none else max(periods, key=lambda period: period.length)
    time = f"Requests were lost for {format_length(shown.length)} from {format_seconds(shown.since)}"
    others = count_of(len(periods) - 1, "later period" if allows_none else "shorter period")
    time += f", and in {others}" if len(periods) > 1 else ""
    outages = outage_periods(history, name, View.REACHABLE)
    outage = next((outage for outage in outages if outage.since <= shown.until and shown.since < outage.until), None)
    failed_at = shown.since if allows_none else FOREVER
    causes = explain_outage(history, name, outage, View.REACHABLE, failed_at, shown) if outage else []
    drops = (r for r in history.trace.of(EndpointDropped) if abs(r.at - shown.until) < MIN_UPTIME)
    own = (r for r in drops if service_of(r.event.name) == name)
    drop = min(own, key=lambda r: abs(r.at - shown.until), default=None)
    clauses = []
    if (
        outage and drop and shown.length >= MIN_UPTIME and outage.until > shown.until + MIN_UPTIME
    ):  # the rest of the outage lost no requests
        clauses.append(f"the load balancers sent requests to a lost replica until {format_seconds(drop.at)}")
    if misdirected := sum(client.misdirected for client in clients):
        clauses.append(f"clients sent {misdirected} of the lost requests to a node that had failed")
    if killed := sum(client.killed for client in clients):
        clauses.append(f"{killed} of them took longer than `stop_grace_period`, and were killed with their container")
    if clauses:
        causes[1:] = [f"{capitalize_first('; '.join(clauses))}."]
    return Explanation(headline, (f"{time}.",), tuple(causes))


def explain_count(e: BoundExpectation, times: list[Micros], history: History) -> Explanation:
    """Explain a wrong number of events. `times` has those that the judge counted."""
    wanted = f"{describe_wanted(e)} of {e.names[0]}" if e.names else describe_wanted(e)
    timing = "" if e.at_end else f" {describe_timing(e)}"
    headline = f"expected {wanted}{timing}, but there {'was' if len(times) == 1 else 'were'} {len(times)}"
    maximum = counts_of(e)[1]
    surplus = [] if maximum is None else times[maximum:]
    at = surplus[0] if surplus else min(e.until or FOREVER, history.end)
    if e.subject != "service":
        elections = [time for time in times if time <= at][-MAX_ELECTIONS:]
        causes = [sentence for time in elections for sentence in explain_election(history, time)]
        return Explanation(headline, (), tuple(causes))
    place = history.data.describe_at(e.names[0], at) if e.property == "starts_without_data" else ""
    facts = (
        [f"The first one too many was {_describe_event(e, history, at)}{place and f'; {place}'}."] if surplus else []
    )
    causes = explain_shortfall(history, e.names[0], at - 1, View.AVAILABLE)
    if surplus and not causes:
        causes = explain_change(history, e.names[0], at)
    return Explanation(headline, tuple(facts), tuple(causes))


def _describe_event(e: BoundExpectation, history: History, at: Micros) -> str:
    """Give the event's time, and the service's container that started then, if there is one."""
    for r in history.trace.of(ContainerStarted):
        if r.at == at and r.event.service == e.names[0]:
            return f"{r.event.name} on {r.event.node}, at {format_seconds(at)}"
    return f"at {format_seconds(at)}"
