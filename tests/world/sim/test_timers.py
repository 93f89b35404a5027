"""The timers of a driver, which are built on SimPy timeouts that cannot be cancelled."""

from collections.abc import Generator
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.machine import Handler, Outbox
from swarmsim.trace.events import FaultStarted, HostCrashed, HostStarted, RunEnded
from swarmsim.world.sim.driver import Driver
from tests.world.sim.world import Script, World, always


def start_script(world: World, **handlers: Any) -> tuple[Script, Driver]:
    machine = Script(**handlers)
    return machine, world.run(machine)


def test_timer_fires_once_at_its_deadline() -> None:
    world = World("a")
    machine, driver = start_script(world)

    driver.out.set_timer("tick", 3_000)
    world.until(50_000)

    assert machine.input_log == [(3_000, "tick")]


def test_setting_a_timer_again_moves_it() -> None:
    """The timer fires once, at the last deadline that was set, whether that is earlier or later."""
    world = World("a")
    machine, driver = start_script(world)

    driver.out.set_timer("later", 3_000)
    driver.out.set_timer("later", 9_000)
    driver.out.set_timer("sooner", 9_000)
    driver.out.set_timer("sooner", 3_000)
    driver.out.set_timer("back", 3_000)
    driver.out.set_timer("back", 9_000)
    driver.out.set_timer("back", 4_000)
    world.until(50_000)

    assert machine.input_log == [(3_000, "sooner"), (4_000, "back"), (9_000, "later")]


def test_cancelled_timer_does_not_fire() -> None:
    world = World("a")
    machine, driver = start_script(world)

    driver.out.set_timer("gone", 3_000)
    driver.out.set_timer("stays", 3_000)
    driver.out.cancel_timer("gone")
    driver.out.cancel_timer("never set")
    world.until(50_000)

    assert machine.input_log == [(3_000, "stays")]


def test_simultaneous_timers_fire_in_the_order_they_were_set() -> None:
    world = World("a")
    machine, driver = start_script(world)

    for name in "cab":
        driver.out.set_timer(name, 3_000)
    world.until(50_000)

    assert machine.received == ["c", "a", "b"]


def test_a_timer_may_set_itself_again() -> None:
    world = World("a")

    def again(name: Any, out: Outbox) -> Handler:
        out.set_timer(name, 1_000)
        return None

    machine, driver = start_script(world, timer=again)
    driver.out.set_timer("tick", 1_000)
    world.until(5_000)

    assert machine.input_log == [(t, "tick") for t in (1_000, 2_000, 3_000, 4_000, 5_000)]


def test_timer_that_expires_during_a_wait_fires_after_the_wait() -> None:
    world = World("a")

    def busy(message: Any, out: Outbox) -> Generator[Any, Any]:
        out.set_timer("tick", 1_000)
        yield out.persist({"k": 1})

    machine, _ = start_script(world, message=busy)
    world.deliver("go")
    world.until(50_000)

    assert machine.input_log == [(0, "go"), (2_000, "tick")]


def test_timer_that_expired_during_a_wait_can_still_be_moved_or_cancelled() -> None:
    """Similarly, Go's select drops the value in a timer's channel when the timer is replaced."""
    world = World("a")

    def busy(message: Any, out: Outbox) -> Generator[Any, Any]:
        for name in ("cancelled", "moved", "left"):
            out.set_timer(name, 1_000)
        yield out.persist({"k": 1})
        out.cancel_timer("cancelled")
        out.set_timer("moved", 5_000)

    machine, _ = start_script(world, message=busy)
    world.deliver("go")
    world.until(50_000)

    assert machine.input_log == [(0, "go"), (2_000, "left"), (7_000, "moved")]


# ---- cost in SimPy events ----
def cost_of(moves: int, step: int) -> tuple[int, list[Any]]:
    """Move a timer `moves` times, and return the number of SimPy events and the machine's log."""
    world = World("a")
    machine, driver = start_script(world)
    for i in range(moves):
        driver.out.set_timer("heartbeat", 1_000_000 + i * step)
    world.until(100_000_000)
    return world.env.count_scheduled(), machine.input_log


def test_postponing_a_timer_many_times_costs_one_extra_event() -> None:
    """Only one timeout is pending, however often a heartbeat moves the timer. It expires early once and is rearmed."""
    once, _ = cost_of(1, 0)
    moved, input_log = cost_of(1_000, 10)

    assert input_log == [(1_009_990, "heartbeat")]
    assert moved - once == 1


def test_pending_timeout_serves_all_timers_that_are_due() -> None:
    """A tick of 1 s needs one timeout per second, and a deadline of 20 s needs only one more."""
    world = World("a")

    def tick(name: Any, out: Outbox) -> Handler:
        if name == "tick":
            out.set_timer("tick", 1_000_000)
        return None

    machine, driver = start_script(world, timer=tick)
    world.until(0)
    before = world.env.count_scheduled()
    driver.out.set_timer("deadline", 20_000_000)
    driver.out.set_timer("tick", 1_000_000)
    world.env.run(19_999_999)

    assert len(machine.input_log) == 19
    # Both timers, 18 ticks set again, the end of `run` (2); the twentieth tick is due with the deadline, and shares it.
    assert world.env.count_scheduled() - before == 2 + 18 + 2


#: (pause before, timer, delay or None to cancel). Pauses are even and delays odd, so no timer is set as it fires.
orders = st.tuples(
    st.integers(0, 20).map(lambda n: 2 * n),
    st.sampled_from("abc"),
    st.one_of(st.none(), st.integers(0, 15).map(lambda n: 2 * n + 1)),
)


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(st.lists(orders, max_size=25))
def test_timers_match_a_reference_implementation(script: list[tuple[int, str, int | None]]) -> None:
    """The reference is a table of deadlines that is checked every microsecond."""
    world = World("a")
    machine, driver = start_script(world)
    acts: dict[int, list[tuple[str, int | None]]] = {}
    at = 0
    for pause, name, delay in script:
        at += pause
        acts.setdefault(at, []).append((name, delay))

    for time, orders_then in acts.items():
        event = world.env.timeout(time, orders_then)
        event.callbacks.append(lambda e: [_set_or_cancel(driver, *order) for order in e.value])
    world.until(at + 100)

    assert sorted(machine.input_log) == sorted(_reference_firings(acts, at + 100))


def _set_or_cancel(driver: Driver, name: str, delay: int | None) -> None:
    if delay is None:
        driver.out.cancel_timer(name)
    else:
        driver.out.set_timer(name, delay)


def _reference_firings(acts: dict[int, list[tuple[str, int | None]]], end: int) -> list[tuple[int, str]]:
    table: dict[str, int] = {}
    rung = []
    for now in range(end + 1):
        for name in [name for name, when in table.items() if when == now]:
            del table[name]
            rung.append((now, name))
        for name, delay in acts.get(now, ()):
            if delay is None:
                table.pop(name, None)
            else:
                table[name] = now + delay
    return rung


# ---- causes ----
def causes(world: World) -> list[type]:
    last = [r for r in world.trace if type(r.event) is RunEnded][-1]
    return [type(r.event) for r in world.trace.chain(last.seq)]


def notes(name: Any, out: Outbox) -> Handler:
    out.emit(RunEnded(str(name)))
    return None


def test_timer_keeps_the_cause_that_was_current_when_it_was_set() -> None:
    world = World("a")

    def sets(message: Any, out: Outbox) -> Handler:
        out.set_timer("t", 1_000)
        return None

    world.trace.record(FaultStarted("f", "kill", (), (), None, ""), 0, 0)
    world.run(Script(message=sets, timer=notes))
    world.deliver("go", cause=1)
    world.until(5_000)

    assert causes(world) == [RunEnded, FaultStarted]


def test_timer_that_awaits_a_node_is_caused_by_the_crash_of_that_node() -> None:
    world = World("a", "b")
    _, driver = start_script(world, timer=notes)

    driver.out.set_timer("t", 10_000, awaits="b")
    world.until(2_000)
    world.hosts["b"].crash("power", 0)
    world.until(20_000)

    assert causes(world) == [RunEnded, HostCrashed]


def test_crash_that_ended_before_the_timer_was_set_is_not_its_cause() -> None:
    world = World("a", "b")
    _, driver = start_script(world, timer=notes)

    world.hosts["b"].crash("power", 0)
    world.hosts["b"].start(0)
    world.until(2_000)
    driver.out.set_timer("t", 10_000, awaits="b")
    world.until(20_000)

    assert causes(world) == [RunEnded, HostStarted]  # the last event that the machine saw was the connection reset


def test_crash_before_the_timer_was_set_is_its_cause_while_the_node_is_off() -> None:
    """A new leader waits for a worker that died before the election. That crash is why the worker is DOWN."""
    world = World("a", "b", "c")
    _, driver = start_script(world, timer=notes)

    dead = world.hosts["b"].crash("power", 0)
    world.until(2_000)
    world.hosts["c"].crash("power", 0)
    driver.out.set_timer("t", 10_000, awaits="b")
    world.until(20_000)

    assert world.trace[len(world.trace)].cause == dead


def test_partition_before_the_timer_was_set_is_its_cause_while_it_lasts() -> None:
    world = World("a", "b")
    fault = world.trace.record(FaultStarted("cut", "partition", ("b",), (), None, ""), 0, 0)
    world.network.install(always("drop", "cut", fault))
    _, driver = start_script(world, timer=notes)
    peer = world.run(Script(), "b")

    peer.out.send(driver.address, "lost")
    world.until(2_000)
    driver.out.set_timer("t", 10_000, awaits="b")
    world.until(20_000)

    assert [r.seq for r in world.trace.chain(len(world.trace))][-1] == fault
