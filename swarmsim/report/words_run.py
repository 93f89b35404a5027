"""The words for the run and its entries: what operators did, what went wrong, what managers cannot know yet."""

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
    all_ = "its only node is READY" if nodes == 1 else f"all {nodes} nodes are READY"
    return [f"swarm ready: {e.leader} is the leader, {all_}" + _idle(history)]


def hosts_ready(group: Group[HostsReady], history: History) -> list[str]:
    return [f"{count_of(len(group.first.hosts), 'host')} running, no swarm yet"]


def _idle(history: History) -> str:
    """Nodes that take no tasks from the beginning."""
    out = ""
    for what in (Availability.DRAIN, Availability.PAUSE):
        names = [r.event.node for r in history.trace.of(NodeChanged) if not r.at and r.event.availability is what]
        if names:
            out += f"; {both(names)} {'drained' if what is Availability.DRAIN else 'paused'}"
    return out


def steady(group: Group[SteadyReached], history: History) -> list[str]:
    kept = [s for s in history.services.by_name.values() if s.at(group.at).wanted]
    services = [s for s in kept if s.event is not None and not s.event.ends_alone]
    if not kept:
        return ["steady: no tasks are desired yet"]
    if not services:
        return [f"steady: the containers of {both([s.name for s in kept])} are expected to exit on their own"]
    if len(services) > 3:
        running = sum(s.running.at(group.at) for s in services)
        return [f"steady: {len(services)} services, {running} containers running"]
    return [f"steady: {', '.join(level_said(s.name, s.at(group.at)) for s in services)}" if services else "steady"]


def loop(group: Group[EndlessLoopFound], history: History) -> list[str]:
    return [loop_said(group.first)]


def end(group: Group[RunEnded], history: History) -> list[str]:
    why = group.first.why
    said = ["end" if why == "duration" else f"end: {why}"]
    if history.entries.steady_at is None:
        said.append("`steady` was never reached")
    idle = _came_back_empty(history)
    if idle:
        said.append(f"no tasks were moved back to {both(idle)}")
    return ["; ".join(said)]


def _came_back_empty(history: History) -> list[str]:
    """Nodes that ran containers, lost them, are fit again, and run none (swarm never rebalances)."""
    out = []
    for node in history.nodes.by_name.values():
        fit = node.on.now and node.state.now is NodeState.READY and node.availability.now is Availability.ACTIVE
        if fit and node.was_away and not node.running.now and max(node.running.values):
            out.append(node.name)
    return out


def broken(group: Group[Broken], history: History) -> list[str]:
    """A property that must never be broken is: what a check saw there (the verdicts have it all)."""
    first, more = group.first, len(group.notes) - 1
    again = f"; {more} more listed below" if more else ""
    return [f"{first.property}: {first.text}{again}"]


# ---- entries ---------------------------------------------------------------------------------------------


def step(group: Group[StepNote], history: History) -> list[str]:
    if group.key == FIRST:
        return _created(group)
    e, at, answer, draws = group.first
    text = f"{asked(e)}{called(e.entry, e.verb)}; {_answered(e, at, answer)}{attached(group, history)}"
    leaves = e.verb == "leave" and e.detail == "force"
    gone = gone_members(history.trace, answer.seq) if answer is not None and leaves else ""
    return [
        text,
        *_pace(e, at, history),
        *_drawn(draws),
        *_printed(e, group.notes[0].seq, history),
        *renewed(history, group.notes[0].seq),
        *([gone] if gone else []),
    ]


def _pace(e: StepSent, at: Micros, history: History) -> list[str]:
    """How a rolling update goes: `2 tasks at a time, 5 s apart`."""
    service = history.services.by_name.get(e.target)
    if not e.updates or service is None:
        return []
    spec: ServiceChanged | None = next((r.event for r in service.events if r.at >= at and r.event.update), None)
    if spec is None or spec.replicas < 2 or (spec.parallelism == 1 and not spec.update_delay):
        return []
    tasks = f"{count_of(spec.parallelism, 'task')} at a time" if spec.parallelism else "all tasks at once"
    return [tasks + (f", {seconds(spec.update_delay)} apart" if spec.update_delay else "")]


#: What Docker's client says before the names of things, one line for each.
_SAID = ("Creating", "Updating", "Removing")
#: What it says of an image at greater length.
NO_DIGEST = "no digest, so each node resolves the tag itself and may run a different version:"


def _printed(e: StepSent, seq: int, history: History) -> list[str]:
    """What the client printed: things of one kind on one line, all else in its own words."""
    done: dict[str, list[str]] = {}
    said: list[str] = []
    for recorded in history.trace.of(ClientSaid):
        line: ClientSaid = recorded.event
        word = line.text.split(" ", 1)[0]
        if history.roots[recorded.seq] != seq:
            continue
        if line.kind == "image":
            done.setdefault(NO_DIGEST, []).append(line.name)
        elif line.kind and word in _SAID:
            done.setdefault(f"{word} {line.kind}", []).append(line.name)
        else:
            said.append(with_short_digests(line.text))
    things = [
        f"{what}{'s' if len(names) > 1 and what[0].isupper() else ''} {comma(names, 4)}" for what, names in done.items()
    ]
    return [*things, *said]


def _answered(e: StepSent, at: Micros, answer: Recorded | None) -> str:
    who = e.via or "the client"
    if answer is None:
        return f"{who} does not answer before the run ends"
    took = answer.at - at
    if took > LATE:
        return f"waiting for {who}"
    refused = answer.event.error
    when = f"in {seconds(took)}" if took else "immediately"
    return f"{who} refuses {when}: {bare(refused)}" if refused else f"{who} answers {when}"


def _created(group: Group[StepNote]) -> list[str]:
    """A whole stack: how many of what, and when the last was answered."""
    kinds: dict[str, list[str]] = {}
    for note in group.notes:
        e = note.what.event
        kind = e.detail if e.detail in ("network", "secret", "config") else "service"
        kinds.setdefault(kind, []).append(e.target)
    said = [f"{count_of(len(names), kind)} ({comma(names, 3)})" for kind, names in kinds.items()]
    times = [n.what.answer.at - n.what.at for n in group.notes if n.what.answer is not None]
    via = both([n.what.event.via for n in group.notes])
    return [f"create {', '.join(said)}" + (f"; {via} answers in {between(times)}" if times else "")]


def client(group: Group[ClientStarted], history: History) -> list[str]:
    e = group.first
    whom = "" if e.source or len(e.nodes) == len(history.nodes.by_name) else f" via {comma(e.nodes, 6)}"
    lasts = "" if e.until is None else f" for {exact(e.until - group.at)}"
    return [f"requests: {requested(e)}{whom}{lasts}"]


def late_answer(group: Group[LateAnswer], history: History) -> list[str]:
    answer, sent = group.first
    took = seconds(group.at - sent.at)
    what = f"{sent.event.verb} {aimed(sent.event.target)}"
    verb = f"is refused after {took}: {bare(answer.error)}" if answer.error else f"succeeds after {took}"
    return [f"{what} {verb}"]


def fault(group: Group[FaultNote], history: History) -> list[str]:
    e, draws = group.first
    text = f"{e.kind} {whom(e, history)}{_how_long(e)}{f': {e.detail}' if e.detail else ''}{called(e.entry, e.kind)}"
    if e.off and group.at and not any(history.nodes.by_name[n].on.at(group.at - 1) for n in e.nodes):
        text += "; already off"
    below = _drawn(draws)
    if not history.only_raft and (history.entries.steady_at is None or group.at < history.entries.steady_at):
        below.append(_before_steady(group, history))
    network = _network(e, group.notes[0].seq, history)
    return [text + attached(group, history), *network, *below, *_cannot_know(group, history)]


def _network(e: FaultStarted | FaultEnded, seq: int, history: History) -> list[str]:
    """The effect of the active partitions, if this fault starts or ends one, or stops or starts a manager during one.

    Of several partitions that start together, the last one gets the explanation.
    """
    reachability, recorded = history.reachability, history.trace[seq]
    at = recorded.at
    starts = [block.seq for block in reachability.blocks.at(at)][-1:] == [seq]
    ends = type(e) is FaultEnded and any(block.seq == recorded.cause for block in reachability.blocks.at(at - 1))
    managers = e.off and any(name in reachability.membership.at(at).members for name in e.nodes)
    return explain_partitions(history, at) if starts or ends or managers else []


def _before_steady(group: Group[FaultNote], history: History) -> str:
    """What does not run yet when a fault hits too early."""
    levels = [(s.name, s.at(group.at - 1)) for s in history.services.by_name.values() if not s.is_job]
    said = [level_said(name, level) for name, level in levels if level.serving < level.wanted]
    return "starts before `steady`" + (f": only {comma(said, 3)} so far" if said else "")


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
    """Managers go by the store: what it says a second later, where that is more than what runs."""
    drops = [note for other in group.with_ if other.kind is Below for note in other.notes]
    later = min(group.at + NOTICED, history.end)
    names = dict.fromkeys(note.what.service for note in drops if _still_said(history, note.seq, later))
    lies = []
    for name in names:
        service = history.services.by_name[name]
        if service.stored.at(later):
            text = f"{service.listed.at(later)}/{service.at(later).wanted}"
            lies.append(text if len({note.what.service for note in drops}) == 1 else f"{name} {text}")
    return [f"not detected yet: docker service ls shows {comma(lies, 3)}"] if lies else []


def _still_said(history: History, seq: int, at: Micros) -> bool:
    """Does the store still say RUNNING of the task whose container exited?"""
    event = history.trace[seq].event
    task = history.tasks.by_id.get(event.task) if type(event) is ContainerExited else None
    held = task.at(at) if task is not None else None
    return held is not None and held.now is TaskState.RUNNING


def fault_end(group: Group[FaultEnded], history: History) -> list[str]:
    e = group.first
    name = e.entry if e.entry.startswith(e.kind) else f"{e.kind} ({e.entry})"
    network = _network(e, group.notes[0].seq, history)
    if not e.off:
        recovery = BY_VERB.get(e.kind, Fault).recovery[len(e.nodes) != 1]
        effect = "" if network else f": {both(e.nodes)} {recovery}"
        return [f"{name} ends{effect}" + attached(group, history), *(f"still partitioned: {text}" for text in network)]
    starting = {r.event.node: r.event.takes for r in history.trace.of(EngineStarting) if r.at == group.at}
    on = [n for n in e.nodes if n in starting or history.nodes.by_name[n].on.at(group.at)]
    off = [n for n in e.nodes if n not in on]
    said = [f"{both(on)} {'restarts' if len(on) == 1 else 'restart'}"] if on else []
    if takes := [starting[n] for n in on if n in starting]:
        said.append(f"which takes {'up to ' * (len(takes) > 1)}{seconds(max(takes))}")
    if off:
        said.append(f"{both(off)} {'stays' if len(off) == 1 else 'stay'} off because of another fault")
    return [f"{name} ends: {', '.join(said)}", *network]


def not_fired(group: Group[NotFired], history: History) -> list[str]:
    e, draws = group.first
    return [f"`{e.entry}` is skipped: {e.reason}", *_drawn(draws)]
