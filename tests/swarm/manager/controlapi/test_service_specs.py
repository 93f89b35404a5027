"""Validation of service specs, with the exact error messages (SwarmKit manager/controlapi/service.go, common.go)."""

from typing import Any

import pytest

from swarmsim.api.messages import CreateService
from swarmsim.api.specs import (
    NO_CONTAINER,
    ContainerSpec,
    EndpointSpec,
    FileReference,
    GenericRuntimeSpec,
    Global,
    GlobalJob,
    HealthConfig,
    Mount,
    NetworkAttachmentConfig,
    Placement,
    PortConfig,
    Replicated,
    ReplicatedJob,
    ResolutionMode,
    ResourceRequirements,
    Resources,
    RestartPolicy,
    ServiceSpec,
    TaskSpec,
    UpdateConfig,
)
from swarmsim.errors import ApiError
from swarmsim.swarm.manager.validation import check_name, check_service_spec
from .world import HOST, INGRESS, SECOND, World, container, port, publishing, spec


def refusal(service_spec: Any) -> str:
    """Return the message of the InvalidArgument error, or "" if the spec is valid."""
    try:
        check_service_spec(service_spec)
    except ApiError as error:
        assert error.code == "InvalidArgument"
        return error.text
    return ""


def resources(**amounts: int) -> TaskSpec:
    limits = ResourceRequirements(limits=Resources(**amounts))
    return TaskSpec(ContainerSpec("busybox"), resources=limits)


GOOD_NAMES = ["name", "n-me", "n_me", "n-m-e", "n--d", "N", "0", "a" * 63]
BAD_NAMES = ["_nam", ".nam", "-nam", "nam-", "n/me", "n&me", "////", "name\n", "näm", "n.me", "-" * 70 + "a"]


@pytest.mark.parametrize("name", GOOD_NAMES)
def test_valid_names_are_accepted(name: str) -> None:
    """Letters, digits, `-` and `_` are allowed inside of a name (SwarmKit TestValidateAnnotations)."""
    assert refusal(spec(name)) == ""


@pytest.mark.parametrize("name", BAD_NAMES)
def test_invalid_names_are_refused(name: str) -> None:
    """A name must be valid as one component of a DNS name (SwarmKit TestValidateAnnotations)."""
    assert refusal(spec(name)) == "name must be valid as a DNS name component"


def test_a_name_is_needed_and_has_at_most_63_characters() -> None:
    """An empty name and a name of 64 characters are refused, each with its own text."""
    assert refusal(spec("")) == "meta: name must be provided"
    assert refusal(spec("a" * 64)) == "name must be 63 characters or fewer"


def test_a_long_invalid_name_is_refused_quickly() -> None:
    """SwarmKit's regular expression would backtrack through every way to split the name."""
    with pytest.raises(ApiError):
        check_name("a" * 5_000 + "!")


def test_a_spec_is_needed() -> None:
    """A request to create a service without a spec is refused (SwarmKit TestCreateService)."""
    assert refusal(None) == "invalid argument"


def test_resources_must_be_zero_or_at_least_the_minimum() -> None:
    """Limits and reservations have the same minimum: 4 MiB and 0.001 CPUs (SwarmKit TestValidateResources)."""
    assert refusal(spec(task=resources(memory_bytes=1))) == "invalid memory value 1: Must be at least 4MiB"
    assert refusal(spec(task=resources(nano_cpus=42))) == "invalid cpu value 4.2e-08: Must be at least 0.001"
    assert refusal(spec(task=resources(memory_bytes=4 << 30))) == ""
    assert refusal(spec(task=resources(nano_cpus=1_000_000_000))) == ""
    reserved = ResourceRequirements(reservations=Resources(nano_cpus=999_999))
    text = "invalid cpu value 0.000999999: Must be at least 0.001"
    assert refusal(spec(task=TaskSpec(ContainerSpec("busybox"), resources=reserved))) == text


IMAGES = {
    "": "ContainerSpec: image reference must be provided",
    "busybox###": 'ContainerSpec: "busybox###" is not a valid repository/tag',
    "Busybox": 'ContainerSpec: "Busybox" is not a valid repository/tag',
    "busybox:": 'ContainerSpec: "busybox:" is not a valid repository/tag',
    "busybox:a b": 'ContainerSpec: "busybox:a b" is not a valid repository/tag',
    "a" * 64: f'ContainerSpec: "{"a" * 64}" is not a valid repository/tag',
    "busybox": "",
    "nginx:1.27-alpine": "",
    "registry.example.com:5000/team/app:v1": "",
    "localhost/app": "",
    "app@sha256:" + "0" * 64: "",
    "app:v1@sha256:" + "0" * 64: "",
}


@pytest.mark.parametrize(("image", "text"), IMAGES.items())
def test_the_image_must_be_a_valid_reference(image: str, text: str) -> None:
    """A missing or malformed image name is refused (SwarmKit TestValidateContainerSpec)."""
    assert refusal(spec(task=container(image=image))) == text


def test_duplicate_mount_targets_are_refused() -> None:
    """Two mounts cannot have the same path in the container."""
    mounts = (Mount("bind", "/data", "/a"), Mount("volume", "/data", "b"))

    assert refusal(spec(task=container(mounts=mounts))) == "ContainerSpec: duplicate mount point: /data"


HEALTH = {
    "interval": "ContainerSpec: Interval in HealthConfig cannot be less than 1ms",
    "timeout": "ContainerSpec: Timeout in HealthConfig cannot be less than 1ms",
    "start_period": "ContainerSpec: StartPeriod in HealthConfig cannot be less than 1ms",
    "start_interval": "ContainerSpec: StartInterval in HealthConfig cannot be less than 1ms",
}


@pytest.mark.parametrize(("field", "text"), HEALTH.items())
def test_health_check_durations_below_one_millisecond_are_refused(field: str, text: str) -> None:
    """Each duration of a health check is 0 or at least 1 ms."""
    for value, expected in ((-1, text), (999, text), (0, ""), (1_000, "")):
        health = HealthConfig(("CMD", "true"), **{field: value})  # type: ignore[arg-type]
        assert refusal(spec(task=container(healthcheck=health))) == expected


def test_negative_health_check_retries_are_refused() -> None:
    text = "ContainerSpec: Retries in HealthConfig cannot be negative"
    assert refusal(spec(task=container(healthcheck=HealthConfig(retries=-1)))) == text


TEMPLATES = {
    "{{.Node.Hostname}}": "",
    "{{ .Task.Slot }}-{{.Service.Name}}": "",
    "{{.Service.Labels.tier}}": "",
    '{{index .Service.Labels "a.b"}}': "",
    "{{.Nothing.There}}": '1:10: executing "expansion" at <.Nothing.There>: '
    "can't evaluate field Nothing in type *template.Context",
    "x{{.Task.Nope}}": '1:8: executing "expansion" at <.Task.Nope>: '
    "can't evaluate field Nope in type struct { ID string; Name string; Slot string }",
    "{{.Node.Hostname": "1: unclosed action",
    "{{nope}}": '1: function "nope" not defined',
}


@pytest.mark.parametrize(("text", "problem"), TEMPLATES.items())
def test_templates_with_errors_or_unknown_fields_are_refused(text: str, problem: str) -> None:
    """Templates for the hostname, the environment and mounts can only use fields that exist."""
    for field, task in (
        ("hostname", container(hostname=text)),
        ("env", container(env=("PLAIN=1", f"NAME={text}"))),
        ("mounts", container(mounts=(Mount("volume", "/data", text),))),
    ):
        expected = f"expanding {field} failed: template: expansion:{problem}" if problem else ""
        assert refusal(spec(task=task)) == expected


def policy(**fields: Any) -> str:
    return refusal(spec(task=TaskSpec(ContainerSpec("busybox"), restart=RestartPolicy(**fields))))


def test_negative_restart_durations_are_refused() -> None:
    """The delay and the window of a restart policy cannot be negative (SwarmKit TestValidateRestartPolicy)."""
    assert policy(delay=-1 * SECOND) == "TaskSpec: restart-delay cannot be negative"
    assert policy(window=-4 * SECOND) == "TaskSpec: restart-window cannot be negative"
    assert policy(delay=10 * SECOND, window=SECOND) == ""


def test_invalid_update_configs_are_refused() -> None:
    """Negative times and ratios outside of 0 to 1 are refused, but not for a rollback (SwarmKit TestValidateUpdate)."""
    ratio = "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1"
    delay, monitor = "TaskSpec: update-delay cannot be negative", "TaskSpec: update-monitor cannot be negative"
    for config, text in (
        (UpdateConfig(delay=-SECOND), delay),
        (UpdateConfig(monitor=-SECOND), monitor),
        (UpdateConfig(max_failure_ratio=-0.1), ratio),
        (UpdateConfig(max_failure_ratio=1.1), ratio),
        (UpdateConfig(delay=SECOND, monitor=10 * SECOND, max_failure_ratio=0.5), ""),
    ):
        assert refusal(spec(update=config)) == text
        assert refusal(spec(rollback=config)) == ""


def test_constraints_must_parse() -> None:
    """The parser's error is a plain one, so its code is Unknown (SwarmKit service.go, `validatePlacement`)."""
    task = TaskSpec(ContainerSpec("busybox"), placement=Placement(("node.role = manager",)))

    with pytest.raises(ApiError) as refused:
        check_service_spec(spec(task=task))

    assert (refused.value.code, refused.value.text) == ("Unknown", "constraint expected one operator from ==, !=")


def test_negative_replica_counts_and_job_update_configs_are_refused() -> None:
    assert refusal(spec(mode=Replicated(-1))) == "Number of replicas must be non-negative"
    assert refusal(spec(mode=ReplicatedJob(-1, 1))) == "Maximum concurrent jobs must not be negative"
    assert refusal(spec(mode=ReplicatedJob(1, -1))) == "Total completed jobs must not be negative"
    for mode in (ReplicatedJob(1, 1), GlobalJob()):
        assert refusal(spec(mode=mode, update=UpdateConfig())) == "Jobs may not have an update config"
        assert refusal(spec(mode=mode)) == ""
    assert refusal(spec(mode=Replicated(0))) == refusal(spec(mode=Global())) == ""


def test_duplicate_published_ports_are_refused() -> None:
    """A service can publish a port once for each protocol, whatever the mode; unpublished ports never conflict."""
    twice = "EndpointSpec: duplicate published ports provided"
    assert refusal(publishing("a", port(9000), port(9000, target=81))) == twice
    assert refusal(publishing("a", port(9000), port(9000, HOST))) == twice
    assert refusal(publishing("a", port(9000), port(9000, protocol="udp"))) == ""
    assert refusal(publishing("a", port(0), port(0))) == ""


def test_a_dnsrr_service_cannot_publish_ingress_ports() -> None:
    text = "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"
    ingress = spec(endpoint=EndpointSpec(ResolutionMode.DNSRR, (port(0, INGRESS),)))
    host = spec(endpoint=EndpointSpec(ResolutionMode.DNSRR, (port(80, HOST),)))

    assert (refusal(ingress), refusal(host)) == (text, "")


@pytest.mark.parametrize("kind", ["secret", "config"])
def test_malformed_secret_and_config_references_are_refused(kind: str) -> None:
    """Each secret or config has a name and its own target (SwarmKit TestSecretValidation, TestConfigValidation)."""

    def references(*pairs: tuple[str, str]) -> str:
        files = tuple(FileReference(name, target) for name, target in pairs)
        return refusal(spec(task=container(**{f"{kind}s": files})))

    assert references(("", "file")) == f"malformed {kind} reference"
    assert references(("a", "")) == f"malformed file {kind} reference, invalid target file name provided"
    conflict = f"{kind} references 'a' and '{{}}' have a conflicting target: 'file'"
    assert references(("a", "file"), ("b", "file")) == conflict.format("b")
    assert references(("a", "file"), ("a", "file")) == conflict.format("a")
    assert references(("a", "file"), ("a", "other")) == ""
    for target in ("../secretfile.txt", "/file.txt", ".file.txt"):
        assert references(("a", target)) == ""


def test_a_service_cannot_be_attached_to_ingress_explicitly() -> None:
    """A spec cannot name the ingress network; a network that does not exist is accepted here."""
    world = World()
    task = TaskSpec(ContainerSpec("busybox"), networks=(NetworkAttachmentConfig("ingress"),))

    text = 'Service cannot be explicitly attached to the ingress network "ingress"'
    assert world.refused(CreateService(spec(task=task))) == ("InvalidArgument", text)
    world.create(spec(task=TaskSpec(ContainerSpec("busybox"), networks=(NetworkAttachmentConfig("nobody"),))))


def test_the_first_invalid_port_determines_the_error() -> None:
    """service.go `validateEndpointSpec`."""
    twice = port(80, HOST), port(80, HOST), port(81)
    late = port(81), port(80, HOST), port(80, HOST)

    def error_for(*ports: PortConfig) -> str:
        return refusal(spec(endpoint=EndpointSpec(ResolutionMode.DNSRR, ports)))

    assert error_for(*twice) == "EndpointSpec: duplicate published ports provided"
    assert error_for(*late) == "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"


def generic(kind: str, payload: tuple[str, bytes] | None = ("type", b"1")) -> str:
    return refusal(spec(task=TaskSpec(NO_CONTAINER, runtime=GenericRuntimeSpec(kind, payload))))


def test_a_generic_runtime_has_a_name_and_a_payload() -> None:
    """A generic runtime needs a valid name and a complete payload (SwarmKit TestValidateTaskSpec)."""
    assert generic("plugin") == generic("any") == ""
    assert generic("") == 'Generic runtime: Invalid name ""'
    assert generic("c") == 'Generic runtime: Invalid name "c"'
    assert generic("Container") == 'Generic runtime: "Container" is a reserved name'
    assert generic("attachment") == 'Generic runtime: "attachment" is a reserved name'
    assert generic("plugin", None) == "Generic runtime is missing payload"
    assert generic("plugin", ("", b"1")) == "Generic runtime is missing payload type"
    assert generic("plugin", ("type", b"")) == "Generic runtime has an empty payload"


def test_a_service_needs_a_task_template() -> None:
    """SwarmKit TestValidateTaskSpec."""
    assert refusal(ServiceSpec("web", None)) == "TaskSpec: missing runtime"  # type: ignore[arg-type]
