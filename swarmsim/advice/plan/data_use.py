"""Reports a store that cannot use its data after a deploy: it cannot open or write the files, or does not keep them.

`data.py` answers the question before these: whether the new container finds the old files at all.
"""

from collections.abc import Iterator, Sequence
from functools import partial

from swarmsim.advice.findings.finding import Basis, Finding, Level
from swarmsim.api.findings import Cause
from swarmsim.api.specs import is_within
from swarmsim.scenario.workload.data_layout import DataLayout, data_layout
from swarmsim.scenario.workload.data_risks import DataRisk, RiskKind, advice, data_risks, gets_old_files, masked_reason
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.scenario.workload.flaws import made_read_only
from swarmsim.scenario.workload.images import refusing_row
from swarmsim.scenario.workload.roles import roles
from swarmsim.scenario.workload.storage import files_at, mount_at
from swarmsim.scenario.workload.versions import VersionRisk, minds_version, version_risk
from swarmsim.text import Predicate, capitalize_first
from .locations import about
from .planner import Plan

_KEEP_THE_DATA = {
    RiskKind.NO_VOLUME: "Mount a volume at that folder.",
    RiskKind.ANONYMOUS: "Give the volume a fixed name.",
    RiskKind.HOSTNAME: "Give the service a fixed `hostname`.",
}


def read_only(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Iterator[Finding]:
    if flaw := made_read_only(old.container, new):
        report = partial(about, plan, new.name, subject="read-only", basis=Basis.DOCKER)
        why, fix = "The deploy makes its data read-only.", f"{capitalize_first(flaw.advice)}."
        yield report("error", "no-start", flaw.predicate, why, key="volumes", fix=fix)


def risk_of_version(plan: Plan, old: ServiceFacts, name: str) -> VersionRisk | None:
    new = ServiceFacts(plan.after, name).container
    if not minds_version(roles(plan.with_data)[old.name], new):
        return None
    risk, running = version_risk(old.container, new), plan.running.services.get(old.name)
    if risk is None and running is not None and running.may_have_converted_data:
        return version_risk(running.spec.task.container, new)  # in an unfinished update, `old` is the previous spec
    return risk


def misses_old_files(plan: Plan, old: ServiceFacts, risk: DataRisk) -> bool:
    """Return whether a risk leaves the program with other files than before. One to its backups, say, does not."""
    if risk.kind in (RiskKind.ANY_NODE, RiskKind.REDEFINED, RiskKind.HOSTNAME):
        return False
    layout = data_layout(plan.with_data, old.name)
    if layout.program is None or risk.old is None:
        return True
    return risk.old == mount_at(layout.container.mounts, layout.program.path)


def other_version(plan: Plan, old: ServiceFacts, new: ServiceFacts) -> Finding | None:
    """Report a store whose new version gets the old files, but cannot open them."""
    risk = risk_of_version(plan, old, new.name)
    if risk is None or new.replicas == 0 == old.replicas:
        return None
    if not gets_old_files(data_layout(plan.with_data, old.name), data_layout(plan.after, new.name)):
        return None
    if old.replicas == 0:
        reason = f"{risk.reason} The service is scaled to 0, so you may have converted the data already."
        risk = VersionRisk(reason, "Otherwise, start the old version again and take a dump.")
    level: Level = "error" if risk.is_certain else "warning"
    singular, plural = ("does", "do") if risk.is_certain else ("may", "may")
    message = Predicate(f"{singular} not start on its old data", f"{plural} not start on their old data")
    report = partial(about, plan, new.name, subject="version", basis=Basis(risk.basis))
    return report(level, "no-start", message, risk.reason, key="image", fix=risk.advice)


def restart_losses(layout: DataLayout) -> list[DataRisk]:
    """Return the risks to the data that ends with every container, the certain ones first."""
    return [risk for risk in data_risks(layout, layout) if risk.kind.ends_with_container]


def mount_hint(plan: Plan, name: str) -> list[str]:
    """Return a sentence on where the volume belongs, if the new container has one that its program does not use."""
    layout = data_layout(plan.after, name)
    program = layout.program
    if program is None or not layout.is_program_certain or not ServiceFacts(plan.after, name).data_mounts:
        return []
    if files_at(mount_at(layout.container.mounts, program.path), program.path):
        return []
    if program.setting:  # no report shows the values in a container's environment
        place = f"the folder in {program.setting}"
    elif program.volume and is_within(program.path, [program.volume]):
        place = program.volume
    else:
        place = program.path
    return [f"The new container keeps its data only if a named volume or a host path is mounted at {place}."]


def later_losses(plan: Plan, old: ServiceFacts, new: ServiceFacts, accepted: Sequence[DataRisk]) -> Iterator[Finding]:
    """Report a program that will lose its data again, although it has a volume. The file has accepted only one loss."""
    before, after = data_layout(plan.with_data, old.name), data_layout(plan.after, new.name)
    risk = next((risk for risk in data_risks(after, after) if risk.is_certain), None)
    if risk is None or after.program is None or not new.data_mounts:
        return
    if refusing_row(new.container) and not new.accepts(Cause.NO_START):
        return  # it does not even start
    why = f"{capitalize_first(masked_reason(risk, plan.hide_variables))}."
    level: Level = "warning"
    if risk.kind.ends_with_container:
        message = Predicate("will lose its", "will lose their", "data at every restart")
        # If nothing about its storage changes, the file may well mean to accept this loss every time.
        if (before.container.mounts, before.program) != (after.container.mounts, after.program):
            level = "error"
        fix = " ".join(mount_hint(plan, new.name)) or _KEEP_THE_DATA[risk.kind]
    elif all(each.kind is not risk.kind for each in accepted):
        message, fix = risk.predicate, f"{capitalize_first(advice(risk, new))}."
    else:
        return
    report = partial(about, plan, new.name, subject=risk.kind, basis=Basis(risk.basis))
    yield report(level, "unused-volume", message, why, key="volumes", fix=fix)
