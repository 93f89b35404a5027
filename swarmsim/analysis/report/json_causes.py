"""Lists the causes that the report of a run names, for the key `causes` of `run --json` (see `tools.suite.reports`).

The facts and sentences come from the modules that write the report, but no list is cut short.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from swarmsim.trace.events import ContainerNotKilled
from ..checks.result import RunResult
from ..history.constraints import explain_unplaced_services
from ..history.writers import two_writers
from .failing_nodes import describe_failures, describe_survivors, failures_by_error
from .old_addresses import addresses_in_use, explain_old_addresses
from .stopped_managers import stopped_managers
from .summary import TWO_WRITERS, describe_writers


def causes_to_json(result: RunResult) -> Iterator[dict[str, Any]]:
    history = result.history

    def cause(kind: str, text: str, nodes: Iterable[str], services: Iterable[str], **more: Any) -> dict[str, Any]:
        names = [result.scenario.stack.short_name(name) for name in dict.fromkeys(services)]
        return {"kind": kind, "text": text, "nodes": list(dict.fromkeys(nodes)), "services": names, **more}

    for manager in stopped_managers(history):
        yield cause(manager.kind, manager.text, [manager.node], [], error=manager.error)
    for service, text in explain_unplaced_services(history).items():
        yield cause("constraint-unmet", text, [], [service])
    for error, failures in failures_by_error(history).items():
        nodes, services = [e.node for e in failures], [e.service for e in failures]
        yield cause("node-fails-tasks", describe_failures(failures), nodes, services, error=error)
    if survivors := [recorded.event for recorded in history.trace.of(ContainerNotKilled)]:
        nodes, services = [e.node for e in survivors], [e.service for e in survivors]
        yield cause("container-not-killed", describe_survivors(survivors, history), nodes, services)
    uses = addresses_in_use(history, history.end)
    for use, text in zip(uses, explain_old_addresses(history, history.end), strict=True):
        yield cause("stale-address", text, [use.node], [], address=use.address)
    for overlap in two_writers(history, result.scenario.services):
        text, seconds = f"{TWO_WRITERS}: {describe_writers(overlap)}", overlap.length / 1e6
        yield cause("two-writers", text, overlap.nodes, [overlap.service], source=overlap.source, duration=seconds)
