"""Directed schedules, which lead a student's servers into situations that random faults rarely produce.

Any 16 consecutive seeds play each of a stage's schedules.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from swarmsim.api.values import parse_duration
from swarmsim.machine import DATAGRAM, MILLISECOND, Address
from swarmsim.world.sim.network import MESSAGE, Packet
from .raft_cluster import Process
from .raft_timeline import Timeline


class Schedule(NamedTuple):
    stages: tuple[str, ...]
    size: int
    steps: list[dict[str, Any]]


def _step(after_ms: int, verb: str, target: str = "all", for_ms: int = 0, **more: str) -> dict[str, Any]:
    return {"at": f"{after_ms}ms", verb: target, **({"for": f"{for_ms}ms"} if for_ms else {}), **more}


def _elect(name: str, within_ms: int = 3000) -> dict[str, Any]:
    return _step(0, "elect", name, within_ms)


_PROPOSE = _step(0, "propose")
# fmt: off
SCHEDULES = {
    "Figure 8: an entry of an old term reaches a majority, and is overwritten": Schedule(
        ("replication", "persistence"), 5,
        [_elect("m1"), _step(50, "split", "m1 m2"), _PROPOSE, _elect("m5"), _step(0, "split", "m5"), _PROPOSE,
         _elect("m1"), _step(200, "split", "m1"), _elect("m5", 500)],
    ),
    "a leader is elected again after its entries were overwritten": Schedule(
        ("replication", "persistence"), 5,
        [_elect("m1"), _step(50, "split", "m1 m2"), _PROPOSE, _PROPOSE, _PROPOSE, _PROPOSE, _elect("m5"), _PROPOSE,
         _step(50, "split", ""), _step(200, "split", "m2 m5"), _elect("m1"), _step(0, "split", "m1 m3"), _PROPOSE,
         _step(150, "split", "")],
    ),
    "a leader gets replies from its earlier term": Schedule(
        ("replication",), 3,
        [_elect("m1"), _PROPOSE, _step(120, "mute", "m1", 350), _elect("m1"), _step(0, "repeat", "m1")],
    ),
    "only the first of two entries reaches a majority": Schedule(
        ("replication",), 3,
        [_elect("m1"),
         *(step for ms in (10, 30, 50) for step in (_step(250, "propose"), _step(ms, "mute", "m1", 200), _PROPOSE))],
    ),
    "a follower keeps refusing AppendEntries": Schedule(
        ("replication",), 3,
        [_elect("m1"), _step(50, "split", "m3"), _PROPOSE, _step(80, "split", "m1"), _elect("m2"),
         _step(0, "mute", "m3", 500)],
    ),
    "a candidate has a longer but older log": Schedule(
        ("replication",), 3,
        [_elect("m1"), _step(50, "split", "m1"), _PROPOSE, _PROPOSE, _PROPOSE, _elect("m2"), _PROPOSE,
         _step(100, "split", "m2"), _elect("m1", 700)],
    ),
    "an entry is overwritten by one of an older term": Schedule(
        ("replication",), 3,
        [_elect("m1"), _step(50, "split", "m1"), _PROPOSE, _elect("m2"), _step(0, "split", "m2"), _PROPOSE,
         _elect("m1"), _PROPOSE, _step(100, "split", "")],
    ),
    "a follower hears only a former leader": Schedule(
        ("elections",), 3,
        [_elect("m1"), _step(50, "split", "m1"), _elect("m2"), _step(50, "mute", "m3", 500), _step(0, "split", "m2")],
    ),
    "two halves hold elections": Schedule(
        ("elections",), 4, [_step(0, "split", "m1 m2"), _step(0, "duplicate", "all", 2000), _step(2000, "split", "")]
    ),
    "a former leader is asked for a value": Schedule(
        ("key-value",), 3,
        [_elect("m1"), _step(0, "append", "x", name="c1"), _step(150, "split", "m1"), _elect("m2"),
         _step(0, "deafen", "m1", 190), _step(0, "append", "x", name="c1"), _step(200, "mute", "m2", 80),
         _step(0, "get", "x", name="c2"), _step(150, "split", "")],
    ),
    "answers are lost, and the clients retry": Schedule(
        ("key-value",), 3,
        [_elect("m1"), _step(50, "append", "x", name="c1"), _step(0, "append", "x", name="c2"),
         _step(16, "mute", "m1", 80)],
    ),
    "the clients retry after all servers have crashed": Schedule(
        ("key-value",), 3,
        [_elect("m1"), _step(50, "append", "x", name="c1"), _step(0, "append", "x", name="c2"),
         _step(16, "mute", "m1", 500), _step(40, "crash", "all", 50)],
    ),
}
# fmt: on


class DirectedTimeline(Timeline):
    """A timeline whose `at` counts from the previous action, because elections take an unknown time.

    It has three more verbs. `split` replaces the previous split by a partition around the servers that it names.
    `elect` lets only one server receive votes, and waits until it is elected, but no longer than `for`.
    `repeat` delivers the last replies again that a server got in each of its terms as the leader.
    """

    def play(self) -> Process:
        started, split_ended = [], self.env.event()
        for action in self.actions:
            yield self.env.timeout(parse_duration(action["at"]))
            if "elect" in action:
                yield from self._elect(action)
            elif "repeat" in action:
                self._repeat_replies(action["repeat"])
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

    def _repeat_replies(self, name: str) -> None:
        self.cluster.note(f"repeat the last replies that {name} got in its earlier terms")
        for leader in self.cluster.checker.leaders.values():
            for peer, step in leader.last_replies.items() if leader.name == name else ():
                packet = Packet(Address(peer, "raft"), Address(name, "raft"), MESSAGE, step.received, 0)
                self.cluster.network.carry(packet, DATAGRAM)
