"""The Docker Engine API requests that change the swarm (moby daemon/cluster, api/server/router).

Each class parses its request in its constructor, and raises `ApiError` if the request is malformed. `summary` describes
the request with the verb of the equivalent scenario step, so that reports and checks treat the two the same. `run`
executes it.
"""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any, ClassVar, NamedTuple
from urllib.parse import parse_qsl, unquote

from swarmsim.api import docker_json as dj
from swarmsim.api import messages as m
from swarmsim.api.ipam_checks import check_pools
from swarmsim.api.objects import Network, Service
from swarmsim.api.specs import ClusterSpec, Replicated, ReplicatedJob, ServiceSpec
from swarmsim.api.states import Availability, NodeRole
from swarmsim.errors import ApiError, EngineError
from swarmsim.swarm.agent.mounts import UNRESOLVED_SOURCE, is_relative
from swarmsim.swarm.manager.controlapi.networks import DRIVERS
from swarmsim.world.cluster import NO_SWARM
from ..base import ApiCalls
from ..create import describe
from ..resolve import keep_credentials, with_credentials
from . import local_networks as local
from .api_filters import Filters, Query, boolean, flag, invalid, version
from .rules import NOT_IN_A_SWARM, POLL_INTERVAL, Daemon, LeaderView
from .service_names import random_name

#: A service with more tasks would keep a live simulation busy for minutes.
MAX_REPLICAS = 100_000
#: The shortest heartbeat period, in microseconds. A shorter period would also keep a live simulation too busy.
MIN_HEARTBEAT = 100_000
#: How long the engine looks for a plugin, in microseconds (moby pkg/plugins `loadWithRetry`).
PLUGIN_SEARCH = 15_000_000


class WriteRequest(NamedTuple):
    """One HTTP request. `id` is the part of the path that names an object; the other fields mirror the `api` step."""

    id: str
    query: Query
    body: Any
    secret_data: bytes = b""
    with_registry_auth: bool = False
    images: Mapping[str, Any] = {}


class Summary(NamedTuple):
    """The fields of the `StepSent` event."""

    verb: str
    target: str
    detail: str = ""
    nodes: tuple[str, ...] = ()
    stops: bool = False  # the request may stop containers
    updates: bool = False  # the request may start a rolling update
    variant: str = ""
    replicas: int | None = None


class Write:
    """Base class of the requests. `parameters` lists the query keys that a request uses."""

    parameters: ClassVar[tuple[str, ...]] = ()
    has_body: ClassVar[bool] = True

    def __init__(self, request: WriteRequest) -> None:
        self.request = request

    def summary(self, daemon: Daemon) -> Summary | None:
        """Describe the request as the equivalent step, or return None if there is none."""
        return None

    def run(self, daemon: Daemon) -> ApiCalls:
        """Execute the request, and return the data for the response."""
        raise NotImplementedError


def get_field(body: Any, key: str) -> Any:
    """Return a field of a JSON object, ignoring the case of its name."""
    values = [value for name, value in body.items() if name.lower() == key.lower()] if isinstance(body, dict) else []
    return values[-1] if values else None


def _view_now(daemon: Daemon) -> LeaderView | None:
    """Return the leader's state, or None if reading it would wait or fail."""
    try:
        return daemon.view()
    except ApiError:
        return None


def _read_object(daemon: Daemon, request: Any) -> Any:
    """Return the object's current state, or None if it cannot be read."""
    view = _view_now(daemon)
    if view is None:
        return None
    try:
        return view.node(request.node) if type(request) is m.GetNode else view.read(request)
    except ApiError:
        return None


# ---- swarm -----------------------------------------------------------------------------------------------


def _check_heartbeat(spec: ClusterSpec) -> None:
    if spec.heartbeat_period < MIN_HEARTBEAT:
        raise invalid("a dispatcher heartbeat period below 100ms is too short for swarmsim to simulate")


class InitSwarmWrite(Write):
    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        options = dj.init_request_from_json(request.body)
        _check_heartbeat(options.spec)
        self.force = options.force_new_cluster

    def summary(self, daemon: Daemon) -> Summary:
        if self.force and daemon.node.in_swarm:
            return Summary("init_swarm", daemon.name, "force new cluster", (daemon.name,), variant="force")
        return Summary("init_swarm", daemon.name, nodes=(daemon.name,))

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.cluster.await_engine(daemon.name)
        daemon.check_up()
        options = dj.init_request_from_json(self.request.body, daemon.cluster.spec.swarm)
        if self.force and daemon.node.in_swarm:
            yield from daemon.force_new_cluster()
        else:
            yield from daemon.init(options.spec, options.advertise_addr, options.listen_addr)
        view = yield from daemon.await_view()
        assert daemon.node.identity is not None, "a manager without a certificate"
        node = view.read(m.GetNode(daemon.node.identity.node_id))
        if options.availability is not Availability.ACTIVE:
            yield daemon.cluster.env.timeout(10 * POLL_INTERVAL)  # wait until the new leader has stored its node
            node = yield from daemon.send(m.GetNode(node.id))
            spec = replace(node.spec, availability=options.availability)
            yield from daemon.send(m.UpdateNode(node.id, node.version, spec))
        return node


class JoinSwarmWrite(Write):
    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.options = dj.join_request_from_json(request.body)

    def summary(self, daemon: Daemon) -> Summary:
        swarm = daemon.cluster.store_recorder.swarm
        roles = {swarm.join_token_manager: "as manager", swarm.join_token_worker: "as worker"} if swarm else {}
        return Summary("join", daemon.name, roles.get(self.options.token, "another token"), (daemon.name,))

    def run(self, daemon: Daemon) -> ApiCalls:
        options = self.options
        yield from daemon.cluster.await_engine(daemon.name)
        yield from daemon.join(
            options.remote_addrs[0], options.token, options.availability, options.advertise_addr, options.listen_addr
        )


class LeaveSwarmWrite(Write):
    parameters = ("force",)
    has_body = False

    def summary(self, daemon: Daemon) -> Summary:
        detail = "force" if flag(self.request.query, "force") else ""
        return Summary("leave", daemon.name, detail, (daemon.name,), stops=True, variant=detail)

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.leave(flag(self.request.query, "force"))


class UpdateSwarmWrite(Write):
    parameters = ("version", "rotateWorkerToken", "rotateManagerToken", "rotateManagerUnlockKey")

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        spec = dj.swarm_spec_from_json(request.body, ClusterSpec())
        if spec.heartbeat_period >= 0:  # a negative period is left for the manager to refuse
            _check_heartbeat(spec)
        self.version = version(request.query, "swarm")
        self.rotations = [boolean(request.query, key) for key in self.parameters[1:]]

    def summary(self, daemon: Daemon) -> Summary:
        names = ("rotate worker token", "rotate manager token", "rotate unlock key")
        detail = ", ".join(name for name, requested in zip(names, self.rotations, strict=True) if requested)
        swarm = _read_object(daemon, m.GetCluster())
        if swarm and dj.swarm_spec_from_json(self.request.body, swarm.spec).force_rotate > swarm.spec.force_rotate:
            return Summary("rotate_ca", "default")
        return Summary("update_swarm", "default", detail)

    def run(self, daemon: Daemon) -> ApiCalls:
        view = yield from daemon.await_view()
        spec = dj.swarm_spec_from_json(self.request.body, view.swarm.spec)
        yield from daemon.send(m.UpdateCluster(self.version, spec, *self.rotations))


class UnlockSwarmWrite(Write):
    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.key = dj.unlock_key_from_json(request.body)

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("unlock_swarm", daemon.name, nodes=(daemon.name,))

    def run(self, daemon: Daemon) -> ApiCalls:
        if not daemon.node.in_swarm:
            raise EngineError(NOT_IN_A_SWARM)
        if not daemon.node.is_locked:
            daemon.check_manager()
            raise EngineError("swarm is not locked", "AlreadyExists")
        yield from daemon.unlock(self.key)


# ---- nodes -----------------------------------------------------------------------------------------------


class UpdateNodeWrite(Write):
    parameters = ("version",)

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.version = version(request.query, "node")
        self.spec = dj.node_spec_from_json(request.body)

    def summary(self, daemon: Daemon) -> Summary | None:
        node = _read_object(daemon, m.GetNode(self.request.id))
        new = self.spec
        if node is None:
            return None
        new_labels = [f"{key}={value}" for key, value in new.labels.items() if node.spec.labels.get(key) != value]
        label_changes = new_labels + [f"without {key}" for key in node.spec.labels if key not in new.labels]
        verb = "label"
        if new.availability is not node.spec.availability:
            verb = ("activate", "pause", "drain")[new.availability]  # in the order of `Availability`
        elif new.desired_role is not node.spec.desired_role:
            verb = "promote" if new.desired_role is NodeRole.MANAGER else "demote"
        elif not label_changes:
            return None
        detail, variant = ", ".join(label_changes), "remove" if verb == "label" and not new_labels else ""
        return Summary(verb, node.hostname, detail, (node.hostname,), stops=verb == "drain", variant=variant)

    def run(self, daemon: Daemon) -> ApiCalls:
        node = (yield from daemon.await_view()).node(self.request.id)
        yield from daemon.send(m.UpdateNode(node.id, self.version, self.spec))


class RemoveNodeWrite(Write):
    parameters = ("force",)
    has_body = False

    def summary(self, daemon: Daemon) -> Summary | None:
        node = _read_object(daemon, m.GetNode(self.request.id))
        detail = "force" if flag(self.request.query, "force") else ""
        return None if node is None else Summary("remove_node", node.hostname, detail, (node.hostname,))

    def run(self, daemon: Daemon) -> ApiCalls:
        node = (yield from daemon.await_view()).node(self.request.id)
        try:
            yield from daemon.send(m.RemoveNode(node.id, flag(self.request.query, "force")))
        except ApiError as error:
            text = error.text.replace(f"node {node.id} ", f"node {dj.docker_id(node.id)} ")  # the ID that clients know
            raise (error if text == error.text else ApiError(error.code, text)) from None


# ---- services --------------------------------------------------------------------------------------------


class ServiceWrite(Write):
    """A request with a service spec in its body. The spec's references are resolved only when the request runs."""

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.spec = dj.service_spec_from_json(request.body, images=request.images)
        mode = self.spec.mode
        count = mode.replicas if isinstance(mode, Replicated) else 0
        if isinstance(mode, ReplicatedJob):  # a `max_concurrent` of 0 means no limit
            count = min(mode.max_concurrent or 2**64, mode.total_completions)
        if count > MAX_REPLICAS:
            raise invalid(f"{count} tasks are too many to simulate; swarmsim takes at most {MAX_REPLICAS} per service")

    def resolve_spec(self, daemon: Daemon, view: LeaderView, current: ServiceSpec | None = None) -> ServiceSpec:
        swarm_objects = view.all("network"), view.all("secret"), view.all("config")
        directory = dj.Directory(*swarm_objects, local.local_networks(daemon))
        spec = dj.service_spec_from_json(self.request.body, directory, current, self.request.images)
        if any(mount.type == "image" for mount in spec.task.container.mounts):  # SwarmKit has no such type
            raise invalid('invalid MountType: "image"')
        return with_credentials(daemon.cluster, _with_sources_as_sent(spec, current), self.request.with_registry_auth)


def _with_sources_as_sent(spec: ServiceSpec, current: ServiceSpec | None) -> ServiceSpec:
    """Mark relative bind sources, so that nodes reject them.

    Sources that came from a stack file are not marked, because Docker's client would have made them absolute.
    """
    container = spec.task.container
    current_mounts = current.task.container.mounts if current else ()
    from_file = [mount.source for mount in current_mounts if UNRESOLVED_SOURCE not in mount.options]
    mounts = tuple(
        replace(mount, options={**mount.options, UNRESOLVED_SOURCE: True})
        if is_relative(mount) and mount.source not in from_file
        else mount
        for mount in container.mounts
    )
    if mounts == container.mounts:
        return spec
    return spec.with_container(mounts=mounts)


class CreateServiceWrite(ServiceWrite):
    def summary(self, daemon: Daemon) -> Summary:
        return Summary("create", self.spec.name, describe(self.spec).partition("@")[0])

    def run(self, daemon: Daemon) -> ApiCalls:
        spec = self.resolve_spec(daemon, (yield from daemon.await_view()))
        if spec.task.runtime is not None:
            raise EngineError('runtime type "plugin" only supported in experimental', "Unknown")
        return (yield from daemon.send(m.CreateService(spec)))


class UpdateServiceWrite(ServiceWrite):
    parameters = ("version", "rollback", "registryAuthFrom")

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.version = version(request.query, "service")
        self.rollback = request.query.get("rollback") or "none"
        self.auth_from = request.query.get("registryAuthFrom") or "spec"
        if self.rollback not in ("none", "previous"):
            raise EngineError(f"unrecognized rollback option {self.rollback}", "Unknown")
        if self.auth_from not in ("spec", "previous-spec") and not request.with_registry_auth:
            raise EngineError("unsupported registryAuthFrom value", "Unknown")

    def summary(self, daemon: Daemon) -> Summary:
        service = _read_object(daemon, m.GetService(self.request.id))
        view = _view_now(daemon)
        if self.rollback == "previous":
            return Summary("rollback", service.name if service else self.spec.name)
        try:
            new = self.resolve_spec(daemon, view, service.spec) if service and view else None
        except ApiError:
            new = None
        if new is None:
            return Summary("update", self.spec.name, stops=True, updates=True)
        old = service.spec
        changes_only_mode = new.mode != old.mode and replace(new, mode=old.mode) == old
        if changes_only_mode and isinstance(new.mode, Replicated):
            return Summary("scale", service.name, f"to {new.mode.replicas}", stops=True, replicas=new.mode.replicas)
        image = new.task.container.image
        changes = [f"image {image.partition('@')[0]}"] if image != old.task.container.image else []
        is_forced = new.task.force_update != old.task.force_update
        variant = "force" if is_forced and not changes else ""
        if is_forced:
            changes.append("force")
        return Summary("update", service.name, ", ".join(changes), stops=True, updates=True, variant=variant)

    def run(self, daemon: Daemon) -> ApiCalls:
        view = yield from daemon.await_view()
        service: Service = view.read(m.GetService(self.request.id))
        spec = self.resolve_spec(daemon, view, service.spec)
        use_current = self.auth_from == "spec" or self.request.with_registry_auth
        credentials_source = service.spec if use_current else service.previous_spec
        if credentials_source is None:
            raise EngineError("service does not have a previous spec", "Unknown")
        spec = keep_credentials(spec, credentials_source)
        spec = replace(spec, name=spec.name or random_name(daemon.cluster.seed, 0, [service.name]))
        old, new = map(dj.service_spec_to_json, (service.spec, spec))
        if old.get("Networks") != new.get("Networks"):
            if old["TaskTemplate"].get("Networks") == new["TaskTemplate"].get("Networks"):
                raise ApiError("Unimplemented", "networks must be migrated to TaskSpec before being changed")
        yield from daemon.send(m.UpdateService(service.id, self.version, spec, self.rollback == "previous"))


class RemoveServiceWrite(Write):
    has_body = False

    def summary(self, daemon: Daemon) -> Summary:
        service = _read_object(daemon, m.GetService(self.request.id))
        return Summary("remove", service.name if service else self.request.id, stops=True)

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.send(m.RemoveService(self.request.id))


# ---- secrets and configs ---------------------------------------------------------------------------------


class FileWrite(Write):
    kind: ClassVar[str]  # "secret" or "config"

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.spec: Any = getattr(dj, f"{self.kind}_spec_from_json")(request.body)
        if request.secret_data:
            self.spec = replace(self.spec, data=request.secret_data)


class CreateSecretWrite(FileWrite):
    kind = "secret"
    message: ClassVar[Any] = m.CreateSecret

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("create", self.spec.name, self.kind, variant=self.kind)

    def run(self, daemon: Daemon) -> ApiCalls:
        return (yield from daemon.send(self.message(self.spec)))


class CreateConfigWrite(CreateSecretWrite):
    kind = "config"
    message = m.CreateConfig


class UpdateSecretWrite(FileWrite):
    kind = "secret"
    message: ClassVar[Any] = m.UpdateSecret
    parameters = ("version",)

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.version = version(request.query, self.kind)

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("api", f"update {self.kind} {self.spec.name}")

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.send(self.message(self.request.id, self.version, self.spec))


class UpdateConfigWrite(UpdateSecretWrite):
    kind = "config"
    message = m.UpdateConfig


class RemoveSecretWrite(Write):
    has_body = False

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.send(m.RemoveSecret(self.request.id))


class RemoveConfigWrite(Write):
    has_body = False

    def run(self, daemon: Daemon) -> ApiCalls:
        yield from daemon.send(m.RemoveConfig(self.request.id))


# ---- networks --------------------------------------------------------------------------------------------


class CreateNetworkWrite(Write):
    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.spec = dj.network_spec_from_json(request.body)

    def summary(self, daemon: Daemon) -> Summary:
        return Summary("create_network", self.spec.name)

    def run(self, daemon: Daemon) -> ApiCalls:
        spec = self.spec
        daemon.check_up()
        if spec.name in (*local.PREDEFINED, "default"):
            raise EngineError(f"operation is not permitted on predefined {spec.name} network ", "PermissionDenied")
        in_swarm = spec.driver == "overlay" or get_field(self.request.body, "Scope") == "swarm"
        if in_swarm and not daemon.node.runs_manager:
            raise EngineError(NO_SWARM, "PermissionDenied")
        view = (yield from daemon.await_view()) if in_swarm else _view_now(daemon)
        existing = (*local.local_networks(daemon), *local.swarm_networks(daemon, view))
        if any(network.name == spec.name for network in existing):
            raise EngineError(f"network with name {spec.name} already exists", "AlreadyExists")
        check_pools(spec)
        if not in_swarm:
            return local.create_local(daemon, spec)
        if spec.driver not in DRIVERS and ("Network", spec.driver) not in daemon.node.description.plugins:
            yield daemon.cluster.env.timeout(PLUGIN_SEARCH)  # `postNetworkCreate` asks the engine before SwarmKit
            raise EngineError(f'plugin "{spec.driver}" not found', "NotFound")
        return (yield from daemon.send(m.CreateNetwork(replace(spec, driver=spec.driver or "bridge"))))


class RemoveNetworkWrite(Write):
    has_body = False

    def summary(self, daemon: Daemon) -> Summary:
        id = self.request.id
        network = _read_object(daemon, m.GetNetwork(id)) or daemon.node.engine.networks.get(id)
        return Summary("remove_network", network.name if network else id)

    def run(self, daemon: Daemon) -> ApiCalls:
        daemon.check_up()
        local_networks = local.local_networks(daemon)
        is_local = any(self.request.id in (network.id, network.name) for network in local_networks)
        view = (yield from daemon.await_view()) if daemon.is_manager and not is_local else None
        network = local.find_network([*local_networks, *local.swarm_networks(daemon, view)], self.request.id)
        yield from _remove_network(daemon, network)
        return network


def _remove_network(daemon: Daemon, network: Network) -> ApiCalls:
    if local.is_local(network):
        local.remove_local(daemon, network)
    else:
        yield from daemon.send(m.RemoveNetwork(network.id))


class PruneNetworksWrite(Write):
    """`docker network prune`. `before` is the `until` filter, converted by the server to simulated microseconds."""

    parameters = ("filters", "before")
    has_body = False

    def __init__(self, request: WriteRequest) -> None:
        super().__init__(request)
        self.filters = Filters(request.query, ("label", "label!", "until"))
        before = request.query.get("before", str(2**63))  # by default, networks of any age are removed
        self.before = version({"version": before}, "prune")  # an unsigned integer, parsed like a version

    def run(self, daemon: Daemon) -> ApiCalls:
        daemon.check_up()
        view = (yield from daemon.await_view()) if daemon.is_manager else None
        removed = []
        swarm_networks = local.swarm_networks(daemon, view) if view else ()
        for network in [*daemon.node.engine.networks.values(), *swarm_networks]:
            is_too_new = network.created_at >= self.before
            if network.spec.ingress or is_too_new or not self.filters.allows_prune(network.spec.labels):
                continue
            try:
                yield from _remove_network(daemon, network)
            except ApiError:
                continue  # it is in use
            removed.append(network)
        return removed


#: The request classes by method and path.
WRITES: dict[str, type[Write]] = {
    "POST /swarm/init": InitSwarmWrite,
    "POST /swarm/join": JoinSwarmWrite,
    "POST /swarm/leave": LeaveSwarmWrite,
    "POST /swarm/update": UpdateSwarmWrite,
    "POST /swarm/unlock": UnlockSwarmWrite,
    "POST /nodes/{id}/update": UpdateNodeWrite,
    "DELETE /nodes/{id}": RemoveNodeWrite,
    "POST /services/create": CreateServiceWrite,
    "POST /services/{id}/update": UpdateServiceWrite,
    "DELETE /services/{id}": RemoveServiceWrite,
    "POST /secrets/create": CreateSecretWrite,
    "POST /secrets/{id}/update": UpdateSecretWrite,
    "DELETE /secrets/{id}": RemoveSecretWrite,
    "POST /configs/create": CreateConfigWrite,
    "POST /configs/{id}/update": UpdateConfigWrite,
    "DELETE /configs/{id}": RemoveConfigWrite,
    "POST /networks/create": CreateNetworkWrite,
    "POST /networks/prune": PruneNetworksWrite,
    "DELETE /networks/{id}": RemoveNetworkWrite,
}


def find_write(line: str, writes: Mapping[str, type[Write]]) -> tuple[type[Write], str, Query]:
    """Return the class, object ID and query for a line such as `DELETE /nodes/w1?force=1`, or raise `ValueError`."""
    route, _, query = line.partition("?")
    for pattern, write_class in writes.items():
        match = re.fullmatch(pattern.replace("{id}", "([^/]+)"), route)
        if match:
            return write_class, unquote("".join(match.groups())), dict(parse_qsl(query))
    raise ValueError(f"`{line}` is not a request that changes a swarm; the routes are {', '.join(writes)}")
