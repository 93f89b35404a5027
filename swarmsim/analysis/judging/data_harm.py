"""Finds the harm to data in a run. The rules in `scenario/workload` decide what is an error, as they do for `plan`."""

from collections.abc import Iterator
from copy import copy
from dataclasses import replace

from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.compose.findings import Cause
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import data_risks
from swarmsim.scenario.workload.facts import ServiceFacts, versions
from swarmsim.scenario.workload.flaws import database_copies, refused_start
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.writers import WriterRisk, cause_of_overlap, needs_single_writer
from swarmsim.text import capitalize_first, format_length, join_and
from swarmsim.trace.events import ContainerStarted, ServiceChanged
from ..checks.harms import Harm, HarmKind
from ..history.writers import two_writers
from ..invariants.result import FinishedRun
from ..report.lost_data import harmful_starts


def data_harms(result: FinishedRun) -> Iterator[Harm]:
    services = result.history.services.by_name
    defining = {name: version for version in versions(result.scenario) for name in version.services if name in services}
    yield from _refused_starts(result)
    yield from _two_writers(result, defining)
    for name, version in defining.items():
        yield from _separate_databases(result, version, name)
        yield from _separate_volumes(result, ServiceFacts(version, name))
    yield from _starts_without_data(result)


def is_accepted_in_stack(harm: Harm, scenario: Scenario) -> bool:
    services = (ServiceFacts(each, harm.service) for each in versions(scenario) if harm.service in each.services)
    return any(facts.accepts(Cause(cause)) for facts in services for cause in harm.causes)


def _refused_starts(result: FinishedRun) -> Iterator[Harm]:
    """Report the simulated containers that the real image would have refused to start."""
    previous: dict[str, ContainerSpec] = {}
    specs = result.container_specs
    written = {spec.task.container.image for each in versions(result.scenario) for spec in each.services.values()}
    for start in (start for start in result.trace.of(ContainerStarted) if start.event.task in specs):
        name, container = start.event.service, specs[start.event.task]
        if (image := container.image.partition("@")[0]) in written:  # the simulated registry has added any digest
            container = replace(container, image=image)
        if flaw := refused_start(container, previous.get(name)):
            harm = Harm(HarmKind.NO_START, name, f"{name} {flaw.effect}", start.at, (Cause.NO_START,))
            yield harm._replace(reason=flaw.reason, advice=capitalize_first(flaw.advice))
        previous[name] = container


def _starts_without_data(result: FinishedRun) -> list[Harm]:
    harms = []
    for start, risks in harmful_starts(result):
        if certain := [risk for risk in risks if risk.is_certain]:
            name = start.event.service
            reason = result.history.data.describe_at(name, start.at) or certain[0].reason
            fact = f"{name} started without its data"
            harm = Harm(HarmKind.NO_DATA, name, fact, start.at, (Cause.EMPTY_VOLUME,), "starts_without_data: 0..")
            harms.append(harm._replace(reason=reason, rests_on_nodes=all(risk.kind.is_about_nodes for risk in certain)))
    return sorted(harms, key=lambda harm: harm.rests_on_nodes)


def _two_writers(result: FinishedRun, defining: dict[str, Scenario]) -> Iterator[Harm]:
    history = result.history
    for overlap in two_writers(history, {name: version.services[name] for name, version in defining.items()}):
        name, service = overlap.service, history.services.by_name[overlap.service]
        if name not in defining or (write := service.spec_at(overlap.seq)) is None:
            continue
        facts = _facts_after(result, defining[name], write)
        cause = cause_of_overlap(
            starts_first=facts.starts_first and service.is_updating(overlap.seq),
            are_replicas=len(set(overlap.names)) > 1,
            outlasted_wait=any(wait.recorded.seq == overlap.seq for wait in history.expired_waits),
        )
        if needs_single_writer(facts, overlap.source) and WriterRisk(cause, roles(facts.scenario)[name]).is_error:
            fact = f"{name} had two writers on {overlap.source} for {format_length(overlap.length)}"
            yield Harm(HarmKind.TWO_WRITERS, name, fact, overlap.since, (Cause.TWO_WRITERS,))


def _separate_databases(result: FinishedRun, version: Scenario, name: str) -> Iterator[Harm]:
    """Report a database that is no cluster, and ran with several replicas."""
    service = result.history.services.by_name[name]
    spans = service.running.spans(0, result.history.end + 1)
    at = next((at for at, _, count in spans if count > 1 and service.desired.at(at) > 1), None)
    if at is None or not roles(version)[name].store:
        return
    facts = _facts_after(result, version, service.spec_at_time(at))
    for cause, flaw in database_copies(facts):
        if not flaw.doubt or (facts.replicas is None and facts.option_for_nodes):
            needs_nodes = facts.replicas is None or (cause is Cause.SPLIT_DATA and bool(facts.data_mounts))
            fact = f"{name} {flaw.effect}"
            yield Harm(HarmKind(cause.value), name, fact, at, (cause,), rests_on_nodes=needs_nodes, reason=flaw.reason)


def _separate_volumes(result: FinishedRun, facts: ServiceFacts) -> Iterator[Harm]:
    """Report a service that ran on a node without the local data which another service writes for it."""
    causes = (Cause.SPLIT_DATA, Cause.EMPTY_VOLUME)
    for writer in (other for other in facts.neighbours if not any(map(other.accepts, causes))):
        starts = list(result.trace.of(ContainerStarted))
        nodes = sorted({start.event.node for start in starts if start.event.service == writer.name})
        apart = next((s for s in starts if s.event.service == facts.name and s.event.node not in nodes), None)
        if apart is None or not nodes or (facts.data_sources and facts.name < writer.name):  # tell it for one of two
            continue
        layout = data_layout(writer.scenario, writer.name)
        for risk in data_risks(layout.with_data_on(nodes[0]), layout.running_on(apart.event.node)):
            if risk.is_certain and risk.place in facts.local_storage:
                places = f"{facts.name} on {apart.event.node} and {writer.name} on {join_and(nodes)}"
                fact = f"{places} have separate copies of {risk.place}"
                yield Harm(HarmKind.SPLIT_DATA, facts.name, fact, apart.at, causes, rests_on_nodes=True)


def _facts_after(result: FinishedRun, version: Scenario, write: ServiceChanged) -> ServiceFacts:
    """Return the facts of a service with the container, replicas and update order that this write gave it."""
    (_, stored), spec = result.cluster.store_recorder.written_specs[write], version.services[write.service]
    task = replace(spec.task, container=stored.task.container)
    spec = replace(spec, task=task, mode=stored.mode, update=stored.update, rollback=stored.rollback)
    if spec != version.services[spec.name]:
        # The roles are cached for each stack, and further replicas can form a cluster.
        version = version.copy_with(stack=copy(version.stack), services={**version.services, spec.name: spec})
    return ServiceFacts(version, spec.name)
