"""`swarmsim import` turns a real swarm into a scenario that starts in the same state."""

import json
import os
import shlex
import sys
from base64 import b64encode
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.api import docker_json
from swarmsim.api.states import NodeState, TaskState
from swarmsim.scenario.docker_import.redaction import Redactor
from swarmsim.scenario.loader import Scenario, load
from tests.scenario.compose.real_client import DEPLOYS, RECORDED
from tests.support.command import Command
from .real_swarm import id_of, network, node, service, swarm, task


def imported(command: Command, options: str = "", **changes: Any) -> tuple[Scenario, str]:
    """Import the sample swarm. Return the scenario and the notes on what was changed or left out."""
    Path("dump").mkdir()
    for kind, objects in {**swarm(), **changes}.items():
        Path(f"dump/{kind}.json").write_text(json.dumps(objects, indent=4))
    ran = command(f"import dump -o swarm.yaml {options}")
    assert ran.code == 0, ran.err
    return load("swarm.yaml"), " ".join(ran.err.split())


def placement(result: Any, name: str) -> list[str]:
    tasks = [t for t in result.cluster.store().tasks.values() if t.service_name == name]
    return [t.node_id for t in sorted(tasks, key=lambda t: t.slot) if t.desired_state is TaskState.RUNNING]


@pytest.mark.parametrize("seed", [1, 2])
def test_tasks_start_where_they_really_run(command: Command, seed: int) -> None:
    scenario, notes = imported(command)

    result = swarmsim.run(scenario.but(checks="invariants"), seed=seed)

    assert (placement(result, "web"), placement(result, "db")) == (["w1", "w1", "beta", "w1"], ["w1"])
    assert all(verdict.passed for verdict in result.verdicts)
    assert "tasks fail" not in notes, "the failed task has been replaced"


def test_the_scheduler_places_replacements_as_usual(command: Command) -> None:
    scenario, _ = imported(command)

    result = swarmsim.run(scenario.then([{"at": "steady", "update": "web", "force": True}]))

    assert len(set(placement(result, "web"))) >= 3


def test_networks_in_the_deprecated_place_are_imported(command: Command) -> None:
    scenario, notes = imported(command, services=[service("web", Networks=[{"Target": id_of("back")}])])

    assert list(scenario.data["services"]["web"]["networks"]) == ["back"]
    assert "service web: left out" not in notes


def test_starts_on_ignores_a_node_that_cannot_take_the_task() -> None:
    web = {"image": "web", "x-sim": {"starts_on": ["w1"]}}
    cluster = {"managers": 1, "workers": 1, "nodes": {"w1": {"availability": "drain"}}}

    assert placement(swarmsim.run(Scenario(cluster=cluster, services={"web": web})), "web") == ["m1"]


def test_nodes_keep_their_roles_labels_and_state(command: Command) -> None:
    nodes = [*swarm()["nodes"], node("gone", state="down"), node("w1", state="down", id="old")]
    nodes[0] = node("alpha", "manager", "down")

    scenario, notes = imported(command, nodes=nodes)
    stored = swarmsim.run(scenario).cluster.store().nodes

    assert (scenario.managers, scenario.workers) == (["gamma", "beta", "alpha"], ["spare", "w1", "gone"])
    assert {name for name, item in stored.items() if item.status.state is NodeState.DOWN} == {"alpha", "gone"}
    assert (stored["w1"].spec.labels, stored["spare"].spec.availability.name) == ({"disk": "ssd"}, "DRAIN")
    assert "joined again are left out: w1" in notes


def test_constraints_select_the_same_nodes_under_their_simulated_names(command: Command) -> None:
    constraints = {"id": f"node.id=={id_of('beta')}", "ip": "node.ip==10.9.0.2", "name": "node.hostname==leader"}
    services = [service(name, template={"Placement": {"Constraints": [text]}}) for name, text in constraints.items()]

    scenario, _ = imported(command, nodes=[*swarm()["nodes"], node("leader")], services=services, tasks=[])
    result = swarmsim.run(scenario)

    assert [placement(result, name) for name in constraints] == [["beta"], ["w1"], ["node-leader"]]


def test_an_image_stays_off_nodes_of_another_platform(command: Command) -> None:
    template = {"Placement": {"Platforms": [{"Architecture": "amd64", "OS": "linux"}]}}
    services = [service("agent", template=template, Mode={"Global": {}})]

    scenario, _ = imported(command, nodes=[node("gamma", "manager"), node("pi")], services=services)

    assert [item.node for item in swarmsim.run(scenario).cluster.containers("agent")] == ["gamma"]


@pytest.mark.parametrize("has_configs", [True, False])
def test_a_proxy_gets_its_needs_from_its_config_or_a_note_says_that_they_are_unknown(
    command: Command, has_configs: bool
) -> None:
    mounted = {"Configs": [{"ConfigID": "c", "ConfigName": "conf", "File": {"Name": "/etc/nginx/nginx.conf"}}]}
    template = {"Networks": [{"Target": id_of("back")}]}
    services = [service("proxy", 1, mounted, template), service("api", template=template)]
    config = {"ID": "c", "Spec": {"Name": "conf", "Data": b64encode(b"proxy_pass http://api;").decode()}}

    scenario, notes = imported(command, services=services, tasks=[], configs=[config] if has_configs else [])

    assert ("api" in scenario.data["services"]["proxy"].get("x-sim", {}).get("uses", {})) is has_configs
    assert ("no configs were read" in notes) is not has_configs


def test_no_credential_reaches_the_scenario(command: Command) -> None:
    volume = {"DriverConfig": {"Options": {"type": "cifs", "o": "password=leak1"}}}
    container = {
        "Env": ["DB_PASSWORD=leak2", "MODE=leak3"],
        "Args": ["--requirepass", "leak4", "--token=leak5", "amqp://me:leak6@queue", "--password-file=/run/secrets/a"],
        "Healthcheck": {"Test": ["CMD-SHELL", "ping -pleak2"]},
        "Mounts": [{"Type": "volume", "Source": "share", "Target": "/share", "VolumeOptions": volume}],
    }
    log = {"LogDriver": {"Name": "splunk", "Options": {"splunk-token": "leak7"}}}
    labels = {"traefik.http.middlewares.a.basicauth.users": "me:leak8"}
    configs = [{"ID": "c", "Spec": {"Name": "conf", "Data": "leak"}}]
    info = [{"ID": "s", "Spec": {"Raft": {}}, "JoinTokens": {"Worker": "leak9"}}]

    _, notes = imported(
        command, "--keep-text", services=[service("web", 1, container, log, Labels=labels)], configs=configs, info=info
    )

    text = Path("swarm.yaml").read_text()
    assert "leak" not in text + notes
    assert all(kept in text for kept in ("DB_PASSWORD", "cifs", "--password-file=/run/secrets/a"))


@pytest.mark.parametrize(
    "line",
    [
        "redis-server --requirepass 'leak and leak'",
        "app '--password=leak and leak'",
        "app --db-password leak --pass=leak --secret-key=leak",
        "env AWS_SECRET_KEY=leak app",
        "curl -H 'Authorization: Bearer leak' -u admin:leak localhost",
        "mysqladmin ping -h localhost -pleak",
        "redis-cli -a leak ping",
        "app postgres://me:leak@leak@db/shop https://leak@example.com/repo",
        """app '{"password": "leak"}' '$2y$05$leak'""",
        "app --notify https://example.com/leak -k leaky",
    ],
)
def test_credentials_are_replaced_in_both_forms_of_a_command(line: str) -> None:
    redactor = Redactor(["HOOK=https://example.com/leak", "APP_KEY=leaky"])
    shell_form = line.replace("'--password=", "--password='")

    assert "leak" not in str([redactor.command(shlex.split(line)), redactor.command(["sh", "-c", shell_form])])


@pytest.mark.parametrize(
    "line",
    [
        "mongod --auth --bind_ip_all",
        "mysqladmin ping -P3306 -p$MYSQL_ROOT_PASSWORD",
        """redis-server --requirepass "$(cat /run/secrets/redis)" --bypass=on""",
        "postgres --password-file /run/secrets/db --token=/run/secrets/token",
    ],
)
def test_commands_without_credentials_are_unchanged(line: str) -> None:
    redactor = Redactor(["POSTGRES_DB=postgres", "TOKEN_FILE=/run/secrets/token"])

    assert [redactor.command(shlex.split(line)), redactor.text(line)] == [shlex.split(line), line]
    assert not redactor.has_redacted


def test_no_credential_comes_from_task_errors_or_from_labels_of_volumes_and_networks(command: Command) -> None:
    mount = {"Type": "volume", "Source": "share", "Target": "/share", "VolumeOptions": {"Labels": {"token": "leak"}}}
    failed = task("web", 1, "w1", "failed", "shutdown")
    failed["Status"]["Err"] = "failed to mount local volume: data: username=me,password=leak: permission denied"

    _, notes = imported(
        command,
        "--keep-text",
        services=[service("web", 1, {"Mounts": [mount]}), service("bad", 1, {"Env": ["A={{leak}}"]})],
        tasks=[failed, {**failed, "ID": "again"}, task("web", 1, "w1", "ready", "ready")],
        networks=[network("back", "10.0.7.0/24", Labels={"dns.password": "leak"})],
    )

    assert "leak" not in Path("swarm.yaml").read_text() + notes
    assert "fails: {current: {how: mount}}" in Path("swarm.yaml").read_text()


def test_text_that_does_not_affect_orchestration_is_left_out_by_default(command: Command) -> None:
    mount = {"Type": "volume", "Source": "share", "Target": "/share", "VolumeOptions": {"Labels": {"a": "leak"}}}
    check = {"Test": ["CMD", "probe", "leak"], "Interval": 7 * 10**9}
    container = {
        "Command": ["leak"],
        "Args": ["leak"],
        "Labels": {"a": "leak"},
        "Healthcheck": check,
        "Mounts": [mount],
    }
    kept = {"com.docker.stack.namespace": "shop", "x-sim.start": "3s", "traefik.enable": "true"}
    labels = {**kept, "note": "leak", "traefik.http.routers.a.rule": "Header(`a`, `leak`)"}
    placed = {"Placement": {"Constraints": ["node.labels.Disk == ssd"]}}
    host, failed = node("gamma", "manager"), task("web", 1, "gamma", "failed", "shutdown")
    host["Spec"]["Labels"] = {"Disk": "ssd", "zone": "a", "ipmi": "me:leak", "pass": "leak", "tier": "db"}
    failed["Status"]["Err"] = 'starting container failed: exec: "leak": not found'

    scenario, notes = imported(
        command,
        nodes=[host],
        services=[service("web", 1, container, placed, Labels=labels)],
        tasks=[failed],
        networks=[network("back", "10.0.7.0/24", Labels={"a": "leak"}, Options={"a": "leak"})],
    )

    web = scenario.services["web"]
    assert "leak" not in Path("swarm.yaml").read_text() + notes
    assert "--keep-text copies them" in notes
    assert web.labels == {**kept, "traefik.http.routers.a.rule": ""}
    assert (web.task.container.healthcheck.interval, web.task.container.healthcheck.test) == (
        7 * 10**6,
        ("CMD", "true"),
    )
    assert scenario.hosts[0].labels == {"Disk": "ssd", "zone": "a", "tier": "db"}


def test_the_ingress_network_of_an_old_swarm_is_recognised_by_its_label(command: Command) -> None:
    old = network("ingress", "10.255.0.0/16", Ingress=False, Labels={"com.docker.swarm.internal": "true"})

    scenario, _ = imported(command, services=[service("web", 1)], tasks=[], networks=[old])

    assert "networks" not in scenario.data


def test_a_subnet_of_an_old_swarm_loses_its_host_bits(command: Command) -> None:
    scenario, _ = imported(command, services=[], tasks=[], networks=[network("back", "10.7.0.9/24")])

    assert scenario.data["networks"]["back"]["ipam"] == {"config": [{"subnet": "10.7.0.0/24"}]}


def test_a_paused_node_keeps_its_tasks(command: Command) -> None:
    paused = node("w1")
    paused["Spec"]["Availability"] = "pause"
    services = [service("web", 1), service("agent", 1, Mode={"Global": {}})]
    tasks = [task("web", 1, "w1"), task("agent", 0, "w1")]

    _, notes = imported(command, nodes=[node("gamma", "manager"), paused], services=services, tasks=tasks)

    assert notes.startswith("Now: w1 is paused.")
    assert "[w1]" in Path("swarm.yaml").read_text().partition("starts_on")[2]


def test_nodes_that_run_tasks_but_were_not_saved_are_reported(command: Command) -> None:
    _, notes = imported(command, nodes=[node("gamma", "manager")])

    assert "has tasks on a node that the dump lacks" in notes


def test_everything_that_is_changed_or_left_out_is_listed(command: Command) -> None:
    plugin = {"ID": "p", "Spec": {"Name": "plug", "TaskTemplate": {"Runtime": "plugin", "PluginSpec": {}}}}
    container = {"Groups": ["audio"], "Mounts": [{"Type": "cluster", "Source": "vol", "Target": "/data"}]}
    web = service("web", 2, container, {"Networks": [{"Target": id_of("lost")}]})
    networks = [network("old", "10.0.0.0/24"), network("lan", "10.4.0.0/24", Driver="macvlan")]

    _, notes = imported(
        command,
        services=[plugin, {**web, "UpdateStatus": {"State": "paused"}}],
        tasks=[task("web", 1, "w1"), task("web", 2, "beta", "failed", "shutdown")],
        networks=networks,
    )

    for expected in (
        "service plug is left out: it runs a plugin",
        "service web: left out: Groups",
        "the cluster mount /data is left out",
        "update paused",
        "no present task for 1 replica of web",
        f"network {id_of('lost')} was not saved",
        "network old: 10.0.0.0/24 is left out",
        "the driver macvlan is simulated as overlay",
    ):
        assert expected in notes
    assert "# - service plug is left out" in Path("swarm.yaml").read_text()


def test_the_settings_of_the_swarm_come_from_docker_info(command: Command) -> None:
    spec = {"Raft": {"ElectionTick": 3}, "Dispatcher": {"HeartbeatPeriod": 2 * 10**10}}
    info = {"ID": "engine", "Name": "gamma", "Swarm": {"Cluster": {"ID": "s", "Spec": spec, "SubnetSize": 24}}}

    scenario, _ = imported(command, info=info)

    assert scenario.data["cluster"]["swarm"] == {"dispatcher_heartbeat": "20s", "election_tick": 3}


def test_values_that_only_the_engine_accepts_do_not_stop_the_import(command: Command) -> None:
    web = service("web", 1, {"Hosts": ["10.1.1.1 a b", "10.1.1.1 a"], "CapabilityAdd": ["CAP_KILL", "CAP_KILL"]})

    scenario, _ = imported(command, nodes=[node("сервер", "manager"), node("узел")], services=[web])

    assert scenario.nodes == ["node-unnamed", "node-unnamed-2"]
    assert scenario.services["web"].task.container.options["extra_hosts"] == ("10.1.1.1 a", "10.1.1.1 b")


def test_special_characters_in_text_survive_the_import(command: Command) -> None:
    texts = ["${HOME}", "$$", "a: b # c", "yes", "1.0", "line\nbreak", "\x1b[2J", "é\u2028", ""]
    labels = {f"k{index}$": text for index, text in enumerate(texts)}

    scenario, _ = imported(command, "--keep-text", services=[service("web", 1, {"Args": texts}, Labels=labels)])

    assert (scenario.services["web"].task.container.args, scenario.services["web"].labels) == (tuple(texts), labels)


@pytest.mark.parametrize("name", DEPLOYS)
def test_imported_services_match_the_specs_that_the_real_client_sent(command: Command, name: str) -> None:
    sent = json.loads((RECORDED / f"{name}.json").read_text())["services"]

    scenario, notes = imported(
        command, "--keep-text", services=[{"ID": body["Name"], "Spec": body} for body in sent], tasks=[]
    )

    for body in sent:
        for kind in ("Secret", "Config"):
            for reference in body["TaskTemplate"]["ContainerSpec"].get(f"{kind}s") or ():
                del reference[f"{kind}ID"]
        real, simulated = (
            docker_json.service_spec_to_json(spec, insert_defaults=True)
            for spec in (docker_json.service_spec_from_json(body), scenario.services[body["Name"]])
        )
        for key in ("Mode", "UpdateConfig", "RollbackConfig", "EndpointSpec"):
            assert simulated[key] == real[key]
        for key in ("Resources", "RestartPolicy", "Placement", "Networks"):
            assert simulated["TaskTemplate"].get(key) == real["TaskTemplate"].get(key)
        if f"service {body['Name']}: " not in notes:
            container = docker_json.service_spec_from_json(real).task.container
            simulated_container = docker_json.service_spec_from_json(simulated).task.container
            assert replace(simulated_container, env=()) == replace(container, env=())


ALL = [item for objects in swarm().values() for item in objects]
LINES = "\n".join(map(json.dumps, ALL))


@pytest.mark.parametrize(
    "data",
    [
        LINES.encode(),
        json.dumps(swarm(), indent="\t").replace("\n", "\r\n").encode("utf-16"),
        f"root@gamma:~# docker inspect $(cat ids)\n{json.dumps(ALL)}\nError: No such object: abc\n".encode(),
        f"HTTP/1.1 200 OK\r\nApi-Version: 1.50\r\n\r\n{json.dumps(ALL)}".encode("utf-8-sig"),
        f"{LINES}\n{LINES}".encode(),
    ],
    ids=["json lines", "powershell", "terminal", "curl -i", "twice"],
)
def test_dumps_are_read_in_common_encodings_and_formats(command: Command, data: bytes) -> None:
    imported(command)
    Path("saved.txt").write_bytes(data)

    assert command("import saved.txt").out == Path("swarm.yaml").read_text()


@pytest.mark.parametrize(
    ("text", "error"),
    [
        (json.dumps(ALL, indent=1)[:-200], "the JSON ends too early"),
        (f"{LINES}\n{{oops}} {{", "saved:16: this is not valid JSON"),
        ('{"message": "This node is not a swarm manager."}', "error response from Docker: This node is not"),
        ("Error response from daemon: not a manager", "error message from Docker"),
        ("ID   NAME   MODE   REPLICAS\nabc  web  global  1/1", "docker service inspect"),
        ('{"ID": "a", "Name": "web", "Replicas": "1/1"}', "output of `docker service ls`"),
        (json.dumps(service("web", 1, {"Env": "A=leak"}), indent=1), "saved:8: `Spec.TaskTemplate.ContainerSpec.Env`"),
        (json.dumps(service("web", 1, {"Args": "--password=leak"})), "Args` of a service is of the wrong type"),
        (json.dumps(swarm()["services"]), "there are no nodes"),
        (json.dumps(node("w1")), "none of the nodes is a manager"),
        ("", "there are no nodes"),
    ],
    ids=range(11),
)
def test_a_file_that_cannot_be_imported_names_the_cause(command: Command, text: str, error: str) -> None:
    Path("saved").write_text(text)

    ran = command("import saved -o swarm.yaml")

    assert (ran.code, Path("swarm.yaml").exists()) == (2, False)
    assert error in ran.err
    assert "leak" not in ran.err


def test_an_existing_scenario_is_not_overwritten(command: Command) -> None:
    imported(command)
    Path("swarm.yaml").write_text("mine")

    assert (command("import dump -o swarm.yaml").code, Path("swarm.yaml").read_text()) == (2, "mine")


# ---- through the docker CLI ------------------------------------------------------------------------------

FAKE_DOCKER = """#!/bin/sh
echo "$*" >> calls
case "$1 $2" in
    "node ls") if [ -e worker ]; then echo "This node is not a swarm manager." >&2; exit 1; fi; echo abc ;;
    *" ls" | "service ps") echo abc ;;
    "inspect --type") /bin/cat dump/tasks.json; echo "Error: No such task: abc" >&2; exit 1 ;;
    *" inspect") /bin/cat "dump/$1s.json" ;;
    "info --format") echo '{"Cluster": {"ID": "s", "Spec": {"Raft": {}}}}' ;;
esac
"""


@pytest.fixture
def fake_docker(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    """Make a fake `docker` the only program on the PATH, so that no real client can be started."""
    if sys.platform == "win32":
        pytest.skip("needs a shell")
    Path("bin").mkdir()
    Path("bin/docker").write_text(FAKE_DOCKER)
    Path("bin/docker").chmod(0o755)
    monkeypatch.setenv("PATH", os.path.abspath("bin"))
    monkeypatch.setenv("DOCKER_HOST", f"unix://{os.path.abspath('none.sock')}")


@pytest.mark.usefixtures("fake_docker")
def test_the_docker_cli_is_only_asked_to_list_and_inspect(command: Command) -> None:
    from_files, _ = imported(command)

    assert command("import --from-docker -o live.yaml").code == 0

    calls = [line.split() for line in Path("calls").read_text().splitlines()]
    assert load("live.yaml").data == from_files.data
    assert all({"ls", "ps", "inspect", "info"} & set(call[:2]) for call in calls)
    assert not {"secret", "config"} & {call[0] for call in calls}


@pytest.mark.usefixtures("fake_docker")
def test_docker_runs_only_on_request_and_its_error_is_shown(command: Command) -> None:
    Path("worker").touch()

    assert (command("import").code, Path("calls").exists()) == (2, False)
    assert "`docker node ls` failed: This node is not a swarm manager." in command("import --from-docker").err
    Path("bin/docker").unlink()
    assert "`docker` is not on the PATH" in command("import --from-docker").err


# ---- survive ---------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_survive_starts_from_the_real_placement_and_its_command_repeats_the_run(command: Command) -> None:
    nodes = [*swarm()["nodes"], node("gone", state="down")]
    imported(command, nodes=nodes, services=[service("web", 2)], tasks=[task("web", slot, "w1") for slot in (1, 2)])

    ran = command("survive swarm.yaml --failure gone --seeds 1 --jobs 1 --json out.json")

    assert "web is down" in ran.out, "both replicas are on w1"
    assert "gone:gone" not in Path("out.json").read_text(), "a node that is down cannot fail"
    again = command("run swarm.yaml --failure gone:w1")
    assert again.code == 0
    assert "again: swarmsim run swarm.yaml --failure gone:w1" in again.out


@pytest.mark.parametrize("line", ["survive busy.yaml", "run busy.yaml --failure power"])
def test_failures_are_not_added_to_a_scenario_with_events_of_its_own(command: Command, line: str) -> None:
    Path("busy.yaml").write_text("cluster: {managers: 1}\nservices: {a: {image: a}}\ntimeline: [{at: 5s, crash: m1}]")

    ran = command(line)

    assert ran.code == 2
    assert "has its own `timeline`" in ran.err


def test_x_sim_labels_set_container_behaviour_in_a_scenario_too() -> None:
    web = {"image": "web", "labels": {"x-sim.start": "7s"}, "x-sim": {"start": "1s", "exit": 3}}

    behaviour = Scenario(cluster={"managers": 1}, services={"web": web}).services["web"].task.container.behaviour

    assert (behaviour.start, behaviour.exit) == ((7e6, 7e6), 3)
