"""Defines the actor and the sentence of each kind of event, for the timeline, `why`, `--pipeline` and the viewer.

A sentence is a template that both Python and the browser fill in. `<is|are>` has the forms for one subject and several.
`{node}` inserts a field, and `{silent:s}` inserts a duration. A part in brackets is left out if one of its fields is
empty or 0. An event without a template is printed as its name and its fields.

If a stage of the control plane (API, orchestrator, allocator, scheduler, dispatcher or agent) caused the event, the
template has no subject. The stage is put in front of it, as in "the scheduler assigns web.2 to w2".
"""

import re
from collections.abc import Mapping, Sequence
from enum import Enum
from functools import cache
from typing import Any, get_type_hints

from swarmsim.api.values import Micros
from swarmsim.text import format_seconds, join_and, natural_key
from swarmsim.trace import events as ev
from ..history.stages import StageAction, StoreChange

SENTENCES: dict[type, str] = {
    ev.SwarmReady: "the cluster is ready[; {leader} is the leader]",
    ev.HostsReady: "the hosts are on, and none is in a swarm yet: {hosts}",
    ev.StateRestored: "the run begins in the state of the file's `now` section",
    ev.SteadyReached: "steady: every service has converged",
    ev.FailuresEnded: "the duration is over, so no further failure is drawn",
    ev.EndlessLoopFound: "{name} was replaced {times} times within {within:s} and never ran",
    ev.RunEnded: "the run ends[: {why}]",
    ev.DrawMade: "{entry}: {what} {value}, chosen at random from the seed",
    ev.EntryNotFired: "{entry} is skipped: {reason}",
    ev.MomentReached: "the moment `{entry}` is reached",
    ev.StepSent: "the operator runs {verb} {target}[ ({detail})][ on {via}]",
    ev.StepAnswered: "the command {verb} {target} returns[: {error}]",
    ev.ComponentCommand: "the component {component} runs {verb} {target}[ ({detail})]",
    ev.ClientSaid: "the client prints: {text}",
    ev.ClientStarted: "clients[ in {source}] start sending requests to {service}",
    ev.NodeLeft: "{node} leaves the swarm",
    ev.RoleTaken: "{node} <gets|get> a certificate for the role {role}",
    ev.FaultStarted: "a fault starts: {kind} {nodes}[, tasks {tasks}][ from {peers}][ ({detail})][ for {duration:s}]",
    ev.PortBlocked: "only packets to port {port} are dropped",
    ev.AddressChanged: "{node}'s address changes from {old} to {new}",
    ev.OldAddressUsed: "the use of {node}'s old address {address} changes[; it is dialed by {callers}]",
    ev.FaultEnded: "the fault ends: {kind} {nodes}[; it goes on for {remaining}]",
    ev.RepairMade: "a repair is made: {kind} {nodes}",
    ev.HostCrashed: "{node} goes down ({how})",
    ev.EngineStarting: "{node}'s engine is launched and takes {takes:s} to start",
    ev.HostStarted: "{node} restarts",
    ev.WriteTorn: "{node} loses power during a disk write, which is left incomplete",
    ev.DiskWiped: "the disk of {node} is wiped ({machines})",
    ev.ProcessPanicked: "{node}'s engine panics[: {why}]",
    ev.MessageDropped: "messages from {src} to {dst} are dropped by `{why}`",
    ev.NewClusterForced: "{node} forces a new cluster[, without {former}]",
    ev.ManagersListed: "{node} lists the managers as reachable[, except for {peers}]",
    ev.ConnectionDelayed: "{node} cannot send to {peer} until it {how} in {wait:s}",
    ev.ConnectionRefused: "{peer} refuses a connection from {node}: {why}",
    ev.BecameCandidate: "{node} <asks|ask> for votes[ in term {term}][, as {asked_by} hands the leadership over]",
    ev.BecamePreCandidate: "{node} starts a pre-vote in term {term}",
    ev.BecameLeader: "{node} <becomes|become> leader[ in term {term}]",
    ev.BecameFollower: "{node} becomes a follower[ of {leader}] in term {term}",
    ev.SteppedDown: "{node} <steps|step> down as leader[ of term {term}]: {why}[ ({peer} has term {peer_term})]",
    ev.VoteGranted: "{node} votes for {candidate} in term {term}",
    ev.VoteRefused: "{node} refuses to vote for {candidate} in term {term}: {why}",
    ev.EntriesAppended: "{node} appends log entries starting at index {first} (terms {terms})",
    ev.EntriesApplied: "{node} applies log entries starting at index {first} (terms {terms})",
    ev.SnapshotInstalled: "{node} installs a snapshot up to index {index}",
    ev.LogCompacted: "{node} discards its log entries up to index {index}",
    ev.RaftRestarted: "{node} loads its Raft state: term {term}, log up to index {last_index}[, voted for {voted_for}]",
    ev.LogRepaired: "{node} truncates a torn record from its log: {lost}",
    ev.SnapshotBroken: "{node} cannot read its snapshot at index {index}",
    ev.MembershipChanged: "{node} <applies|apply> index {index}: the members are {members}",
    ev.ConfigurationAdopted: "{node} now needs a majority of {members}[ and a majority of {outgoing}]",
    ev.ReadAsked: "{node} receives read request {request}",
    ev.ReadAnswered: "{node} answers read request {request} at index {index}",
    ev.StoreWedged: "{node}'s store has been locked for more than 30 s[; it transfers leadership to {to}]",
    ev.LeaderUnknown: "{node} cannot catch up: the leader of term {term} is not in its member list",
    ev.TicksDiffer: "{node} <uses|use> tick settings that differ from the cluster's",
    ev.ManagerStopped: "{node}'s manager stops: {why}",
    ev.LeadershipGained: "{node} has applied its whole log and starts the components that run on the leader",
    ev.LeadershipEnded: "{node} stops the components that run on the leader",
    ev.NodeStopped: "{node} <is|are> on but not active in the swarm: {why}",
    ev.SecretsUsed: "the new task mounts the secrets {secrets}",
    ev.SecretsHeld: "the secrets in {node}'s memory change[ to {secrets}]",
    ev.StoreTurnedBack: "the store goes back to {node}'s state at index {index}",
    ev.TagFollowed: "the image tag of {name} resolves to {image} on {node}",
    ev.ContainerBoots: "{name} on {node} will accept connections {takes:s} after it starts",
    ev.DataMounted: "{name} mounts data that exists only on {node}: {sources}",
    ev.ContainerHealthChanged: "the <container|containers> of {name}[ on {node}] <is|are> {health}",
    ev.ContainerFailing: "{name}[ on {node}] <fails its|fail their> requests[: no answer from {needs}]",
    ev.ContainerNotKilled: "{node} <gives|give> up stopping the container of {name}, which survives SIGKILL",
    ev.NodeFailedTask: "{node} cannot start {name}: {error}",
    ev.ContainerRecovered: "{name}[ on {node}] <works|work> again[: {needs} is serving]",
    ev.OutOfMemory: "{name} on {node} is out of memory: the {scope} allows {size} bytes",
    ev.PullDenied: "the registry denies {node} the image {image}: {why}",
    ev.NetworkSyncAwaited: "{name} waits up to {timeout:s} for a network sync of {node} with {peer}, which {why}",
    ev.IngressAwaited: "{node} routes no published port while it waits for a network sync with {peer}, which {why}",
    ev.IngressJoined: "{node} has joined the ingress network, and routes published ports",
    ev.NetworkSyncEnded: "{node} has joined the overlay networks of {name}",
    ev.ProxyListsTasks: "{proxy} keeps its own list of the tasks of {service}, and refreshes it every {refresh:s}",
    ev.ProxySkipsService: "{proxy} has no route to {service}[: {why}]",
    ev.CallChanged: "the calls from {caller} to {callee} change[, and get no answer: {why}]",
    ev.TaskNotSaved: "{name} <stays|stay> ACCEPTED, because {node} cannot save tasks on its full disk",
    ev.NameResolved: "{name} looks {callee} up, and keeps the answer",
    ev.AddressStale: "{name} still uses {kept}, which is gone",
    ev.ConnectionsIdle: "the load balancer forgets connections that are idle for {limit:s}",
    ev.ContainerExited: "the <container|containers> of {name}[ on {node}] <exits|exit>[ with code {code}][ ({why})]",
    ev.PeerSuspected: "gossip: {node} suspects {peer}",
    ev.PeerDeclaredDead: "gossip: {node} <declares|declare> {peer} dead",
    ev.PeerRecovered: "gossip: {node} sees {peer} alive again",
    ev.AccusationRefuted: "gossip: {node} hears that it is {claim}, and refutes that with incarnation {incarnation}",
    ev.ProbeRescued: (
        "gossip: {node} gets no ack from {peer}, but [an indirect probe through {helper}][a ping over {fallback}] does"
    ),
    ev.PeersListed: "gossip: {node} updates its member list for {peers}",
    ev.SuspicionListed: "gossip: {node} begins or ceases to suspect {peer}",
    ev.GossipStarted: "gossip: {node} starts, and has no routes to other nodes",
    ev.AddressesLearned: "gossip: {node} learns the overlay addresses of {peer}",
    ev.AddressesDropped: "gossip: {node} drops the overlay addresses of {peer}",
    ev.RouteExpected: "gossip: clients reach {node} again {after:s} after the end of the run",
    ev.RouteAssumed: "gossip: {service} on {node} is assumed to know of {needs}, with which it shares no network",
    ev.GossipKeysOutdated: "{node} and the other nodes cannot decrypt each other's gossip: its keys are {silent:s} old",
    ev.GossipKeysRenewed: "{node} <has|have> the current gossip keys again",
    ev.EndpointLearned: "{node} starts sending traffic to {name} on network {network}",
    ev.EndpointDropped: "{node} stops sending traffic to {name} on network {network}",
    # The subject of the following patterns is a stage.
    ev.RequestRefused: "refuses {request} on {node}: {error}",
    ev.RestartScheduled: "creates a new {name}[ ({reason})][, to start after {delay:s}]",
    ev.RestartRefused: "does not replace {name}: {reason}",
    ev.RestartOverruled: "lets a component overrule the restart policy of {name}",
    ev.DelayChosen: "lets a component choose a delay of {delay:s} for {service}",
    ev.GraceChosen: "lets a component wait up to {grace:s} for a heartbeat of {node}",
    ev.NodeNotAllocated: "cannot give {node} an address: {explanation}",
    ev.TaskNotAllocated: "leaves {name} in state NEW: {explanation}",
    ev.TaskPlaced: "assigns {name}[ to {node}][: {why}]",
    ev.TaskNotPlaced: "cannot place {name}: {explanation}[; the old task on {holder} holds the resources it needs]",
    ev.NodeRegistered: "opens a session with {node} on {leader}",
    ev.HeartbeatExpired: "gets no heartbeat from {node} for {silent:s} (limit {grace:s})",
    ev.AssignmentsSent: "sends {node} <its|their> assignments[, {tasks} new or changed][, {removed} removed]",
    ev.StatusOverwritten: "forgets that {name} is {newer}, because an older report of {older} arrives late",
    ev.SessionFailed: "loses the session of {node} with {manager}: {why}",
    ev.TaskAccepted: "accepts {name} on {node}",
    ev.ImagePulled: "finishes pulling {image} on {node}",
    ev.ContainerStarted: "<starts|start> {name}[ on {node}]",
}

#: Templates for writes to the store, by the kind of change. The subject is the stage that wrote.
WRITES: dict[type, dict[StoreChange, str]] = {
    ev.TaskChanged: {
        StoreChange.CREATED: "creates <task|tasks> {name}[ for {node}][ ({now}, desired state {desired})]",
        StoreChange.DELETED: "deletes task {name}[ on {node}] ({now})",
        StoreChange.STATE: "moves {name}[ on {node}] from {was} to {now}[ ({error})]",
        StoreChange.ASSIGNED: "assigns {name} to {node} and moves it from {was} to {now}",
        StoreChange.REPORTED: "records the agent's report that {name}[ on {node}] <is|are> {now}[ ({error})]",
        StoreChange.DESIRED_STATE: "sets the desired state of {name}[ on {node}] to {desired}",
        StoreChange.OTHER: "updates {name}[ on {node}], which stays {now}[: {message}][ ({error})]",
    },
    ev.ServiceChanged: {
        StoreChange.CREATED: "creates service {service} ({mode}[, replicas: {replicas}][, image: {image}])",
        StoreChange.DELETED: "removes service {service}",
        StoreChange.SPEC: "updates service {service} ({mode}[, replicas: {replicas}][, image: {image}])",
        StoreChange.STATE: "sets the update status of {service} to {update}",
        StoreChange.ROLLED_BACK: "restores the previous spec of {service} ({update})",
        StoreChange.ALLOCATED: "allocates the network resources of service {service}[ ({ports})]",
        StoreChange.OTHER: "records service {service}[, update status {update}]",
    },
    ev.NodeChanged: {
        StoreChange.CREATED: "registers the new node {node} as {role}",
        StoreChange.DELETED: "removes node {node}",
        StoreChange.SPEC: "updates node {node} (availability {availability}, desired role {desired_role})",
        StoreChange.STATE: "marks {node} {state}[: {message}]",
        StoreChange.ROLE: "sets the role of {node} to {role}",
        StoreChange.CERTIFICATE: "sets the certificate status of {node} to {certificate}",
        StoreChange.OTHER: "records node {node} as {state}, {availability}, {role}[: {message}]",
    },
    ev.ObjectChanged: {
        StoreChange.CREATED: "creates {kind} {name}",
        StoreChange.DELETED: "removes {kind} {name}",
        StoreChange.SPEC: "updates {kind} {name}",
        StoreChange.ALLOCATED: "allocates {kind} {name}",
        StoreChange.OTHER: "records {kind} {name}",
    },
    ev.ClusterChanged: {
        StoreChange.CREATED: "creates the cluster object",
        StoreChange.SPEC: "updates the cluster's settings",
        StoreChange.OTHER: "records the cluster's settings and keys",
    },
}

#: The actors of the events that no stage causes. The run's own events, such as its end, have none.
_EVENTS_BY_ACTOR: dict[str, tuple[type, ...]] = {
    "operator": (ev.StepSent,),
    "API": (ev.StepAnswered,),
    "clients": (ev.ClientStarted,),
    "FAULT": (ev.FaultStarted,),
    "REPAIR": (ev.FaultEnded,),
    "Raft": (
        *(ev.BecameCandidate, ev.BecameLeader, ev.SteppedDown, ev.LeaderUnknown, ev.TicksDiffer, ev.ConnectionDelayed),
        *(ev.EntriesAppended, ev.EntriesApplied, ev.SnapshotInstalled, ev.LogRepaired, ev.SnapshotBroken),
        *(ev.MembershipChanged, ev.NewClusterForced, ev.StoreWedged, ev.VoteRefused),
    ),
    "gossip": (
        *(ev.PeerSuspected, ev.PeerDeclaredDead, ev.AccusationRefuted, ev.ProbeRescued),
        *(ev.EndpointLearned, ev.GossipKeysOutdated, ev.GossipKeysRenewed, ev.IngressAwaited, ev.IngressJoined),
    ),
    "CA": (ev.RoleTaken,),
    "engine": (ev.ProcessPanicked, ev.ManagerStopped, ev.NodeStopped, ev.ConnectionRefused, ev.NetworkSyncAwaited),
    "agent": (ev.DataMounted, ev.ContainerNotKilled, ev.TaskNotSaved),
    "container": (ev.ContainerExited, ev.ContainerFailing, ev.ContainerRecovered, ev.AddressStale),
    "health check": (ev.ContainerHealthChanged,),
    "kernel": (ev.OutOfMemory, ev.ConnectionsIdle),
    "registry": (ev.PullDenied,),
    "proxy": (ev.ProxyListsTasks, ev.ProxySkipsService),
}
_ACTORS = {kind: name for name, kinds in _EVENTS_BY_ACTOR.items() for kind in kinds}

_FORMS = re.compile(r"<([^<|]*)\|([^>]*)>")  # `<is|are>`
FIELD = re.compile(r"\{(\w+)(?::(\w))?\}")  # `{node}` or `{silent:s}`
_OPTIONAL = re.compile(r"\[([^\[\]]*)\]")  # a part in brackets


def _template(kind: Any, action: StageAction | None = None) -> str:
    if kind in WRITES:
        change = action.change if action and action.change else StoreChange.OTHER
        return WRITES[kind].get(change, WRITES[kind][StoreChange.OTHER])
    return SENTENCES.get(kind) or " ".join([kind.__name__, *(f"[{name} {{{name}}}]" for name in kind._fields)])


@cache
def predicate(kind: Any, action: StageAction | None = None) -> str:
    """Return the template for one event of a class, without the stage as its subject."""
    return _FORMS.sub(r"\1", _template(kind, action))


def actor(event: Any, action: StageAction | None = None) -> str:
    """Return who caused the event, or "" if nobody did."""
    if isinstance(event, ev.ComponentCommand):
        return event.component
    if isinstance(event, ev.StepSent) and event.entry.partition(" ")[0] == "api":  # the default name of an `api` step
        return "program"
    return str(action.stage) if action else _ACTORS.get(type(event), "")


@cache
def fields(kind: Any) -> tuple[tuple[int, bool], ...]:
    """Return the position of each field that the browser needs, and whether that field is a number."""
    hints = get_type_hints(kind)
    patterns = " ".join([*WRITES[kind].values(), "{index}"]) if kind in WRITES else predicate(kind)
    names = dict.fromkeys(name for name, _ in FIELD.findall(patterns))
    return tuple((kind._fields.index(name), hints[name] in (int, Micros, Micros | None)) for name in names)


def describe(event: Any, action: StageAction | None = None) -> str:
    """Return the sentence for one event, with the stage as its subject if a stage acted."""
    text = describe_all([event], action)
    return f"the {action.stage} {text}" if action else text


def describe_all(events: Sequence[Any], action: StageAction | None, /, **texts: str) -> str:
    """Return one sentence for events of one kind, without the stage. `texts` replace fields, and "" leaves one out."""

    def values(name: str) -> list[Any]:
        return list(dict.fromkeys(getattr(event, name) for event in events))

    def is_filled(name: str) -> bool:
        # An enum member counts as filled even if its number is 0.
        return bool(texts[name]) if name in texts else all(isinstance(value, Enum) or value for value in values(name))

    def keep_if_filled(part: re.Match[str]) -> str:
        return part[1] if all(is_filled(name) for name, _ in FIELD.findall(part[1])) else ""

    def fill(field: re.Match[str]) -> str:
        if field[1] in texts:
            return texts[field[1]]
        return join_and(sorted((_format_value(value, field[2]) for value in values(field[1])), key=natural_key))

    pattern = _OPTIONAL.sub(keep_if_filled, _template(type(events[0]), action))
    subject = FIELD.search(pattern)
    is_plural = subject is not None and len(values(subject[1])) > 1
    return FIELD.sub(fill, _FORMS.sub(r"\2" if is_plural else r"\1", pattern))


def describe_kind(kind: Any, texts: Mapping[str, str]) -> str:
    """Return the sentence for any event with these fields. If no template has them all, name the kind and fields."""
    pattern = _OPTIONAL.sub(
        lambda part: part[1] if texts.keys() & dict(FIELD.findall(part[1])) else "", predicate(kind)
    )
    if kind not in SENTENCES or texts.keys() - dict(FIELD.findall(pattern)):
        return ", ".join([kind.__name__, *(f"{name}: {text}" for name, text in texts.items())])
    return FIELD.sub(lambda field: texts.get(field[1], "a node" if field[1] == "node" else "…"), pattern).replace(
        " (…)", ""
    )


def _format_value(value: Any, unit: str | None) -> str:
    if unit == "s":
        return format_seconds(value)
    if isinstance(value, tuple):
        return ", ".join(_format_value(item, None) for item in value)
    return str(getattr(value, "name", "" if value is None else value))
