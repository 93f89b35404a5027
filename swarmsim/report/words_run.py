"""Writes the timeline text about the start and end of the run, operators' commands, faults and violations.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

from __future__ import annotations

from collections.abc import Sequence

from ..api.states import Availability, NodeState, TaskState
from ..api.values import Micros
from ..checks.convergence import loop_said
from ..checks.verdict import Broken, seconds
from ..faults import BY_VERB, Fault
from ..history import History
from ..history.entries import aimed, asked
from ..history.members import gone_members
from ..scenario.words import count_of
from ..trace.events import (
    ClientSaid,
    ClientStarted,
    ContainerExited,
    DrawMade,
    EndlessLoopFound,
    EngineStarting,
    FaultEnded,
    FaultStarted,
    HostsReady,
    NodeChanged,
    RunEnded,
    ServiceChanged,
    SteadyReached,
    StepSent,
    SwarmReady,
)
from ..trace.recorder import Recorded
from .collect import FIRST, LATE
from .images import renewed
from .lines import Group
from .notes import Below, FaultNote, LateAnswer, NotFired, StepNote
from .partitions import explain_partitions
from .phrases import bare, between, both, called, comma, exact, with_short_digests
from .requests import asked as requested
from .words_services import NOTICED, attached, level_said

# ---- the run ---------------------------------------------------------------------------------------------


def ready(group: Group[SwarmReady], history: History) -> list[str]:
    e = group.first
    if history.only_raft:
        return [f"{e.leader or 'nobody'} is the leader; the members are {', '.join(e.managers)}"]
    nodes = len(e.managers) + len(e.workers)
    readiness = "its only node is READY" if nodes == 1 else f"all {nodes} nodes are READY"
    return [f"swarm ready: {e.leader} is the leader, {readiness}" + _idle(history)]


def hosts_ready(group: Group[HostsReady], history: History) -> list[str]:
    return [f"{count_of(len(group.first.hosts), 'host')} running, no swarm yet"]


def _idle(history: History) -> str:
    """Name the nodes that are drained or paused from the start."""
    out = ""
    for setting in (Availability.DRAIN, Availability.PAUSE):
        names = [r.event.node for r in history.trace.of(NodeChanged) if not r.at and r.event.availability is setting]
        if names:
            out += f"; {both(names)} {'drained' if setting is Availability.DRAIN else 'paused'}"
    return out


def steady(group: Group[SteadyReached], history: History) -> list[str]:
    desired = [s for s in history.services.by_name.values() if s.at(group.at).wanted]
    services = [s for s in desired if s.event is not None and not s.event.ends_alone]
    if not desired:
        return ["steady: no tasks are desired yet"]
    if not services:
        return [f"steady: the containers of {both([s.name for s in desired])} are expected to exit on their own"]
    if len(services) > 3:
        running = sum(s.running.at(group.at) for s in services)
        return [f"steady: {len(services)} services, {running} containers running"]
    return [f"steady: {', '.join(level_said(s.name, s.at(group.at)) for s in services)}" if services else "steady"]


def loop(group: Group[EndlessLoopFound], history: History) -> list[str]:
    return [loop_said(group.first)]


def end(group: Group[RunEnded], history: History) -> list[str]:
    why = group.first.why
    texts = ["end" if why == "duration" else f"end: {why}"]
    if history.entries.steady_at is None:
        texts.append("`steady` was never reached")
    idle = _came_back_empty(history)
    if idle:
        texts.append(f"no tasks were moved back to {both(idle)}")
    return ["; ".join(texts)]


def _came_back_empty(history: History) -> list[str]:
    """Return the nodes that lost their containers and are available again, but run none (Swarm never rebalances)."""
    names = []
    for node in history.nodes.by_name.values():
        available = node.on.now and node.state.now is NodeState.READY and node.availability.now is Availability.ACTIVE
        if available and node.was_away and not node.running.now and max(node.running.values):
            names.append(node.name)
    return names


def broken(group: Group[Broken], history: History) -> list[str]:
    """Report the first violation of a property. The verdicts list all of them."""
    first, more = group.first, len(group.notes) - 1
    suffix = f"; {more} more listed below" if more else ""
    return [f"{first.property}: {first.text}{suffix}"]


# ---- timeline entries ------------------------------------------------------------------------------------


def step(group: Group[StepNote], history: History) -> list[str]:
    if group.key == FIRST:
        return _created(group)
    e, at, answer, draws = group.first
    text = f"{asked(e)}{called(e.entry, e.verb)}; {_answered(e, at, answer)}{attached(group, history)}"
    is_forced_leave = e.verb == "leave" and e.detail == "force"
    gone = gone_members(history.trace, answer.seq) if answer is not None and is_forced_leave else ""
    return [
        text,
        *_pace(e, at, history),
        *_drawn(draws),
        *_printed(e, group.notes[0].seq, history),
        *renewed(history, group.notes[0].seq),
        *([gone] if gone else []),
    ]


def _pace(e: StepSent, at: Micros, history: History) -> list[str]:
    """Describe the pace of a rolling update: `2 tasks at a time, 5 s apart`."""
    service = history.services.by_name.get(e.target)
    if not e.updates or service is None:
        return []
    spec: ServiceChanged | None = next((r.event for r in service.events if r.at >= at and r.event.update), None)
    if spec is None or spec.replicas < 2 or (spec.parallelism == 1 and not spec.update_delay):
        return []
    tasks = f"{count_of(spec.parallelism, 'task')} at a time" if spec.parallelism else "all tasks at once"
    return [tasks + (f", {seconds(spec.update_delay)} apart" if spec.update_delay else "")]


#: The verbs of the lines that Docker's client prints for each object.
_SAID = ("Creating", "Updating", "Removing")
#: A short form of the client's warning about an image.
NO_DIGEST = "no digest, so each node resolves the tag itself and may run a different version:"


def _printed(e: StepSent, seq: int, history: History) -> list[str]:
    """Return the client's output. Lines about objects of one kind are merged, and all others are kept as they are."""
    objects: dict[str, list[str]] = {}
    other_lines: list[str] = []
    for recorded in history.trace.of(ClientSaid):
        line: ClientSaid = recorded.event
        verb = line.text.split(" ", 1)[0]
        if history.roots[recorded.seq] != seq:
            continue
        if line.kind == "image":
            objects.setdefault(NO_DIGEST, []).append(line.name)
        elif line.kind and verb in _SAID:
            objects.setdefault(f"{verb} {line.kind}", []).append(line.name)
        else:
            other_lines.append(with_short_digests(line.text))
    merged = [
        f"{action}{'s' if len(names) > 1 and action[0].isupper() else ''} {comma(names, 4)}"
        for action, names in objects.items()
    ]
    return [*merged, *other_lines]


def _answered(e: StepSent, at: Micros, answer: Recorded | None) -> str:
    node = e.via or "the client"
    if answer is None:
        return f"{node} does not answer before the run ends"
    took = answer.at - at
    if took > LATE:
        return f"waiting for {node}"
    error = answer.event.error
    when = f"in {seconds(took)}" if took else "immediately"
    return f"{node} refuses {when}: {bare(error)}" if error else f"{node} answers {when}"


def _created(group: Group[StepNote]) -> list[str]:
    """Summarize the objects created at 0 s: how many of each kind, and how long the answers took."""
    kinds: dict[str, list[str]] = {}
    for note in group.notes:
        e = note.what.event
        kind = e.detail if e.detail in ("network", "secret", "config") else "service"
        kinds.setdefault(kind, []).append(e.target)
    counts = [f"{count_of(len(names), kind)} ({comma(names, 3)})" for kind, names in kinds.items()]
    times = [n.what.answer.at - n.what.at for n in group.notes if n.what.answer is not None]
    via = both([n.what.event.via for n in group.notes])
    return [f"create {', '.join(counts)}" + (f"; {via} answers in {between(times)}" if times else "")]


def client(group: Group[ClientStarted], history: History) -> list[str]:
    e = group.first
    via = "" if e.source or len(e.nodes) == len(history.nodes.by_name) else f" via {comma(e.nodes, 6)}"
    duration = "" if e.until is None else f" for {exact(e.until - group.at)}"
    return [f"requests: {requested(e)}{via}{duration}"]


def late_answer(group: Group[LateAnswer], history: History) -> list[str]:
    answer, sent = group.first
    took = seconds(group.at - sent.at)
    command = f"{sent.event.verb} {aimed(sent.event.target)}"
    verb = f"is refused after {took}: {bare(answer.error)}" if answer.error else f"succeeds after {took}"
    return [f"{command} {verb}"]


def fault(group: Group[FaultNote], history: History) -> list[str]:
    e, draws = group.first
    text = f"{e.kind} {whom(e, history)}{_how_long(e)}{f': {e.detail}' if e.detail else ''}{called(e.entry, e.kind)}"
    if e.off and group.at and not any(history.nodes.by_name[n].on.at(group.at - 1) for n in e.nodes):
        text += "; already off"
    details = _drawn(draws)
    if not history.only_raft and (history.entries.steady_at is None or group.at < history.entries.steady_at):
        details.append(_before_steady(group, history))
    network = _network(e, group.notes[0].seq, history)
    return [text + attached(group, history), *network, *details, *_cannot_know(group, history)]


def _network(e: FaultStarted | FaultEnded, seq: int, history: History) -> list[str]:
    """Describe the active partitions if this fault starts or ends one, or stops or starts a manager during one.

    If several partitions start together, only the last one gets the description.
    """
    reachability, recorded = history.reachability, history.trace[seq]
    at = recorded.at
    starts = [block.seq for block in reachability.blocks.at(at)][-1:] == [seq]
    ends = type(e) is FaultEnded and any(block.seq == recorded.cause for block in reachability.blocks.at(at - 1))
    managers = e.off and any(name in reachability.membership.at(at).members for name in e.nodes)
    return explain_partitions(history, at) if starts or ends or managers else []


def _before_steady(group: Group[FaultNote], history: History) -> str:
    """Name the services that are not fully running yet when a fault starts before `steady`."""
    levels = [(s.name, s.at(group.at - 1)) for s in history.services.by_name.values() if not s.is_job]
    texts = [level_said(name, level) for name, level in levels if level.serving < level.wanted]
    return "starts before `steady`" + (f": only {comma(texts, 3)} so far" if texts else "")


def whom(e: FaultStarted, history: History) -> str:
    nodes = comma(e.tasks or e.nodes, 6)
    if not e.peers:
        return nodes
    others = "all others" if len(set(e.nodes) | set(e.peers)) == len(history.nodes.by_name) else comma(e.peers, 6)
    return f"{nodes} from {others}" if e.kind == "partition" else f"between {nodes} and {others}"


def _how_long(e: FaultStarted) -> str:
    if e.at_once:
        return ""
    return f" for {exact(e.duration)}" if e.duration is not None else " until the end"


def _drawn(draws: Sequence[DrawMade]) -> list[str]:
    if not draws:
        return []
    return [f"chosen at random: {', '.join(f'{d.what} {d.value}' for d in draws)}"]


def _cannot_know(group: Group[FaultNote], history: History) -> list[str]:
    """Report the counts in the store a second after the fault, if they still include containers that exited."""
    drops = [note for other in group.with_ if other.kind is Below for note in other.notes]
    later = min(group.at + NOTICED, history.end)
    names = dict.fromkeys(note.what.service for note in drops if _still_said(history, note.seq, later))
    stale_counts = []
    for name in names:
        service = history.services.by_name[name]
        if service.stored.at(later):
            text = f"{service.listed.at(later)}/{service.at(later).wanted}"
            stale_counts.append(text if len({note.what.service for note in drops}) == 1 else f"{name} {text}")
    return [f"not detected yet: docker service ls shows {comma(stale_counts, 3)}"] if stale_counts else []


def _still_said(history: History, seq: int, at: Micros) -> bool:
    """Return whether the store still has a task as RUNNING although its container exited in the event `seq`."""
    event = history.trace[seq].event
    task = history.tasks.by_id.get(event.task) if type(event) is ContainerExited else None
    stored = task.at(at) if task is not None else None
    return stored is not None and stored.now is TaskState.RUNNING


def fault_end(group: Group[FaultEnded], history: History) -> list[str]:
    e = group.first
    name = e.entry if e.entry.startswith(e.kind) else f"{e.kind} ({e.entry})"
    network = _network(e, group.notes[0].seq, history)
    if not e.off:
        recovery = BY_VERB.get(e.kind, Fault).recovery_text[len(e.nodes) != 1]
        effect = "" if network else f": {both(e.nodes)} {recovery}"
        return [f"{name} ends{effect}" + attached(group, history), *(f"still partitioned: {text}" for text in network)]
    starting = {r.event.node: r.event.takes for r in history.trace.of(EngineStarting) if r.at == group.at}
    on = [n for n in e.nodes if n in starting or history.nodes.by_name[n].on.at(group.at)]
    off = [n for n in e.nodes if n not in on]
    texts = [f"{both(on)} {'restarts' if len(on) == 1 else 'restart'}"] if on else []
    if takes := [starting[n] for n in on if n in starting]:
        texts.append(f"which takes {'up to ' if len(takes) > 1 else ''}{seconds(max(takes))}")
    if off:
        texts.append(f"{both(off)} {'stays' if len(off) == 1 else 'stay'} off because of another fault")
    return [f"{name} ends: {', '.join(texts)}", *network]


def not_fired(group: Group[NotFired], history: History) -> list[str]:
    e, draws = group.first
    return [f"`{e.entry}` is skipped: {e.reason}", *_drawn(draws)]
