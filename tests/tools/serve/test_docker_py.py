"""docker-py, unmodified, against served hosts."""

from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any

import docker
import pytest
from docker import types
from docker.errors import APIError, NotFound

import swarmsim
from swarmsim.tools.scripts.testing import ServedSwarm

pytestmark = pytest.mark.slow


@pytest.fixture
def host() -> Iterator[ServedSwarm]:
    """One host outside any swarm."""
    with ServedSwarm(hosts=1, paused=True) as swarm:
        yield swarm


@pytest.fixture
def client(host: ServedSwarm) -> Iterator[Any]:
    with closing(docker.DockerClient(host.docker_host())) as docker_client:
        yield docker_client


def test_full_swarm_lifecycle_works_and_replays(tmp_path: Path) -> None:
    with ServedSwarm(hosts=["m1", "m2", "m3", "w1"], paused=True) as swarm, ExitStack() as stack:
        m1, m2, m3, w1 = (
            stack.enter_context(closing(docker.DockerClient(swarm.docker_host(name))))
            for name in ("m1", "m2", "m3", "w1")
        )
        m1.swarm.init(advertise_addr="10.9.0.1")
        for host in (m2, m3, w1):
            host.swarm.join(["10.9.0.1:2377"], m1.swarm.attrs["JoinTokens"]["Worker"])
        for name in ("m2", "m3"):
            m1.nodes.get(name).update({"Role": "manager", "Availability": "active"})
            swarm.step("10s")
        assert m3.info()["Swarm"]["Managers"] == 3

        m1.services.create("nginx:1.27", name="web").scale(4)
        swarm.step("10s")
        m1.services.get("web").update(image="nginx:1.28")
        swarm.step("1m")
        assert swarm.running("web") == ["nginx:1.28"] * 4
        web = m1.services.get("web")
        url = m1.api._url("/services/{0}/update", web.id)  # docker-py has no method for a rollback
        m1.api._post_json(url, web.attrs["Spec"], params={"version": web.version, "rollback": "previous"})
        m1.nodes.get("w1").update({"Role": "worker", "Availability": "drain"})
        swarm.step("1m")
        assert (swarm.running("web"), w1.containers.list()) == (["nginx:1.27"] * 4, [])

        m1.swarm.reload()
        m1.swarm.update(autolock_managers=True)
        key = m1.swarm.get_unlock_key()
        swarm.step("5s")
        swarm.inject("crash", ["m2", "m3"], for_="10s")
        swarm.step("1m")
        with pytest.raises(APIError, match="does not have a leader"):
            m1.nodes.list()
        assert m2.info()["Swarm"]["LocalNodeState"] == "locked"
        with pytest.raises(APIError, match=r"401.*invalid key"):
            m2.swarm.unlock("SWMKEY-1-" + "A" * 43)
        m2.swarm.unlock(key)
        m3.swarm.unlock(key)
        assert len(m1.nodes.list()) == 4

        w1.swarm.leave()
        assert swarm.settle().state == "PASS"
        digest = swarm.save(tmp_path / "saved.yaml")

    assert swarmsim.run(tmp_path / "saved.yaml").digest == digest


def test_new_swarm_and_its_objects_can_be_updated_immediately(client: Any) -> None:
    api = client.api
    for pool in (None, ["2.0.0.0/16"]):
        spec = api.create_swarm_spec(snapshot_interval=5000, labels={"a": "b"})
        id = api.init_swarm("127.0.0.1", "0.0.0.0:20001", swarm_spec=spec, default_addr_pool=pool, data_path_port=4242)
        (node,) = api.nodes()
        assert node == api.inspect_node(id)
        assert node["ManagerStatus"]["Addr"] == "127.0.0.1:20001"
        api.update_node(id, node["Version"]["Index"], {**node["Spec"], "Name": "first", "Labels": {"c": "d"}})
        before = api.inspect_swarm()
        assert (before["DefaultAddrPool"], before["DataPathPort"]) == (pool or ["10.0.0.0/8"], 4242)
        assert before["Spec"]["Labels"] == {"a": "b"}
        api.update_swarm(before["Version"]["Index"], api.create_swarm_spec(), rotate_worker_token=True)
        assert api.inspect_swarm()["JoinTokens"]["Worker"] != before["JoinTokens"]["Worker"]

        network = client.networks.create("front", driver="overlay")
        assert api.inspect_network("front") == api.inspect_network("front", scope="swarm")
        with pytest.raises(NotFound):
            api.inspect_network("front", scope="local")
        web = client.services.create(
            "nginx", name="web", networks=["front"], endpoint_spec=types.EndpointSpec(ports={80: 80})
        )
        web.update(labels={"e": "f"})
        assert client.services.get("web").attrs["Spec"]["TaskTemplate"]["Networks"] == [{"Target": network.id}]
        web.remove()
        network.remove()
        api.remove_network("ingress")
        assert client.networks.create("edge", driver="overlay", ingress=True).attrs["Ingress"]
        assert client.swarm.leave(force=True)


def test_a_service_reads_back_as_it_was_sent(client: Any) -> None:
    client.swarm.init()
    container = types.ContainerSpec(
        "alpine:3.10",
        ["true"],
        env={"A": "1"},
        groups=["staff"],
        hosts={"db": "10.1.1.1"},
        init=False,
        sysctls={"net.core.somaxconn": "1024"},
        cap_add=["CAP_NET_ADMIN"],
        dns_config=types.DNSConfig(nameservers=["10.1.1.2"], search=["local"]),
        privileges=types.Privileges(credentialspec_file="spec.json"),
        healthcheck=types.Healthcheck(test="true", interval=10**9, retries=1),
    )
    template = types.TaskTemplate(
        container,
        resources=types.Resources(cpu_limit=4_000_000, generic_resources={"gpu": 1}),
        restart_policy=types.RestartPolicy("any", delay=5, max_attempts=5),
        placement=types.Placement(
            [f"node.id=={client.nodes.list()[0].id}"], platforms=[("x86_64", "linux")], maxreplicas=1
        ),
    )
    update = types.UpdateConfig(parallelism=10, delay=5, monitor=300_000_000, max_failure_ratio=0.4)
    client.api.create_service(template, name="web", update_config=update)

    def contains(actual: Any, sent: Any) -> bool:
        if isinstance(sent, dict):
            return all(contains(actual.get(key), value) for key, value in sent.items() if value not in (None, []))
        return bool(actual == sent)

    for _ in range(2):
        web = client.services.get("web")
        assert contains(web.attrs["Spec"], {"TaskTemplate": template, "UpdateConfig": update}), web.attrs["Spec"]
        client.api.update_service(web.id, web.version, labels={"a": "b"}, fetch_current_spec=True)


def test_local_networks_need_no_swarm(client: Any) -> None:
    pool = types.IPAMPool("172.28.0.0/16", "172.28.5.0/24", "172.28.5.254", {"a": "172.28.1.5"})
    net = client.networks.create("with space", ipam=types.IPAMConfig(pool_configs=[pool]), labels={"a": "b"})

    assert (net.attrs["Driver"], net.attrs["Scope"], net.attrs["IPAM"]["Config"]) == ("bridge", "local", [pool])
    assert client.networks.list(ids=[net.id[:8]]) == client.networks.list(filters={"label": "a=b"}) == [net]
    for name, driver, status in (("with space", None, 409), ("other", "host", 403), ("other", "overlay", 403)):
        with pytest.raises(APIError, match=str(status)):
            client.networks.create(name, driver=driver)
    assert client.networks.prune() == {"NetworksDeleted": ["with space"]}
    assert sorted(network.name for network in client.networks.list()) == ["bridge", "host", "none"]


def test_streams_follow_and_end_when_they_are_closed(host: ServedSwarm, client: Any) -> None:
    client.swarm.init()
    events = client.events(decode=True, filters={"type": "service"})
    web = client.services.create("busybox", ["echo", "hello"], name="web")
    logs = web.logs(stdout=True, follow=True)
    host.step("10s")

    assert next(events)["Actor"]["ID"] == web.id
    assert next(logs) == b"[simulated] container started: busybox echo hello\n"
    events.close()
    assert all(event["Type"] == "service" for event in events)
    assert client.df()["Containers"][0]["State"] == "running"
    assert client.images.get("alpine:3.10").id.startswith("sha256:")
