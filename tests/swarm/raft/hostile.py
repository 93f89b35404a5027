"""Faults and other actions on a Raft `World`, shared by Hypothesis and by random walks.

An action is a method whose arguments are picked from short lists, so that Hypothesis can shrink them and `walk` can
choose them at random. Most actions let one server exchange messages with only some of the others, because bugs come
from decisions that the rest do not know about, and a cluster that commits nothing cannot lose anything.

`walk` first generates a `WalkProfile` for each run: the kinds of fault, how often each action happens, and a subset of
its arguments (swarm testing: Groce et al., ISSTA 2012). Runs that do a little of everything are all similar. A run
without heartbeats, or in which only two servers communicate, reaches states that an average run never does.
"""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any, ClassVar, NamedTuple

from swarmsim.swarm.raft import (
    ConfChange,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    ConfChangeV2,
    RawNode,
)
from swarmsim.swarm.raft.messages import InstallSnapshot
from tests.swarm.raft.safety import Violation
from tests.swarm.raft.world import World

INDEXES = range(12)  # selects one item, modulo the number of items
MASKS = range(128)  # selects a subset of the servers, as a bit mask
ROUNDS = (0, 0, 0, 1, 3)
TALK = "talk"
FAULT_CATEGORIES = NETWORK, CRASHES, MEMBERS, SNAPSHOTS, READS = "network", "crashes", "members", "snapshots", "reads"
KINDS = (
    ConfChangeType.ADD_NODE,
    ConfChangeType.REMOVE_NODE,
    ConfChangeType.ADD_NODE,
    ConfChangeType.REMOVE_NODE,
    ConfChangeType.ADD_LEARNER_NODE,
    ConfChangeType.UPDATE_NODE,
)
OPTIONS: dict[str, Sequence[Any]] = {
    "check_quorum": (False, False, True),
    "pre_vote": (False, False, True),
    "step_down_on_removal": (False, True),
    "max_size_per_msg": (65535, 40, 0),
    "max_inflight_msgs": (256, 2, 1),
    "max_committed_size_per_ready": (65535, 1, 1),
    "max_uncommitted_size": (0, 0, 3),
}

Condition = Callable[["Hostile"], bool]


class Action(NamedTuple):
    method: Callable[..., None]
    category: str
    when: Condition
    weight: int
    choices: dict[str, Sequence[Any]]


def any_up(self: Hostile) -> bool:
    return bool(self.world.up())


def any_down(self: Hostile) -> bool:
    return bool(self.world.down())


def any_busy(self: Hostile) -> bool:
    return bool(self.world.busy())


def any_leader(self: Hostile) -> bool:
    return bool(self.world.leaders())


def any_in_flight(self: Hostile) -> bool:
    return bool(self.world.in_flight)


def any_sent(self: Hostile) -> bool:
    return bool(self.world.past)


ACTIONS: dict[str, Action] = {}


def action(
    category: str, when: Condition = any_up, weight: int = 2, **choices: Sequence[Any]
) -> Callable[..., Callable[..., None]]:
    """Register a method as an action that is possible if `when` holds, with arguments from `choices`."""

    def register(method: Callable[..., None]) -> Callable[..., None]:
        ACTIONS[method.__name__] = Action(method, category, when, weight, choices)
        return method

    return register


def pick(ids: list[int], number: int) -> int:
    return ids[number % len(ids)]


def nearest(ids: list[int], id: int) -> int:
    """Return `id` if it is in `ids`, or else the next one, so that a number usually selects the same server."""
    return min(ids, key=lambda other: (other - id) % 12)


class Hostile:
    """`VOTERS` form the cluster; `SPARE` may be added to it."""

    VOTERS: ClassVar[tuple[int, ...]] = (1, 2, 3)
    SPARE: ClassVar[tuple[int, ...]] = (4, 5)
    CORE: ClassVar[type[RawNode]] = RawNode

    world: World
    proposed: int = 0

    def begin(self, options: dict[str, Any], seed: int) -> None:
        self.world = World(self.VOTERS, spare=self.SPARE, core=self.CORE, seed=seed, **options)
        self.world.campaign(pick(list(self.VOTERS), seed))
        self.world.settle()

    def running_servers(self, mask: int) -> list[int]:
        return [id for id in self.world.up() if mask >> (id - 1) & 1]

    def running_server(self, number: int) -> int:
        return nearest(self.world.up(), self.member(number))

    def leader(self, number: int) -> int:
        return nearest(self.world.leaders(), self.member(number))

    def member(self, number: int) -> int:
        return pick(list(self.world.nodes), number)

    # -- exchanges among some of the servers --
    @action(TALK, weight=5, actor=INDEXES, others=MASKS, tries=(1, 2))
    def campaigns(self, actor: int, others: int, tries: int) -> None:
        id = self.running_server(actor)
        for _ in range(tries):
            self.world.campaign(id)
            self.world.talk(id, self.running_servers(others))

    @action(TALK, weight=15, actor=INDEXES, others=MASKS, tries=(1, 2, 3), waits=(0, 10), rounds=ROUNDS)
    def elects(self, actor: int, others: int, tries: int, waits: int, rounds: int) -> None:
        """Advance some servers' clocks and let them elect a new leader, whose other messages are lost."""
        self.world.settle(rounds=rounds)
        leader = self.world.leader()
        id = nearest([id for id in self.world.up() if id != leader] or [leader], self.member(actor))
        voters = self.running_servers(others)
        for voter in (id, *voters):
            self.world.tick(voter, waits)
        self.world.elect(id, *voters, tries=tries)

    @action(TALK, any_leader, weight=8, actor=INDEXES, others=MASKS, count=range(4))
    def replicates(self, actor: int, others: int, count: int) -> None:
        id = self.leader(actor)
        for _ in range(count):
            self.proposed += 1
            self.world.propose(id, self.proposed)
        self.world.talk(id, self.running_servers(others))

    @action(TALK, any_leader, weight=4, actor=INDEXES, others=MASKS)
    def beats(self, actor: int, others: int) -> None:
        id = self.leader(actor)
        self.world.tick(id)
        self.world.talk(id, self.running_servers(others))

    @action(TALK, weight=4, actor=INDEXES, others=MASKS, back=(False, True))
    def talks(self, actor: int, others: int, back: bool) -> None:
        self.world.talk(self.running_server(actor), self.running_servers(others), back)

    @action(TALK, weight=3, rounds=range(1, 5))
    def all_work_and_talk(self, rounds: int) -> None:
        self.world.settle(rounds=rounds)

    @action(TALK, weight=5, others=MASKS)
    def some_work_and_talk(self, others: int) -> None:
        """Let some servers exchange messages among themselves until they are idle."""
        self.world.settle(*(self.running_servers(others) or self.world.up()[:1]))

    @action(TALK, any_busy, weight=3, actor=INDEXES, stages=range(1, 6))
    def works(self, actor: int, stages: int) -> None:
        id = nearest(self.world.busy(), self.member(actor))
        for _ in range(stages):
            if id in self.world.busy():
                self.world.stage(id)

    @action(TALK, actor=INDEXES, count=(1, 3, 10, 20), rounds=ROUNDS)
    def ticks(self, actor: int, count: int, rounds: int) -> None:
        self.world.tick(self.running_server(actor), count)
        self.world.settle(rounds=rounds)

    @action(MEMBERS, weight=4, actor=INDEXES, pace=(1, 1, 2, None))
    def slows_down(self, actor: int, pace: int | None) -> None:
        """Limit how many Readys a server handles at a time, so that it can fall behind in applying."""
        self.world.pace[self.member(actor)] = pace

    # -- the network --
    @action(NETWORK, any_in_flight, weight=4, which=INDEXES, count=range(1, 6))
    def messages_arrive(self, which: int, count: int) -> None:
        for _ in range(min(count, len(self.world.in_flight))):
            self.world.deliver(which % len(self.world.in_flight))

    @action(NETWORK, any_in_flight, which=INDEXES)
    def message_is_lost(self, which: int) -> None:
        m = self.world.in_flight.pop(which % len(self.world.in_flight))
        if m.src in self.world.up():
            self.world[m.src].report_unreachable(m.dst)
            if isinstance(m, InstallSnapshot):
                self.world[m.src].report_snapshot(m.dst, False)

    @action(NETWORK, any_in_flight, weight=1, which=INDEXES, count=range(1, 4))
    def messages_are_duplicated(self, which: int, count: int) -> None:
        for _ in range(count):
            self.world.duplicate(which % len(self.world.in_flight))

    @action(NETWORK, any_sent, weight=6, kind=INDEXES, back=range(6), count=(1, 1, 3), fresh=(True, True, False))
    def old_messages_arrive(self, kind: int, back: int, count: int, fresh: bool) -> None:
        """Deliver some past messages of one kind again. `fresh` selects only terms that a server is still in."""
        terms = [self.world[id].current_term for id in self.world.up()]
        past = [m for m in self.world.past if not fresh or m.term in terms]
        kinds = list(dict.fromkeys(type(m) for m in past))
        if kinds:
            chosen = kinds[kind % len(kinds)]
            self.world.arrive(*[m for m in past if type(m) is chosen][-1 - back :][:count])

    @action(NETWORK, weight=3, keep=(None, 0, 1))
    def entries_are_left_out(self, keep: int | None) -> None:
        """Truncate every later AppendEntries to `keep` entries, since a leader is free to send fewer."""
        self.world.keep = keep

    @action(NETWORK, any_in_flight, weight=1)
    def all_is_lost(self) -> None:
        self.world.lose_all()

    @action(NETWORK, weight=1, others=MASKS, rounds=ROUNDS)
    def partition(self, others: int, rounds: int) -> None:
        self.world.heal()
        self.world.isolate(*self.running_servers(others))
        self.world.settle(rounds=rounds)

    # -- crashes --
    @action(CRASHES, weight=4, actor=INDEXES, lose=(False, True), torn=range(4), again=(True, True, False))
    def crash(self, actor: int, lose: bool, torn: int, again: bool) -> None:
        id = self.running_server(actor)
        self.world.crash(id, lose, torn)
        if again:
            self.world.restart(id)

    @action(CRASHES, weight=6, others=MASKS, lose=(False, True))
    def some_restart(self, others: int, lose: bool) -> None:
        for id in self.running_servers(others):
            self.world.crash(id, lose)
            self.world.restart(id)

    @action(CRASHES, weight=6, others=MASKS, torn=(0, 0, 1, 2))
    def some_answer_and_crash(self, others: int, torn: int) -> None:
        """Let some servers answer all their messages, and then crash and lose their unsynced writes."""
        for id in self.running_servers(others):
            self.world.arrive(*self.world.take_all(id))
            self.world.answer(id)
            self.world.crash(id, True, torn)
            self.world.restart(id)

    @action(CRASHES, any_down)
    def all_restart(self) -> None:
        for id in self.world.down():
            self.world.restart(id)

    # -- client and operator requests --
    @action(MEMBERS, any_leader, weight=6, actor=INDEXES, kind=KINDS, member=INDEXES, count=(1, 2, 2), others=MASKS)
    def change_members_in_turn(self, actor: int, kind: ConfChangeType, member: int, count: int, others: int) -> None:
        """Propose one membership change, or two in a row, for servers to which the change applies."""
        leader = self.leader(actor)
        members = self.eligible_servers(leader, kind)
        for number in range(member, member + count):
            self.world.change(leader, ConfChange(kind, pick(members, number)))
        self.world.talk(leader, self.running_servers(others))

    @action(MEMBERS, any_leader, weight=4, actor=INDEXES, kind=KINDS, member=INDEXES, others=MASKS)
    def leader_crashes_after_appending(self, actor: int, kind: ConfChangeType, member: int, others: int) -> None:
        """Restart the leader while a change is only on its own disk, and let some servers elect it again."""
        leader = self.leader(actor)
        self.world.change(leader, ConfChange(kind, pick(self.eligible_servers(leader, kind), member)))
        self.world.settle(leader)
        self.world.crash(leader)
        self.world.restart(leader)
        self.world.elect(leader, *self.running_servers(others))

    def eligible_servers(self, leader: int, kind: ConfChangeType) -> list[int]:
        """Return the servers that the leader's applied configuration allows to add or remove, or else all servers."""
        all_ids, voters = list(self.world.nodes), self.world.nodes[leader].conf.voters
        if kind is ConfChangeType.ADD_NODE:
            return [id for id in all_ids if id not in voters] or all_ids
        return list(voters) if kind is ConfChangeType.REMOVE_NODE and voters else all_ids

    @action(
        MEMBERS,
        any_leader,
        weight=4,
        actor=INDEXES,
        add=INDEXES,
        remove=INDEXES,
        learn=(None, *INDEXES),
        transition=tuple(ConfChangeTransition),
        others=MASKS,
    )
    def change_many_members(
        self, actor: int, add: int, remove: int, learn: int | None, transition: ConfChangeTransition, others: int
    ) -> None:
        changes = [(ConfChangeType.ADD_NODE, add), (ConfChangeType.REMOVE_NODE, remove)]
        if learn is not None:
            changes.append((ConfChangeType.ADD_LEARNER_NODE, learn))
        singles = tuple(ConfChangeSingle(kind, self.member(member)) for kind, member in changes)
        leader = self.leader(actor)
        self.world.change(leader, ConfChangeV2(singles, transition))
        self.world.talk(leader, self.running_servers(others))

    @action(MEMBERS, any_leader, weight=1, actor=INDEXES, others=MASKS)
    def leave_joint(self, actor: int, others: int) -> None:
        leader = self.leader(actor)
        self.world.change(leader, ConfChangeV2())
        self.world.talk(leader, self.running_servers(others))

    @action(READS, actor=INDEXES, others=MASKS)
    def read(self, actor: int, others: int) -> None:
        id = self.running_server(actor)
        self.world.read(id)
        self.world.talk(id, self.running_servers(others))

    @action(SNAPSHOTS, weight=6, others=MASKS, keep=(0, 0, 1, 2))
    def some_snapshot(self, others: int, keep: int) -> None:
        for id in self.running_servers(others):
            self.world.snapshot(id, keep)

    @action(SNAPSHOTS, any_leader, weight=4, actor=INDEXES, others=MASKS, count=range(1, 4), keep=(0, 0, 1, 2))
    def leaves_behind(self, actor: int, others: int, count: int, keep: int) -> None:
        """Let some servers commit entries and compact them immediately, so that the rest will need a snapshot."""
        leader = self.leader(actor)
        for number in range(count):
            self.world.propose(leader, ("left behind", number))
        self.world.talk(leader, self.running_servers(others))
        self.world.talk(leader, self.running_servers(others))
        self.some_snapshot(others | 1 << leader - 1, keep)

    @action(READS, actor=INDEXES, request=("transfer", "forget", "propose", "sent", "not sent"), other=INDEXES)
    def ask(self, actor: int, request: str, other: int) -> None:
        raft, peer = self.world[self.running_server(actor)], self.member(other)
        if request == "transfer":
            raft.transfer_leader(peer)
        elif request == "forget":
            raft.forget_leader()
        elif request == "propose":
            self.proposed += 1
            self.world.propose(raft.id, self.proposed)
        else:
            raft.report_snapshot(peer, request == "sent")


class HostileToFive(Hostile):
    VOTERS = (1, 2, 3, 4, 5)
    SPARE = (6, 7)


class WalkProfile(NamedTuple):
    """The settings of one run: the servers' options, how often each action happens, and with which arguments."""

    options: dict[str, Any]
    weight: dict[str, int]
    choices: dict[str, dict[str, Sequence[Any]]]


def generate_profile(hostile: type[Hostile], rng: Random) -> WalkProfile:
    """Choose the kinds of fault for a run. The same few servers act and receive messages throughout the run."""
    options = {name: rng.choice(choices) for name, choices in OPTIONS.items()}
    categories = rng.sample((*FAULT_CATEGORIES, MEMBERS), rng.choice((1, 1, 2, 3, 6)))
    kinds = [*choose_actions((TALK,), rng), *choose_actions(categories, rng)]
    weight = {name: max(1, ACTIONS[name].weight * rng.choice((1, 4, 4, 16)) // 4) for name in kinds}
    choices = {
        name: {argument: narrow(rng, values) for argument, values in ACTIONS[name].choices.items()} for name in kinds
    }
    actor, others = choose_actors(hostile, rng), choose_recipients(hostile, rng)
    for name in kinds:
        if "others" in choices[name]:
            choices[name]["others"] = others
            if "actor" in choices[name]:
                choices[name]["actor"] = actor
    return WalkProfile(options, weight, choices)


def choose_actions(categories: Sequence[str], rng: Random) -> list[str]:
    """Choose a few or many actions of these categories, preferring the frequent ones."""
    deck = [name for name, a in ACTIONS.items() for _ in range(a.weight) if a.category in categories]
    return list(dict.fromkeys(rng.choice(deck) for _ in range(rng.choice((2, 3, 5, 20)))))


def choose_actors(hostile: type[Hostile], rng: Random) -> Sequence[int]:
    """Choose the servers that act: two or three voters, or all servers."""
    voters = range(len(hostile.VOTERS))
    return rng.choice((rng.sample(voters, 2), rng.sample(voters, 3), INDEXES))


def choose_recipients(hostile: type[Hostile], rng: Random) -> Sequence[int]:
    """Choose masks of recipients: both sides of one or two random partitions, and sometimes none or all."""
    all_ids = (*hostile.VOTERS, *hostile.SPARE)
    among: list[int] = [0, MASKS[-1]][: rng.randrange(3)]
    for ids in rng.choice(([hostile.VOTERS], [hostile.VOTERS] * 2, [hostile.VOTERS, all_ids], [all_ids] * 2)):
        side = sum(1 << id - 1 for id in rng.sample(ids, len(ids) // 2))
        among += [side, MASKS[-1] - side]
    return among


def narrow(rng: Random, values: Sequence[Any]) -> Sequence[Any]:
    """Choose one of the values, a few, or all."""
    few = rng.choice((1, 2, 3, 4, len(values)))
    return rng.sample(values, min(few, len(values)))


def walk(hostile: type[Hostile], seed: int, steps: int) -> Hostile:
    """Run `steps` random actions, determined by the seed; raise `safety.Violation` if a property breaks."""
    rng = Random(seed)
    profile = generate_profile(hostile, rng)
    run = hostile()
    run.begin(profile.options, seed)
    run.world.echoes = Random(f"echo {seed}").randrange(4) == 0
    deck = [name for name, weight in profile.weight.items() for _ in range(weight)]
    for step in range(1, steps + 1):
        name = rng.choice(deck)
        if ACTIONS[name].when(run):
            arguments = {argument: rng.choice(values) for argument, values in profile.choices[name].items()}
            try:
                ACTIONS[name].method(run, **arguments)
            except Violation as violation:
                violation.step = step
                raise
    return run
