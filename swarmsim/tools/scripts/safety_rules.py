"""Finds what no program should do, whatever its purpose or exit code (docs/reference/programs.md#safety-rules).

A rule's name is both the kind of its violation and the value of `command.accept` that turns it off.
"""

from collections.abc import Iterator
from copy import copy
from dataclasses import replace
from itertools import pairwise

from swarmsim.advice.findings.protections import Settings, lost_protections
from swarmsim.analysis.checks import ScenarioBinding
from swarmsim.analysis.checks.verdict import FAIL, Verdict
from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.analysis.history.paths import overlaps
from swarmsim.analysis.history.reasons import UNDER_WAY, Reason
from swarmsim.analysis.history.replicas import Replica
from swarmsim.analysis.history.step_function import Period
from swarmsim.api.specs import NodeSpec, Replicated, ServiceSpec
from swarmsim.api.states import UPDATE_PAUSED, Availability, TaskState, UpdateState
from swarmsim.api.values import Micros
from swarmsim.runner.result import Result
from swarmsim.scenario.files.writer import as_flow
from swarmsim.scenario.workload.facts import ServiceFacts
from swarmsim.text import format_length, format_seconds, join_and, shell_quote
from swarmsim.trace.events import TaskChanged
from ..serve.write_log import SentWrite
from .records import FinishedCommand
from .swarm_state import settings_of

#: A script must not drain a further node once a replica has lacked room for this long.
MAX_WAIT_FOR_ROOM: Micros = 60_000_000
#: These situations give the service settings that the program cannot be expected to keep.
_WITH_OTHER_SETTINGS = ("full", "paused")


def with_safety_rules(verdict: Verdict, done: FinishedCommand, result: Result) -> Verdict:
    """Add the violations of these rules to the verdict on a program, and the line that accepts them."""
    config = done.config
    if config.crash_point or done.may_have_escaped or done.given_up or done.clock_problems:
        return verdict
    rules = (_undone_deploys, _undone_drains, _dropped_settings, _broken_rollbacks, _hasty_drains)
    broken = [*(each for rule in rules for each in rule(done, result)), *done.unlike_undisturbed]
    own = list({each.signature: each for each in reversed(broken) if _name(each) not in config.accept}.values())[::-1]
    names = [*map(_name, own), *("late-crash" for each in verdict.violations if each.variant == "crashes")]
    if own:
        texts = [*([verdict.seen] if verdict.violations else []), *(each.message for each in own)]
        details, violations = (*texts[1:], *verdict.details), (*verdict.violations, *own)
        verdict = replace(verdict, state=FAIL, seen=texts[0], details=details, violations=violations, caveat="")
    done.how_to_accept = _how_to_accept(done, names) if names else ""
    return replace(verdict, details=(*verdict.details, done.how_to_accept)) if names else verdict


def _name(problem: Violation) -> str:
    return problem.variant or problem.kind


def _how_to_accept(done: FinishedCommand, names: list[str]) -> str:
    value = as_flow([*dict.fromkeys([*done.config.accept, *names])])
    return f"To accept that, add --set {shell_quote(f'command.accept={value}')}, or write that key in the scenario"


def blame(kind: str, write: SentWrite, text: str, variant: str = "") -> Violation:
    text = f"its request to {write} at {format_seconds(write.at)} {text}"
    service, node = (write.name if write.kind == each else "" for each in ("service", "node"))
    return violation(kind, "{text}", text=text, service=service, node=node, at=write.at, variant=variant)


def service_updates(done: FinishedCommand) -> Iterator[tuple[SentWrite, ServiceSpec, ServiceSpec]]:
    for write in done.log.applied:
        if isinstance(write.old, ServiceSpec) and isinstance(write.new, ServiceSpec):
            yield write, write.old, write.new


def _is_expected(result: Result, name: str, property: str, value: str) -> bool:
    expectations = ScenarioBinding(result.scenario, result.history).expectations()
    return any(e.property == property and name in e.names and e.expected == value for e in expectations)


def _undone_deploys(done: FinishedCommand, result: Result) -> Iterator[Violation]:
    for write, old, new in service_updates(done):
        before_write, after_write = settings_of(old), settings_of(new)
        for at, earlier, deployed in _deploys_of_others(done, result, write):
            keys = (key for key in {**earlier, **deployed} if earlier.get(key) != deployed.get(key))
            undone = [k for k in keys if (before_write.get(k), after_write.get(k)) == (deployed.get(k), earlier.get(k))]
            if undone and not _is_expected(result, write.name, "image", tag(new.task.container.image)):
                text = f"undoes the deploy that another client made at {format_seconds(at)}: {join_and(undone, 4)}"
                yield blame("undone-deploy", write, text)


def _deploys_of_others(
    done: FinishedCommand, result: Result, write: SentWrite
) -> Iterator[tuple[Micros, dict[str, str], dict[str, str]]]:
    """Yield the time, and the old and new settings, of each deploy before a write in which no task has failed."""
    own = [each.new for each in done.log.applied if each.name == write.name]
    for (_, old), (stored, new) in pairwise(result.stored_specs.writes.get(write.name, ())):
        is_deploy = old.task != new.task and stored.event.update is not UpdateState.ROLLBACK_STARTED
        if is_deploy and done.started_at <= stored.at <= write.at and new not in own:
            tasks = (each.event for each in result.trace.of(TaskChanged) if stored.at <= each.at <= write.at)
            states = {task.now for task in tasks if (task.service, task.template) == (new.name, stored.event.template)}
            if states.isdisjoint((TaskState.FAILED, TaskState.REJECTED)):
                yield stored.at, settings_of(old), settings_of(new)


def _availability_changes(done: FinishedCommand) -> Iterator[tuple[SentWrite, Availability, Availability]]:
    for write in done.log.applied:
        if isinstance(write.old, NodeSpec) and isinstance(write.new, NodeSpec):
            yield write, write.old.availability, write.new.availability


def _undone_drains(done: FinishedCommand, result: Result) -> Iterator[Violation]:
    own: set[str] = set()  # the nodes that are drained because of the program
    undone: dict[str, SentWrite] = {}
    for write, old, new in _availability_changes(done):
        if old is not Availability.DRAIN and new is Availability.DRAIN and not undone.pop(write.name, None):
            own.add(write.name)
        elif old is Availability.DRAIN and new is Availability.ACTIVE:
            undone |= {} if write.name in own else {write.name: write}
            own.discard(write.name)
    for name, write in undone.items():
        if not _is_expected(result, name, "availability", "active"):
            yield blame("undone-drain", write, f"activates {name}, which somebody else had drained")


def _dropped_settings(done: FinishedCommand, result: Result) -> Iterator[Violation]:
    """A setting may go back to what it was before the program changed it."""
    if done.config.situation in _WITH_OTHER_SETTINGS:
        return
    first: dict[str, ServiceSpec] = {}
    for write, old, new in service_updates(done):
        versions = first.setdefault(write.name, old), old, new
        initial, before, after = (_facts(result, replace(spec, mode=old.mode)) for spec in versions)
        if write.action == "rollback" or before.spec == after.spec:
            continue
        lost_in_all = {loss.key for loss in lost_protections(Settings.of(initial), after) if not loss.is_accepted}
        for loss in (loss for loss in lost_protections(Settings.of(before), after) if loss.key in lost_in_all):
            text = f"drops a protection: {loss.predicate.about([write.name])} ({loss.change})"
            yield blame("dropped-setting", write, text, variant=loss.key)


def _facts(result: Result, spec: ServiceSpec) -> ServiceFacts:
    scenario = result.scenario  # the roles are cached for each stack, so the copy needs its own
    return ServiceFacts(scenario.copy_with(stack=copy(scenario.stack), services={spec.name: spec}), spec.name)


def _broken_rollbacks(done: FinishedCommand, result: Result) -> Iterator[Violation]:
    """Report a program whose last write to a service restores the image on which an earlier update had paused."""
    for write, old, new in {each[0].name: each for each in service_updates(done)}.values():
        earlier = (stored.event for stored, _ in result.stored_specs.writes[write.name] if stored.at < done.started_at)
        broken = [tag(event.image) for event in [*earlier][-1:] if event.update in UPDATE_PAUSED]
        if tag(old.task.container.image) not in broken and tag(new.task.container.image) in broken:
            yield blame("broken-rollback", write, f"goes back to {broken[0]}, whose own update had failed")


def tag(image: str) -> str:
    return image.partition("@")[0]


def _hasty_drains(done: FinishedCommand, result: Result) -> Iterator[Violation]:
    changes = _availability_changes(done)
    drains = [write for write, old, new in changes if old is not Availability.DRAIN and new is Availability.DRAIN]
    if done.is_controller or done.exit_code or done.hung_after or len(drains) < 2:
        return
    for name in result.history.services.by_name:
        facts = result.stored_specs.facts(name, len(result.trace.events))
        if facts.replicas and len(facts.matching) > 1:  # otherwise its replicas cannot move
            replicas = list(result.history.replicas.of(name).replicas.values())
            yield from _drains_without_room(replicas, drains, done.ended_at)
            if done.config.situation == "slow":
                yield from _early_drains(replicas, drains)


def _drains_without_room(replicas: list[Replica], drains: list[SentWrite], end: Micros) -> Iterator[Violation]:
    for replica in replicas:
        spans = replica.status.spans(drains[0].at, end)
        pending = (Period(since, until) for since, until, own in spans if own and own.reason is Reason.PENDING)
        for wait in (each for each in overlaps(pending, 1) if each.length >= MAX_WAIT_FOR_ROOM):
            further = next((write for write in drains if write.at >= wait.since + MAX_WAIT_FOR_ROOM), None)
            if further and wait.since > drains[0].at:
                length = format_length(min(wait.until, further.at) - wait.since)
                text = f"drains it after {replica.name} had no room for {length}, and the script exits with 0"
                yield blame("drain-without-room", further, text)


def _early_drains(replicas: list[Replica], drains: list[SentWrite]) -> Iterator[Violation]:
    for write in drains[1:]:
        statuses = [(replica.name, status) for replica in replicas if (status := replica.status.at(write.at))]
        starting = [name for name, status in statuses if status.reason in UNDER_WAY]
        stopped = [name for name, status in statuses if (status.reason, status.node) == (Reason.SERVING, write.name)]
        if starting and stopped:
            yield blame("early-drain", write, f"stops {stopped[0]} before {starting[0]} runs again")


def restarting_scales(done: FinishedCommand) -> Iterator[str]:
    """Warn of a scale that also stores Docker's defaults in the task template, as docker-py's `scale()` does."""
    for write, old, new in service_updates(done):
        is_same = settings_of(old) == settings_of(new) and old.task.force_update == new.task.force_update
        is_same &= Replicated(0) not in (old.mode, new.mode)
        if is_same and old.mode != new.mode and old.task.evolve(placement=new.task.placement) != new.task:
            yield (
                f"a scale of {write.name} replaced every task, because it wrote Docker's defaults into the task "
                "template; inspect the service without `insertDefaults`, and send that template back"
            )
