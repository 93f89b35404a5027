"""Services, `x-sim` and entries become the right requests, scripts and firewall rules. No daemon is started."""

import json
import subprocess
from collections.abc import Callable
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock, call

import pytest

from swarmsim.scenario.loader import Scenario
from .probe import addresses_in
from .recording import Recording
from .registry import Pulls
from .swarm import LinkFault, Swarm
from .timeline import Timeline
from .translation import BROKEN_RUNC, CLIENT, REGISTRY, RUNC_WRAPPER, link_rules, service_body, sides

Keys = dict[str, Any]


def scenario(*timeline: Keys, web: Keys | None = None) -> Scenario:
    services = {"web": {"image": "example.com/web:1", **(web or {})}}
    entries = [{"at": "5s", **entry} for entry in timeline]
    return Scenario(cluster={"managers": 1, "workers": 2}, services=services, timeline=entries)


def container(web: Keys) -> Any:
    return service_body(scenario(web=web).services["web"])["TaskTemplate"]["ContainerSpec"]


def swarm_of(*timeline: Keys) -> tuple[Swarm, Any, list[Any]]:
    """Return a swarm, its mock lab, and the faults and steps of the timeline."""
    loaded = scenario(*timeline)
    hosts = {name: Mock(address=name) for name in (*loaded.known.names, CLIENT)}
    lab: Any = SimpleNamespace(hosts=hosts, set_firewall=Mock())
    return Swarm(lab, loaded), lab, [entry.action for entry in loaded.timeline]


def test_the_engine_gets_the_labs_image_and_none_of_the_users_commands() -> None:
    sent = container({"command": ["own-program"], "healthcheck": {"test": ["CMD", "own-check"], "retries": 7}})

    assert sent["Image"].startswith(f"{REGISTRY}/lab:")
    assert sent["Healthcheck"] == {"Test": ["CMD", "/bin/wget", "--spider", "http://127.0.0.1:81/web"], "Retries": 7}
    assert "own-" not in json.dumps(sent)
    assert "example.com" not in json.dumps(sent)


@pytest.mark.parametrize("change", [{"image": "web:2"}, {"environment": {"A": "1"}}, {"command": ["other"]}])
def test_a_change_that_replaces_simulated_tasks_changes_the_real_spec(change: Keys) -> None:
    assert container({}) == container({})
    assert container(change) != container({})


def test_x_sim_becomes_the_containers_script() -> None:
    settings = {"stop": "3s", "stop_exit": 9, "run": "1s..2s", "exit": 4, "health": "7s", "listen": "250ms"}

    sent = container({"x-sim": settings})

    assert "Healthcheck" in sent
    assert sent["Command"][2].splitlines()[1:] == [
        "trap 'pause 2500 2500; exit 9' TERM",
        "mkdir /www; touch /www/web",
        "(pause 250 250; httpd -f -h /www) &",
        "(pause 7000 7000; httpd -f -h /www -p 81) &",
        "pause 1000 2000 &",
        "wait $!",
        "exit 4",
    ]


def test_assumed_times_are_left_to_the_real_engine() -> None:
    sent = container({})

    assert "LAB_START=0 0" in sent["Env"]
    assert "trap 'pause 0 0; exit 143' TERM" in sent["Command"][2].splitlines()


def test_container_has_a_health_check_only_if_the_simulated_one_does() -> None:
    assert "Healthcheck" not in container({"healthcheck": {"interval": "1s"}})
    assert "Healthcheck" not in container({"healthcheck": {"disable": True}, "x-sim": {"health": "1s"}})


def test_only_the_start_time_passes_when_a_container_starts(tmp_path: Path) -> None:
    environment = container({"x-sim": {"pull": "1050ms", "start": "4s"}})["Env"]
    (tmp_path / "config.json").write_text(json.dumps({"process": {"env": environment}}))
    script = 'sleep() { echo "$1"; }\n' + RUNC_WRAPPER

    def pauses(*arguments: str) -> list[str]:
        return subprocess.check_output(["sh", "-c", script, "runc", *arguments], cwd=tmp_path, text=True).split()

    assert pauses("create", "--bundle", ".", "id") == ["3.500"]
    assert pauses("kill", "id") == []


def test_a_broken_runc_creates_no_container_but_still_stops_one(tmp_path: Path) -> None:
    (tmp_path / "config.json").write_text("{}")
    script = RUNC_WRAPPER.replace(BROKEN_RUNC, "broken")

    def exit_code(*arguments: str) -> int:
        return subprocess.call(["sh", "-c", script, "runc", *arguments], cwd=tmp_path)

    assert exit_code("create", "--bundle", ".", "id") == 0
    (tmp_path / "broken").touch()
    assert exit_code("create", "--bundle", ".", "id") == 1
    assert exit_code("kill", "id") == 0


def test_the_registry_delays_an_image_once_for_each_host() -> None:
    pulls, image = Pulls(), container({"x-sim": {"pull": "3s"}})["Image"]

    delays = [pulls.delay(host, image, now) for host, now in (("w1", 0), ("w1", 1), ("w1", 9), ("w2", 9))]

    assert delays == [3, 2, 0, 3]


def test_updates_accumulate_and_keep_the_replica_count_but_not_rolled_back_changes() -> None:
    swarm, _, (scale, slow, image, force) = swarm_of(
        {"scale": "web", "replicas": 5},
        {"update": "web", "stop_grace_period": "3s"},
        {"update": "web", "image": "web:2"},
        {"update": "web", "force": True},
    )
    scaled = swarm.changed_spec(scale, service_body(swarm.scenario.services["web"]))

    both = swarm.changed_spec(image, swarm.changed_spec(force, swarm.changed_spec(slow, scaled)))
    after_rollback = swarm.changed_spec(image, scaled)

    assert both["Mode"] == {"Replicated": {"Replicas": 5}}
    assert both["TaskTemplate"]["ForceUpdate"] == 1
    assert both["TaskTemplate"]["ContainerSpec"]["StopGracePeriod"] == 3_000_000_000
    assert "StopGracePeriod" not in after_rollback["TaskTemplate"]["ContainerSpec"]


def test_a_node_update_keeps_the_rest_of_the_spec() -> None:
    swarm, lab, (promote,) = swarm_of({"promote": "w1"})
    engine = lab.hosts["m1"].engine
    engine.get.return_value = {"ID": "a", "Version": {"Index": 7}, "Spec": {"Role": "worker", "Availability": "drain"}}

    swarm.node_step(promote, ["w1"], "m1")

    assert engine.post.mock_calls == [call("/nodes/a/update?version=7", {"Role": "manager", "Availability": "drain"})]


def test_a_host_starts_only_when_its_last_fault_has_ended() -> None:
    swarm, lab, _ = swarm_of()

    for verb, change in [("stop_engine", 1), ("crash", 1), ("stop_engine", -1), ("crash", -1)]:
        swarm.hold(verb, ["w1"], change)

    assert lab.hosts["w1"].mock_calls == [call.stop_engine(), call.power_off(), call.power_off(), call.start_engine()]


def test_ending_a_link_fault_leaves_the_other_faults_active() -> None:
    swarm, lab, _ = swarm_of()

    partition = LinkFault(["w1"], ["m1", "w2"], "both", 1)

    swarm.disturb("partition", partition, +1)
    swarm.disturb("loss", LinkFault(["w2"], ["m1"], "in", 0.305), +1)
    swarm.disturb("partition", partition, -1)

    assert lab.set_firewall.call_args == call(["ip saddr { m1 } ip daddr { w2 } numgen random mod 10000 < 3050 drop"])


def test_a_link_fault_follows_a_host_to_its_new_address() -> None:
    swarm, lab, _ = swarm_of()
    lab.hosts["w1"].change_address = lambda: setattr(lab.hosts["w1"], "address", "new")

    swarm.disturb("partition", LinkFault(["w1"], ["m1"], "out", 1), +1)
    swarm.change_address(["w1"])

    assert lab.set_firewall.call_args[0][0][0] == "ip saddr { new } ip daddr { m1 } drop"


def prepare(swarm: Swarm) -> Callable[[int], None]:
    """Return the function that begins and ends the first fault of the swarm's scenario."""
    timeline = Timeline(swarm, Recording("Docker 1.2", "example", 1, 60))
    return timeline._prepare_fault(swarm.scenario.timeline[0], Random(1))


@pytest.mark.parametrize(
    ("keys", "rule"),
    [
        ({"port": 4789}, "ip saddr { m1, lab-client } ip daddr { w1, w2 } ip protocol { tcp, udp } th dport 4789 drop"),
        (
            {"port": "7946/tcp", "peers": "m1"},
            "ip saddr { m1 } ip daddr { w1, w2 } ip protocol { tcp } th dport 7946 drop",
        ),
    ],
)
def test_a_firewall_drops_only_the_packets_to_its_port(keys: Keys, rule: str) -> None:
    swarm, lab, _ = swarm_of({"partition": "workers", "direction": "in", **keys})

    prepare(swarm)(+1)

    assert lab.set_firewall.call_args == call([rule])


@pytest.mark.parametrize(
    ("selector", "hit"), [("web.1", ["new"]), ("web.w2", ["agent"]), ("web", ["old", "new", "agent"])]
)
def test_a_task_selector_finds_containers_as_in_the_simulator(selector: str, hit: list[str]) -> None:
    swarm, lab, _ = swarm_of({"unkillable": selector})
    running = {"m1": ("new", "web.1.b", 20), "w1": ("old", "web.1.a", 10), "w2": ("agent", "web.x7k.c", 30)}
    hang = Mock()
    for node, (id, name, created) in running.items():
        listed = {"Id": id, "Created": created, "Labels": {"com.docker.swarm.task.name": name}}
        lab.hosts[node].configure_mock(hang=hang, **{"engine.get.return_value": [listed]})

    prepare(swarm)(+1)

    assert hang.mock_calls == [call("unkillable", id, True) for id in hit]


def test_overlapping_faults_on_a_host_or_a_container_end_with_the_last_one() -> None:
    swarm, lab, _ = swarm_of()

    for change in (+1, +1, -1, -1):
        swarm.fail_tasks("rejected", ["w1"], change)
        swarm.hang("unhealthy", [("w2", "id", "web.1")], change)

    states = (True, True, True, False)
    assert lab.hosts["w1"].mock_calls == [call.fail_tasks("rejected", state) for state in states]
    assert lab.hosts["w2"].mock_calls == [call.hang("unhealthy", "id", state) for state in states]


def test_a_partition_drops_every_packet_in_its_direction() -> None:
    outward, inward = "ip saddr { a } ip daddr { b, c } drop", "ip saddr { b, c } ip daddr { a } drop"

    assert link_rules(["a"], ["b", "c"], "out", 1) == [outward, "arp saddr ip { a } arp daddr ip { b, c } drop"]
    assert link_rules(["a"], ["b", "c"], "both", 1)[:2] == [outward, inward]


def test_the_client_is_on_the_larger_side_of_a_partition_that_divides_the_swarm() -> None:
    assert sides("ab", "c", "abc") == (["a", "b", CLIENT], ["c"])
    assert sides("a", "b", "ab") == (["a"], ["b", CLIENT])
    assert sides("a", "b", "abc") == (["a"], ["b"])


def test_the_client_reads_addresses_after_full_and_compressed_names() -> None:
    question = bytes.fromhex("0001 8000 0001 0002 0000 0000") + b"\3web\0" + bytes.fromhex("0001 0001")
    record = bytes.fromhex("0001 0001 00000258 0004 0a0001")

    reply = question + b"\3web\0" + record + b"\5" + b"\xc0\x0c" + record + b"\6"

    assert addresses_in(reply, len(question)) == {"10.0.1.5", "10.0.1.6"}
