"""Networks, secrets, configs and the cluster over the control API (SwarmKit manager/controlapi)."""

from dataclasses import replace
from typing import Any

import pytest

from swarmsim.api.messages import (
    CreateConfig,
    CreateNetwork,
    CreateSecret,
    ListObjects,
    RemoveConfig,
    RemoveNetwork,
    RemoveSecret,
    UpdateCluster,
    UpdateConfig,
    UpdateSecret,
)
from swarmsim.api.objects import EncryptionKey, Network, NetworkAttachment, NodeDescription, Service
from swarmsim.api.specs import (
    ClusterSpec,
    ConfigSpec,
    ContainerSpec,
    Driver,
    FileReference,
    IpamConfig,
    NetworkAttachmentConfig,
    NetworkSpec,
    SecretSpec,
    TaskSpec,
)
from swarmsim.api.states import TaskState
from swarmsim.errors import ApiError
from swarmsim.swarm.manager.controlapi.networks import check_ipam
from swarmsim.swarm.manager.validation import PREDEFINED
from .world import SECOND, World, container, node, port, publishing, spec, task

S = TaskState
INVALID = ("InvalidArgument", "invalid argument")


@pytest.fixture
def world() -> World:
    return World()


# ---- networks -------------------------------------------------------------------------------------------------------


def test_a_network_is_created_and_removed(world: World) -> None:
    network = world.send(CreateNetwork(NetworkSpec("net")))
    world.send(RemoveNetwork(network.id))

    assert world.refused(RemoveNetwork(network.id)) == ("NotFound", f"network {network.id} not found")
    assert world.refused(RemoveNetwork("")) == INVALID


def test_invalid_network_names_and_flags_are_refused(world: World) -> None:
    """network.go `validateNetworkSpec`."""
    attachable = ("InvalidArgument", "ingress network cannot be attachable")
    label = f"label {PREDEFINED} is for internally created predefined networks and cannot be applied by users"

    assert world.refused(CreateNetwork(NetworkSpec(""))) == ("InvalidArgument", "meta: name must be provided")
    assert world.refused(CreateNetwork(NetworkSpec("a", ingress=True, attachable=True))) == attachable
    assert world.refused(CreateNetwork(NetworkSpec("a", {PREDEFINED: "true"}))) == ("PermissionDenied", label)
    taken = ("Unknown", "name conflicts with an existing object")
    assert world.refused(CreateNetwork(NetworkSpec("Ingress"))) == taken


def test_a_second_ingress_network_is_refused(world: World) -> None:
    (ingress,) = world.store.networks.values()

    text = f"ingress network ({ingress.id}) is already present"
    assert world.refused(CreateNetwork(NetworkSpec("other", ingress=True))) == ("AlreadyExists", text)


def ipam(subnet: str = "192.168.0.0/16", range: str = "", gateway: str = "") -> str:
    try:
        check_ipam(IpamConfig(subnet, range, gateway))
    except ApiError as error:
        assert error.code == "InvalidArgument"
        return error.text.removeprefix("ipam configuration: ")
    return ""


def test_ipam_configuration_is_validated() -> None:
    """The subnet must contain the range and the gateway (SwarmKit TestValidateIPAMConfiguration)."""
    with pytest.raises(ApiError, match="ipam configuration: cannot be empty"):
        check_ipam(None)
    for bad in ("", "bad", "192.168.0.0", "192.168.0.0/33", "192.168.0.0/255.255.0.0"):
        assert ipam(bad) == f"invalid subnet {bad}"
    assert ipam(range="bad") == "invalid range bad"
    assert ipam(range="192.169.1.0/24") == "subnet 192.168.0.0/16 does not contain range 192.169.1.0/24"
    assert ipam(range="192.168.1.0/24") == ""
    assert ipam(gateway="bad") == "invalid gateway bad"
    assert ipam(gateway="192.169.1.1") == "subnet 192.168.0.0/16 does not contain gateway 192.169.1.1"
    assert ipam(gateway="192.168.1.1") == ""
    assert ipam("fd00::/64", gateway="fd00::1") == ""


def test_a_network_with_an_invalid_ipam_configuration_is_refused(world: World) -> None:
    bad = NetworkSpec("net", ipam=(IpamConfig("10.1.0.0/24"), IpamConfig("nonsense")))

    assert world.refused(CreateNetwork(bad)) == ("InvalidArgument", "ipam configuration: invalid subnet nonsense")


def test_a_predefined_network_cannot_be_removed(world: World) -> None:
    world.manager.create(Network("n1", NetworkSpec("bridge", {PREDEFINED: "true"}, "bridge"), predefined=True))

    text = "network n1 (bridge) is a swarm predefined network and cannot be removed"
    assert world.refused(RemoveNetwork("bridge")) == ("FailedPrecondition", text)


def test_a_network_in_use_cannot_be_removed(world: World) -> None:
    """A service uses a network by name or id. A running task uses it even after its service is removed."""
    world.manager.create(Network("n1", NetworkSpec("net")))
    attached = TaskSpec(ContainerSpec("busybox"), networks=(NetworkAttachmentConfig("net"),))
    service = world.create(spec(task=attached))
    world.manager.create(task("t1", S.RUNNING, networks=(NetworkAttachment("n1"),)))

    in_service = f"network n1 is in use by service {service.id}"
    assert world.refused(RemoveNetwork("n1")) == ("FailedPrecondition", in_service)
    world.manager.delete(service)
    assert world.refused(RemoveNetwork("n1")) == ("FailedPrecondition", "network n1 is in use by task t1")


@pytest.mark.parametrize("fields", [{"desired": S.SHUTDOWN}, {"state": S.FAILED}])
def test_an_ended_or_stopping_task_does_not_block_network_removal(world: World, fields: dict[str, Any]) -> None:
    """Only desired and observed states up to RUNNING count."""
    state = fields.pop("state", S.RUNNING)
    world.manager.create(Network("n1", NetworkSpec("net")))
    world.manager.create(task("t1", state, networks=(NetworkAttachment("n1"),), **fields))

    world.send(RemoveNetwork("n1"))


def test_ingress_cannot_be_removed_while_a_service_depends_on_it(world: World) -> None:
    service = world.create(publishing("web", port(80)))
    text = f"ingress network cannot be removed because service {service.id} depends on it"

    assert world.refused(RemoveNetwork("ingress")) == ("FailedPrecondition", text)
    world.manager.delete(service)
    world.send(RemoveNetwork("ingress"))


# ---- secrets and configs --------------------------------------------------------------------------------------------

KINDS = {
    "secret": (SecretSpec, CreateSecret, UpdateSecret, RemoveSecret, 500 * 1024),
    "config": (ConfigSpec, CreateConfig, UpdateConfig, RemoveConfig, 1000 * 1024),
}
BAD_NAMES = [
    "-a", "_a", ".a", "a-", "a_", "a.", "a/b", "a b", "a&b", "ä", "a" * 65, "/", "a\n", "ab?", "a,b", "a:b", "a;b",
    "a+b", "a@b", "a#b", "(a)",
]  # fmt: skip


class FileKind:
    """The spec and request classes of either secrets or configs."""

    def __init__(self, kind: str) -> None:
        self.kind = kind
        self.spec: Any
        self.create: Any
        self.update: Any
        self.remove: Any
        self.spec, self.create, self.update, self.remove, self.limit = KINDS[kind]

    def using(self, *names: str) -> TaskSpec:
        return container(**{f"{self.kind}s": tuple(FileReference(n, n) for n in names)})


@pytest.fixture(params=["secret", "config"])
def file(request: Any) -> FileKind:
    return FileKind(request.param)


def test_secret_and_config_names_are_validated(world: World, file: FileKind) -> None:
    """Names of secrets and configs have the same rules (SwarmKit TestValidateSecretSpec, TestValidateConfigSpec)."""
    invalid = (
        "InvalidArgument",
        "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]",
    )
    assert world.refused(file.create(None)) == INVALID
    assert world.refused(file.create(file.spec("", data=b"1"))) == ("InvalidArgument", "name must be provided")
    for name in BAD_NAMES:
        assert world.refused(file.create(file.spec(name, data=b"1"))) == invalid, name
    for name in ("a", "a" * 64, "a-b_c.d", "0"):
        world.send(file.create(file.spec(name, data=b"1")))


def test_secret_and_config_data_must_not_be_empty_or_too_large(world: World, file: FileKind) -> None:
    """The data must have at least one byte and be smaller than the limit."""
    text = f"{file.kind} data must be larger than 0 and less than {file.limit} bytes"
    for size in (0, file.limit):
        assert world.refused(file.create(file.spec("f", data=b"x" * size))) == ("InvalidArgument", text)
    world.send(file.create(file.spec("f", data=b"x" * (file.limit - 1))))


def test_a_secret_of_a_driver_needs_no_data(world: World) -> None:
    """A secret that comes from a driver needs no data, but the driver needs a name."""
    nameless = SecretSpec("s", driver=Driver(""))

    assert world.refused(CreateSecret(nameless)) == ("InvalidArgument", "secret driver must have a name")
    world.send(CreateSecret(SecretSpec("s", driver=Driver("vault"))))


def test_secret_and_config_names_are_unique(world: World, file: FileKind) -> None:
    world.send(file.create(file.spec("f", data=b"1")))

    assert world.refused(file.create(file.spec("F", data=b"1"))) == ("AlreadyExists", f"{file.kind} F already exists")


def stored(world: World, id: str) -> Any:
    return world.store.secrets.get(id) or world.store.configs[id]


def test_only_the_labels_of_a_secret_or_config_may_change(world: World, file: FileKind) -> None:
    """`docker stack deploy` prints this error when a file's content has changed."""
    created = world.send(file.create(file.spec("f", {"a": "1"}, b"1")))
    only_labels = ("InvalidArgument", "only updates to Labels are allowed")

    assert world.refused(file.update(created.id, created.version, file.spec("g", data=b"1"))) == only_labels
    assert world.refused(file.update(created.id, created.version, file.spec("f", data=b"2"))) == only_labels
    updated = world.send(file.update(created.id, created.version, file.spec("f", {"b": "2"})))
    assert updated.spec.labels == {"b": "2"}
    assert stored(world, created.id).spec.data == b"1"
    stale = file.update(created.id, created.version, file.spec("f", data=b"1"))
    assert world.refused(stale) == ("Unknown", "update out of sequence")
    assert world.refused(file.update("", 1, created.spec)) == INVALID
    assert world.refused(file.update(created.id, None, created.spec)) == INVALID
    assert world.refused(file.update("x", 1, created.spec)) == ("NotFound", f"{file.kind} x not found")


def test_a_secret_or_config_in_use_cannot_be_removed(world: World, file: FileKind) -> None:
    """The error names the services that use the secret or config (SwarmKit TestRemoveUsedConfig)."""
    created = world.send(file.create(file.spec("f", data=b"1")))
    services = [world.create(spec(name, file.using("f"))) for name in ("one", "two")]

    text = f"{file.kind} 'f' is in use by the following services: one, two"
    assert world.refused(file.remove(created.id)) == ("InvalidArgument", text)
    world.manager.delete(services[0])
    text = f"{file.kind} 'f' is in use by the following service: two"
    assert world.refused(file.remove(created.id)) == ("InvalidArgument", text)
    world.manager.delete(services[1])
    world.send(file.remove(created.id))
    assert world.refused(file.remove(created.id)) == ("NotFound", f"{file.kind} {created.id} not found")
    assert world.refused(file.remove("")) == ("InvalidArgument", f"{file.kind} ID must be provided")


def test_listing_omits_secret_data_but_includes_config_data(world: World) -> None:
    world.send(CreateSecret(SecretSpec("s", data=b"hush")))
    world.send(CreateConfig(ConfigSpec("c", data=b"loud")))

    assert [s.spec.data for s in world.send(ListObjects("secret"))] == [b""]
    assert [c.spec.data for c in world.send(ListObjects("config"))] == [b"loud"]


# ---- the cluster ----------------------------------------------------------------------------------------------------


def update(world: World, **fields: Any) -> UpdateCluster:
    """Build the request of `docker swarm update` from settings and `rotate_...` flags."""
    cluster = world.store.cluster
    assert cluster is not None
    rotate = {name: fields.pop(name) for name in list(fields) if name.startswith("rotate_")}
    return UpdateCluster(cluster.version, replace(cluster.spec, **fields), **rotate)


def cluster_of(world: World) -> Any:
    return world.store.cluster


def test_invalid_cluster_specs_are_refused(world: World) -> None:
    """An expiry under an hour, a negative heartbeat and a new name are refused (SwarmKit TestValidateClusterSpec)."""
    minute = 60 * SECOND
    expiry = ("InvalidArgument", "minimum certificate expiry time is: 1h0m0s")
    beat = ("InvalidArgument", "heartbeat time period cannot be a negative duration")
    name = ("InvalidArgument", "modification of cluster name is not allowed")

    assert world.refused(UpdateCluster(1, None)) == INVALID
    assert world.refused(UpdateCluster(None, ClusterSpec())) == INVALID
    assert world.refused(update(world, node_cert_expiry=29 * minute)) == expiry
    assert world.refused(update(world, heartbeat_period=-29 * minute)) == beat
    for invalid_name in ("", "blah"):
        assert world.refused(update(world, name=invalid_name)) == name


def test_a_cluster_update_with_a_stale_version_is_refused(world: World) -> None:
    first = update(world, task_history_limit=7)
    world.send(first)

    assert cluster_of(world).spec.task_history_limit == 7
    assert world.refused(first) == ("Unknown", "update out of sequence")


def test_join_tokens_are_rotated_independently(world: World) -> None:
    """The digest part of the token stays, and the secret part changes."""
    before = cluster_of(world)
    world.send(update(world, rotate_worker_token=True))
    middle = cluster_of(world)
    world.send(update(world, rotate_manager_token=True))
    after = cluster_of(world)

    assert before.join_token_worker != middle.join_token_worker == after.join_token_worker
    assert before.join_token_manager == middle.join_token_manager != after.join_token_manager
    assert middle.join_token_worker.startswith("SWMTKN-1-d-")


def test_the_unlock_key_follows_autolock_and_rotation_requests(world: World) -> None:
    """The unlock key exists only with autolock and changes on request (SwarmKit TestUpdateClusterRotateUnlockKey)."""
    keys = []
    for fields in (
        {"rotate_unlock_key": True},
        {"autolock": True},
        {"rotate_unlock_key": True},
        {},
        {"autolock": False, "rotate_unlock_key": True},
    ):
        world.send(update(world, **fields))
        keys.append(cluster_of(world).unlock_key)

    off, on, rotated, same, gone = keys
    assert off == gone == ""
    assert on and rotated and on != rotated
    assert rotated == same


def test_responses_omit_the_unlock_key_and_the_network_keys(world: World) -> None:
    world.manager.write(cluster_of(world).evolve(network_keys=(EncryptionKey("gossip", 1, "k"),)))
    answer = world.send(update(world, autolock=True))

    for shown in (answer, *world.send(ListObjects("cluster"))):
        assert (shown.unlock_key, shown.network_keys) == ("", ())
    assert cluster_of(world).unlock_key
    assert cluster_of(world).network_keys


def test_lists_are_complete_and_sorted_by_id(world: World) -> None:
    """memory.go `find`, `All`: the store iterates over the index of ids."""
    services = [world.create(spec(name)) for name in ("one", "two", "three")]

    listed = [s.id for s in world.send(ListObjects("service")) if isinstance(s, Service)]
    assert listed == sorted(s.id for s in services)


def test_lists_are_filtered(world: World) -> None:
    """service.go `ListServices`. Names are case sensitive."""
    services = {name: world.create(spec(name)) for name in ("web", "Webby", "db")}

    def listed(**filters: tuple[str, ...]) -> set[str]:
        return {s.name for s in world.send(ListObjects("service", **filters))}

    assert listed(names=("web", "nobody")) == {"web"}
    assert listed(names=("WEB",)) == set()
    assert listed(name_prefixes=("We", "d")) == {"Webby", "db"}
    assert listed(id_prefixes=(services["db"].id[:6],)) == {"db"}
    assert listed(names=("db",), name_prefixes=("web",)) == set()


def test_nodes_are_listed_by_their_hostnames(world: World) -> None:
    """nodes.go: a node's name in the index is its hostname."""
    world.manager.create(node("abc").evolve(description=NodeDescription("w1")))

    assert [n.id for n in world.send(ListObjects("node", name_prefixes=("w",)))] == ["abc"]


def test_responses_to_secret_changes_omit_the_data(world: World) -> None:
    """secret.go: "we should never return the actual secret data". A config's data is returned."""
    secret = world.send(CreateSecret(SecretSpec("s", data=b"1")))
    config = world.send(CreateConfig(ConfigSpec("c", data=b"1")))
    updated = world.send(UpdateSecret(secret.id, secret.version, SecretSpec("s", {"a": "b"})))

    assert (secret.spec.data, updated.spec.data, config.spec.data) == (b"", b"", b"1")
    assert stored(world, secret.id).spec.data == b"1"


@pytest.mark.parametrize("driver", ["", "bridge", "host", "ipvlan", "macvlan", "overlay"])
def test_built_in_network_drivers_are_accepted(world: World, driver: str) -> None:
    """cnmallocator `ValidateNetworkDriver`. An empty driver name means overlay."""
    assert world.send(CreateNetwork(NetworkSpec("net", driver=driver))).spec.driver == driver


@pytest.mark.parametrize("driver", ["invalid-must-never-exist", "null"])
def test_an_unknown_network_driver_is_refused(world: World, driver: str) -> None:
    """The driver of a network is built in or a plugin (SwarmKit TestManager)."""
    text = f"error during lookup of plugin {driver}"
    assert world.refused(CreateNetwork(NetworkSpec("net", driver=driver))) == ("InvalidArgument", text)


def test_a_network_plugin_of_the_manager_is_accepted_as_a_driver(world: World) -> None:
    plugins = (("Network", "weave"), ("Log", "mine"))
    world.manager.create(node("m1").evolve(description=NodeDescription("m1", plugins=plugins)))

    world.send(CreateNetwork(NetworkSpec("net", driver="weave")))
    assert world.refused(CreateNetwork(NetworkSpec("other", driver="mine")))[0] == "InvalidArgument"
