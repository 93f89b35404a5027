"""Writes the timeline text about the start and end of the run, operators' commands, faults and violations.

Each `format_` function takes a group of notes (the facts on one line), and returns that line and any lines below it.
"""

import re
from collections.abc import Sequence

from swarmsim.analysis.checks.convergence.verdict_texts import describe_loop
from swarmsim.analysis.checks.verdict import Broken
from swarmsim.analysis.history import History, View
from swarmsim.analysis.history.entries import format_groups, format_step, format_targets
from swarmsim.analysis.history.members import gone_members
from swarmsim.analysis.history.step_function import FOREVER
from swarmsim.analysis.history.traffic import service_of
from swarmsim.api.grouping import group_pairs
from swarmsim.api.states import Availability, NodeState
from swarmsim.api.values import Micros
from swarmsim.scenario.faults import BY_VERB, Fault
from swarmsim.text import (
    count_of,
    format_exact,
    format_seconds,
    join_and,
    join_commas,
    natural_key,
    strip_error,
    with_short_digests,
)
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Recorded
from ..images import describe_digest_changes
from ..old_addresses import address_change_lines
from ..partitions import explain_partitions
from ..phrases import for_count, label_suffix
from ..requests import describe_client
from .collect import INITIAL_CREATE_KEY, SLOW_ANSWER_TIME
from .lines import Detail, NoteGroup, sentence
from .notes import AnswerNote, FaultNote, MissedDeadline, NotFired, OldEntryDown, StepNote
from .text_services import docker_view

# ---- the run ---------------------------------------------------------------------------------------------


def format_swarm_ready(group: NoteGroup[ev.SwarmReady], history: History) -> list[str]:
    e = group.first
    if history.is_raft_only:
        return [f"{e.leader or 'nobody'} is the leader; the members are {', '.join(e.managers)}"]
    nodes = len(e.managers) + len(e.workers)
    readiness = "its only node is READY" if nodes == 1 else f"all {nodes} nodes are READY"
    return [f"swarm ready: {e.leader} is the leader, {readiness}" + unavailable_suffix(history)]


def unavailable_suffix(history: History) -> str:
    """Name the nodes that are drained or paused from the start."""
    out = ""
    for setting in (Availability.DRAIN, Availability.PAUSE):
        names = [r.event.node for r in history.trace.of(ev.NodeChanged) if not r.at and r.event.availability is setting]
        if names:
            out += f"; {join_and(names)} {'drained' if setting is Availability.DRAIN else 'paused'} from the start"
    return out


def format_steady(group: NoteGroup[ev.SteadyReached], history: History) -> list[str]:
    nonempty = [s for s in history.services.by_name.values() if s.at(group.at).desired or s.running.at(group.at)]
    long_running = [s for s in nonempty if (spec := s.spec_at(group.seq)) is not None and not spec.ends_alone]
    if not nonempty:
        return ["steady: no tasks are desired yet"]
    if not long_running:
        return [f"steady: the containers of {join_and([s.name for s in nonempty])} are expected to exit on their own"]
    levels = [service.at(group.at) for service in long_running]
    is_complete = all(level.serving >= level.desired for level in levels)
    return ["steady: all replicas are running" if is_complete else "steady, although not all replicas are available"]


def format_loop(group: NoteGroup[ev.EndlessLoopFound], history: History) -> list[str]:
    return [describe_loop(group.first)]


def format_end(group: NoteGroup[ev.RunEnded], history: History) -> list[str]:
    why = "" if group.first.why in (ev.ALL_DECIDED, "duration") else group.first.why
    texts = [sentence(group, history, why=why)]
    if history.entries.steady_at is None:
        texts.append("`steady` was never reached")
    idle = _nodes_left_empty(history)
    if idle:
        texts.append(f"no tasks were moved back to {join_and(idle)}")
    return ["; ".join(texts)]


def _nodes_left_empty(history: History) -> list[str]:
    """Return the nodes that lost their containers and are available again, but got none (Swarm never rebalances)."""
    names, last_starts = [], {r.event.node: r.at for r in history.trace.of(ev.ContainerStarted)}
    for node in history.nodes.by_name.values():
        available = node.on.now and node.state.now is NodeState.READY and node.availability.now is Availability.ACTIVE
        if available and not node.running.now and last_starts.get(node.name, FOREVER) < node.last_unavailable_at:
            names.append(node.name)
    return names


def format_old_entry(group: NoteGroup[OldEntryDown], history: History) -> list[str]:
    nodes = join_and([fact.node for fact in group.facts])
    return [f"marks the old entry of {nodes} DOWN, which stays listed until `docker node rm`"]


def format_violation(group: NoteGroup[Broken], history: History) -> list[str]:
    return [f"{group.first.property}: {group.first.text}"]


def format_deadline(group: NoteGroup[MissedDeadline], history: History) -> list[str]:
    expectation, line, was_met = group.first
    return [f"{'stops holding' if was_met else 'missed'}: {expectation}" + (f" (line {line})" if line else "")]


# ---- timeline entries ------------------------------------------------------------------------------------


def format_command(group: NoteGroup[StepNote], history: History) -> list[str]:
    if group.key == INITIAL_CREATE_KEY:
        return _initial_creates(group)
    e, at, answer, draws = group.first
    command = format_step(e).replace("x-sim", "new simulated behaviour") + label_suffix(e.entry, e.verb)
    is_forced_leave = e.verb == "leave" and e.variant == "force"
    gone_members_text = gone_members(history.trace, answer.seq) if answer is not None and is_forced_leave else ""
    return [
        f"runs {command}",
        *(answer.event.changes if answer is not None else ()),
        *_answer_lines(e, at, answer),
        *_update_pace(e, at, history),
        *_draw_lines(draws),
        *_client_output(group.notes[0].seq, history),
        *describe_digest_changes(history, group.notes[0].seq),
        *([gone_members_text] if gone_members_text else []),
    ]


def format_component_command(group: NoteGroup[ev.ComponentCommand], history: History) -> list[str]:
    e = group.first
    return [f"runs {format_step(e)}", *_update_pace(e, group.at, history)]


def _update_pace(e: ev.StepSent | ev.ComponentCommand, at: Micros, history: History) -> list[str]:
    """Describe the pace of a rolling update: `2 tasks at a time, 5 s apart`."""
    service = history.services.by_name.get(e.target)
    if not e.updates or service is None:
        return []
    spec: ev.ServiceChanged | None = next((r.event for r in service.events if r.at >= at and r.event.update), None)
    if spec is None or spec.replicas < 2:
        return []
    if spec.parallelism == 1 and not spec.update_delay:  # Docker's default
        return []
    tasks = f"{count_of(spec.parallelism, 'task')} at a time" if spec.parallelism else "all tasks at once"
    return [tasks + (f", {format_seconds(spec.update_delay)} apart" if spec.update_delay else "")]


#: A short form of the client's warning about an image.
NO_DIGEST = "no digest, so each node resolves the tag itself and may run a different version:"


def _client_output(seq: int, history: History) -> list[str]:
    """Return the client's output for the command `seq`. Lines about objects of one kind are merged."""
    objects: dict[str, list[str]] = {}
    other_lines: list[str] = []
    for recorded in history.trace.of(ev.ClientSaid):
        line: ev.ClientSaid = recorded.event
        if history.roots[recorded.seq] != seq:
            continue
        if line.kind == "image":
            objects.setdefault(NO_DIGEST, []).append(line.name)
        elif line.action:
            objects.setdefault(f"{ev.CLIENT_ACTIONS[line.action]} {line.kind}", []).append(line.name)
        else:
            other_lines.append(with_short_digests(line.text))
    merged = []
    for action, names in objects.items():
        plural = "s" if len(names) > 1 and action != NO_DIGEST else ""
        merged.append(f"{action}{plural} {join_commas(names, 4)}")
    return merged + other_lines


def _answer_lines(e: ev.StepSent, at: Micros, answer: Recorded | None) -> list[str]:
    """Describe the answer, unless it has a row of its own. The answer to a proposal does not mean a commit."""
    node = e.via or "the client"
    if answer is None:
        return [f"{node} does not answer"]
    took = answer.at - at
    is_shown = 0 < took <= SLOW_ANSWER_TIME and not answer.event.error and e.verb != "propose"
    return [Detail(f"{node} answers in {format_seconds(took)}")] if is_shown else []


def _initial_creates(group: NoteGroup[StepNote]) -> list[str]:
    """Summarize the objects created at 0 s by their kind."""
    kinds = group_pairs((step.event.variant or "service", step.event.target) for step in group.facts)
    counts = [f"{count_of(len(names), kind)} ({join_commas(names, 3)})" for kind, names in kinds.items()]
    return [f"creates {', '.join(counts)}"]


def format_client(group: NoteGroup[ev.ClientStarted], history: History) -> list[str]:
    e = group.first
    via = "" if e.source or len(e.nodes) == len(history.nodes.by_name) else f" via {join_commas(e.nodes, 6)}"
    duration = "" if e.until is None else f" for {format_exact(e.until - group.at)}"
    return [f"send requests: {describe_client(e)}{via}{duration}"]


def format_answer(group: NoteGroup[AnswerNote], history: History) -> list[str]:
    answer, sent = group.first
    command = f"{sent.event.verb} {format_targets(sent.event.target)}".rstrip()
    if group.at - sent.at > SLOW_ANSWER_TIME:
        command += f" after {format_seconds(group.at - sent.at)}"
    node = sent.event.via or "the client"
    if not answer.error:
        return [f"{node} completes {command}"]
    not_tried = [f"not tried: {join_commas(answer.not_tried, 12)}"] if answer.not_tried else []
    return [f"{node} refuses {command}: {strip_error(answer.error)}", *not_tried]


def _lost_replicas(history: History) -> dict[tuple[Micros, int], list[tuple[str, str]]]:
    """Return the replicas that became unavailable, each with its node, by the time and the root cause."""
    lost = []
    for record in map(history.replicas.of, history.services.by_name):
        for loss in record.losses[View.AVAILABLE]:
            before = record.replicas[loss.replica].status.at(loss.at - 1)
            # A replicated job's task in slot 0 is created without a node, and so has nothing after the dot.
            replica = re.sub(r"\.$", ".0", loss.replica), before.node if before else ""
            lost.append(((loss.at, history.roots[loss.event.seq]), replica))
    return group_pairs(sorted(lost, key=lambda pair: natural_key(pair[1][0])))


def _describe_losses(e: ev.FaultStarted, lost: Sequence[tuple[str, str]]) -> str:
    """Name the replicas on the fault's nodes first, and then those that became unavailable with them."""
    own = [name for name, node in lost if node in e.nodes]
    others = [name for name, node in lost if node not in e.nodes]
    effect = "takes down {}" if own and e.off == "power" else "makes {} unavailable"
    text = f", which {effect.format(join_and(own or others))}" if lost else ""
    return f"{text}, and as a result {join_and(others)}" if own and others else text


def _describe_fault(e: ev.FaultStarted, at: Micros, lost: Sequence[tuple[str, str]], history: History) -> str:
    ends_in_parts = any(part.label == e.entry for part in history.entries.parts.values())
    duration = "" if ends_in_parts or e.at_once or e.duration is None else f" for {format_exact(e.duration)}"
    leader = history.nodes.leader.at(max(0, at - 1))
    if e.kind == "crash" and e.off == "power":
        nodes = join_and([f"the leader {node}" if node == leader else node for node in e.nodes], 6)
        text = f"{nodes} {for_count(len(e.nodes), 'loses', 'lose')} power{e.detail.removeprefix('power off')}{duration}"
        return text + _describe_losses(e, lost)
    text = f"{e.kind} {fault_targets(e, history)}{duration}" + (f": {e.detail}" if e.detail else "")
    text += "" if e.tasks else _describe_losses(e, lost)
    return f"{text}; {leader} was the leader" if e.off and leader in e.nodes else text


def format_fault(group: NoteGroup[FaultNote], history: History) -> list[str]:
    e, draws = group.first
    lost = history.derived(_lost_replicas).get((group.at, group.seq), [])
    text = _describe_fault(e, group.at, lost, history) + label_suffix(e.entry, e.kind)
    if e.off and group.at > 0 and not any(history.nodes.by_name[n].on.at(group.at - 1) for n in e.nodes):
        has_power = any(history.nodes.off.has_power(node, group.at - 1) for node in e.nodes)
        text += "; its engine was already off" if has_power and e.off == "power" else "; already off"
    if e.groups and (others := [name for name in history.nodes.by_name if name not in e.targets]):
        keep = for_count(len(others), "is in no group and keeps its", "are in no group and keep their")
        text += f"; {join_and(others, 6)} {keep} links"
    details = _draw_lines(draws)
    if not history.is_raft_only and (history.entries.steady_at is None or group.at < history.entries.steady_at):
        details.append(_before_steady(group, history))
    network = _partition_lines(e, group.notes[0].seq, history)
    if e.kind == "change_address":
        network = address_change_lines(history, e.nodes, group.at)
    return [text, *network, *details, *docker_view([service_of(name) for name, _ in lost], group.at, history)]


def _partition_lines(e: ev.FaultStarted | ev.FaultEnded, seq: int, history: History) -> list[str]:
    """Describe the active partitions if this fault starts or ends a partition, or turns a manager off or on.

    If several partitions start together, only the last one gets the description.
    """
    reachability, recorded = history.reachability, history.trace[seq]
    at = recorded.at
    starts = [block.seq for block in reachability.blocks.at(at)][-1:] == [seq]
    ends = type(e) is ev.FaultEnded and any(block.seq == recorded.cause for block in reachability.blocks.at(at - 1))
    switches_manager = e.off and any(name in reachability.membership.at(at).members for name in e.nodes)
    return explain_partitions(history, at) if starts or ends or switches_manager else []


def _before_steady(group: NoteGroup[FaultNote], history: History) -> str:
    """Name the services that are not fully running yet when a fault starts before `steady`."""
    levels = [(s.name, s.at(group.at - 1)) for s in history.services.by_name.values() if not s.is_job]
    texts = [f"{name} {level.serving}/{level.desired}" for name, level in levels if level.serving < level.desired]
    return "starts before `steady`" + (f": only {join_commas(texts, 3)} so far" if texts else "")


def fault_targets(e: ev.FaultStarted, history: History) -> str:
    if e.groups:
        return format_groups(e)
    nodes = join_commas(e.tasks or e.nodes, 6)
    if not e.peers:
        return nodes
    if set(e.peers) == set(e.nodes):
        return f"among {nodes}"
    are_all_others = set(e.nodes).isdisjoint(e.peers) and len({*e.nodes, *e.peers}) == len(history.nodes.by_name)
    others = "all others" if are_all_others else join_commas(e.peers, 6)
    return f"{nodes} from {others}" if e.kind == "partition" else f"between {nodes} and {others}"


def _draw_lines(draws: Sequence[ev.DrawMade]) -> list[str]:
    text = ", ".join(f"{draw.what} {draw.value}" for draw in draws)
    return [f"chosen at random: {text}"] if draws else []


def format_fault_end(group: NoteGroup[ev.FaultEnded], history: History) -> list[str]:
    e = group.first
    name = e.entry if e.entry.startswith(e.kind) else f"{e.kind} ({e.entry})"
    if e.remaining:
        name += f" of {join_and(e.nodes)}"
    network = _partition_lines(e, group.notes[0].seq, history)
    if not e.off:
        start = history.entry_behind(group.notes[0].seq)
        nodes = start.event.targets if start and isinstance(start.event, ev.FaultStarted) else e.nodes
        recovery = for_count(len(nodes), *BY_VERB.get(e.kind, Fault).recovery_text)
        effect = "" if network else f": {join_and(nodes)} {recovery}"
        remaining = [f"still partitioned: {text}" for text in network]
        return [f"{name} ends{effect}", *remaining]
    starting = {r.event.node: r.event.takes for r in history.trace.of(ev.EngineStarting) if r.at == group.at}
    on = [n for n in e.nodes if n in starting or history.nodes.by_name[n].on.at(group.at)]
    off = [n for n in e.nodes if n not in on]
    texts = [f"{join_and(on)} {for_count(len(on), 'restarts', 'restart')}"] if on else []
    if takes := [starting[n] for n in on if n in starting]:
        texts.append(f"which takes {'up to ' if len(takes) > 1 else ''}{format_seconds(max(takes))}")
    if off:
        texts.append(f"{join_and(off)} {for_count(len(off), 'stays', 'stay')} off because of another fault")
    return [f"{name} ends: {', '.join(texts)}", *network]


def format_not_fired(group: NoteGroup[NotFired], history: History) -> list[str]:
    e, draws = group.first
    return [f"`{e.entry}` is skipped: {e.reason}", *_draw_lines(draws)]
