"""*nothing in clear*: whoever listens on a link can read nothing. It judges runs in which somebody does (`eavesdrop`).

What the swarm says itself, secrets too, goes by mutual TLS, and gossip is encrypted. So what can be read is what
containers are asked and answer, on its way between two nodes by a network that has no `encrypted` option.
"""

from __future__ import annotations

from ..api.values import Micros
from ..history import History
from ..history.requests import Client, Overheard
from ..trace.events import FaultStarted
from ..trace.recorder import Recorded
from .verdict import PASS, Broken, Handlers, Verdict, judged

#: So many are named.
MAX_LINKS = 6


class NothingInClear:
    """An eavesdropper cannot read the requests and responses of containers."""

    name = "nothing in clear"

    def __init__(self, history: History) -> None:
        self.history = history
        self.concerned = False  # does anybody listen?
        self.handlers: Handlers = {FaultStarted: self._fault}

    def verdict(self, end: Micros) -> Verdict:
        found, encrypted = [], 0
        for client in self.history.clients if self.concerned else ():
            for heard in client.overheard:
                if client.event.encrypted:
                    encrypted += heard.count
                    continue
                text = f"{_requests(heard.count)} {_whose(client)} can be read {_where(heard)}"
                found.append(Broken(heard.since, heard.tap, self.name, text))
        if found:
            return judged(self.name, sorted(found))
        seen = f"{_requests(encrypted)} crossed the link, all encrypted" if encrypted else "no request crossed the link"
        return Verdict(self.name, PASS, seen)

    def _fault(self, recorded: Recorded) -> None:
        self.concerned = self.concerned or recorded.event.kind == "eavesdrop"


def _requests(count: int) -> str:
    return f"{count} request" + "s" * (count != 1)


def _where(heard: Overheard) -> str:
    """Between which nodes, and of several links how many on each, those with most first."""
    links = sorted(heard.links.items(), key=lambda link: (-link[1], link[0]))
    if len(links) == 1:
        return "between {} and {}".format(*links[0][0])
    told = [f"{count} between {a} and {b}" for (a, b), count in links[:MAX_LINKS]]
    rest = sum(count for _, count in links[MAX_LINKS:])
    return f"({', '.join(told)}{f', {rest} on {len(links) - MAX_LINKS} more links' if rest else ''})"


def _whose(client: Client) -> str:
    e = client.event
    return f"from {e.source} to {e.service}" if e.source else f"to {e.service}"


__all__ = ["NothingInClear"]
