"""The effect of each fault while it is active and after it ends (docs/reference/faults.md)."""

from pathlib import Path
from typing import Any

import pytest
from pydantic import ValidationError

import swarmsim.scenario.faults
from swarmsim.scenario.faults import BY_VERB, FAULTS, Injection
from swarmsim.scenario.faults.crash import Crash
from swarmsim.scenario.faults.delay import Delay
from swarmsim.scenario.faults.kill import Kill
from swarmsim.scenario.faults.loss import Loss
from swarmsim.scenario.faults.partition import Partition
from tests.runner.fake_cluster import FakeCluster


def others(cluster: FakeCluster, *nodes: str) -> tuple[str, ...]:
    return tuple(n for n in cluster.names if n not in nodes)


def verdicts(cluster: FakeCluster, src: str, dst: str) -> list[Any]:
    return [rule.verdict(src, dst, True, 0) for rule in cluster.network.rules]


def test_every_file_of_the_folder_is_registered() -> None:
    folder = Path(swarmsim.scenario.faults.__file__).parent

    files = {p.stem for p in folder.glob("*.py")} - {"__init__", "base"}

    assert files == {fault.__module__.rsplit(".", 1)[1] for fault in FAULTS}


def test_a_crashed_host_is_off_until_the_fault_ends() -> None:
    cluster = FakeCluster()
    injection = Injection("crash", 1, nodes=("w1",))

    with Crash(crash="w1", **{"for": "30s"}).active(cluster, injection):
        assert not cluster.hosts["w1"].up

    assert cluster.hosts["w1"].up
    assert [name for _, name in cluster.happened()] == ["FaultStarted", "HostCrashed", "FaultEnded", "HostStarted"]


def test_a_node_stays_off_until_all_overlapping_crashes_end() -> None:
    cluster = FakeCluster()
    holds: dict[str, int] = {}
    first = Crash(crash="w1", **{"for": "30s"}).active(cluster, Injection("a", 1, nodes=("w1",), hold_counts=holds))
    second = Crash(crash="w1", **{"for": "30s"}).active(cluster, Injection("b", 1, nodes=("w1",), hold_counts=holds))

    first.__enter__()
    second.__enter__()
    first.__exit__(None, None, None)
    between = cluster.hosts["w1"].up
    second.__exit__(None, None, None)

    assert not between
    assert cluster.hosts["w1"].up


def test_the_cause_of_a_host_crash_is_the_fault() -> None:
    cluster = FakeCluster()

    with Crash(crash="w1").active(cluster, Injection("crash", 1, nodes=("w1",))):
        pass

    crashed = cluster.trace[2]
    assert type(cluster.trace[crashed.cause].event).__name__ == "FaultStarted"


def test_a_run_that_ends_inside_a_fault_undoes_nothing() -> None:
    cluster = FakeCluster()

    def process() -> Any:
        with Crash(crash="w1").active(cluster, Injection("crash", 1, nodes=("w1",))):
            yield

    generator = process()
    next(generator)
    generator.close()

    assert not cluster.hosts["w1"].up


def test_a_killed_container_exits_with_137() -> None:
    cluster = FakeCluster()
    container = cluster.place("web.1", "w2")
    injection = Injection("kill", 1, tasks=(("w2", container.task, "web.1"),))

    with Kill(kill="web.1").active(cluster, injection):
        pass

    assert container.exit_code == 137
    assert [name for _, name in cluster.happened()] == ["FaultStarted", "ContainerExited"]


def test_a_partition_drops_only_packets_between_its_sides() -> None:
    cluster = FakeCluster()
    fault = Partition(partition=["w1", "w2"])

    with fault.active(cluster, Injection("partition", 1, ("w1", "w2"), others(cluster, "w1", "w2"))):
        assert verdicts(cluster, "m1", "w1") == [("drop", "partition")]
        assert verdicts(cluster, "w2", "m1") == [("drop", "partition")]
        assert verdicts(cluster, "w1", "w2") == [None]
        assert verdicts(cluster, "m1", "w3") == [None]

    assert cluster.network.rules == []


@pytest.mark.parametrize(
    ("direction", "can_send", "can_receive"), [("both", False, False), ("in", True, False), ("out", False, True)]
)
def test_a_partition_blocks_only_its_direction(direction: str, can_send: bool, can_receive: bool) -> None:
    cluster = FakeCluster()
    fault = Partition(partition="w1", direction=direction)

    with fault.active(cluster, Injection("partition", 1, ("w1",), others(cluster, "w1"))):
        assert (verdicts(cluster, "w1", "m1") == [None]) is can_send
        assert (verdicts(cluster, "m1", "w1") == [None]) is can_receive


def test_delays_are_random_per_packet_with_one_stream_per_direction() -> None:
    cluster = FakeCluster()
    injection = Injection("delay", 1, ("w1",), others(cluster, "w1"))

    with Delay(delay="w1", by="10ms..20ms").active(cluster, injection):
        first = [verdicts(cluster, "m1", "w1")[0][1] for _ in range(20)]
        verdicts(cluster, "m2", "w1")
    with Delay(delay="w1", by="10ms..20ms").active(cluster, injection):
        second = [verdicts(cluster, "m1", "w1")[0][1] for _ in range(20)]

    assert first == second
    assert len(set(first)) > 1
    assert all(10_000 <= micros <= 20_000 for micros in first)


def test_a_loss_fault_passes_its_probability_to_the_link() -> None:
    cluster = FakeCluster()

    with Loss(loss="w1", share="30%").active(cluster, Injection("loss", 1, ("w1",), others(cluster, "w1"))):
        assert verdicts(cluster, "m1", "w1") == [("lose", 0.3)]


@pytest.mark.parametrize("share", ["30", 30, "130%", "-1%", None, "a%"])
def test_share_must_be_a_percentage_from_0_to_100(share: object) -> None:
    with pytest.raises(ValidationError):
        Loss(loss="w1", share=share)


@pytest.mark.parametrize("verb", BY_VERB)
def test_every_fault_rejects_unknown_keys(verb: str) -> None:
    with pytest.raises(ValidationError) as error:
        BY_VERB[verb].model_validate({verb: "w1", "nonsense": 1})

    assert ("extra_forbidden", ("nonsense",)) in [(item["type"], item["loc"]) for item in error.value.errors()]
