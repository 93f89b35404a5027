"""Chooses the sequence diagram of a run: that of Raft, of gossip, or of a task."""

from swarmsim.analysis.plots.sequence_rows import Diagram
from swarmsim.analysis.plots.task_rows import task_diagram
from swarmsim.analysis.report.why import full_name
from swarmsim.api.specs import ReplicatedJob
from swarmsim.api.values import Micros
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.loader import Scenario
from swarmsim.text import format_timestamp, suggest
from .rows import RepeatableRun, protocol_diagram

PROTOCOLS = ("raft", "gossip")


def check_subject(scenario: Scenario, what: str) -> None:
    """Raise an error unless `what` is a protocol, or can be a task of the scenario."""
    known = scenario.known
    services = [*known.services, *filter(known.aliases.get, known.aliases)]
    if what in PROTOCOLS or known.allows_any_service or what in services:
        return
    service, _, slot = str(what).rpartition(".")
    spec = scenario.services.get(known.aliases.get(service) or service)
    first_slot = 0 if spec is None or isinstance(spec.mode, ReplicatedJob) else 1  # the timeline may create a job
    if not (service in services and (slot in known.names or (slot.isdecimal() and int(slot) >= first_slot))):
        tasks = [f"{service}.1" for service in services]
        choices = f"raft, gossip, or a task such as {tasks[0]}" if tasks else "raft or gossip"
        hint = suggest(str(what), [*PROTOCOLS, *tasks], f"write {choices}")
        raise SwarmsimError(f"`{what}` is not a protocol or a task; {hint}")


def diagram_of(result: RepeatableRun, what: str, start: Micros | None = None, end: Micros | None = None) -> Diagram:
    """Return the first page of the period from `start` to `end`."""
    history = result.history
    if str(what).partition(".")[0] not in history.services.by_name:  # a saved session may have created it
        check_subject(result.scenario, what)
    end = result.ended_at if end is None else min(end, result.ended_at)
    if start is not None and start > result.ended_at:
        caption = f"Nothing was sent: the run ended at {format_timestamp(result.ended_at, ' s')}."
        return Diagram(f"Messages from {format_timestamp(start, ' s')}", [], [], caption)
    if what not in PROTOCOLS:
        name = what.removesuffix(".0")  # `full_name` would choose the newest task of a job, whatever the period
        return task_diagram(
            history, full_name(history, result.scenario.stack.name, name) + what[len(name) :], start or 0, end
        )
    if start is None:
        start = min((at for at in history.entries.began.values() if at <= end), default=0)
    return protocol_diagram(result, what, start, end)
