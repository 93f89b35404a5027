"""Directed schedules, which lead a student's servers into situations that random faults rarely produce.

Any 16 consecutive seeds play each of a stage's schedules, or any 32 in the stage for snapshots.
"""

from typing import Any, NamedTuple

from swarmsim.api.values import parse_duration
from swarmsim.machine import MILLISECOND, Address
from swarmsim.world.sim.network import MESSAGE, Packet
from .raft import Message
from .raft_cluster import Process
from .raft_timeline import Timeline


class Schedule(NamedTuple):
    stages: tuple[str, ...]
    size: int
    steps: list[dict[str, Any]]


def _step(after_ms: int, verb: str, target: str | int = "all", for_ms: int = 0, **more: str) -> dict[str, Any]:
    return {"at": f"{after_ms}ms", verb: target, **({"for": f"{for_ms}ms"} if for_ms else {}), **more}


def _elect(name: str, within_ms: int = 3000) -> dict[str, Any]:
    return _step(0, "elect", name, within_ms)


def _append(after_ms: int, client: str, **more: str) -> dict[str, Any]:
    return _step(after_ms, "append", "x", name=client) | more


def _lead_instead(name: str, leader: str) -> list[dict[str, Any]]:
    """Replace the leader, and have the new one answer late copies of all requests, and a new request."""
    return [_step(200, "split", leader), _elect(name), _step(0, "compact"), _step(50, "resend"), _append(50, "c3")]


_PROPOSE = _step(0, "propose")
#: m1 can always win the first election, but the others may time out before it many times in a row.
_START = _elect("m1", 10_000)
# fmt: off
#: c1 and c3 wait for entries that only m1 has. Their retries are lost, so the new leader m2 cannot answer them first.
_STRAND_CLIENTS = [_step(50, "split", "m1"), _append(0, "c1"), _append(5, "c3"), _step(100, "mute", "c1", 2000),
                   _step(0, "mute", "c3", 2000), _elect("m2")]
SCHEDULES = {
    "Figure 8: an entry of an old term reaches a majority, and is overwritten": Schedule(
        ("replication", "persistence"), 5,
        [_START, _step(50, "split", "m1 m2"), _PROPOSE, _elect("m5"), _step(0, "split", "m5"), _PROPOSE,
         _elect("m1"), _step(200, "split", "m1"), _elect("m5", 500)],
    ),
    "a leader is elected again after its entries were overwritten": Schedule(
        ("replication", "persistence"), 5,
        [_START, _step(50, "split", "m1 m2"), _PROPOSE, _PROPOSE, _PROPOSE, _PROPOSE, _elect("m5"), _PROPOSE,
         _step(50, "split", ""), _step(200, "split", "m2 m5"), _elect("m1"), _step(0, "split", "m1 m3"), _PROPOSE,
         _step(150, "split", "")],
    ),
    "a leader gets replies from its earlier term": Schedule(
        ("replication",), 5,
        [_START, _step(50, "split", "m1 m2"), *[_PROPOSE] * 5, _elect("m5"), _PROPOSE, _step(50, "split", "m2"),
         _step(200, "split", "m2 m5"), _elect("m1"), _step(0, "split", "m1 m3"), *[_PROPOSE] * 5,
         _step(150, "repeat", "m1"), _step(120, "split", "")],
    ),
    "a former leader with a long log refuses its successor": Schedule(
        ("replication",), 3,
        [_START, _step(50, "split", "m1"), *[_PROPOSE] * 4, _elect("m2"), _PROPOSE, _step(100, "mute", "m2", 350),
         _elect("m3"), _step(0, "strip", "all", 200), _step(0, "split", "m2"), _PROPOSE, _step(300, "split", "")],
    ),
    "commands keep arriving": Schedule(("replication",), 3, [_START, *[_step(15, "propose")] * 16]),
    "only the first of two entries reaches a majority": Schedule(
        ("replication",), 3,
        [_START,
         *(step for ms in (10, 30, 50) for step in (_step(250, "propose"), _step(ms, "mute", "m1", 200), _PROPOSE))],
    ),
    "a follower keeps refusing AppendEntries": Schedule(
        ("replication",), 3,
        [_START, _step(50, "split", "m3"), _PROPOSE, _step(80, "split", "m1"), _elect("m2"),
         _step(0, "mute", "m3", 500)],
    ),
    "a candidate has a longer but older log": Schedule(
        ("replication",), 3,
        [_START, _step(50, "split", "m1"), _PROPOSE, _PROPOSE, _PROPOSE, _elect("m2"), _PROPOSE,
         _step(100, "split", "m2"), _elect("m1", 700)],
    ),
    "an entry is overwritten by one of an older term": Schedule(
        ("replication",), 3,
        [_START, _step(50, "split", "m1"), _PROPOSE, _elect("m2"), _step(0, "split", "m2"), _PROPOSE,
         _elect("m1"), _PROPOSE, _step(100, "split", "")],
    ),
    "AppendEntries arrive after later ones": Schedule(
        ("replication",), 3, [_START, _step(50, "propose"), _PROPOSE, _step(350, "replay")]
    ),
    "servers restart with committed and uncommitted entries": Schedule(
        ("persistence",), 3,
        [_START, _PROPOSE, _step(300, "split", "m1"), _PROPOSE, _step(100, "crash", "all", 50), _elect("m2"),
         _PROPOSE, _step(100, "split", ""), _step(200, "crash", "all", 50)],
    ),
    "a follower hears only a former leader": Schedule(
        ("elections",), 3,
        [_START, _step(50, "split", "m1"), _elect("m2"), _step(50, "mute", "m3", 500), _step(0, "split", "m2")],
    ),
    "two halves hold elections": Schedule(
        ("elections",), 4, [_step(0, "split", "m1 m2"), _step(0, "duplicate", "all", 2000), _step(2000, "split", "")]
    ),
    "votes and requests for votes arrive late and twice": Schedule(
        ("elections",), 5,
        [_START, _step(50, "split", "m1"), _elect("m2"), _step(150, "partition", "m1", 120) | {"from": "m2"},
         _step(0, "split", ""), _step(120, "split", "m1"), _step(350, "replay"), _step(0, "split", "m1 m3"),
         *[_step(350, "replay")] * 2, _step(0, "split", "")],
    ),
    "a candidate hears from the winner of its term": Schedule(
        ("elections",), 5,
        [_START, *[_step(450, "mute", "leader", 280), _step(0, "partition", "follower", 280)] * 4],
    ),
    "a former leader is asked for a value": Schedule(
        ("key-value",), 3,
        [_START, _append(0, "c1"), _step(150, "split", "m1"), _elect("m2"), _step(0, "deafen", "m1", 190),
         _append(0, "c1"), _step(200, "mute", "m2", 80), _step(0, "get", "x", name="c2"), _step(150, "split", "")],
    ),
    "answers are lost, and the clients retry": Schedule(
        ("key-value",), 3,
        [_START, _append(50, "c1"), _append(0, "c2"), _step(16, "mute", "m1", 80)],
    ),
    "the clients retry after all servers have crashed": Schedule(
        ("key-value",), 3,
        [_START, _append(50, "c1"), _append(0, "c2"), _step(16, "mute", "m1", 500),
         _step(40, "crash", "all", 50)],
    ),
    "all answers are lost for a while": Schedule(
        ("key-value",), 3, [_START, _step(50, "silence", "all", 400), _append(0, "c1"), _append(20, "c2")]
    ),
    "clients append equal values": Schedule(
        ("key-value",), 3,
        [_START, _append(50, "c1", value="Z"), _append(0, "c2", value="Z"), _append(0, "c1", value="Z"),
         _step(250, "get", "x", name="c3")],
    ),
    "the entries of waiting clients are overwritten": Schedule(
        ("key-value",), 3, [_START, *_STRAND_CLIENTS, _append(0, "c2"), _append(0, "c2"), _step(100, "split", "")]
    ),
    "a leader is elected again after the entries of its waiting clients were overwritten": Schedule(
        ("key-value",), 3,
        [_START, *_STRAND_CLIENTS, _step(0, "mute", "m1", 100), _step(0, "mute", "m3", 100),
         _step(0, "split", ""), _append(0, "c2"), _step(90, "split", "m2"), _elect("m1")],
    ),
    "late copies of a client's requests overwrite its next one": Schedule(
        ("key-value",), 3,
        [_START, _append(0, "c1"), _append(0, "c1"), _step(300, "resend"), *_STRAND_CLIENTS, _step(0, "resend"),
         _step(100, "split", "")],
    ),
    "a follower catches up from a snapshot, and becomes the leader": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "split", "m3"), _append(0, "c1"), _append(0, "c2"), _step(0, "resend"),
         _step(80, "compact"), _append(0, "c1"), _step(60, "split", ""), *_lead_instead("m3", "m1")],
    ),
    "a follower restarts from its leader's snapshot, and becomes the leader": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "split", "m3"), _append(0, "c1"), _step(80, "compact"), _step(0, "split", ""),
         _append(150, "c2"), _append(100, "c2"), _step(100, "crash", "m3", 50), *_lead_instead("m3", "m1")],
    ),
    "all servers restart from their snapshots, and the clients retry": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "silence", "all", 250), _append(0, "c1"), _append(20, "c2"), _step(150, "compact"),
         _append(0, "c3"), _step(70, "crash", "all", 50), _step(600, "resend"), _step(50, "get", "x", name="c3")],
    ),
    "the clients retry at a leader that has installed a snapshot": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "split", "m3"), _step(0, "silence", "all", 400), _append(0, "c1"), _append(20, "c2"),
         _step(80, "compact"), _step(0, "split", ""), *_lead_instead("m3", "m1")],
    ),
    "a snapshot replaces the longer log of a former leader": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "split", "m1"), _step(0, "deafen", "m2", 120), _step(0, "deafen", "m3", 120),
         _append(0, "c1"), _append(0, "c2"), _append(0, "c3"), _step(0, "limit", 1), _elect("m2"),
         _step(250, "split", "")],
    ),
    "a snapshot covers the start of a follower's log": Schedule(
        ("snapshots",), 3,
        [_step(0, "limit", 1), _START, _step(100, "mute", "m3", 150), _append(0, "c1"), _append(16, "c2"),
         _step(16, "mute", "m2", 120)],
    ),
    "snapshots and AppendEntries arrive late": Schedule(
        ("snapshots",), 3,
        [_START, _step(0, "duplicate", "all", 300), _step(50, "split", "m3"), _append(0, "c1"),
         _step(80, "compact"), _step(0, "split", ""), _append(150, "c2"), _step(150, "repeat", "m3"),
         _step(50, "compact"), _step(0, "repeat", "m3"), *_lead_instead("m3", "m1")],
    ),
    "a snapshot reaches one follower late, and another just after its restart": Schedule(
        ("snapshots",), 4,
        [_START, _step(50, "split", "m4"), _append(0, "c1"), _step(120, "compact", "m1"), _step(0, "split", ""),
         _step(0, "resend"), _append(200, "c2"), _step(300, "repeat", "m2"), _step(0, "crash", "m3", 50),
         _step(51, "repeat", "m3"), *_lead_instead("m2", "m1")],
    ),
    "a server restarts from its snapshot, and later sends it": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "split", "m3"), _append(0, "c1"), _step(200, "compact"), _step(0, "crash", "all", 50),
         _elect("m1"), _append(0, "c2"), _step(250, "split", ""), _elect("m1"), _append(0, "c1"),
         *_lead_instead("m3", "m1")],
    ),
    "a follower becomes the leader, and passes its snapshot on": Schedule(
        ("snapshots",), 5,
        [_START, _step(50, "split", "m4 m5"), _append(0, "c1"), _step(60, "compact", "m1"),
         _step(0, "split", "m5"), _append(100, "c2"), _step(150, "split", "m1 m5"), _elect("m4"),
         _step(0, "split", "m1 m2"), _elect("m4"), *_lead_instead("m5", "m4")],
    ),
    "the first snapshot is lost": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "crash", "m3", 220), _append(0, "c1"), _step(199, "compact", "m1"), _step(0, "drop")],
    ),
    "a former leader has the snapshot's last entry, and stale ones after it": Schedule(
        ("snapshots",), 3,
        [_START, _step(50, "crash", "m3", 250), _append(0, "c1"), _step(240, "compact", "m2"),
         _step(0, "split", "m1"), _append(0, "c2"), _elect("m2"), _step(120, "repeat", "m1"), _step(0, "split", "")],
    ),
    "a candidate is behind the snapshots of the voters": Schedule(
        ("snapshots",), 3,
        [_START, _append(50, "c1"), _step(150, "split", "m3"), _append(0, "c1"), _step(130, "compact"),
         _step(0, "split", "m1"), _elect("m3", 700)],
    ),
}
# fmt: on


class DirectedTimeline(Timeline):
    """A timeline whose `at` counts from the previous action, because elections take an unknown time.

    It has four more verbs. `split` replaces the previous split by a partition around the servers that it names.
    `elect` lets only one server receive votes, and waits until it is elected, but no longer than `for`.
    `repeat` gives a server the last replies of each term that it led again, and all snapshots that others have sent.
    A leader may send any follower its snapshot, and this way the schedule does not depend on when it chooses to.
    `replay` delivers a late copy of each of the cluster's `first_messages`.
    """

    def play(self) -> Process:
        started, split_ended = [], self.env.event()
        for action in self.actions:
            yield self.env.timeout(parse_duration(action["at"]))
            if "elect" in action:
                yield from self._elect(action)
            elif "repeat" in action:
                self._repeat(action["repeat"])
            elif "replay" in action:
                self.cluster.note("deliver a late copy of the first message of each kind and term on every link")
                for (sender, to, _, _), message in list(self.cluster.first_messages.items()):
                    self._deliver(sender, to, message)
            elif "split" in action:
                split_ended.succeed()
                split_ended = self.env.event()
                yield self.env.timeout(0)  # the previous split ends first
                if nodes := [name for name in action["split"].split() if name in self.cluster.names]:
                    started.append(self.env.process(self._fault("partition", nodes, action, split_ended)))
            else:
                started.append(self.env.process(self._act(action | {"at": "0ms"})))
            yield self.env.timeout(0)  # the action begins before the next one
        if split_ended.callbacks:  # the last split lasts long enough for an election
            yield self.env.timeout(500 * MILLISECOND)
        split_ended.succeed()
        yield self.env.all_of(started)

    def _elect(self, action: dict[str, Any]) -> Process:
        cluster, name = self.cluster, action["elect"]
        if name not in cluster.names:  # the scenario was shrunk to fewer servers
            return
        cluster.note(f"lose the votes for all candidates but {name}, until it is elected")
        cluster.favorite = name
        deadline = self.env.now + parse_duration(action["for"])
        states = cluster.checker.states
        before = states[name][:2]  # the role and term
        while self.env.now < deadline and (states[name].role != "leader" or states[name][:2] == before):
            yield self.env.timeout(5 * MILLISECOND)
        cluster.favorite = ""

    def _repeat(self, name: str) -> None:
        cluster = self.cluster
        messages = [(sender, message) for (sender, _), message in cluster.sent_snapshots.items() if sender != name]
        if cluster.stage == "snapshots":
            cluster.note(f"deliver a copy of each snapshot that was sent so far to {name}")
        else:
            cluster.note(f"deliver a late copy of the last replies in each term that {name} has led")
        for leader in cluster.checker.leaders.values():
            if leader.name == name:
                messages += [(peer, step.received) for peer, step in leader.last_replies.items()]
        for sender, message in messages:
            self._deliver(sender, name, message)

    def _deliver(self, sender: str, to: str, message: Message) -> None:
        """Deliver a message that was held back on its way, so the faults that have begun since then do not stop it."""
        packet = Packet(Address(sender, "raft"), Address(to, "raft"), MESSAGE, message, 0)
        if self.cluster.animation:
            self.cluster.animation.sent(packet, 0, True)
        if driver := self.cluster.hosts[to].drivers.get("raft"):
            driver.deliver(driver.on_message, (packet.src, message), 0)
