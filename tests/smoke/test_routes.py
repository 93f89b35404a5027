"""The HTTP routes, tested without a client library. The clock is paused, so only the tests advance time."""

import base64
import json
import re
import stat
from collections.abc import Iterator
from contextlib import closing
from datetime import datetime
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve.discovery import SOCKET_DIR_VARIABLE, call_server
from swarmsim.tools.serve.protocol import MAX_BODY
from tests.tools.serve.clients import TIMEOUT, client, connect, filters, send, service, update

INIT = {"ListenAddr": "0.0.0.0:2377"}


@pytest.fixture
def swarm() -> Iterator[ServedSwarm]:
    with ServedSwarm(managers=3, workers=2, paused=True) as served:
        yield served


def secret(name: str, data: bytes) -> dict[str, str]:
    return {"Name": name, "Data": base64.b64encode(data).decode()}


def join(swarm: ServedSwarm, host: str, manager: str, role: str = "Worker") -> Any:
    token = send(swarm, "GET /swarm", on=manager).data["JoinTokens"][role]
    address = send(swarm, f"GET /nodes/{manager}", on=manager).data["ManagerStatus"]["Addr"]
    return send(swarm, "POST /swarm/join", {**INIT, "RemoteAddrs": [address], "JoinToken": token}, on=host)


def test_a_bad_request_gets_dockers_error_and_changes_nothing(swarm: ServedSwarm) -> None:
    create = "POST /services/create"
    cases = [
        ("GET /nothing", None, {}, 404, "page not found"),
        ("PUT /services", None, {}, 404, "page not found"),
        ("GET /v1.99/nodes", None, {}, 400, "client version 1.99 is too new"),
        ("GET /nodes?filters=[", None, {}, 400, "invalid filter"),
        (f"GET /tasks{filters(colour=['red'])}", None, {}, 400, "invalid filter 'colour'"),
        (f"GET /tasks{filters(name=[1])}", None, {}, 400, "invalid filter"),
        (f"GET /tasks{filters(desired_state=['x'])}", None, {}, 500, "Invalid desired-state filter: 'x'"),
        (f"GET /tasks{filters(service=['x'])}", None, {}, 404, "service x not found"),
        ("GET /services?status=maybe", None, {}, 400, "invalid value for status"),
        ("GET /events?since=5&until=4", None, {}, 400, "cannot be after"),
        ("GET /events?since=soon", None, {}, 400, "invalid syntax"),
        ("POST /nodes/w1/update?version=x", {}, {}, 400, "invalid node version 'x'"),
        (create, b"{", {}, 400, "invalid JSON"),
        (create, b"[" * 100_000, {}, 400, "invalid JSON"),
        (create, b"{} {}", {}, 400, "unexpected content after JSON"),
        (create, {"Name": 3}, {}, 400, "invalid JSON"),
        (create, service(), {"Content_Type": "text/plain"}, 400, "unsupported Content-Type header (text/plain)"),
        (create, service(replicas=10**9), {}, 400, "too many to simulate"),
        (create, service(Labels={"x-sim.strat": "1s"}), {}, 400, "did you mean `start`"),
        (create, b"", {"Content_Length": str(MAX_BODY + 1)}, 413, "larger than"),
        (create, service(), {"Origin": "http://example.com"}, 403, "web pages"),
        ("POST /containers/create", {"Image": "a:1"}, {}, 501, "not simulated"),
        ("POST /swarm/update?version=1", {"Dispatcher": {"HeartbeatPeriod": 1}}, {}, 400, "too short"),
        ("POST /build", None, {}, 501, "not simulated"),
        ("POST /containers/x/kill", None, {}, 404, "No such container: x"),
        ("GET /plugins/x/json", None, {}, 404, 'plugin "x" not found'),
    ]
    for line, body, headers, status, text in cases:
        answer = send(swarm, line, body, **headers)

        assert (line, answer.status, answer.headers["Api-Version"]) == (line, status, "1.55")
        assert text in answer.data["message"]
    with connect(swarm.docker_host()) as raw:
        raw.sendall(b"not http\r\n\r\n")
        assert raw.recv(1000).endswith(b'{"message":"malformed HTTP request"}\n')
    assert swarm.result().scenario.data["timeline"] == []


def test_tcp_refuses_other_host_names_and_web_pages() -> None:
    with ServedSwarm(managers=1, workers=0, port=0, paused=True) as swarm:
        assert swarm.docker_host().startswith("tcp://127.0.0.1:")
        assert send(swarm, "GET /_ping").data == b"OK"
        assert send(swarm, "GET /swarm", Host="example.com").status == 403
        assert send(swarm, "GET /swarm", Sec_Fetch_Site="cross-site").status == 403
        assert send(swarm, "POST /swarm/leave?force=1", Origin="null").status == 403
        swarm.inject("crash", "m1", for_="1s")
        with pytest.raises(ConnectionRefusedError):
            send(swarm, "GET /_ping")
        swarm.step("30s")
        assert send(swarm, "GET /swarm").status == 200


def test_sockets_are_private_and_are_removed() -> None:
    with ServedSwarm(managers=1, workers=0) as swarm:
        path = Path(swarm.docker_host().removeprefix("unix://"))
        assert {stat.S_IMODE(file.stat().st_mode) for file in path.parent.iterdir()} == {0o600}

    assert not path.parent.exists()
    with pytest.raises(SwarmsimError, match="closed"):
        swarm.step("1s")


def test_requests_go_through_the_node_that_gets_them(swarm: ServedSwarm) -> None:
    assert "Worker nodes can't be used" in send(swarm, "GET /nodes", on="w1").data["message"]
    assert send(swarm, "POST /services/create", service(), on="w1").status == 503
    assert send(swarm, "POST /services/create", service(), on="m3").status == 201
    assert send(swarm, "HEAD /_ping", on="w1").headers["Swarm"] == "active/worker"

    swarm.inject("partition", "m3")
    started = swarm.now
    refused = send(swarm, "GET /services", on="m3")

    assert refused.status == 500
    assert swarm.now - started > 5
    assert len(send(swarm, "GET /services", on="m2").data) == 1
    swarm.step("30s")
    assert "does not have a leader" in send(swarm, "GET /info", on="m3").data["Swarm"]["Error"]
    assert send(swarm, "GET /nodes/m3").data["ManagerStatus"]["Reachability"] == "unreachable"


def test_a_crashed_host_drops_its_streams_and_refuses_connections(swarm: ServedSwarm) -> None:
    with connect(swarm.docker_host("m2")) as stream:
        stream.sendall(b"GET /events HTTP/1.1\r\nHost: docker\r\n\r\n")
        assert b"chunked" in stream.recv(1000)
        swarm.inject("crash", "m2")
        assert stream.recv(1000) == b""
    with pytest.raises(ConnectionRefusedError):
        send(swarm, "GET /_ping", on="m2")

    swarm.heal("m2")
    swarm.step("20s")

    assert send(swarm, "GET /nodes", on="m2").status == 200


def test_a_served_swarm_has_the_methods_of_a_cluster(swarm: ServedSwarm) -> None:
    send(swarm, "POST /services/create", service(replicas=2))

    swarm.run_for("20s")

    assert len(swarm.containers()) == len(swarm.containers("web")) == len(swarm.running("web")) == 2


def test_a_frozen_host_answers_when_it_thaws(swarm: ServedSwarm) -> None:
    swarm.inject("freeze", "w1")
    with connect(swarm.docker_host("w1")) as waiting:
        waiting.sendall(b"GET /_ping HTTP/1.1\r\nHost: docker\r\n\r\n")
        assert send(swarm, "GET /_ping").status == 200
        waiting.setblocking(False)
        with pytest.raises(BlockingIOError):
            waiting.recv(100)
        waiting.settimeout(TIMEOUT)

        swarm.heal()

        assert waiting.recv(100).startswith(b"HTTP/1.1 200")


def test_stalled_or_dead_clients_do_not_block_others(swarm: ServedSwarm) -> None:
    half = b"POST /services/create HTTP/1.1\r\nHost: d\r\nContent-Type: application/json\r\nContent-Length: 99\r\n\r\n{"
    with connect(swarm.docker_host()) as stalled, connect(swarm.docker_host()) as follower:
        stalled.sendall(half)
        follower.sendall(b"GET /events HTTP/1.1\r\nHost: docker\r\n\r\n")
        follower.recv(1000)
        assert send(swarm, "POST /services/create", service()).status == 201
        assert b'"Action":"create"' in follower.recv(10_000)
        assert send(swarm, "GET /info").data["NEventsListener"] == 1

    assert len(send(swarm, "GET /services").data) == 1
    assert send(swarm, "GET /info").data["NEventsListener"] == 0


def test_filters_accept_lists_and_maps(swarm: ServedSwarm) -> None:
    send(swarm, "POST /services/create", service("web", Labels={"tier": "front"}))
    send(swarm, "POST /services/create", service("worker", Mode={"global": {}}))
    swarm.step("10s")
    w1 = send(swarm, "GET /nodes/w1").data["ID"]

    def count(kind: str, **values: Any) -> int:
        return len(send(swarm, f"GET /{kind}{filters(**values)}").data)

    assert count("services", name={"we": True}) == count("services", name=["we"]) == 1
    assert (count("services", name=["w"]), count("services", mode=["global"])) == (2, 1)
    assert (count("services", label=["tier=front"]), count("services", label=["tier=back"])) == (1, 0)
    assert (count("nodes", role=["manager"]), count("nodes", id=[w1[:9]]), count("nodes", name=["w"])) == (3, 1, 2)
    assert (count("tasks"), count("tasks", label=["tier"]), count("tasks", name=["web.1"])) == (7, 2, 1)
    assert count("tasks", service=["worker"], node=[w1[:9]]) == count("tasks", name=[f"worker.{w1}"]) == 1
    assert count("tasks", desired_state=["shutdown"]) == 0
    assert (count("networks", scope=["swarm"]), count("networks", type=["builtin"])) == (1, 3)
    assert len(send(swarm, f"GET /containers/json{filters(name=['^/worker'])}", on="w1").data) == 1
    assert "ServiceStatus" not in send(swarm, "GET /v1.40/services?status=true").data[0]


def test_tasks_that_satisfy_a_new_constraint_are_up_to_date(swarm: ServedSwarm) -> None:
    """Otherwise the CLI would wait forever for tasks that are never replaced."""
    spec, path = service(), "GET /tasks" + filters(service=["web"], _up_to_date=["true"])
    send(swarm, "POST /services/create", spec)
    swarm.step("10s")

    spec["TaskTemplate"]["Placement"] = {"Constraints": ["node.platform.os==linux"]}
    update(swarm, "/services/web", spec)
    assert len(send(swarm, path).data) == 2

    spec["TaskTemplate"]["ForceUpdate"] = 1
    update(swarm, "/services/web", spec)
    assert len(send(swarm, path).data) == 1


def test_logs_are_framed_lifecycle_lines(swarm: ServedSwarm) -> None:
    send(swarm, "POST /services/create", service(replicas=1, Labels={"x-sim": "{run: 2s, exit: 3}"}))
    swarm.step("6s")

    data = send(swarm, "GET /services/web/logs?stdout=1&tail=1").data

    assert data == b"\1\0\0\0\0\0\0\x29[simulated] container exited with code 3\n"
    assert send(swarm, "GET /services/web/logs").status == 500


def test_a_log_begins_with_the_start_and_ends_with_its_container(swarm: ServedSwarm) -> None:
    spec = service(Mode={"Global": {}}, Labels={"x-sim.run": "10s"})
    spec["TaskTemplate"]["ContainerSpec"] |= {"TTY": True, "Healthcheck": {"Test": ["CMD", "true"], "Interval": 10**9}}
    send(swarm, "POST /services/create", spec)
    swarm.step("5s")
    (container,) = send(swarm, "GET /containers/json").data

    with closing(client(swarm)) as following:
        following.request("GET", f"/containers/{container['Id']}/logs?stdout=1&follow=1")
        response = following.getresponse()
        swarm.step("10s")
        lines = response.read().decode().replace("[simulated] container ", "").splitlines()

    assert lines == ["started: nginx:1.27", "health: healthy", "exited with code 0"]


def test_stack_rm_sees_finished_tasks_until_it_has_counted_them(swarm: ServedSwarm) -> None:
    """Only the CLI gets the same answer again."""
    send(swarm, "POST /services/create", service(replicas=3, Labels={"stack": "shop"}))
    swarm.step("10s")
    swarm.inject("kill", "web.1")
    swarm.step("1s")

    def states(agent: str) -> list[str]:
        connection.request("GET", f"/tasks{filters(label=['stack'])}", headers={"User-Agent": agent})
        return [task["Status"]["State"] for task in json.load(connection.getresponse())]

    with closing(client(swarm)) as connection:
        send(swarm, "POST /services/create", service("other"))
        connection.request("DELETE", "/services/other")
        connection.getresponse().read()
        assert "failed" in states("docker-sdk-python/7.2.0")
        swarm.step("10s")
        first = states("Docker-Client/28.2.2")
        assert sorted(first) == ["failed", "running", "running", "running"]
        send(swarm, "DELETE /services/web")
        swarm.step("1m")

        assert [states("Docker-Client/28.2.2") for _ in range(4)] == [first, first, first, []]


def test_a_bug_in_a_control_command_is_reported_as_one(monkeypatch: pytest.MonkeyPatch) -> None:
    swarm = ServedSwarm(managers=1, workers=0, paused=True)
    folder = Path(swarm.environ()[SOCKET_DIR_VARIABLE])
    monkeypatch.setattr("swarmsim.tools.serve.control.report_lines", lambda *_: int("x"))

    with pytest.raises(SwarmsimError, match="unexpected keyword argument"):
        call_server(folder, "status", colour="red")
    with pytest.warns(UserWarning, match="a bug"), pytest.raises(SwarmsimError, match="a bug in swarmsim"):
        call_server(folder, "report")
    with pytest.raises(ValueError, match="invalid literal"):
        swarm.close()


def test_networks_in_the_deprecated_field_are_attached_and_stay_there(swarm: ServedSwarm) -> None:
    front, _ = (send(swarm, "POST /networks/create", {"Name": name, "Driver": "overlay"}).data["Id"] for name in "ab")
    send(swarm, "POST /services/create", service(Networks=[{"Target": "a"}]))
    created = send(swarm, "GET /services/web").data
    spec = created["Spec"]

    assert (spec["Networks"], spec["TaskTemplate"].get("Networks")) == ([{"Target": front}], None)
    assert [vip["NetworkID"] for vip in created["Endpoint"]["VirtualIPs"]] == [front]
    assert update(swarm, "/services/web", spec | {"Labels": {"a": "b"}}).status == 200
    refused = update(swarm, "/services/web", spec | {"Networks": [{"Target": "b"}]})
    assert refused.status == 501
    assert "must be migrated to TaskSpec" in refused.data["message"]
    spec["TaskTemplate"]["Networks"] = spec.pop("Networks")
    assert update(swarm, "/services/web", spec).status == 200
    assert send(swarm, "GET /services/web").data["Spec"] == spec


def test_a_service_can_use_the_id_of_a_predefined_local_network_but_no_other(swarm: ServedSwarm) -> None:
    """Ansible looks up the ID of `host` on the node, and sends that."""
    send(swarm, "POST /networks/create", {"Name": "mine"})

    def create(network: str) -> int:
        spec = service(network)
        spec["TaskTemplate"]["Networks"] = [{"Target": send(swarm, f"GET /networks/{network}").data["Id"]}]
        return send(swarm, "POST /services/create", spec).status

    assert [create(name) for name in ("host", "bridge", "none", "mine")] == [201, 201, 403, 403]
    twin = send(swarm, "GET /networks/host?scope=swarm").data["Id"]
    assert send(swarm, "GET /services/host").data["Spec"]["TaskTemplate"]["Networks"] == [{"Target": twin}]


def test_a_network_is_found_only_in_its_own_scope(swarm: ServedSwarm) -> None:
    def scopes(name: str) -> list[str]:
        return [
            s for s in ("", "local", "swarm", "global") if send(swarm, f"GET /networks/{name}?scope={s}").status == 200
        ]

    assert (scopes("none"), scopes("ingress")) == (["", "local"], ["", "swarm"])


def test_events_come_from_the_manager_that_gets_the_request(swarm: ServedSwarm) -> None:
    swarm.inject("partition", "m3")
    send(swarm, "POST /services/create", service())
    swarm.step("10s")
    update(swarm, "/services/web", service(image="nginx:1.28"))
    swarm.step("1m")  # the next update clears this one's state, which no event reports
    update(swarm, "/services/web", service(replicas=3, image="nginx:1.28"))
    now = send(swarm, "GET /info").data["SystemTime"]
    path = f"GET /events{filters(type=['service'])}&until={datetime.fromisoformat(now).timestamp() + 0.01:.3f}"

    last = json.loads(send(swarm, path, on="m2").data.splitlines()[-1])
    assert last["Actor"]["Attributes"] == {"name": "web", "replicas.new": "3", "replicas.old": "2"}
    assert send(swarm, path, on="m3").data == send(swarm, path, on="w1").data == b""


def test_the_saved_scenario_replays_without_secrets_or_reads(swarm: ServedSwarm, tmp_path: Path) -> None:
    password = b"correct horse battery"
    assert send(swarm, f"POST /secrets/create?Data={quote(password)}", secret("key", password)).status == 201
    assert update(swarm, "/secrets/key", secret("key", password)).status == 200
    assert "only updates to Labels" in update(swarm, "/secrets/key", secret("key", password.upper())).data["message"]
    odd = {"on": "$HOME", "1": "no", "<<": "30s", "k" * 2000: "\u2028"}
    send(swarm, "POST /services/create", service(Labels=odd), X_Registry_Auth="cGFzc3dvcmQ=")
    send(swarm, "POST /services/create", service("", Labels={"on": "$HOME", "1": "no", "<<": "30s"}))
    send(swarm, "POST /swarm/update?version=1", {"CAConfig": {"SigningCAKey": "PRIVATE KEY"}})
    swarm.step("10s")
    swarm.inject("kill", "web.1")
    swarm.inject("crash", "leader")
    assert send(swarm, "GET /nodes", on="m2").status in (200, 500)
    swarm.heal()
    result = swarm.settle()

    digest = swarm.save(tmp_path / "saved.yaml")

    text, replayed = (tmp_path / "saved.yaml").read_text(), swarmsim.run(tmp_path / "saved.yaml")
    assert (replayed.digest, replayed.state) == (digest, result.state) == (result.digest, "PASS")
    for hidden in ("horse", secret("key", password)["Data"], "cGFzc3dvcmQ", "PRIVATE", "GET"):
        assert hidden not in text


def test_a_replay_fails_if_a_recorded_refusal_is_accepted(swarm: ServedSwarm) -> None:
    for _ in range(2):
        send(swarm, "POST /services/create", service())
    scenario = swarm.settle().scenario

    changed = swarmsim.run(scenario.but(timeline=scenario.data["timeline"][1:]))

    assert [verdict.name for verdict in changed.verdicts if not verdict.passed] == ["timeline"]


def test_a_server_can_start_from_a_stack_file(tmp_path: Path) -> None:
    (tmp_path / "key.txt").write_text("from the file")
    stack = "services: {web: {image: nginx, secrets: [key], x-sim: {start: 20s}}}\nsecrets: {key: {file: key.txt}}"
    (tmp_path / "shop.yml").write_text(stack)
    with ServedSwarm(tmp_path / "shop.yml", paused=True) as swarm:
        assert update(swarm, "/secrets/shop_key", secret("shop_key", b"from the file")).status == 200
        spec = send(swarm, "GET /services/shop_web").data["Spec"]
        update(swarm, "/services/shop_web", {**spec, "Mode": {"Replicated": {"Replicas": 2}}})
        swarm.step("15s")
        assert swarm.running("web") == []
        swarm.step("15s")
        assert swarm.running("web") == ["nginx:latest"] * 2
        digest = swarm.save(tmp_path / "saved.yaml")

    assert swarmsim.run(tmp_path / "saved.yaml").digest == digest


@pytest.mark.slow
def test_hosts_can_start_any_number_of_swarms(tmp_path: Path) -> None:
    """The second swarm starts while the first one still runs, and reuses the name of its service."""
    with ServedSwarm(hosts=["a", "b", "c", "d"], paused=True) as swarm:
        ids = [send(swarm, "POST /swarm/init", INIT).data]
        assert [join(swarm, host, "a", "Manager").status for host in "bc"] == [200, 200]
        send(swarm, "POST /services/create", service())
        for _ in range(2):
            old_token = send(swarm, "GET /swarm").data["JoinTokens"]["Worker"]
            assert send(swarm, "POST /swarm/leave").status == 503
            assert send(swarm, "POST /swarm/leave?force=1").status == 200
            ids.append(send(swarm, "POST /swarm/init", INIT).data)
            assert send(swarm, "GET /services").data == []
            stale = send(swarm, "POST /swarm/join", {**INIT, "RemoteAddrs": ["a"], "JoinToken": old_token}, on="d")
            assert "does not match fingerprint" in stale.data["message"]
            swarm.step("40s")
            assert join(swarm, "d", "a").status == 200
            send(swarm, "POST /services/create", service(replicas=3))
            assert swarm.settle().state == "PASS"
            assert len(send(swarm, "GET /nodes", on="b").data) == 3
            send(swarm, "POST /swarm/leave", on="d")
        digest = swarm.save(tmp_path / "saved.yaml")

    assert len(set(ids)) == 3
    assert all(re.fullmatch("[0-9a-z]{25}", id) for id in ids)
    assert swarmsim.run(tmp_path / "saved.yaml").digest == digest


def test_the_registry_follows_the_scenario_and_its_faults() -> None:
    cluster = {"images": {"gone:1": "missing", "pi:1": "linux/aarch64"}}
    with ServedSwarm(managers=1, workers=0, paused=True, cluster=cluster) as swarm:
        first = send(swarm, "GET /distribution/docker.io/library/pi:1/json").data
        assert first["Platforms"] == [{"architecture": "arm64", "os": "linux"}]
        assert send(swarm, "GET /distribution/gone:1/json").status == 403
        swarm.inject("registry", "m1", is_="unreachable")
        assert send(swarm, "GET /distribution/pi:1/json").status == 500


def test_a_host_that_has_restarted_can_start_a_swarm() -> None:
    with ServedSwarm(hosts=1, paused=True) as swarm:
        swarm.inject("crash", "node1", for_="1s")
        swarm.step("5s")

        assert send(swarm, "POST /swarm/init", {**INIT, "Availability": "drain"}).status == 200
        assert send(swarm, "GET /nodes/node1").data["Spec"]["Availability"] == "drain"
