"""The safety rules that need the program's undisturbed run (docs/reference/programs.md#safety-rules)."""

import re
from collections.abc import Iterator

from swarmsim.analysis.checks.violation import Violation, violation
from swarmsim.api.values import Micros
from swarmsim.text import format_seconds
from ..serve.write_log import SentWrite
from .command_verdict import Goal
from .controller import AFTERMATH
from .records import FinishedCommand
from .safety_rules import blame
from .swarm_state import Fact, State, differences

#: The parts of a name that can be a time or an ID.
_GENERATED = re.compile(r"[0-9a-f]*\d[0-9a-f]*")


def started_and_left(done: FinishedCommand) -> list[SentWrite]:
    """Return the writes with which a script that reports failure has started services that still run."""
    running = {container.service for container in done.server.simulation.cluster.containers()}
    wanted = {fact.name for fact in done.state.final if fact.key == "Replicas" and fact.value != "0"}
    had_tasks = {fact.name for fact in done.state.initial if fact.kind == "service" and not fact.key}
    had_tasks -= {name for name in had_tasks if Fact("service", name, "Replicas", "0") in done.state.initial}
    first = {write.name: write for write in reversed(done.log.applied) if write.starts_tasks}
    is_judged = done.exit_code and done.was_answered and not done.hung_after
    return [write for name, write in first.items() if is_judged and name in (running | wanted) - had_tasks]


def left_running(done: FinishedCommand, intent: State | None) -> Iterator[Violation]:
    if intent is None:
        return
    names = (fact.name for fact in intent.final if fact.kind == "service" and not fact.key)
    kept = {_GENERATED.sub("", name) for name in names if not intent.is_at_zero(name)}
    for write in (write for write in started_and_left(done) if _GENERATED.sub("", write.name) not in kept):
        text = f"starts a service that it leaves running when it exits with code {done.exit_code}"
        yield blame("left-running", write, text)


def silent_since(done: FinishedCommand) -> Micros | None:
    """Return when the first fault began, if the controller has changed nothing since and had time after the last."""
    states = [each for each in done.server.simulation.timeline.states.values() if each.entry.is_fault]
    periods = [(each.fired_at, each.ended_at) for each in states if each.fired_at is not None]
    if hit := done.log.hit:
        periods.append((hit.at, None if hit.fault == "fail_rollout" else hit.at))
    if not periods or any(end is None or end + AFTERMATH + done.longest_wait > done.ended_at for _, end in periods):
        return None
    since = min(start for start, _ in periods)
    return None if any(write.at > since and not write.changes_nothing for write in done.log.applied) else since


def missed_reactions(done: FinishedCommand, since: Micros, undisturbed: Goal) -> Iterator[Violation]:
    """If a fault has stopped one of the scenario's own steps, the controller had nothing to react to."""
    if undisturbed.state is None or undisturbed.step_targets != done.step_targets:
        return
    later = {(w.kind, w.name): w for w in reversed(undisturbed.writes) if w.at >= since and not w.error}
    for fact, text in differences(done.state, undisturbed.state, {}):
        if write := later.get((fact.kind, fact.name)):
            missed = f"after the fault, it never sends its request of {format_seconds(write.at)} to {write}: {text}"
            yield violation("no-reaction", "{text}", text=missed, at=write.at)
