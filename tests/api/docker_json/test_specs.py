"""Specs are parsed as the engine parses them, and every field that was sent is returned."""

import json
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.api import docker_json as dj
from swarmsim.api.docker_json import shapes
from swarmsim.api.docker_json.services import SERVICE_SPEC
from swarmsim.api.docker_json.swarm import _settings_to_json
from swarmsim.api.objects import Network, Secret, Service
from swarmsim.api.specs import ClusterSpec, NetworkSpec, Replicated, ReplicatedJob, SecretSpec, ServiceSpec
from swarmsim.errors import ApiError
from swarmsim.scenario.compose import load_stack
from swarmsim.swarm.manager.orchestrator.task import is_task_dirty, new_task
from tests.scenario.compose.real_client import DEPLOYS, RECORDED, STACKS

DIRECTORY = dj.Directory([Network("n" * 25, NetworkSpec("back"))], [Secret("s" * 25, SecretSpec("key"))])
FILE = {"Name": "key", "UID": "0", "GID": "0", "Mode": 292}


def service(container: Any = None, template: Any = None, **top: Any) -> dict[str, Any]:
    return {
        "Name": "web",
        "TaskTemplate": {"ContainerSpec": {"Image": "web:1", **(container or {})}, **(template or {})},
        **top,
    }


def stored(data: Any, **options: Any) -> Any:
    return dj.service_spec_to_json(dj.service_spec_from_json(data, DIRECTORY), DIRECTORY, **options)


def swarm_spec_to_json(spec: ClusterSpec) -> Any:
    return _settings_to_json(spec)["Spec"]


def is_outdated(old: ServiceSpec, data: Any) -> bool:
    task = new_task(None, Service("id", old), 1, "", 0, "task")
    return is_task_dirty(Service("id", dj.service_spec_from_json(data, current=old), spec_version=1), task, None)


def test_only_the_engines_defaults_are_added_to_a_spec() -> None:
    assert stored(service()) == {
        "Name": "web",
        "Labels": {},
        "TaskTemplate": {
            "ContainerSpec": {"Image": "web:1", "Isolation": "default"},
            "ForceUpdate": 0,
            "Runtime": "container",
        },
        "Mode": {"Replicated": {"Replicas": 1}},
    }


def test_insert_defaults_fills_in_what_docker_service_inspect_shows() -> None:
    full = stored(service(UpdateConfig={"Parallelism": 2}), insert_defaults=True)

    update = {"FailureAction": "pause", "Monitor": 5 * 10**9, "MaxFailureRatio": 0, "Order": "stop-first"}
    assert (full["UpdateConfig"], full["RollbackConfig"]) == (
        {"Parallelism": 2, **update},
        {"Parallelism": 1, **update},
    )
    template = full["TaskTemplate"]
    assert template["RestartPolicy"] == {"Condition": "any", "Delay": 5 * 10**9, "MaxAttempts": 0}
    assert (template["Resources"], template["Placement"], template["ContainerSpec"]["DNSConfig"]) == ({}, {}, {})
    assert template["ContainerSpec"]["StopGracePeriod"] == 10**10


def test_field_names_match_in_any_case_and_null_is_absent() -> None:
    data = service(mode={"replicated": {"replicas": 5}}, labels={"Key": "v"}, EndpointSpec=None, Unknown=1)

    spec = dj.service_spec_from_json(data)

    assert (spec.mode, spec.labels, spec.endpoint) == (Replicated(5), {"Key": "v"}, None)


IGNORED = [
    ({"Groups": ["audio"]}, {}),
    ({"DNSConfig": {}}, {}),
    ({"DNSConfig": {"Nameservers": ["1.1.1.1"], "Options": ["ndots:2"]}}, {}),
    ({"Init": False}, {}),
    ({"Privileges": {"Seccomp": {"Mode": "unconfined"}, "NoNewPrivileges": True}}, {}),
    ({"Mounts": [{"Type": "tmpfs", "Target": "/t", "TmpfsOptions": {"Mode": 448}}]}, {}),
    ({"Ulimits": [{"Name": "nproc", "Hard": 2, "Soft": 1}, {"Name": "core", "Hard": 0, "Soft": 0}]}, {}),
    ({"Configs": [{"Runtime": {}, "ConfigID": "c", "ConfigName": "spec"}]}, {}),
    ({}, {"Resources": {"Limits": {}, "Reservations": {}}}),
    ({}, {"RestartPolicy": {"Condition": "any", "Delay": 5, "MaxAttempts": 0, "Window": 0}}),
]


@pytest.mark.parametrize(("container", "template"), IGNORED)
def test_unsimulated_field_round_trips_and_makes_tasks_outdated(container: Any, template: Any) -> None:
    data = service(container, template)

    back = stored(data)["TaskTemplate"]

    assert container.items() <= back["ContainerSpec"].items()
    assert template.items() <= back.items()
    assert is_outdated(dj.service_spec_from_json(service()), data)
    assert not is_outdated(dj.service_spec_from_json(data), {**data, "Mode": {"Replicated": {"Replicas": 9}}})


def test_update_settings_keep_nanoseconds_and_do_not_make_tasks_outdated() -> None:
    data = service(UpdateConfig={"Delay": 5, "Monitor": 1_000_000_001})

    assert data["UpdateConfig"].items() <= stored(data)["UpdateConfig"].items()
    assert not is_outdated(dj.service_spec_from_json(service()), data)


@pytest.mark.slow
@pytest.mark.parametrize("name", DEPLOYS)
def test_scaling_a_stack_service_does_not_make_tasks_outdated(name: str) -> None:
    files, env, _ = DEPLOYS[name]
    for spec in load_stack([str(STACKS / file) for file in files], name=name, env=env).services:
        echoed = json.loads(json.dumps(dj.service_spec_to_json(spec)))

        read = dj.service_spec_from_json(echoed, current=spec)

        assert (read, read.task.container.behaviour) == (spec, spec.task.container.behaviour)


@pytest.mark.parametrize("name", DEPLOYS)
def test_recorded_client_requests_use_no_unsimulated_field(name: str) -> None:
    """Otherwise deploying the same file to a served scenario would replace its tasks."""
    for body in json.loads((RECORDED / f"{name}.json").read_text())["services"]:
        spec = dj.service_spec_from_json(body)

        assert (spec.unsimulated, spec.task.unsimulated) == ("", "")


@pytest.mark.parametrize("target", ["back", "n" * 25, "nnn"])
def test_references_are_names_in_specs_and_ids_in_json(target: str) -> None:
    secrets = [{"File": FILE, "SecretID": "s" * 25, "SecretName": "key"}]
    spec = dj.service_spec_from_json(service({"Secrets": secrets}, {"Networks": [{"Target": target}]}), DIRECTORY)

    back = dj.service_spec_to_json(spec, DIRECTORY)["TaskTemplate"]

    assert (spec.task.networks[0].target, spec.task.container.secrets[0].id) == ("back", "")
    assert (back["Networks"], back["ContainerSpec"]["Secrets"]) == ([{"Target": "n" * 25}], secrets)


@pytest.mark.parametrize(
    ("data", "code", "text"),
    [
        ([], "InvalidArgument", "cannot unmarshal array into Go value ServiceSpec"),
        (service(Mode={"Replicated": {"Replicas": -1}}), "InvalidArgument", "Replicas of type uint64"),
        (service({"Env": "A=1"}), "InvalidArgument", "cannot unmarshal string .*Env of type \\[\\]string"),
        (service(Mode={"Global": {}, "Replicated": {}}), "InvalidArgument", "must specify only one service mode"),
        (service(EndpointSpec={"Mode": "x"}), "InvalidArgument", 'invalid resolution mode: "x"'),
        (service({}, {"RestartPolicy": {"Condition": "x"}}), "InvalidArgument", 'invalid RestartCondition: "x"'),
        (service(UpdateConfig={"Order": "{x}"}), "InvalidArgument", "unrecognized update order {x}"),
        ({"Name": "web"}, "InvalidArgument", "mismatched Runtime and \\*Spec fields"),
        (service({}, {"Runtime": "x"}), "InvalidArgument", "unsupported runtime"),
        (service({"Secrets": [{"SecretName": "key"}]}), "InvalidArgument", "malformed secret reference"),
        (service({}, {"Networks": [{"Target": "x"}]}), "Unknown", "^network x not found"),
        (service(Labels={"x-sim.strat": "1s"}), "InvalidArgument", "did you mean `start`"),
        (service(Labels={"x-sim": "{"}), "InvalidArgument", "not valid YAML"),
    ],
)
def test_a_bad_service_is_refused_with_the_engines_message(data: Any, code: str, text: str) -> None:
    with pytest.raises(ApiError, match=text) as refused:
        dj.service_spec_from_json(data, DIRECTORY)

    assert refused.value.code == code


@pytest.mark.parametrize("raw", [b"{", b"{} x", b"{'a': 1}", b"[" * 100_000, b"NaN", b"1" * 5000, b"\xff"], ids=len)
def test_a_body_that_is_not_json_is_refused(raw: bytes) -> None:
    with pytest.raises(dj.InvalidJson, match="JSON"):
        dj.parse_body(raw)


def test_behaviour_comes_from_the_image_then_from_labels() -> None:
    images = {"web": {"exit": 3, "start": "1s"}, "web:2": {"fail": "pull"}}
    data = service({"Labels": {"x-sim.start": "7s"}}, Labels={"x-sim": "{run: 2s, start: 5s}"})

    behaviour = dj.service_spec_from_json(data, images=images).task.container.behaviour

    assert (behaviour.exit, behaviour.run, behaviour.start, behaviour.fail) == (3, (2e6, 2e6), (7e6, 7e6), "none")


def test_update_replaces_the_image_behaviour_and_keeps_the_scenario_settings() -> None:
    images = {"web:1": {"fail": "start"}}
    old = dj.service_spec_from_json(service(Labels={"x-sim.exit": "1"}), images=images)
    container = replace(
        old.task.container, behaviour=replace(old.task.container.behaviour, memory=9), credentials_sent_at=4
    )
    old = replace(old, task=replace(old.task, container=container))

    new = dj.service_spec_from_json(service({"Image": "web:2"}), current=old, images=images).task.container

    assert (new.behaviour.fail, new.behaviour.exit, new.behaviour.memory, new.credentials_sent_at) == ("none", 0, 9, 4)


def test_job_containers_exit_and_total_completions_default_to_max_concurrent() -> None:
    spec = dj.service_spec_from_json(service(Mode={"ReplicatedJob": {"MaxConcurrent": 3}}))

    assert (spec.mode, spec.task.container.behaviour.run) == (ReplicatedJob(3, 3), (10e6, 10e6))


def test_swarm_init_uses_defaults_for_zero_values_and_keeps_other_fields() -> None:
    external = [{"Protocol": "cfssl", "URL": "https://ca", "Options": {"a": "b"}, "CACert": ""}]
    spec = {"Labels": {"a": "b"}, "Raft": {"ElectionTick": 0}, "CAConfig": {"ExternalCAs": external}}
    request = {"ListenAddr": "0.0.0.0:2377", "DefaultAddrPool": [], "DataPathPort": 5000, "Spec": spec}

    cluster_spec = dj.init_request_from_json(request).spec
    back = swarm_spec_to_json(cluster_spec)

    assert replace(cluster_spec, unsimulated="", external_cas=()) == ClusterSpec()
    assert (back["Labels"], back["CAConfig"]["ExternalCAs"]) == ({"a": "b"}, external)
    assert dj.swarm_spec_from_json(back, cluster_spec) == cluster_spec
    assert swarm_spec_to_json(dj.swarm_spec_from_json({}, cluster_spec))["Labels"] == {}


@pytest.mark.parametrize(
    ("fields", "text"),
    [
        ({"ListenAddr": ""}, "invalid empty address"),
        ({"AdvertiseAddr": "0.0.0.0"}, "advertise address must be a non-zero IP"),
        ({"AdvertiseAddr": "nowhere:2377"}, "advertise address must be a non-zero IP"),
        ({"AdvertiseAddr": "manager1"}, "advertise address must be a non-zero IP"),
        ({"DataPathAddr": "nowhere"}, "data path address must be a non-zero IP"),
        ({"DataPathAddr": "10.0.0.1:4789"}, "without a port number"),
        ({"DataPathPort": 80}, "not in valid range"),
        ({"SubnetSize": 30}, "subnet size is out of range"),
        ({"DefaultAddrPool": ["10.0.0.0/25"]}, "too small for pool"),
        ({"DefaultAddrPool": ["fd00::/8"]}, "invalid base pool"),
        ({"Spec": {"Name": "mine"}}, 'must be named "default"'),
    ],
)
def test_a_bad_init_request_is_refused(fields: Any, text: str) -> None:
    with pytest.raises(ApiError, match=text):
        dj.init_request_from_json({"ListenAddr": "eth0:2377", **fields})


@pytest.mark.parametrize("name", ["eth0", "eth0.100", "ens3", "enp0s8", "wlp3s0", "bond0", "wg0", "tailscale0"])
def test_the_usual_names_of_interfaces_are_addresses(name: str) -> None:
    request = {"ListenAddr": name, "AdvertiseAddr": f"{name}:2377", "DataPathAddr": name}

    assert dj.init_request_from_json(request).listen_addr == name


def test_the_durations_of_a_swarm_keep_their_nanoseconds() -> None:
    sent = {"Dispatcher": {"HeartbeatPeriod": 10**9 + 1}, "CAConfig": {"NodeCertExpiry": 10**15 + 1}}

    assert sent.items() <= swarm_spec_to_json(dj.swarm_spec_from_json(sent, ClusterSpec())).items()


def test_nodes_networks_and_configs_round_trip() -> None:
    node = {"Name": "n", "Labels": {"a": "b"}, "Role": "manager", "Availability": "drain"}
    pool = {"Subnet": "10.1.0.0/24", "IPRange": "10.1.0.0/25", "AuxiliaryAddresses": {"a": "10.1.0.9"}}
    ipam = {"Driver": "default", "Options": {"a": "b"}, "Config": [pool]}
    config = {"Name": "c", "Labels": {}, "Data": "aGk=", "Templating": {"Name": "golang"}}

    assert dj.node_spec_to_json(dj.node_spec_from_json(node)) == node
    assert dj.network_spec_to_json(dj.network_spec_from_json({"Name": "n", "IPAM": ipam}))["IPAM"] == ipam
    assert dj.config_spec_to_json(dj.config_spec_from_json(config)) == config
    assert "Data" not in dj.secret_spec_to_json(dj.secret_spec_from_json(config))


# ---- generated requests ----------------------------------------------------------------------------------

_CHOICES = {
    "Condition": ["none", "any"],
    "FailureAction": ["rollback"],
    "Order": ["start-first"],
    "Type": ["bind", "volume", "tmpfs"],
    "Propagation": ["rslave"],
    "Runtime": ["container"],
    "Mode": ["vip", "dnsrr"],
    "Protocol": ["udp"],
    "PublishMode": ["host"],
}


def generate(shape: Any, rng: Any, name: str = "") -> Any:
    """Generate a value of the given shape, with about half of its fields set."""
    if isinstance(shape, shapes.Always | shapes.Pointer):
        return generate(shape.shape, rng, name)
    if isinstance(shape, dict):
        return {key: generate(inner, rng, key) for key, inner in shape.items() if rng.random() < 0.5}
    if isinstance(shape, list):
        return [generate(shape[0], rng) for _ in range(rng.randrange(3))]
    if isinstance(shape, shapes.Map):
        return dict.fromkeys(rng.sample("ab", rng.randrange(3)), "v")
    if shape is str:
        return rng.choice(_CHOICES.get(name, ["", "a", "b"]))
    return rng.choice([False, True] if shape is bool else [0, 1, 1500, 2_000_000])


@pytest.mark.slow
@settings(max_examples=150, derandomize=True, deadline=None)
@given(st.randoms(use_true_random=True))
def test_any_valid_service_round_trips(rng: Any) -> None:
    data = {**generate(SERVICE_SPEC, rng), "Mode": {"Global": {}}}
    data["TaskTemplate"] = generate(SERVICE_SPEC["TaskTemplate"], rng)
    container = data["TaskTemplate"].setdefault("ContainerSpec", {})
    container["Configs"] = [ref for ref in container.get("Configs", ()) if ("File" in ref) != ("Runtime" in ref)]
    if "SwapBytes" in (resources := data["TaskTemplate"].get("Resources", {})):
        resources.setdefault("Limits", {})["MemoryBytes"] = 1 << 30

    spec = dj.service_spec_from_json(data)
    back = dj.service_spec_to_json(spec)

    assert back == shapes.read(data, SERVICE_SPEC)
    assert dj.service_spec_from_json(back) == spec


@pytest.mark.slow
@settings(max_examples=150, derandomize=True, deadline=None)
@given(st.randoms(use_true_random=True), st.sampled_from([None, True, -1, 2**70, 1.5, "", "\ud800", [], [None], {}]))
def test_invalid_value_in_any_field_never_crashes_the_parser(rng: Any, junk: Any) -> None:
    data = owner = {
        **generate(SERVICE_SPEC, rng),
        **service(generate(SERVICE_SPEC["TaskTemplate"].shape["ContainerSpec"], rng)),
    }
    while True:
        key = rng.choice(list(owner) if isinstance(owner, dict) else range(len(owner)))
        if not owner[key] or not isinstance(owner[key], dict | list) or rng.random() < 0.2:
            break
        owner = owner[key]
    owner[key] = junk

    try:
        spec = dj.service_spec_from_json(data, DIRECTORY)
    except ApiError as error:
        assert error.code in ("InvalidArgument", "Unknown")
    else:
        assert json.dumps(dj.service_spec_to_json(spec, DIRECTORY, insert_defaults=True), ensure_ascii=False).encode()
