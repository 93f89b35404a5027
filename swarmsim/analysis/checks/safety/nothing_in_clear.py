"""The check *nothing in clear*: an eavesdropper on a link cannot read anything. It applies to runs with `eavesdrop`.

The swarm's own traffic, including secrets, uses mutual TLS, and gossip is encrypted. The only readable traffic is
therefore the requests and responses of containers that cross between two nodes on a network without `encrypted`.
"""

from swarmsim.analysis.history import History
from swarmsim.analysis.history.requests import ClientRequests, InterceptedRequests
from swarmsim.api.values import Micros
from swarmsim.text import count_of
from swarmsim.trace.disturbs import Effect
from swarmsim.trace.events import FaultStarted
from swarmsim.trace.recorder import Recorded
from ..verdict import PASS, Handlers, Verdict, event_violation, verdict_from_violations

#: The maximum number of links that a message names.
MAX_LINKS = 6


class NothingInClear:
    """An eavesdropper cannot read the requests and responses of containers.

    It runs with the fault `eavesdrop`, and reports how many requests were readable, to which service and between which
    nodes. The swarm's own traffic is encrypted, including secrets and gossip. To encrypt a network of yours, give it
    `driver_opts: {encrypted: ""}`. Requests to published ports cross `ingress`, which swarmsim never encrypts.
    """

    name = "nothing in clear"

    def __init__(self, history: History) -> None:
        self.history = history
        self.applies = False  # the check applies only if there is an eavesdropper
        self.handlers: Handlers = {FaultStarted: self._on_fault_started}

    def verdict(self, end: Micros) -> Verdict:
        violations = []
        encrypted = 0
        clients = self.history.clients if self.applies else ()
        for client in clients:
            for intercepted in client.intercepted:
                if client.event.encrypted:
                    encrypted += intercepted.count
                    continue
                requests = count_of(intercepted.count, "request")
                text = f"{requests} {_describe_route(client)} can be read {_describe_links(intercepted)}"
                violations.append(event_violation(self.name, intercepted.since, intercepted.tap, text))
        if violations:
            return verdict_from_violations(self.name, sorted(violations, key=lambda problem: problem.facts["place"]))
        if not encrypted:
            return Verdict(self.name, PASS, "no request crossed the link")
        return Verdict(self.name, PASS, f"{count_of(encrypted, 'request')} crossed the link, all encrypted")

    def _on_fault_started(self, recorded: Recorded) -> None:
        self.applies = self.applies or recorded.event.effect is Effect.READS_TRAFFIC


def _describe_links(intercepted: InterceptedRequests) -> str:
    """Name the links on which requests were intercepted. Several links are listed with counts, busiest first."""
    links = sorted(intercepted.links.items(), key=lambda link: (-link[1], link[0]))
    if len(links) == 1:
        (a, b), _ = links[0]
        return f"between {a} and {b}"
    parts = [f"{count} between {a} and {b}" for (a, b), count in links[:MAX_LINKS]]
    rest = sum(count for _, count in links[MAX_LINKS:])
    if rest:
        parts.append(f"{rest} on {len(links) - MAX_LINKS} more links")
    return f"({', '.join(parts)})"


def _describe_route(client: ClientRequests) -> str:
    e = client.event
    return f"from {e.source} to {e.service}" if e.source else f"to {e.service}"
