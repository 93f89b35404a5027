"""A host's disk: when writes become durable, and which of them survive a crash (`sim.disk`)."""

from collections import Counter
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.machine import CorruptedValue, TornValue
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.disk import HostDisk


def disk(fsync: tuple[int, int] = (1_000, 3_000), seed: int = 1) -> tuple[SimClock, HostDisk]:
    env = SimClock(0)
    return env, HostDisk(env, Random(seed), fsync)


def test_write_is_durable_when_its_fsync_completes() -> None:
    env, d = disk((2_000, 2_000))
    done = d.write("raft", {"term": 3})
    acks = []
    done.callbacks.append(lambda e: acks.append((env.now, d.read("raft"))))

    env.run(2_000)
    before = d.read("raft")
    env.run(5_000)

    assert before == {}
    assert acks == [(2_000, {"term": 3})]


def test_fsync_duration_is_drawn_from_an_inclusive_range() -> None:
    _, d = disk((3, 5))
    taken: Counter[int] = Counter()
    for _ in range(300):
        taken[d.write("raft", {})._delay] += 1

    assert sorted(taken) == [3, 4, 5]
    assert min(taken.values()) > 60


def test_an_instant_disk_needs_no_time() -> None:
    env, d = disk((0, 0))

    d.write("raft", {"term": 3})
    env.run(1)

    assert d.read("raft") == {"term": 3}


@pytest.mark.parametrize(("power", "kept"), [(True, {"a": 1}), (False, {"a": 1, "b": 2})])
def test_unsynced_writes_are_lost_with_the_power_and_kept_when_the_process_dies(power: bool, kept: object) -> None:
    """The operating system keeps what a killed process wrote."""
    env, d = disk((2_000, 2_000))
    d.write("raft", {"a": 1})
    env.run(2_500)
    d.write("raft", {"b": 2})

    d.crash(power)
    env.run(10_000)

    assert d.read("raft") == kept


def test_none_deletes_a_key() -> None:
    env, d = disk()
    d.preload("raft", {1: "a", 2: "b"})

    d.write("raft", {1: None, 3: None, 4: "d"})
    env.run(5_000)

    assert d.read("raft") == {2: "b", 4: "d"}


def test_each_machine_has_its_own_key_space() -> None:
    env, d = disk()
    d.preload("agent", {"k": "agent's"})
    d.write("raft", {"k": "raft's"})
    env.run(5_000)

    d.wipe("raft")

    assert d.read("raft") == {}
    assert d.read("agent") == {"k": "agent's"}


def test_read_returns_a_copy() -> None:
    _, d = disk()
    d.preload("raft", {"k": 1})

    d.read("raft")["k"] = 2

    assert d.read("raft") == {"k": 1}


def test_a_later_write_is_never_undone_by_an_earlier_one_whose_fsync_took_longer() -> None:
    """An fsync makes all earlier writes of the machine durable."""
    for seed in range(30):
        env, d = disk(seed=seed)
        d.write("raft", {"vote": "m1"})
        d.write("raft", {"vote": "m2"})
        env.run(10_000)

        assert d.read("raft") == {"vote": "m2"}


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(
    st.lists(st.tuples(st.integers(0, 2_000), st.sampled_from("ab"), st.integers(0, 3)), max_size=20),
    st.integers(0, 30_000),
    st.booleans(),
    st.integers(0, 5),
)
def test_crash_leaves_a_prefix_of_the_writes_of_each_machine(
    writes: list[tuple[int, str, int]], crash_at: int, power: bool, seed: int
) -> None:
    """The prefix includes every acknowledged write, and includes all writes unless the power was lost."""
    env, d = disk(seed=seed)
    written: dict[str, list[dict[int, int]]] = {"a": [], "b": []}
    acks: Counter[str] = Counter()
    at = 0
    for i, (pause, machine, key) in enumerate(writes):
        at += pause
        if at >= crash_at:
            break
        env.timeout(at).callbacks.append(lambda e, m=machine, w={key: i}: _write(d, m, w, written, acks))
    env.run(crash_at + 1)
    promised = dict(acks)  # handlers that still wait for an fsync die with the host

    d.crash(power)
    env.run(crash_at + 60_000)

    for machine, all_of_it in written.items():
        prefixes = [_applied(all_of_it[:n]) for n in range(len(all_of_it) + 1)]
        possible = prefixes[promised.get(machine, 0) :] if power else prefixes[-1:]
        assert d.read(machine) in possible


def _write(
    d: HostDisk, machine: str, write: dict[int, int], written: dict[str, list[dict[int, int]]], acks: Counter[str]
) -> None:
    written[machine].append(write)
    number = len(written[machine])

    def durable(event: object) -> None:
        acks[machine] = max(acks[machine], number)

    d.write(machine, write).callbacks.append(durable)


def _applied(writes: list[dict[int, int]]) -> dict[int, int]:
    out: dict[int, int] = {}
    for write in writes:
        out |= write
    return out


# ---- torn, damaged, deleted --------------------------------------------------------------------------------------


def unsynced() -> HostDisk:
    _, d = disk((2_000, 2_000))
    d.write("raft", {1: "a", 2: "b", 3: "c", 4: None})
    d.write("raft", {5: "e"})
    return d


def test_power_loss_can_tear_the_first_unsynced_write() -> None:
    outcomes = set()
    for seed in range(60):
        d = unsynced()
        assert d.crash(True, Random(seed)) == ("raft",)
        outcomes.add(tuple(d.read("raft").items()))

    whole = [(1, "a"), (2, "b"), (3, "c")]
    assert outcomes == {(*whole[:n], (whole[n][0], TornValue(whole[n][1]))) for n in range(3)}


def test_nothing_is_torn_by_a_process_crash_or_on_an_idle_disk() -> None:
    killed, idle = unsynced(), disk()[1]

    assert killed.crash(False, Random(1)) == ()
    assert idle.crash(True, Random(1)) == ()
    assert killed.read("raft") == {1: "a", 2: "b", 3: "c", 5: "e"}


def test_unsynced_writes_are_tracked_per_machine() -> None:
    env, d = disk((2_000, 2_000))
    d.write("raft", {1: "a"})
    during = (d.has_unsynced("raft"), d.has_unsynced("agent"))
    env.run(5_000)

    assert (during, d.has_unsynced("raft")) == ((True, False), False)


def test_a_damaged_value_comes_back_as_damaged() -> None:
    _, d = disk()
    d.preload("raft", {1: "a", 2: "b"})

    d.damage("raft", 2)

    assert d.read("raft") == {1: "a", 2: CorruptedValue("b")}


def test_writes_to_files_deleted_while_open_are_lost() -> None:
    """As with an unlinked file, reopening gives an empty file, and later writes are kept."""
    env, d = disk()
    d.preload("raft", {1: "a"})
    d.write("raft", {2: "b"})

    d.wipe("raft", while_open=True)
    acks = []
    d.write("raft", {3: "c"}).callbacks.append(lambda e: acks.append(env.now))
    env.run(10_000)
    reopened = d.read("raft")
    d.store("raft", {4: "d"})

    assert len(acks) == 1
    assert (reopened, d.read("raft")) == ({}, {4: "d"})
