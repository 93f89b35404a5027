"""A Go `panic` ends the engine's process, and systemd restarts it (`sim.host.Host.panic`)."""

from typing import Any

import pytest

from swarmsim.errors import Panic
from swarmsim.machine import Machine, Outbox
from swarmsim.trace.events import HostCrashed, HostStarted, ProcessPanicked
from swarmsim.trace.recorder import Trace
from swarmsim.world.sim.clock import SimClock
from swarmsim.world.sim.host import Host
from swarmsim.world.sim.network import Network

SECOND = 1_000_000


class Fragile(Machine):
    """A machine that panics immediately, after a wait or in a concurrent handler, and on each start if `doomed`."""

    def __init__(self, doomed: bool = False) -> None:
        self.doomed = doomed
        self.done: list[str] = []

    def on_start(self, saved: Any, out: Outbox) -> Any:
        if self.doomed:
            raise Panic("impossible")

    def on_message(self, src: Any, message: Any, out: Outbox) -> Any:
        if message == "at once":
            raise Panic("impossible")
        if message == "beside":
            out.start(self._later(out))
            return None
        return self._later(out)

    def _later(self, out: Outbox) -> Any:
        yield out.sleep(SECOND)
        self.done.append("slept")
        raise Panic("impossible")


class World:
    def __init__(self, trusted: bool = False) -> None:
        self.env, self.trace = SimClock(0), Trace()
        self.network = Network(self.env, self.trace, 1)
        self.network.panic_is_bug = trusted
        self.host = Host(self.env, self.trace, self.network, "m1", 1, (0, 0))
        self.other = Machine()
        self.doomed = False
        self.host.boot = self.boot
        self.boot(0)

    def boot(self, cause: int) -> None:
        self.host.spawn("other", Machine(), {}, cause)
        self.host.spawn("fragile", Fragile(self.doomed), {}, cause)

    def deliver(self, message: str) -> None:
        self.host.wake("fragile", message)

    def times(self, kind: type) -> list[int]:
        return [recorded.at for recorded in self.trace.of(kind)]


@pytest.mark.parametrize(("message", "after"), [("at once", 0), ("wait", SECOND), ("beside", SECOND)])
def test_a_panic_in_one_machine_ends_the_whole_process_of_its_host(message: str, after: int) -> None:
    world = World()
    world.deliver(message)
    world.env.run(until=after + 1)

    assert not world.host.up
    assert world.host.drivers == {}
    assert [(r.at, r.event) for r in world.trace.of(ProcessPanicked)] == [
        (after, ProcessPanicked("m1", "impossible", True))
    ]
    assert [r.event.how for r in world.trace.of(HostCrashed)] == ["process"]


def test_systemd_starts_the_engine_again_after_two_seconds() -> None:
    """docker.service, `RestartSec=2`."""
    world = World()
    world.deliver("at once")
    world.env.run(until=3 * SECOND)

    assert world.times(HostStarted) == [2 * SECOND]
    assert sorted(world.host.drivers) == ["fragile", "other"]


def test_systemd_gives_up_after_three_restarts_in_a_minute() -> None:
    """docker.service, `StartLimitBurst=3` in `StartLimitInterval=60s`."""
    world = World()
    world.doomed = True
    world.deliver("at once")
    world.env.run(until=300 * SECOND)

    assert world.times(HostStarted) == [2 * SECOND, 4 * SECOND, 6 * SECOND]
    assert [r.event.again for r in world.trace.of(ProcessPanicked)] == [True, True, True, False]


def test_panics_that_are_far_apart_do_not_add_up() -> None:
    world = World()
    for _ in range(6):
        world.deliver("at once")
        world.env.run(until=world.env.now + 40 * SECOND)

    assert len(world.times(HostStarted)) == 6


def test_systemd_does_not_restart_the_engine_of_a_host_that_is_off() -> None:
    world = World()
    world.deliver("at once")
    world.env.run(until=SECOND)
    world.host.stay_off()
    world.env.run(until=100 * SECOND)

    assert world.times(HostStarted) == []


def test_simultaneous_panics_cause_one_crash() -> None:
    world = World()
    world.deliver("at once")
    world.deliver("at once")
    world.env.run(until=SECOND)

    assert len(world.times(ProcessPanicked)) == len(world.times(HostCrashed)) == 1


def test_panic_is_a_simulator_bug_if_no_fault_can_explain_it() -> None:
    world = World(trusted=True)

    with pytest.raises(Panic, match="impossible"):
        world.deliver("at once")


def test_power_loss_resets_the_restart_count() -> None:
    """After a reboot, systemd allows three starts again, including the one at power-on."""
    world = World()
    world.doomed = True
    world.deliver("at once")
    world.env.run(until=10 * SECOND)
    before = len(world.times(ProcessPanicked))
    world.doomed = False
    world.host.start(0)
    world.host.crash("power", 0)
    world.doomed = True
    world.host.start(0)
    world.env.run(until=30 * SECOND)

    assert (before, len(world.times(ProcessPanicked))) == (4, 7)
