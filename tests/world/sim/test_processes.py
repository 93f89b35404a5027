"""Every machine runs as a named SimPy process of its own, and a crash ends that process."""

import re
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest
import simpy

import swarmsim
from swarmsim.machine import Machine, Outbox
from swarmsim.world.cluster import Cluster, describe
from swarmsim.world.sim.clock import ImmediateProcess, SimClock
from swarmsim.world.sim.driver import DriverOutbox

STAGES = ("controlapi", "orchestrator", "allocator", "scheduler", "dispatcher")


@pytest.fixture(scope="module")
def active() -> dict[str, set[simpy.Process]]:
    """Return, for each machine, the processes that were active when it used its outbox."""
    processes: dict[str, set[simpy.Process]] = defaultdict(set)

    def spying(method: Any) -> Any:
        def spy(out: DriverOutbox, *args: Any, **kwargs: Any) -> Any:
            processes[f"{out.address.node}/{out.address.machine}"].add(out.env.active_process)
            return method(out, *args, **kwargs)

        return spy

    with pytest.MonkeyPatch.context() as patch:
        for effect in ("send", "reply", "update", "batch", "persist", "execute", "call"):
            patch.setattr(DriverOutbox, effect, spying(getattr(DriverOutbox, effect)))
        scenario = swarmsim.Scenario(
            cluster={"managers": 3, "workers": 2},
            services={"web": {"image": "nginx:1.27", "deploy": {"replicas": 5}}},
            timeline=[{"at": "5s", "crash": "w2"}],
            duration="60s",
        )
        swarmsim.run(scenario)
    return processes


@pytest.mark.parametrize("machine", [*(f"m1/{stage}" for stage in STAGES), "m2/raft", "w1/agent", "w1/gossip"])
def test_handlers_run_inside_the_process_of_their_machine(active: dict[str, set[simpy.Process]], machine: str) -> None:
    """A handler launched with `out.start` has its own process, whose name starts with that of the machine."""
    assert active[machine]
    for process in active[machine]:
        assert isinstance(process, simpy.Process)
        assert process.name == machine or process.name.startswith(f"{machine}/")


def test_a_crash_ends_the_processes_of_that_host_only() -> None:
    cluster = Cluster(describe(3, 1))
    cluster.run(1_000_000)
    processes = {d.process.name: d.process for host in cluster.hosts.values() for d in host.drivers.values()}
    assert {f"m1/{name}" for name in (*STAGES, "raft", "agent", "gossip")} <= processes.keys()

    cluster.hosts["m1"].crash("power", 0)

    assert {name: p.is_alive for name, p in processes.items()} == {n: not n.startswith("m1/") for n in processes}


def test_a_restarted_host_has_new_processes() -> None:
    cluster = Cluster(describe(1, 1))
    before = cluster.hosts["w1"].drivers["agent"].process
    cluster.hosts["w1"].crash("power", 0)
    cluster.hosts["w1"].start(0)
    cluster.run(10_000_000)

    after = cluster.hosts["w1"].drivers["agent"].process
    assert (after.name, after.is_alive, before.is_alive) == ("w1/agent", True, False)


def test_a_crash_ends_processes_that_wait_for_an_effect() -> None:
    cluster = Cluster(describe(1, 0))
    waiting: list[Any] = []

    class Sleeper(Machine):
        def on_start(self, saved: Any, out: Outbox) -> Any:
            out.start(self.nap(out))
            return self.nap(out)

        def nap(self, out: Outbox) -> Any:
            waiting.append(cluster.env.active_process)
            yield out.sleep(1_000)
            pytest.fail("resumed after the crash")

    cluster.hosts["m1"].spawn("x", Sleeper(), {}, 0)
    assert [(p.name, p.is_alive) for p in waiting] == [("m1/x/nap", True), ("m1/x", True)]

    cluster.hosts["m1"].crash("power", 0)
    cluster.run(2_000)

    assert [p.is_alive for p in waiting] == [False, False]


def test_the_end_of_a_process_takes_an_event_only_if_another_waits_for_it() -> None:
    env = SimClock(0)

    def nap() -> Any:
        yield env.timeout(5)
        return "rested"

    alone, awaited = ImmediateProcess(env, nap(), "alone"), ImmediateProcess(env, nap(), "awaited")
    alone.start()
    awaited.start()

    assert env.run(awaited) == "rested"
    assert env.run(alone) == "rested"
    assert env.count_scheduled() == 3  # two timeouts and one end


def test_a_process_that_wakes_a_machine_is_the_active_one_afterwards() -> None:
    cluster = Cluster(describe(1, 0))

    def operator() -> Any:
        yield cluster.env.timeout(1)
        cluster.hosts["m1"].spawn("x", Machine(), {}, 0)
        return cluster.env.active_process

    process = cluster.env.process(operator())
    assert cluster.env.run(process) is process


@pytest.mark.slow
def test_only_the_clock_uses_private_attributes_of_simpy() -> None:
    package = Path(swarmsim.__file__).parent
    private = re.compile(r"(?<!self)\._(ok|value|defused|queue|eid|now|active_proc|resume|target|generator)\b")

    users = [p.relative_to(package).as_posix() for p in package.rglob("*.py") if private.search(p.read_text("utf-8"))]

    assert users == ["world/sim/clock.py"]
