"""Judges the properties that count events: between `from` and `until`, or in the whole run."""

from bisect import bisect_left

from swarmsim.analysis.history import History, ServiceOutage
from swarmsim.analysis.history.requests import ClientRequests, lost_periods
from swarmsim.analysis.history.step_function import FOREVER, Period, merge_periods, period_at
from swarmsim.analysis.history.traffic import SERVED
from swarmsim.api.values import Micros
from swarmsim.text import capitalize_first, format_length, format_seconds
from swarmsim.trace.disturbs import Disturbs
from ..verdict import FAIL, PASS, UNKNOWN, BoundExpectation, Explanation, format_counts, in_counts
from .answer import Answer, Gap, Property, counts_of, describe_timing, describe_wanted, empty_period, service_in
from .cause_texts import describe_ignored_faults
from .caveats import UNREACHABLE
from .due_events import unless_due


class EventCount(Property):
    """The number of events of one kind for a service, whose history has their times in ascending order."""

    def times(self, e: BoundExpectation, history: History) -> list[Micros]:
        return list(getattr(service_in(e, history), e.property))

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        return unless_due(judge_count(e, self.times(e, history), end), e, history, self.times)

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .counter_texts import explain_count

        return explain_count(e, [at for at in self.times(e, history) if e.from_ <= at < (e.until or FOREVER)], history)

    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        return [Gap(at, at) for at in self.times(e, history) if e.from_ <= at < (e.until or FOREVER)]


class StartsWithoutData(EventCount):
    def times(self, e: BoundExpectation, history: History) -> list[Micros]:
        return history.application.all_starts_without_data.get(e.names[0], [])


class LeaderChanges(EventCount):
    """The number of times that a manager became leader."""

    def times(self, e: BoundExpectation, history: History) -> list[Micros]:
        return history.nodes.elected

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        answer = super().judge(e, history, end)
        # If it passed without any election, describe who led instead of printing the count.
        stop = end + 1 if e.until is None else e.until
        if answer.state is not PASS or count_between(history.nodes.elected, e.from_, stop):
            return answer
        leaders = [value for _, _, value in history.nodes.leader.spans(e.from_, stop)]
        if len(leaders) == 1 and leaders[0]:
            return answer._replace(seen=f"{leaders[0]} led throughout")
        return answer._replace(seen="no other manager became leader")


class LostRequests(Property):
    """The number of requests to a service that were not served, summed over all clients."""

    def gaps(self, e: BoundExpectation, history: History) -> list[Gap]:
        lost = lost_periods(history.clients, e.names[0])
        return [Gap(*period, f"requests lost for {format_length(period.length)}") for period in lost]

    def judge(self, e: BoundExpectation, history: History, end: Micros) -> Answer:
        clients = [client for client in history.clients if client.event.service == e.names[0]]
        sent = sum(client.sent for client in clients)
        if not sent:
            return Answer(UNKNOWN, "no requests were sent")
        lost = sent - sum(client.counts[SERVED] for client in clients)
        seen = f"{lost} of {sent}"
        if lost:
            first_losses = [client.lost[0].since for client in clients if client.lost]
            seen += f", the first at {format_seconds(min(first_losses, default=0))}"
        _, maximum = counts_of(e)
        if not in_counts(lost, counts_of(e)):
            exceeded_at = first_loss_known_at(clients) if maximum == 0 else None
            return Answer(FAIL, failed_at=end, variant="count", exceeded_at=exceeded_at)
        sentence = f"{e.names[0]} lost {lost} of {sent} requests (expected {format_counts(counts_of(e))})"
        if maximum is not None and maximum < sent and (caveat := describe_ignored_faults(history, e.names[0])):
            return Answer(PASS, seen, sentence=sentence).with_caveat(UNREACHABLE, caveat)
        is_untested = not lost and not e.nothing_happens and bool(why_requests_prove_nothing(e.names[0], history))
        return Answer(PASS, seen, sentence=sentence, undisturbed=is_untested)

    def explain(self, e: BoundExpectation, answer: Answer, history: History) -> Explanation:
        from .counter_texts import explain_lost_requests

        explanation, ignored = explain_lost_requests(e, history), describe_ignored_faults(history, e.names[0])
        return explanation._replace(remarks=(f"{capitalize_first(ignored)}.",)) if ignored else explanation


def first_loss_known_at(clients: list[ClientRequests]) -> Micros:
    """Return a time by which the first request had been lost. A fault can cut a request that was sent before it."""
    return min(c.lost[0].since + c.event.takes + c.event.per // c.event.count for c in clients if c.lost)


def why_requests_prove_nothing(service: str, history: History) -> str:
    """Return the reason why the requests to the service did not test the timeline, or "" if they did.

    A client must go on until the last outage is over, and send a request in the longest. It must also meet something:
    an outage, a fault, a command, or the start or stop of one of the service's containers after the first entry.
    The result is also "" if there is no fault or command to test, no request, or no such service.
    """
    entries = [a for a in history.entries.actions if getattr(a.event, "disturbs", None) is not Disturbs.NOTHING]
    clients = [client for client in history.clients if client.event.service == service]
    sending = merge_periods(period for client in clients for period in client.sending)
    if not entries or not sending or service not in history.services.by_name:
        return ""
    outages = [outage for outage in history.unreachable[service].outages if outage.until > entries[0].at]
    for outage in outages:
        if reason := _why_client_missed(outage, sending, history.end):
            return reason
    # A user who starts the client after the longest outage has begun is asking about what follows.
    longest = max(outages, key=lambda outage: outage.length, default=None)
    if longest is not None and longest.since > sending[0].since and not any(_sends_in(c, longest) for c in clients):
        return f"no request was sent in the outage that began at {format_seconds(longest.since)}"
    if sending[-1].until <= entries[0].at:
        stopped_at, began = format_seconds(sending[-1].until), format_seconds(entries[0].at)
        return f"the client stopped at {stopped_at}, before the first fault or command at {began}"
    changes = [at for at in history.services.by_name[service].running.times if at >= entries[0].at]
    for period in sending:
        meets_outage = any(outage.since < period.until and period.since < outage.until for outage in outages)
        meets_change = count_between(changes, *period) > 0
        if meets_outage or meets_change or any(entry.is_active_in(period) for entry in entries):
            return ""
    return "nothing happened while the client was sending"


def _why_client_missed(outage: ServiceOutage, sending: list[Period], end: Micros) -> str:
    """Return the reason if the client had stopped before the outage was over, or else ""."""
    first_request = sending[0].since
    if outage.until <= first_request:
        return ""
    began = format_seconds(outage.since)
    period = period_at(sending, max(outage.since, first_request))
    if period is None:
        stopped_at = max(earlier.until for earlier in sending if earlier.since <= outage.since)
        return f"the client stopped at {format_seconds(stopped_at)}, and missed the outage that began at {began}"
    if period.until < min(outage.until, end):
        stopped = format_seconds(period.until)
        return f"the client stopped at {stopped}, and missed part of the outage that began at {began}"
    return ""


def _sends_in(client: ClientRequests, outage: ServiceOutage) -> bool:
    since, until = max(client.since, outage.since), min(client.until, outage.until)
    return since < until and client.sent_before(until) > client.sent_before(since)


def count_between(times: list[Micros], start: Micros, end: Micros) -> int:
    """Count the times in [start, end). `times` must be in ascending order."""
    return bisect_left(times, end) - bisect_left(times, start)


def judge_count(e: BoundExpectation, times: list[Micros], end: Micros) -> Answer:
    if (unknown := empty_period(e, end)) is not None:
        return unknown
    counts = counts_of(e)
    start = e.from_
    stop = end + 1 if e.until is None else e.until
    n = count_between(times, start, min(stop, end + 1))
    _, maximum = counts
    if maximum is not None and n > maximum:
        return Answer(FAIL, failed_at=end, variant="count", exceeded_at=times[bisect_left(times, start) + maximum])
    if stop > end + 1:
        return Answer(UNKNOWN, f"{n} when the run ended at {format_seconds(end)}, before {format_seconds(stop)}")
    if not in_counts(n, counts):
        return Answer(FAIL, failed_at=end, variant="count")
    subject = e.names[0] if e.subject == "service" else "the cluster"
    timing = "" if e.at_end else f" {describe_timing(e)}"
    sentence = f"{subject} had {describe_wanted(e, (n, n))}{timing} (expected {format_counts(counts)})"
    if start == 0 and stop > end:
        return Answer(PASS, f"{n} in all", sentence=sentence)
    return Answer(PASS, f"{n} between {format_seconds(start)} and {format_seconds(min(stop, end))}", sentence=sentence)
