"""Stack file fragments: which ones `docker stack deploy` refuses, its warnings, and the specs that it sends."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from swarmsim.api.specs import (
    ContainerSpec,
    Driver,
    EndpointSpec,
    FileReference,
    Global,
    NetworkAttachmentConfig,
    NetworkSpec,
    Placement,
    PortConfig,
    PublishMode,
    Replicated,
    ReplicatedJob,
    ResolutionMode,
    ResourceRequirements,
    RestartCondition,
    RestartPolicy,
    ServiceSpec,
    TaskSpec,
    UpdateConfig,
)
from swarmsim.errors import ApiError
from swarmsim.swarm.manager.validation import check_service_spec
from tests.scenario.compose.stack import error_text, load, one, problems, text_of

NAMESPACE = {"com.docker.stack.namespace": "st"}

# ---- refused ---------------------------------------------------------------------------------------------

#: (service fragment, top-level text, version, part of the error message)
REFUSED: list[tuple[str, str, str, str]] = [
    ("hostname: h", "version: 3.8", "", "version must be a string"),
    ("hostname: h", "", "2.4", "unsupported Compose file version: 2.4"),
    ("mem_limit: 1g", "", "", "mem_limit: Set resource limits using deploy.resources"),
    ("extends: {service: b}", "", "", "extends: Support for `extends` is not implemented yet"),
    ("depends_on: {b: {condition: service_healthy}}", "", "", "services.a.depends_on must be a list"),
    (
        "deploy: {mode: global, replicas: 2}",
        "",
        "",
        "service a: replicas can only be used with replicated or replicated-job mode",
    ),
    ('deploy: {replicas: "3"}', "", "", "services.a.deploy.replicas must be a integer"),
    ("deploy: {replicas: -1}", "", "", "cannot parse 'Deploy.Replicas', -1 overflows uint"),
    (
        "deploy: {placement: {constraints: node.role == manager}}",
        "",
        "",
        "services.a.deploy.placement.constraints must be a list",
    ),
    (
        "deploy: {placement: {max_replicas_per_node: 2}}",
        "",
        "3.7",
        "services.a.deploy.placement Additional property max_replicas_per_node is not allowed; "
        'write version: "3.8" or later',
    ),
    ("deploy: {update_config: {delay: 10}}", "", "", "services.a.deploy.update_config.delay must be a string"),
    ('deploy: {update_config: {delay: "10"}}', "", "", "Does not match format 'duration'"),
    ("deploy: {update_config: {delay: 1d}}", "", "", "Does not match format 'duration'"),
    (
        "deploy: {update_config: {order: bogus}}",
        "",
        "",
        'services.a.deploy.update_config.order must be one of the following: "start-first", "stop-first"',
    ),
    (
        "deploy: {update_config: {failure_action: bogus}}",
        "",
        "",
        "unrecognized update failure action bogus",
    ),
    (
        "deploy: {restart_policy: {condition: bogus}}",
        "",
        "",
        'invalid RestartCondition: "bogus"',
    ),
    ("deploy: {resources: {limits: {cpus: 0.5}}}", "", "", 'cpus must be a string; write "0.5"'),
    ("deploy: {resources: {limits: {memory: 1073741824}}}", "", "", "memory must be a string"),
    ("deploy: {resources: {limits: {memory: 1X}}}", "", "", "invalid suffix: 'x'"),
    (
        'deploy: {resources: {limits: {cpus: "50%"}}}',
        "",
        "",
        "service a: failed to parse 50% as a rational number",
    ),
    ("environment: {A: true}", "", "", "services.a.environment.A must be a string, number or null"),
    (
        'hostname: "${X:?boom}"',
        "",
        "",
        'invalid interpolation format for services.a.hostname: "required variable X is missing a value: boom"; '
        "you may need to escape any $ with another $",
    ),
    (
        'hostname: "${X:+y}"',
        "",
        "",
        'invalid interpolation format for services.a.hostname: "${X:+y}"; you may need to escape any $ with another $',
    ),
    (
        'image: "foo/bar:${TAG}"',
        "",
        "",
        "invalid image reference for service a: invalid reference format",
    ),
    ('image: ""', "", "", "invalid image reference for service a: no image specified"),
    ("networks: [n]", "", "", 'service a: undefined network "n"'),
    ('volumes: ["data:/d"]', "", "", 'service a: undefined volume "data"'),
    ("deploy: {labels: }", "", "", "services.a.deploy.labels must be a mapping"),
    ("command: 'echo \"a'", "", "", "EOF found when expecting closing quote"),
]


@pytest.mark.parametrize(("fragment", "top", "version", "part"), REFUSED, ids=[row[0] for row in REFUSED])
def test_an_invalid_fragment_is_refused(fragment: str, top: str, version: str, part: str, tmp_path: Path) -> None:
    """The message is that of Docker's client or of a manager."""
    assert part in error_text(tmp_path, fragment, top, version)


def test_every_forbidden_key_is_reported_with_its_line(tmp_path: Path) -> None:
    reported = problems(tmp_path, text_of("mem_limit: 1g\nextends: {service: b}"))

    assert [(p.line, p.text.split(":")[1].strip()) for p in reported] == [(4, "mem_limit"), (5, "extends")]


def test_a_forbidden_key_is_reported_only_once(tmp_path: Path) -> None:
    assert len(problems(tmp_path, text_of("mem_limit: 1g"))) == 1


# ---- accepted --------------------------------------------------------------------------------------------


def test_a_minimal_service_gets_the_default_network_stack_labels_and_one_replica(tmp_path: Path) -> None:
    stack = load(tmp_path, "services: {a: {image: busybox}}\n")

    assert stack.networks == (NetworkSpec("st_default", NAMESPACE),)
    assert stack.services == (
        ServiceSpec(
            "st_a",
            TaskSpec(
                ContainerSpec("busybox:latest", labels=NAMESPACE),
                ResourceRequirements(),
                None,
                Placement(),
                networks=(NetworkAttachmentConfig("st_default", ("a",)),),
            ),
            Replicated(1),
            {**NAMESPACE, "com.docker.stack.image": "busybox"},
            endpoint=EndpointSpec(),
        ),
    )
    assert (stack.secrets, stack.configs, stack.warnings) == ((), (), [])


def port(published: int, target: int, protocol: str = "tcp", mode: PublishMode = PublishMode.INGRESS) -> PortConfig:
    return PortConfig("", protocol, target, published, mode)


def container(spec: ServiceSpec) -> ContainerSpec:
    return spec.task.container


def limits(spec: ServiceSpec) -> Any:
    resources = spec.task.resources
    assert resources is not None
    return resources.limits


Get = Callable[[ServiceSpec], Any]

#: (service fragment, top-level text, getter for a part of the spec, expected value)
SENT: list[tuple[str, str, Get, Any]] = [
    ("restart: always", "", lambda s: s.task.restart, RestartPolicy(RestartCondition.ANY)),
    (
        "restart: always\ndeploy: {restart_policy: {condition: on-failure}}",
        "",
        lambda s: s.task.restart,
        RestartPolicy(RestartCondition.ON_FAILURE),
    ),
    ('ports: ["8080:80"]', "", lambda s: s.endpoint.ports, (port(8080, 80),)),
    ("ports:\n  - 8080:80", "", lambda s: s.endpoint.ports, (port(8080, 80),)),
    ('ports: ["127.0.0.1:8080:80"]', "", lambda s: s.endpoint.ports, (port(8080, 80),)),
    (
        "ports: [{target: 80, published: 8080, mode: host, protocol: udp}]",
        "",
        lambda s: s.endpoint.ports,
        (port(8080, 80, "udp", PublishMode.HOST),),
    ),
    ("ports: [{target: 80, published: 8080}]", "", lambda s: s.endpoint.ports, (port(8080, 80),)),
    ("deploy: {mode: global}", "", lambda s: s.mode, Global()),
    ("deploy: {mode: replicated-job, replicas: 3}", "", lambda s: s.mode, ReplicatedJob(3, 3)),
    ("deploy: {mode: replicated-job}", "", lambda s: s.mode, ReplicatedJob()),
    ("deploy: {replicas: 0}", "", lambda s: s.mode, Replicated(0)),
    (
        "deploy: {placement: {constraints: [node.role == manager, node.labels.x==y, foo]}}",
        "",
        lambda s: s.task.placement.constraints,
        ("node.role == manager", "node.labels.x==y", "foo"),
    ),
    (
        "deploy: {placement: {preferences: [{spread: node.labels.zone}, {}]}}",
        "",
        lambda s: s.task.placement.preferences,
        ("node.labels.zone", ""),
    ),
    (
        "deploy: {placement: {max_replicas_per_node: 2}}",
        "",
        lambda s: s.task.placement.max_replicas,
        2,
    ),
    ("deploy: {update_config: {}}", "", lambda s: s.update, UpdateConfig(1)),
    ("deploy: {}", "", lambda s: s.update, None),
    ("deploy: {update_config: {parallelism: 0}}", "", lambda s: s.update, UpdateConfig(0)),
    (
        'deploy: {resources: {limits: {cpus: "0.5", memory: 50M, pids: 10}}}',
        "",
        lambda s: (limits(s).nano_cpus, limits(s).memory_bytes, limits(s).pids),
        (500_000_000, 52_428_800, 10),
    ),
    (
        "deploy: {resources: {reservations: {memory: 512mb}}}",
        "",
        lambda s: s.task.resources.reservations.memory_bytes,
        536_870_912,
    ),
    *(
        (
            f"deploy: {{resources: {{limits: {{memory: {text}}}}}}}",
            "",
            lambda s: limits(s).memory_bytes,
            expected,
        )
        for text, expected in (
            ("1g", 1 << 30),
            ("1.5g", 3 << 29),
            ("1GiB", 1 << 30),
            ("512 M", 512 << 20),
            ('"1073741824"', 1 << 30),
        )
    ),
    ("environment: {A: yes}", "", lambda s: container(s).env, ("A=yes",)),
    ("environment: {A: 010}", "", lambda s: container(s).env, ("A=8",)),
    ('hostname: "${X:-d}"', "", lambda s: container(s).hostname, "d"),
    ('hostname: "${X:-${Y:-z}}"', "", lambda s: container(s).hostname, "${Y:-z}"),
    ('hostname: "$$X"', "", lambda s: container(s).hostname, "$X"),
    (
        'volumes: ["data:/d:ro"]',
        "volumes: {data: {driver: local}}",
        lambda s: [(m.type, m.source, m.target, m.read_only, m.volume_driver, m.options) for m in container(s).mounts],
        [("volume", "st_data", "/d", True, "local", {"labels": NAMESPACE})],
    ),
    (
        'volumes: ["./a:/b"]',
        "",
        lambda s: [(m.type, m.source, m.target) for m in container(s).mounts],
        [("bind", "./a", "/b")],
    ),
    (
        'volumes: ["/a:/b:z"]',
        "",
        lambda s: [(m.type, m.source, m.target, m.options) for m in container(s).mounts],
        [("bind", "/a", "/b", {})],
    ),
    (
        'labels: {a: "1"}\ndeploy: {labels: [b=2, c]}',
        "",
        lambda s: (container(s).labels, s.labels),
        ({"a": "1", **NAMESPACE}, {"b": "2", "c": "", **NAMESPACE, "com.docker.stack.image": "busybox"}),
    ),
    ('command: echo "a b" c', "", lambda s: container(s).args, ("echo", "a b", "c")),
    ("entrypoint: /e.sh x", "", lambda s: container(s).command, ("/e.sh", "x")),
    ('command: "a # b"', "", lambda s: container(s).args, ("a",)),
    ("deploy: {endpoint_mode: DNSRR}", "", lambda s: s.endpoint.mode, ResolutionMode.DNSRR),
    ("tmpfs: /run", "", lambda s: container(s).mounts, ()),
    (
        "networks: {n: {ipv4_address: 10.0.0.5}}",
        "networks: {n: }",
        lambda s: s.task.networks,
        (NetworkAttachmentConfig("st_n", ("a",)),),
    ),
    ("oom_score_adj: 5", "", lambda s: container(s).options, {}),
    ("stop_grace_period: 1m30s", "", lambda s: container(s).stop_grace_period, 90_000_000),
    ('hostname: "{{.Node.Hostname}}"', "", lambda s: container(s).hostname, "{{.Node.Hostname}}"),
    (
        "logging: {options: {max-file: 3}}",
        "",
        lambda s: s.task.log_driver,
        Driver("", {"max-file": "3"}),
    ),
]


@pytest.mark.parametrize(("fragment", "top", "get", "expected"), SENT, ids=[row[0] for row in SENT])
def test_a_fragment_sets_its_part_of_the_spec(fragment: str, top: str, get: Get, expected: Any, tmp_path: Path) -> None:
    assert get(one(tmp_path, fragment, top)) == expected


# ---- warnings --------------------------------------------------------------------------------------------

#: (service fragment, expected warnings)
WARNINGS: list[tuple[str, list[str]]] = [
    ("restart: always", ["Ignoring unsupported options: restart"]),
    (
        "container_name: x\nexpose: [80]\nbuild: .\nlinks: [b]\nprivileged: true",
        [
            "Ignoring unsupported options: build, links, privileged",
            "Ignoring deprecated options: container_name: Setting the container name is not supported.",
            "Ignoring deprecated options: expose: Exposing ports is unnecessary - services on the same network can "
            "access each other's containers on any port.",
        ],
    ),
    (
        'ports: ["127.0.0.1:8080:80"]',
        ["ignoring IP-address (127.0.0.1:8080:80/tcp) service will listen on '0.0.0.0'"],
    ),
    ("tmpfs: /run\noom_score_adj: 5\ndepends_on: [nobody]", []),
]


@pytest.mark.parametrize(("fragment", "expected"), WARNINGS, ids=[row[0][:20] for row in WARNINGS])
def test_a_fragment_is_accepted_with_the_expected_warnings(fragment: str, expected: list[str], tmp_path: Path) -> None:
    assert load(tmp_path, text_of(fragment)).warnings == expected


# ---- networks, files, several files ----------------------------------------------------------------------


def test_an_external_network_with_local_scope_is_refused(tmp_path: Path) -> None:
    """Every engine has a network `docker_gwbridge`, which belongs to that engine alone."""
    message = error_text(tmp_path, "networks: [n]", "networks: {n: {external: true, name: docker_gwbridge}}")

    assert message.startswith(
        'network "docker_gwbridge" is declared as external, but it is not in the right scope: '
        '"local" instead of "swarm"'
    )


def test_an_external_network_is_assumed_to_exist(tmp_path: Path) -> None:
    """Docker asks the manager. Here the network is created beforehand, because the simulated cluster is new."""
    stack = load(tmp_path, text_of("networks: [n]", "networks: {n: {external: true}, unused: {external: true}}"))

    assert stack.networks == (NetworkSpec("n", attachable=True),)
    assert stack.services[0].task.networks == (NetworkAttachmentConfig("n", ("a",)),)
    assert stack.warnings == ["network n is external and is assumed to exist, an attachable overlay network"]


@pytest.mark.parametrize("name", ["host", "bridge"])
def test_a_predefined_network_is_not_created_and_has_no_alias(name: str, tmp_path: Path) -> None:
    stack = load(tmp_path, text_of("networks: [n]", f"networks: {{n: {{external: true, name: {name}}}}}"))

    assert stack.networks == ()
    assert stack.services[0].task.networks == (NetworkAttachmentConfig(name),)


def test_a_bridge_network_cannot_be_used_by_a_service(tmp_path: Path) -> None:
    """The client creates the network, but the daemon refuses the service."""
    message = error_text(tmp_path, "networks: [n]", "networks: {n: {driver: bridge}}")

    assert "The network st_n cannot be used with services. Only networks scoped to the swarm can be used" in message


def test_only_networks_that_are_used_are_created(tmp_path: Path) -> None:
    stack = load(tmp_path, text_of("networks: [n]", "networks: {m: , n: , default: {attachable: true}}"))

    assert [n.name for n in stack.networks] == ["st_n"]


def test_an_explicit_config_name_gets_no_stack_prefix(tmp_path: Path) -> None:
    (tmp_path / "f").write_text("content\n")
    text = text_of("configs: [{source: x, target: /etc/x, mode: 0440}]", 'configs: {x: {file: ./f, name: "x-${V:-1}"}}')

    stack = load(tmp_path, text)

    assert stack.services[0].task.container.configs == (FileReference("x-1", "/etc/x", "0", "0", 0o440),)
    assert [(c.name, c.data, c.labels) for c in stack.configs] == [("x-1", b"content\n", NAMESPACE)]


def test_a_second_file_overrides_and_extends_the_first(tmp_path: Path) -> None:
    """The second file replaces the port and the replicas, adds a variable and keeps the image."""
    base = 'services: {a: {image: busybox, ports: ["80:80"], environment: [A=1], deploy: {replicas: 2}}}\n'
    over = 'services: {a: {ports: ["80:81"], environment: [B=2], deploy: {replicas: 4}}}\n'

    spec = load(tmp_path, base, over).services[0]

    assert spec.endpoint is not None
    assert spec.endpoint.ports == (port(80, 81),)
    assert spec.task.container.env == ("A=1", "B=2")
    assert spec.mode == Replicated(4)
    assert spec.task.container.image == "busybox:latest"


def test_two_files_must_have_the_same_version(tmp_path: Path) -> None:
    reported = problems(tmp_path, 'version: "3.7"\nservices: {}\n', 'version: "3.8"\nservices: {}\n')

    assert [p.text.split(";")[0] for p in reported] == ["version mismatched between two composefiles : 3.7 and 3.8"]
    assert reported[0].file.endswith("1.yml")


def test_secrets_are_created_even_if_unused_and_in_file_order(tmp_path: Path) -> None:
    (tmp_path / "f").write_text("x")

    stack = load(
        tmp_path, text_of("hostname: h", "secrets: {z: {file: f}, b: {file: f, name: own}, e: {external: true}}")
    )

    assert [s.name for s in stack.secrets] == ["st_z", "own"]


def test_services_are_created_in_file_order(tmp_path: Path) -> None:
    stack = load(tmp_path, "services: {z: {image: i}, a: {image: i}, m: {image: i}}\n", "services: {b: {image: i}}\n")

    assert [s.name for s in stack.services] == ["st_z", "st_a", "st_m", "st_b"]


def test_a_file_without_services_is_accepted(tmp_path: Path) -> None:
    assert load(tmp_path, 'version: "3"\n').services == ()


@pytest.mark.parametrize("name", ["", " ", '""', "''"])
def test_a_stack_needs_a_name(name: str, tmp_path: Path) -> None:
    with pytest.raises(Exception, match="invalid stack name"):
        load(tmp_path, "services: {a: {image: i}}\n", name=name)


# ---- what the manager refuses ----------------------------------------------------------------------------

REFUSED_BY_MANAGER = [
    (
        'deploy: {endpoint_mode: dnsrr}\nports: ["80:80"]',
        "EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
    ),
    ("deploy: {placement: {constraints: [foo]}}", "constraint expected one operator from ==, !="),
]


@pytest.mark.parametrize(("fragment", "message"), REFUSED_BY_MANAGER, ids=[row[0] for row in REFUSED_BY_MANAGER])
def test_the_manager_refuses_invalid_specs_that_the_client_accepts(fragment: str, message: str, tmp_path: Path) -> None:
    """The client checks neither mistake: the stack loads, and the control API validates the spec."""
    spec = one(tmp_path, fragment)

    with pytest.raises(ApiError, match=message):
        check_service_spec(spec)


def test_a_host_mode_port_is_allowed_with_dnsrr(tmp_path: Path) -> None:
    """Only ports in ingress mode are refused together with `dnsrr`."""
    check_service_spec(one(tmp_path, "deploy: {endpoint_mode: dnsrr}\nports: [{target: 80, mode: host}]"))
