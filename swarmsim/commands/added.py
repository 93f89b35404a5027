"""What options add to a file: crashes, clients that send requests, disabled rules and components."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, Any, NamedTuple

import typer

from ..errors import SwarmsimError

if TYPE_CHECKING:
    from ..scenario.loader import Scenario

REQUEST = typer.Option(
    metavar="SERVICE@RATE", help="Add a client that sends requests, such as web@50/s or traefik:web@50/s."
)
WITHOUT = typer.Option(metavar="RULE", help="Disable a rule; `swarmsim list rules` shows them all.")
COMPONENT = typer.Option(
    metavar="MODULE:CLASS", help="Replace a SwarmKit component with your own class, such as mine:BinPack."
)

Request = Annotated[list[str] | None, REQUEST]
Without = Annotated[list[str] | None, WITHOUT]
Component = Annotated[list[str] | None, COMPONENT]


class Added(NamedTuple):
    """The timeline entries that options add."""

    crashes: list[str]
    requests: list[str]

    def entries(self) -> list[dict[str, Any]]:
        return [crash_entry(text) for text in self.crashes] + [request_entry(text) for text in self.requests]

    def options(self) -> list[str]:
        crashes = [f"--crash {shlex.quote(text)}" for text in self.crashes]
        requests = [f"--request {shlex.quote(text)}" for text in self.requests]
        return crashes + requests


def using(scenario: Scenario, components: Sequence[str] | None) -> Scenario:
    """The scenario with classes of the user's (`--with-component`)."""
    try:
        return scenario.using(components) if components else scenario
    except ValueError as error:
        raise SwarmsimError(f"--with-component: {error}") from None


def request_entry(text: str) -> dict[str, Any]:
    """`web@50/s`: the service, and how often it is asked, once all nodes know its tasks. `api:db@5/s`: by whom."""
    service, at, rate = text.partition("@")
    if not at:
        raise SwarmsimError(f"--request: `{text}` is not SERVICE@RATE; for example, write web@50/s")
    source, _, service = service.rpartition(":")
    return {"at": "steady + 1s", "request": service, "rate": rate, **({"from": source} if source else {})}


def crash_entry(text: str) -> dict[str, Any]:
    """`w1@10s+30s`: the nodes, the moment, and how long; after an anchor the first plus belongs to the moment."""
    nodes, at, moment = text.partition("@")
    parts = [part.strip() for part in moment.split("+")]
    takes = 1 if moment[:1].isdigit() else 2
    if not nodes.strip() or not at or not all(parts) or len(parts) > takes + 1:
        raise SwarmsimError(f"--crash: `{text}` is not NODES@AT+FOR; for example, write w1@10s+30s")
    entry: dict[str, Any] = {"at": " + ".join(parts[:takes]), "crash": _nodes(nodes)}
    if len(parts) > takes:
        entry["for"] = parts[takes]
    return entry


def _nodes(text: str) -> str | list[str]:
    names = [name.strip() for name in text.split(",")]
    return names[0] if len(names) == 1 else names
