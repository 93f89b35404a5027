"""Lists the causes, outages and failures that a run's report names, for `run --json` (see `tools.suite.reports`).

The facts and sentences come from the modules that write the report, but no list is cut short.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from swarmsim.trace.events import ContainerNotKilled, HostCrashed
from ..checks.expectations.cause_texts import describe_blocker, describe_duplicate, describe_loss
from ..checks.expectations.outage_summary import OutageSummary
from ..checks.result import RunResult
from ..history import History, View
from ..history.constraints import explain_unplaced_services
from ..history.downtime import outage_periods
from ..history.entries import TimelineAction
from ..history.outage_causes import OutageCauses, outage_causes
from ..history.step_function import Period
from ..history.writers import two_writers
from .failing_nodes import describe_failures, describe_survivors, failures_by_error
from .failures import find_failures
from .old_addresses import addresses_in_use, explain_old_addresses
from .stopped_managers import stopped_managers
from .summary import TWO_WRITERS, describe_writers
from .uptimes import shares_by_entry


def report_to_json(result: RunResult) -> dict[str, Any]:
    """Return the keys that `run --json` adds to the record of a run."""
    history, short_name = result.history, result.scenario.stack.short_name
    outages = [
        {"service": short_name(name), **OutageSummary.of(history, name, outage).to_json()}
        for name, downtime in history.downtime.items()
        for outage in downtime.outages
    ]
    failures = [failure.to_json() for failure in find_failures(result)]
    by_entry = {short_name(name): shares_by_entry(history, name) for name in history.downtime}
    return {
        "causes": list(causes_to_json(result)),
        "causes_by_entry": by_entry,
        "outages": outages,
        "failures": failures,
    }


def causes_to_json(result: RunResult) -> Iterator[dict[str, Any]]:
    history = result.history

    def cause(kind: str, text: str, nodes: Iterable[str], services: Iterable[str], **more: Any) -> dict[str, Any]:
        names = [result.scenario.stack.short_name(name) for name in dict.fromkeys(services)]
        return {"kind": kind, "text": text, "nodes": list(dict.fromkeys(nodes)), "services": names, **more}

    for service in history.services.by_name:
        for outage, causes in _outages(history, service):
            for kind, text, nodes, more in _outage_facts(causes):
                yield cause(kind, text, nodes, [service], outage=outage.since / 1e6, **more)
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
    for duplicate in (duplicate for duplicate in history.duplicates if duplicate.is_abandoned):
        since, until = duplicate.period
        text, seconds = describe_duplicate(duplicate, history.end), (min(until, history.end) - since) / 1e6
        yield cause("replica-runs-twice", text, [duplicate.old_node], [duplicate.service], duration=seconds)
    for overlap in two_writers(history, result.container_specs):
        text, seconds = f"{TWO_WRITERS}: {describe_writers(overlap)}", overlap.length / 1e6
        yield cause("two-writers", text, overlap.nodes, [overlap.service], source=overlap.source, duration=seconds)


def _outages(history: History, service: str) -> list[tuple[Period, OutageCauses]]:
    """Return the service's outages in order, including the times unreachable that missing routes have prolonged."""
    outages = [(outage, outage_causes(history, service, outage)) for outage in outage_periods(history, service)]
    own = {outage for outage, _ in outages}
    for outage in outage_periods(history, service, View.REACHABLE):
        if outage not in own:
            causes = outage_causes(history, service, outage, View.REACHABLE)
            if any(blocker.status.obstacle for blocker in causes.blockers):
                outages.append((outage, causes))
    return sorted(outages, key=lambda pair: pair[0])


def _outage_facts(causes: OutageCauses) -> Iterator[tuple[str, str, list[str], dict[str, Any]]]:
    """Yield the kind, the text, the nodes and the further keys of each cause of one outage."""
    if causes.loss is not None:
        more = {"entries": _labels(causes.taken_by), "replicas": causes.replicas}
        yield "replica-lost", describe_loss(causes), _nodes(causes.taken_by), more
    for blocker in causes.blockers:
        states = {node.name: str(node.state) for node in blocker.unsuitable}
        facts = {"entries": _labels(blocker.entries), "phase": blocker.status.phase, "duration": blocker.length / 1e6}
        nodes = list(states) or _nodes(blocker.entries)
        yield "recovery-blocked", describe_blocker(blocker), nodes, facts | {"unsuitable": states}


def _labels(entries: list[TimelineAction]) -> list[str]:
    return [entry.label for entry in entries]


def _nodes(entries: list[TimelineAction]) -> list[str]:
    nodes = []
    for entry in entries:
        if isinstance(entry.event, HostCrashed):
            nodes.append(entry.event.node)
        else:
            nodes.extend(entry.event.nodes)
    return nodes
