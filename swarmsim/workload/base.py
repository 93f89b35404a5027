"""What all steps share: a client sends one command to a manager over the control API, and waits up to 20 s.

A step is a pydantic model picked by its verb (docs/scenarios.md#steps); its `ask` reads straight down as the docker
client does: look the object up, then change it. A refusal is a fact of the run, not an error of the scenario.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Generator, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, NamedTuple, Self

from pydantic import BaseModel, BeforeValidator, ConfigDict, WithJsonSchema, model_validator

from ..api.messages import (
    CreateNetwork,
    CreateService,
    GetNetwork,
    GetNode,
    GetService,
    ListObjects,
    UpdateNode,
    UpdateService,
)
from ..api.objects import Service
from ..api.specs import NetworkSpec, NodeSpec, Placement, Replicated, ServiceSpec
from ..api.values import Micros, parse_duration
from ..errors import ApiError, ClientError, said
from ..trace.events import StepAnswered, StepSent

if TYPE_CHECKING:
    from ..cluster import Cluster

#: How long Docker's client waits for an answer.
CLIENT_TIMEOUT = 20_000_000
#: The label of a stack's service that says its image as the file does (cli/compose/convert).
IMAGE = "com.docker.stack.image"

Asking = Generator[Any, Any, Any]


#: Beginnings of texts that earlier versions printed otherwise than Docker: files that quote them still match.
_FORMERLY = {
    "Cannot connect to the Docker daemon. Is": "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is",
    "Failed to remove some resources from stack": "failed to remove some resources from stack",
}
#: What engine and client say themselves stood in a frame of gRPC's.
_FRAMED = re.compile(
    r"^rpc error: code = \w+ desc = "
    r"(?=Cannot connect|This node is|Timeout was|error during connect|scale can|max-concurrent can|\w+ \S+ not found$)"
)


def text(value: Any) -> str:
    """TEXT: a part of the real text, case and all; numbers need no quotes."""
    if isinstance(value, bool) or not isinstance(value, str | int | float):
        raise ValueError(f"`{value}` is not a string; put it in quotes")
    if not str(value).strip():
        raise ValueError(
            "an empty string would match every error; write part of Docker's message, such as `no suitable node`"
        )
    found = _FRAMED.sub("", str(value))
    for before, now in _FORMERLY.items():
        found = found.replace(before, now)
    return found


def _name(value: Any) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int) or not re.fullmatch(r"\w[\w./:@-]*", str(value)):
        raise ValueError(f"{said(value)} is not a valid name; use letters, digits, - and _")
    return str(value)


Name = Annotated[str, BeforeValidator(_name), WithJsonSchema({"type": "string", "description": "a name"})]
Text = Annotated[str, BeforeValidator(text), WithJsonSchema({"type": "string", "minLength": 1})]
Aim = Annotated[
    Any,  # the words of a selector (docs/scenarios.md#selectors); scenario.selectors reads them
    WithJsonSchema(
        {"anyOf": [{"type": "string"}, {"type": "array"}], "description": "a selector, docs/scenarios.md#selectors"}
    ),
]
Duration = Annotated[Micros, BeforeValidator(parse_duration), WithJsonSchema({"type": "string"})]
ServiceName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a service's name"})]
ManagerName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a manager's name"})]


class Written(NamedTuple):
    """A spec that was sent, and its words: those of `stack` (compose.Stack) with `patch` merged over them."""

    spec: ServiceSpec
    stack: Any
    patch: Mapping[str, Any]
    #: The Compose keys of each update that `patch` sums up, oldest first.
    updates: tuple[Mapping[str, Any], ...] = ()


@dataclass
class Book:
    """What operators have written down in one run: the services' specs, and what they sent of each."""

    services: dict[str, ServiceSpec] = field(default_factory=dict)
    stack: Any = None  # compose.Stack: merges an update's keys over what the file says
    deploys: dict[str, Any] = field(default_factory=dict)  # entry -> the compose.Stack that it deploys
    printed: dict[str, str] = field(default_factory=dict)  # entry -> the token or key that it has shown
    _sent: dict[str, list[Written]] = field(default_factory=dict)

    def words_of(self, now: ServiceSpec) -> Written:
        """The words of the spec in force, over which an update is merged: others were refused or rolled back."""
        first = self.services.get(now.name)
        sent = [Written(first, self.stack, {})] if first is not None else []
        sent += self._sent.get(now.name, [])
        if not sent:
            raise ClientError(f"{now.name} was created through the API and has no Compose keys; use `api` to update it")
        return next((written for written in reversed(sent) if _file_words(written.spec) == _file_words(now)), sent[-1])

    def specs(self, service: str) -> list[ServiceSpec]:
        """What the files say of a service: the scenario's own first, then those of its deploys."""
        own = [self.services[service]] if service in self.services else []
        return own + [spec for stack in self.deploys.values() for spec in stack.services if spec.name == service]

    def networks(self, name: str) -> list[NetworkSpec]:
        """What the files say of a network, in the same order."""
        stacks = [self.stack, *self.deploys.values()]
        return [spec for stack in stacks if stack is not None for spec in stack.networks if spec.name == name]

    def encrypts(self, network: str) -> bool:
        """Do the files say so of that network (`driver_opts: {encrypted: "true"}`)?"""
        return any("encrypted" in spec.driver_opts for spec in self.networks(network))

    def note(self, spec: ServiceSpec, stack: Any, patch: Mapping[str, Any], *updates: Mapping[str, Any]) -> None:
        self._sent.setdefault(spec.name, []).append(Written(spec, stack, patch, updates))


def _file_words(spec: ServiceSpec) -> ServiceSpec:
    """Without what other commands change, too: how many replicas, the image with its platforms, `--force`'s count."""
    placement = replace(spec.task.placement or Placement(), platforms=())
    container = replace(spec.task.container, image="")
    task = replace(spec.task, container=container, placement=placement, force_update=0)
    labels = {key: text for key, text in spec.labels.items() if key != IMAGE}
    return replace(spec, mode=Replicated(), labels=labels, task=task)


@dataclass
class Order:
    """One step of one run, with its target found: service (its full name) or nodes."""

    entry: str
    targets: tuple[str, ...]
    via: str | None = None
    book: Book = field(default_factory=Book)
    cause: int = 0
    error: str = ""  # what the client was told, once it was answered
    others: dict[str, tuple[str, ...]] = field(default_factory=dict)  # the nodes that its settings name
    answer: Any = None  # what `ask` returned, or the `ApiError` that it raised


class Step(BaseModel):
    """Base of all steps. `verb` is its key in the file; `aims` names the fields that hold selectors."""

    model_config = ConfigDict(extra="forbid", frozen=True, defer_build=True)

    verb: ClassVar[str]
    aims: ClassVar[dict[str, str]]
    generated: ClassVar[bool] = True  # does `explore` use it?
    stops: ClassVar[bool] = False  # may running containers be stopped because of it?
    updates: ClassVar[bool] = False  # may it begin rolling updates?

    via: ManagerName = None
    refused: Text | None = None

    def detail(self, order: Order) -> str:
        """Its settings, for reports."""
        return ""

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        """The requests, one after the other; raises `ApiError` where one is refused."""
        raise NotImplementedError

    def refusal(self, order: Order, error: ApiError) -> str:
        """What whoever gave the command reads when it fails."""
        return error.printed

    def asked(self, cluster: Cluster, order: Order) -> str:
        """The node whose engine the client speaks to."""
        return order.via or first_up(cluster)

    def sent(self, cluster: Cluster, order: Order) -> StepSent:
        """The event with which it begins."""
        target, via = ", ".join(order.targets), self.asked(cluster, order)
        nodes = order.targets if self.aims.get(self.verb) in ("nodes", "host") else ()
        return StepSent(order.entry, self.verb, target, self.detail(order), via, nodes, self.stops, self.updates)

    def carry_out(self, cluster: Cluster, order: Order) -> Asking:
        """Send it and wait for the answer, with both facts in the trace."""
        trace, env = cluster.trace, cluster.env
        sent = self.sent(cluster, order)
        order.cause = trace.record(sent, int(env.now), order.cause)
        order.error = ""
        try:
            order.answer = yield from self.ask(cluster, order)
        except ApiError as error:
            order.answer, order.error = error, self.refusal(order, error)
        answered = StepAnswered(order.entry, sent.verb, sent.target, order.error)
        trace.record(answered, int(env.now), order.cause)


class DirectStep(Step):
    """Base of what is said to the targets themselves, one after the other: `via` would mean nothing."""

    no_via: ClassVar[str] = "`{verb}` runs on the node itself, not through a manager"

    @model_validator(mode="after")
    def _has_no_via(self) -> Self:
        if self.via is not None:
            raise ValueError(f"{self.no_via.format(verb=self.verb)}; remove `via`")
        return self

    def asked(self, cluster: Cluster, order: Order) -> str:
        return order.targets[0]


def first_up(cluster: Cluster) -> str:
    """The manager that a client asks by default: the first in order that is up; "" where none is."""
    return cluster.first_manager()


def call(cluster: Cluster, order: Order, request: Any) -> Asking:
    """One request to an engine, and its answer.

    The engine looks up each network that a service names before it passes the service on, and refuses the service when
    there is no such network (moby daemon/cluster/services.go `populateNetworkID`). SwarmKit itself would take it.
    It also checks the subnets of a new network.
    """
    if isinstance(request, CreateNetwork) and request.spec.ipam:
        from ..api.ipam_checks import check_pools

        check_pools(request.spec)
    if isinstance(request, CreateService | UpdateService) and request.spec is not None:
        for attachment in request.spec.task.networks:
            yield from cluster.ask(order.via, GetNetwork(attachment.target), CLIENT_TIMEOUT, order.cause)
    return (yield from cluster.ask(order.via, request, CLIENT_TIMEOUT, order.cause))


def find_files(cluster: Cluster, order: Order, spec: ServiceSpec, now: ServiceSpec | None = None) -> Asking:
    """The client looks for the secrets and configs that a command adds (docker/cli cli/command/service/parse.go)."""
    for kind in ("secret", "config"):
        known = getattr(now.task.container, f"{kind}s") if now is not None else ()
        names = tuple(file.name for file in getattr(spec.task.container, f"{kind}s") if file not in known)
        if names:
            there = [found.name for found in (yield from call(cluster, order, ListObjects(kind, names)))]
            missing = [name for name in names if name not in there]
            if missing:
                raise ClientError(f"{kind} not found: {missing[0]}")


def update_nodes(cluster: Cluster, order: Order, change: Callable[[NodeSpec], NodeSpec]) -> Asking:
    """Docker's command takes one node; several are asked for one after the other, as a loop in a shell would."""
    for name in order.targets:
        node = yield from call(cluster, order, GetNode(name))
        yield from call(cluster, order, UpdateNode(node.id, node.version, change(node.spec)))


def find_service(cluster: Cluster, order: Order) -> Generator[Any, Any, Service]:
    """The service object as the manager has it now, with the version that an update must name."""
    service: Service = yield from call(cluster, order, GetService(order.targets[0]))
    return service


def find_cluster(cluster: Cluster, order: Order) -> Asking:
    """The swarm's only cluster object, with the version that an update must name."""
    (found,) = yield from call(cluster, order, ListObjects("cluster"))
    return found
