"""The rules of harm to data. They read the stored specs and the trace, and ask `scenario/workload` what matters."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from swarmsim.api.findings import Cause
from swarmsim.api.grouping import group_pairs
from swarmsim.api.specs import ContainerSpec
from swarmsim.scenario.workload.data_layout import data_layout
from swarmsim.scenario.workload.data_risks import DataRisk, data_risks, gets_old_files, offer_to_share
from swarmsim.scenario.workload.facts import ServiceFacts, doubt_about_nodes
from swarmsim.scenario.workload.flaws import Flaw, database_copies, made_read_only, refused_start
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import label_of
from swarmsim.scenario.workload.versions import minds_version, version_risk
from swarmsim.scenario.workload.writers import (
    WriterCause,
    WriterRisk,
    are_rival_stores,
    minds_two_writers,
    needs_single_writer,
)
from swarmsim.text import capitalize_first, format_length, join_and
from ..checks.harms import Harm, HarmKind
from ..data.stored_specs import StoredSpecs
from ..data.successions import Start, Succession
from ..history.traffic import service_of
from ..history.writers import Storage, TwoWriters, overlaps_on, two_writers
from ..invariants.result import FinishedRun

_GUESS = "but that rests on a guess"


class Overlap(NamedTuple):
    period: TwoWriters
    cause: WriterCause


def from_flaw(kind: HarmKind, cause: Cause, name: str, at: int, flaw: Flaw) -> Harm:
    harm = Harm(kind, name, f"{name} {flaw.effect}", at, (cause,), reason=flaw.reason, evidence=flaw)
    return harm._replace(advice=capitalize_first(flaw.advice), is_harmless=bool(flaw.doubt), remark=flaw.doubt)


def refused_starts(result: FinishedRun) -> Iterator[Harm]:
    """Report the simulated containers that the real image would have refused to start."""
    stored: StoredSpecs = result.stored_specs
    predecessors = {each.new.seq: each.old for each in result.successions}
    previous: dict[str, ContainerSpec] = {}
    for start in stored.starts:
        name, container = start.event.service, stored.container(start)
        old = stored.container(predecessors[start.seq]) if start.seq in predecessors else previous.get(name)
        if container != old and (flaw := refused_start(container, old)):
            yield from_flaw(HarmKind.NO_START, Cause.NO_START, name, start.at, flaw)
        previous[name] = container


def unusable_data(result: FinishedRun) -> Iterator[Harm]:
    """Report a store that finds its files, but cannot write them, or open them with its new version."""
    stored: StoredSpecs = result.stored_specs
    for old, new, *_ in result.successions:
        before, after, name = stored.layout(old), stored.layout(new), new.event.service
        if before is after:
            continue
        facts = stored.facts(name, new.seq)
        if flaw := made_read_only(before.container, facts):
            yield from_flaw(HarmKind.NO_START, Cause.NO_START, name, new.at, flaw)
        role = roles(stored.scenario_at(old.seq))[old.event.service]
        risk = version_risk(before.container, after.container) if minds_version(role, after.container) else None
        if risk and risk.is_certain and gets_old_files(before, after):
            harm = Harm(HarmKind.NO_START, name, f"{name} does not start on its old data", new.at, (Cause.NO_START,))
            desired = result.history.services.by_name[name].desired.spans(old.at, new.at)
            if name == old.event.service and not all(count for _, _, count in desired):
                harm = harm._replace(doubt="unless you converted the data while it was scaled to 0")
            yield harm._replace(reason=risk.reason.removesuffix("."), advice=risk.advice.removesuffix("."))


def starts_without_data(result: FinishedRun) -> list[Harm]:
    harms = [_without_data(result, each, each.risks[0]) for each in result.successions if each.risks]
    return sorted(harms, key=lambda harm: harm.rests_on_nodes)


def _without_data(result: FinishedRun, succession: Succession, worst: DataRisk) -> Harm:
    old, new, name = succession.old.event, succession.new, succession.new.event.service
    fact = f"{name} started without its data" + ("" if old.service == name else f" from {old.service}")
    reason = result.history.data.describe_at(name, new.at) if worst.is_certain else ""
    advice = ""
    if worst.kind.is_about_nodes and worst.old is not None:
        group = [member.name for member in result.stored_specs.facts(name, new.seq).data_group]
        pin = f"Pin {name} to {old.node}, which has its data" if len(group) < 2 else _pin_together(group)
        advice = f"{pin}. {offer_to_share(worst.old)}".rstrip(". ")
    return Harm(
        HarmKind.NO_DATA,
        name,
        fact,
        new.at,
        (Cause.EMPTY_VOLUME,),
        "starts_without_data: 0..",
        rests_on_nodes=all(risk.kind.is_about_nodes for risk in succession.risks if risk.is_harm),
        doubt="" if worst.is_certain else _GUESS,
        reason=reason or worst.reason,
        advice=advice,
        is_harmless=not worst.is_harm,
        remark=worst.doubt,
        other="" if old.service == name else old.service,
        evidence=worst,
    )


def _pin_together(services: Iterable[str]) -> str:
    return f"Pin {join_and(sorted(services))} to the one node that has their data"


def writers_of_one_service(result: FinishedRun) -> Iterator[Harm]:
    history = result.history
    for period in two_writers(history, result.container_specs):
        name = period.service
        facts = result.stored_specs.facts(name, period.seq)
        if facts.starts_first and history.services.by_name[name].is_updating(period.seq):
            cause = WriterCause.START_FIRST
        elif len(set(period.names)) > 1:
            cause = WriterCause.REPLICAS
        elif any(wait.recorded.seq == period.seq for wait in history.expired_waits):
            cause = WriterCause.SLOW_STOP
        else:
            cause = WriterCause.STALE
        risk = WriterRisk(cause, facts)
        is_locked_out = cause is WriterCause.STALE and risk.role.locks_data and len(set(period.nodes)) == 1
        if needs_single_writer(facts, period.source) and not is_locked_out:
            length = format_length(period.length)
            how = ", as its replicas share it" if cause is WriterCause.REPLICAS else f" for {length}"
            yield _two_writers(f"{name} had two writers on {period.source}{how}", period, risk)


def writers_of_two_services(result: FinishedRun) -> Iterator[Harm]:
    """Report two stores on the same files, and a renamed service whose old container goes on writing."""
    stored: StoredSpecs = result.stored_specs
    if len({start.event.service for start in stored.starts if result.container_specs[start.event.task].mounts}) < 2:
        return
    renamed = {(each.old.event.service, each.new.event.service) for each in result.successions}
    labels: dict[str, str] = {}

    def storages(start: Start) -> Iterator[Storage]:
        layout, facts = stored.layout(start), stored.facts(start.event.service, start.seq)
        role = roles(facts.scenario)[facts.name]
        is_renamed = any(facts.name in pair for pair in renamed if len(set(pair)) > 1)
        for files, mount in layout.own_files.items() if role.needs_one_writer or is_renamed else ():
            labels[files] = label_of(mount)
            if "{{" not in files:
                yield files, start.event.node if mount.local_data in facts.local_data else ""

    for period in overlaps_on(result.history, storages):
        other, facts = (stored.facts(service_of(name), period.seq) for name in period.names)
        is_renamed = (other.name, facts.name) in renamed
        is_rival = is_renamed or are_rival_stores(other, facts)
        if other is not facts and is_rival and minds_two_writers(roles(facts.scenario)[facts.name]):
            period = period._replace(source=labels[period.source])
            fact = f"{facts.name} and {other.name} wrote to the same files in {period.source}"
            harm = _two_writers(fact, period, WriterRisk(WriterCause.SECOND_SERVICE, facts))
            advice = f"Remove {other.name} first" if is_renamed else "Give each service storage of its own"
            harm = harm._replace(other=other.name, advice=advice)
            is_local = period.source in facts.local_data
            if is_local and "--label" in (facts.option_for_nodes, other.option_for_nodes):  # such a label is on few
                harm = harm._replace(is_harmless=True, remark=doubt_about_nodes("--label"))
            yield harm._replace(rests_on_nodes=is_local and not facts.is_confined)


def _two_writers(fact: str, period: TwoWriters, risk: WriterRisk) -> Harm:
    causes = (Cause.STALE_WRITER, Cause.TWO_WRITERS) if risk.cause is WriterCause.STALE else (Cause.TWO_WRITERS,)
    harm = Harm(HarmKind.TWO_WRITERS, period.service, fact, period.since, causes, evidence=Overlap(period, risk.cause))
    return harm._replace(is_harmless=not risk.is_harm, doubt=_GUESS if risk.doubt else "", remark=risk.doubt)


def separate_databases(result: FinishedRun) -> Iterator[Harm]:
    """Report a database that is no cluster, and ran with several replicas."""
    stored: StoredSpecs = result.stored_specs
    first: dict[ServiceFacts, int] = {}
    for start in stored.starts:
        service = result.history.services.by_name[start.event.service]
        if service.running.at(start.at) > 1 and service.desired.at(start.at) > 1:
            first.setdefault(stored.facts(service.name, start.seq), start.at)
    for facts, at in first.items():
        for cause, flaw in database_copies(facts):
            needs_nodes = facts.replicas is None or (cause is Cause.SPLIT_DATA and bool(facts.data_mounts))
            yield from_flaw(HarmKind(cause.value), cause, facts.name, at, flaw)._replace(rests_on_nodes=needs_nodes)


def separate_volumes(result: FinishedRun) -> Iterator[Harm]:
    """Report a service that ran on a node without the local data which another service writes for it."""
    stored: StoredSpecs = result.stored_specs
    causes = (Cause.SPLIT_DATA, Cause.EMPTY_VOLUME)
    starts = group_pairs((start.event.service, start) for start in stored.starts)
    for facts in dict.fromkeys(stored.facts(start.event.service, start.seq) for start in stored.starts):
        for writer in (
            other for other in facts.neighbours if other.name in starts and not are_rival_stores(facts, other)
        ):
            nodes = sorted({start.event.node for start in starts[writer.name]})
            apart = next((start for start in starts[facts.name] if start.event.node not in nodes), None)
            if apart is None or (facts.data_sources and facts.name < writer.name):  # tell it for one of two
                continue
            layout = data_layout(writer.scenario, writer.name)
            risks = data_risks(layout.with_data_on(nodes[0]), layout.running_on(apart.event.node))
            if risk := next((risk for risk in risks if risk.place in facts.local_storage), None):
                places = f"{facts.name} on {apart.event.node} and {writer.name} on {join_and(nodes)}"
                yield Harm(
                    HarmKind.SPLIT_DATA,
                    facts.name,
                    f"{places} have separate copies of {risk.place}",
                    apart.at,
                    causes,
                    rests_on_nodes=True,
                    advice=_pin_together((facts.name, writer.name)),
                    is_harmless=not risk.is_certain,
                    remark=risk.doubt,
                    is_accepted=stored.accepts(writer.name, apart.at, causes),
                    other=writer.name,
                    evidence=risk,
                )
