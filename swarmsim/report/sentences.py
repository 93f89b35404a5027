"""What each event says, in a few words: a pattern for each class, which the browser fills in.

`{node}` is a field, `{silent:s}` a duration; a part in brackets is left out where a field in it is empty or 0. An event
without a pattern is told by its name and its fields.
"""

from __future__ import annotations

import re
from functools import cache
from typing import Any, get_type_hints

from ..api.values import Micros
from ..trace import events as ev

SENTENCES: dict[type, str] = {
    ev.SwarmReady: "the cluster is ready; {leader} leads",
    ev.HostsReady: "the hosts are on, and none is in a swarm yet: {hosts}",
    ev.SteadyReached: "steady: all that was created runs",
    ev.EndlessLoopFound: "{name} was replaced {times} times within {within:s}, and never ran",
    ev.RunEnded: "the run ends: {why}",
    ev.DrawMade: "{entry}: {what} {value}, drawn from the seed",
    ev.EntryNotFired: "{entry} does not fire: {reason}",
    ev.StepSent: "operator: {verb} {target}[ ({detail})][, sent to {via}]",
    ev.StepAnswered: "{verb} {target} is answered[: {error}]",
    ev.ClientSaid: "the client prints: {text}",
    ev.ClientStarted: "clients[ in {source}] begin to send requests to {service}",
    ev.NodeLeft: "{node} leaves the swarm",
    ev.RoleTaken: "{node} has a certificate as {role}",
    ev.FaultStarted: "{kind} {nodes}[, tasks {tasks}][ from {peers}][: {detail}] begins[, for {duration:s}]",
    ev.PortBlocked: "only what goes to port {port} is lost",
    ev.FaultEnded: "{kind} {nodes} ends",
    ev.HostCrashed: "{node} goes off ({how})",
    ev.HostStarted: "{node} starts again",
    ev.ProcessPanicked: "{node}'s engine panics: {why}",
    ev.MessageDropped: "messages from {src} to {dst} are lost: {why}",
    ev.NewClusterForced: "{node} goes on alone, as a new cluster[; {former} are no members any more]",
    ev.ConnectionRefused: "{peer} refuses {node}: {why}",
    ev.BecameCandidate: "{node} asks for votes in term {term}",
    ev.BecamePreCandidate: "{node} asks whether it could win an election, in term {term}",
    ev.BecameLeader: "{node} becomes leader in term {term}",
    ev.BecameFollower: "{node} is a follower in term {term}[, of {leader}]",
    ev.SteppedDown: "{node} leads no more in term {term}: {why}",
    ev.VoteGranted: "{node} votes for {candidate} in term {term}",
    ev.VoteRefused: "{node} refuses {candidate} its vote in term {term}: {why}",
    ev.EntriesAppended: "{node} has written entries from index {first} on, of terms {terms}",
    ev.EntriesApplied: "{node} applies entries from index {first} on, of terms {terms}",
    ev.SnapshotInstalled: "{node} installs a snapshot up to index {index}",
    ev.RaftRestarted: "{node} is back with a log up to index {last_index}, in term {term}[; it voted for {voted_for}]",
    ev.MembershipChanged: "{node} applies index {index}: the members are {members}",
    ev.LeaderUnknown: "{node} stays behind: the leader of term {term} joined without its knowledge",
    ev.ManagerStopped: "{node}'s manager ends: {why}",
    ev.LeadershipGained: "{node} has applied its whole log and starts the leader's work",
    ev.LeadershipEnded: "{node} ends the leader's work",
    ev.NodeStopped: "{node} is on and takes no part in the swarm: {why}",
    ev.TaskChanged: "store: {name}[ on {node}] is {now}, shall be {desired}[: {message}][ ({error})]",
    ev.ServiceChanged: "store: service {service}, {action}[, {replicas} replicas][, {image}][, update {update}]",
    ev.NodeChanged: "store: node {node} is {state}, {availability}, {role}[: {message}]",
    ev.ClusterChanged: "store: the cluster's settings, {action}",
    ev.SecretsUsed: "store: that task mounts {secrets}",
    ev.SecretsHeld: "{node} has [the secrets {secrets} ]in its memory",
    ev.ObjectChanged: "store: {kind} {name}, {action}",
    ev.StoreTurnedBack: "store: back to what {node} knew, index {index}",
    ev.RequestRefused: "{node} refuses {request}: {error}",
    ev.TaskPlaced: "{name} goes to {node}: {why}",
    ev.TaskNotPlaced: "{name} finds no node: {explanation}[; its old task on {holder} holds what it needs]",
    ev.NodeNotAllocated: "{node} gets no address: {explanation}",
    ev.TaskNotAllocated: "{name} stays NEW: {explanation}",
    ev.RestartScheduled: "{name} is replaced ({reason}), to start after {delay:s}",
    ev.RestartRefused: "{name} is not replaced: {reason}",
    ev.NodeRegistered: "{node} opens a session with {leader}",
    ev.HeartbeatExpired: "no heartbeat of {node} for {silent:s}; {grace:s} are allowed",
    ev.SessionFailed: "{node} loses its session with {manager}: {why}",
    ev.AssignmentsSent: "{node} is sent its tasks: {tasks}[, {removed} removed]",
    ev.TaskAccepted: "{node} accepts {name}",
    ev.ImagePulled: "{node} has pulled {image}",
    ev.TagFollowed: "{name} runs {image}, which the tag means on {node}",
    ev.ContainerStarted: "the container of {name} runs on {node}",
    ev.ContainerBoots: "{name}'s program on {node} will accept connections {takes:s} after its start",
    ev.DataMounted: "{name} uses data that only {node} has: {sources}",
    ev.ContainerHealthChanged: "the container of {name} on {node} is {health}",
    ev.ContainerExited: "the container of {name} on {node} ends: {why}[, code {code}]",
    ev.ContainerFailing: "{name} on {node} fails its requests[: it needs {needs}, which is not serving]",
    ev.ContainerRecovered: "{name} on {node} works again[: {needs} is serving]",
    ev.OutOfMemory: "{name} on {node} is out of memory: the {scope} allows {size} bytes",
    ev.PullDenied: "the registry denies {node} the image {image}: {why}",
    ev.ProxyListsTasks: "{proxy} keeps its own list of the tasks of {service}, and refreshes it every {refresh:s}",
    ev.ConnectionsIdle: "the load balancer forgets connections that are idle for {limit:s}",
    ev.PeerSuspected: "gossip: {node} suspects {peer}",
    ev.PeerDeclaredDead: "gossip: {node} takes {peer} for dead",
    ev.PeerRecovered: "gossip: {node} hears {peer} again",
    ev.GossipKeysOutdated: "{node} and the others cannot read each other's gossip: it got its keys {silent:s} ago",
    ev.GossipKeysRenewed: "{node} has the others' keys of gossip again",
    ev.EndpointLearned: "{node} sends traffic to {name} in {network}",
    ev.EndpointDropped: "{node} sends no more traffic to {name} in {network}",
}

FIELD = re.compile(r"\{(\w+)(?::(\w))?\}")


@cache
def sentence(kind: Any) -> str:
    """The pattern of a class of events."""
    known = SENTENCES.get(kind)
    return known or " ".join([kind.__name__, *(f"[{name} {{{name}}}]" for name in kind._fields)])


@cache
def fields(kind: Any) -> tuple[tuple[int, bool], ...]:
    """The places of the fields that the pattern shows, each with whether it is a number."""
    hints = get_type_hints(kind)
    names = dict.fromkeys(name for name, _ in FIELD.findall(sentence(kind)))
    return tuple((kind._fields.index(name), hints[name] in (int, Micros, Micros | None)) for name in names)
