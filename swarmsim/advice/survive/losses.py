"""Finds the protections and the entry points that a stack has lost since its baseline. That needs no run."""

from collections.abc import Iterator, Sequence

from swarmsim.advice.findings.acceptance import Acceptance
from swarmsim.advice.findings.entry_points import Address
from swarmsim.advice.findings.protections import CONSTRAINTS, ORDER, PARALLELISM, Loss
from swarmsim.api.findings import Cause
from swarmsim.api.grouping import group_by
from swarmsim.text import Predicate, format_length, join_and
from .report import Report
from .trial import ServiceProblem


def protection_problem(report: Report, name: str, all_losses: Sequence[Loss], was_down: bool) -> ServiceProblem:
    """Return one problem with all that a service has lost. `was_down` says whether an update used to take it down."""
    short_name, losses = report.short_name(name), [loss for loss in all_losses if not loss.is_accepted] or all_losses
    keys, details = [loss.key for loss in losses], [loss.change for loss in losses]
    down = max((row.worst_for(name)[0].down for row in report.survey.rows if row.failure.name == "update"), default=0)
    if down and not was_down and {ORDER, PARALLELISM} & set(keys):
        details.append(f"An update now takes {short_name} down for {format_length(down)}.")
    names = join_and([key.rpartition(".")[2] for key in keys], len(keys))
    several = Predicate("is", "are", f"less protected after changes to {names}")
    return ServiceProblem.stating(
        Cause.PROTECTION_LOST,
        name,
        several if len(losses) > 1 else losses[0].predicate,
        severe=True,
        accepted=losses[0].is_accepted,
        detail="; ".join([*details, *_how_to_accept(report, short_name, keys)]),
        subject="nodes" if keys == [CONSTRAINTS] else "",
        keys=" ".join([*keys, *(key.rpartition(".")[0] for key in keys)]),
    )


def entry_point_problems(report: Report, old: list[Address]) -> Iterator[ServiceProblem]:
    """Yield one problem for each service. Those that have left the file share one, which is the swarm's."""
    full_names = {report.short_name(name): name for name in report.services}
    judged = Acceptance(report.survey.scenario, report.hide_every_variable).split(report.entry_points.lost_since(old))
    for name, own in group_by(judged, lambda pair: full_names.get(pair[0].service, "")).items():
        open_losses = [lost for lost, is_accepted in own if not is_accepted]
        losses = open_losses or [lost for lost, _ in own]
        names = [each for lost in losses for each in lost.names]
        yield ServiceProblem.stating(
            Cause.ENTRY_POINT_LOST,
            name,
            losses[0]._replace(names=names).predicate,
            severe=True,
            accepted=not open_losses,
            detail="; ".join([*(lost.reason for lost in losses), *_how_to_accept(report, losses[0].service, names)]),
        )


def _how_to_accept(report: Report, service: str, names: Sequence[str]) -> tuple[str, str]:
    where, line = Acceptance(report.survey.scenario, report.hide_every_variable).how_to(service, names)
    return f"To accept only this, write {where}:", line
