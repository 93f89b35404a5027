"""Base classes for steps: commands that a client sends to a manager's control API, with a timeout of 20 s.

A step is a pydantic model, selected by its verb. Its `send` method makes the same requests as
Docker's client: it typically looks up an object and then changes it. A refused command is recorded in the trace, and is
not an error in the scenario.
"""

import re
from collections.abc import Callable, Generator, Iterator, Mapping
from dataclasses import field, replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, NamedTuple, Self

from pydantic import BeforeValidator, Field, WithJsonSchema, model_validator

from swarmsim.api import messages as m
from swarmsim.api.mounts import with_sorted_mounts
from swarmsim.api.objects import Service
from swarmsim.api.records import dataclass
from swarmsim.api.specs import IMAGE_LABEL, NetworkSpec, NodeSpec, Placement, Replicated, ServiceSpec
from swarmsim.api.values import UNITS, Micros, is_integer, is_number, parse_duration
from swarmsim.errors import ApiError, ClientError
from swarmsim.text import describe_value, quoted_number_error
from swarmsim.trace.events import ClientSaid, StepAnswered, StepSent
from .. import action
from ..earlier_files import upgraded_error_text

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: How long Docker's client waits for an answer.
CLIENT_TIMEOUT = 20_000_000
RETRY_INTERVAL, MAX_RETRY = 5 * UNITS["s"], 7 * UNITS["d"]
#: Docker's errors for a command that found no manager or no leader, or lost a race with another write, such as that of
#: a returning node's status. Only the text tells them apart: the client wraps them, and other errors share their codes.
_TRANSIENT = re.compile(
    "Cannot connect to the Docker daemon|error during connect|is not a swarm manager|needs to be unlocked"
    "|does not have a leader|lost leader status|code = (Unavailable|DeadlineExceeded|Aborted|Canceled)"
    "|update out of sequence"
)

#: A SimPy generator that makes API calls and waits for their answers.
ApiCalls = Generator[Any, Any, Any]


def _parse_retry(value: Any) -> Micros:
    if value in (0, "0") or not RETRY_INTERVAL <= parse_duration(value) <= MAX_RETRY:
        raise ValueError(f"`{value}` is out of range; write how long to keep trying, from 5s to 7d, such as 2m")
    return parse_duration(value)


def parse_text(value: Any) -> str:
    """Validate a text that is not empty. Numbers need no quotes."""
    if not (isinstance(value, str) or is_number(value)):
        raise ValueError(f"`{value}` is not a string; put it in quotes")
    if not str(value).strip():
        raise ValueError("the text cannot be empty")
    return str(value)


def _parse_error_text(value: Any) -> str:
    """Validate a case-sensitive part of an error message, and update outdated wording."""
    if not str(value).strip():
        raise ValueError(
            "an empty string would match every error; write part of Docker's message, such as `no suitable node`"
        )
    return upgraded_error_text(parse_text(value))


def format_scalar(value: Any) -> str:
    """Convert a value to a string, with booleans in lower case as in YAML."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _parse_name(value: Any) -> str:
    is_scalar = isinstance(value, str) or is_integer(value)
    if not is_scalar or not re.fullmatch(r"\w[\w./:@-]*", str(value)):
        raise ValueError(f"{describe_value(value)} is not a valid name; use letters, digits, - and _")
    return str(value)


def parse_history_limit(value: Any) -> int:
    """Validate a task history limit. As in Docker, a negative limit means that old tasks are never deleted."""
    if not is_integer(value):
        hint = "write one such as 100, or -1 to keep all old tasks"
        raise ValueError(quoted_number_error(value) or f"`{value}` is not an integer; {hint}")
    return value


Name = Annotated[str, BeforeValidator(_parse_name), WithJsonSchema({"type": "string", "description": "a name"})]
Text = Annotated[str, BeforeValidator(parse_text), WithJsonSchema({"type": "string", "minLength": 1})]
ErrorText = Annotated[str, BeforeValidator(_parse_error_text), WithJsonSchema({"type": "string", "minLength": 1})]
RawSelector = action.RawSelector
Duration = Annotated[Micros, BeforeValidator(parse_duration), WithJsonSchema({"type": "string"})]
Retry = Annotated[Micros, BeforeValidator(_parse_retry), WithJsonSchema({"type": "string"})]
HistoryLimit = Annotated[int, BeforeValidator(parse_history_limit), WithJsonSchema({"type": "integer"})]
ServiceName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a service's name"})]
ManagerName = Annotated[Any, WithJsonSchema({"type": "string", "description": "a manager's name"})]


class SpecSource(NamedTuple):
    """A spec that was sent, and its Compose source: `stack` (a compose.Stack) with `patch` merged over it."""

    spec: ServiceSpec
    stack: Any
    patch: Mapping[str, Any]
    #: The Compose keys of each update that went into `patch`, oldest first.
    updates: tuple[Mapping[str, Any], ...] = ()


@dataclass
class SentSpecs:
    """The operators' records in one run: the specs in their files, the specs they sent, and the tokens they saw."""

    services: dict[str, ServiceSpec] = field(default_factory=dict)
    stack: Any = None  # the scenario's compose.Stack, over which updates are merged
    deploys: dict[str, Any] = field(default_factory=dict)  # entry -> the compose.Stack that it deploys
    printed: dict[str, str] = field(default_factory=dict)  # entry -> the token or key that it printed
    chosen_names: dict[str, str] = field(default_factory=dict)  # entry -> the name that the engine gave its service
    warnings: list[str] = field(default_factory=list)  # about the specs that were sent
    keeps_file_order: bool = False  # deploy a stack's services in file order instead of a random one
    _sent: dict[str, list[SpecSource]] = field(default_factory=dict)
    _earlier: dict[str, list[SpecSource]] = field(default_factory=dict)  # the specs from before the run

    def source_of(self, current: ServiceSpec) -> SpecSource:
        """Return the source of the current spec.

        That is not always the last one sent, which may have been refused or rolled back.
        """
        original = self.services.get(current.name)
        sent: list[SpecSource] = [*self._earlier.get(current.name, ())]
        sent += [SpecSource(original, self.stack, {})] if original is not None else []
        sent += self._sent.get(current.name, [])
        if not sent:
            raise ClientError(
                f"{current.name} was created through the API and has no Compose keys; use `api` to update it"
            )
        matching = [source for source in reversed(sent) if _compose_fields(source.spec) == _compose_fields(current)]
        # Specs that differ only in `x-sim` are equal, but a rollback also undoes that.
        behaviour = current.task.container.behaviour
        exact = (source for source in matching if source.spec.task.container.behaviour == behaviour)
        return next(exact, matching[0] if matching else sent[-1])

    def specs(self, service: str) -> list[ServiceSpec]:
        """Return a service's specs from all files: the scenario's own first, then those of its deploys."""
        own = [self.services[service]] if service in self.services else []
        return own + [spec for stack in self.deploys.values() for spec in stack.services if spec.name == service]

    def networks(self, name: str) -> list[NetworkSpec]:
        """Return a network's specs from all files, in the same order as `specs`."""
        stacks = [self.stack, *self.deploys.values()]
        return [spec for stack in stacks if stack is not None for spec in stack.networks if spec.name == name]

    def encrypts(self, network: str) -> bool:
        """Return whether any file encrypts the network (`driver_opts: {encrypted: "true"}`)."""
        return any("encrypted" in spec.driver_opts for spec in self.networks(network))

    def record_earlier(self, stack: Any) -> None:
        """Record the only service of this stack as a spec to which a rollback may return."""
        [spec] = stack.services
        self._earlier.setdefault(spec.name, []).append(SpecSource(spec, stack, {}))

    def record(self, spec: ServiceSpec, stack: Any, patch: Mapping[str, Any], *updates: Mapping[str, Any]) -> None:
        self._sent.setdefault(spec.name, []).append(SpecSource(spec, stack, patch, updates))


def _compose_fields(spec: ServiceSpec) -> ServiceSpec:
    """Clear the fields that other commands also change: replicas, image, platforms, `--force` and the mounts' order."""
    placement = replace(spec.task.placement or Placement(), platforms=())
    container = replace(with_sorted_mounts(spec.task).container, image="")
    task = replace(spec.task, container=container, placement=placement, force_update=0)
    labels = {key: text for key, text in spec.labels.items() if key != IMAGE_LABEL}
    return replace(spec, mode=Replicated(), labels=labels, task=task)


@dataclass
class StepContext:
    """One execution of a step in one run, with its targets resolved to node names or a full service name."""

    entry: str  # the name of the timeline entry
    targets: tuple[str, ...]
    via: str | None = None  # the manager that the client connects to; None means the default manager
    sent_specs: SentSpecs = field(default_factory=SentSpecs)
    cause: int = 0  # the sequence number of the trace event that causes the step's next events
    error: str = ""  # the error text that the client received, if any
    other_targets: dict[str, tuple[str, ...]] = field(default_factory=dict)  # field -> the targets of its selector
    answer: Any = None  # the result of `send`, or the `ApiError` that it raised
    send: Callable[..., ApiCalls] | None = None  # replaces `Cluster.send` in a run with a crash point
    joining: set[str] = field(default_factory=set)  # the hosts on which this step has started a join or an unlock
    changes: tuple[str, ...] = ()  # see `StepAnswered.changes`
    tried: set[str] = field(default_factory=set)  # the targets that `each_target` has yielded

    def each_target(self) -> Iterator[str]:
        """Yield the targets of a step that stops at its first error, so that its answer can name the others."""
        for name in self.targets:
            self.tried.add(name)
            yield name


class Step(action.Action):
    """Base class of all steps.

    A step is an operator's command, which the swarm may refuse. Like Docker's engine, it waits 20 s for an answer. It
    stops at its first error, unless its description says otherwise, and the report names the nodes that it did not try.

    Errors read as they do in Docker. `Error response from daemon: rpc error: …` comes from SwarmKit, any other
    `Error response from daemon: …` from the engine, and the rest from the client.
    """

    docker_command: ClassVar[str] = ""  # the command that the step stands for, if there is one
    starts_updates: ClassVar[bool] = False  # the step can start a rolling update
    takes_via: ClassVar[bool] = True  # the step goes through a manager

    via: ManagerName = Field(
        None,
        description="The manager that receives the command. The default is the first manager that is up. You can name "
        "a worker if the timeline promotes it, or together with `refused`.",
    )
    refused: ErrorText | None = Field(None, description="The step must fail with an error that contains this text.")
    retry: Retry | None = Field(
        None,
        description="Send the command again every 5 s, for this long, while it finds no manager or no leader, "
        "or gets `update out of sequence`.",
    )

    def detail(self, context: StepContext) -> str:
        """Format the step's settings for reports."""
        return ""

    @property
    def variant(self) -> str:
        """The form of the verb, for checks and reports that must tell the forms apart. See `StepSent.variant`."""
        return ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        """Send the step's requests in order. Raise `ApiError` if one is refused."""
        raise NotImplementedError

    def format_error(self, context: StepContext, error: ApiError) -> str:
        """Return the error text that the operator sees when the command fails."""
        return error.printed

    def is_transient(self, error: str) -> bool:
        """Return whether `retry` sends the command again after this error of Docker's."""
        return _TRANSIENT.search(error) is not None

    def client_node(self, cluster: Cluster, context: StepContext) -> str:
        """Return the node whose engine the client connects to."""
        return context.via or cluster.first_manager()

    def start_event(self, cluster: Cluster, context: StepContext) -> StepSent:
        """Return the event that records the start of the step."""
        return StepSent(
            entry=context.entry,
            verb=self.verb,
            target=", ".join(context.targets),
            detail=self.detail(context),
            via=self.client_node(cluster, context),
            nodes=context.targets if self.selector_fields.get(self.verb) in ("nodes", "host") else (),
            stops=self.stops_containers,
            updates=self.starts_updates,
            declared=self.disturbs.value,
            variant=self.variant,
        )

    def execute(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        """Send the step and wait for the answer, recording both in the trace."""
        trace, env = cluster.trace, cluster.env
        sent = self.start_event(cluster, context)
        context.cause = trace.record(sent, int(env.now), context.cause)
        last_start, previous = env.now + (self.retry or 0), ""
        while True:
            context.error = ""
            try:
                context.answer = yield from self.send(cluster, context)
            except ApiError as error:
                context.answer, context.error = error, self.format_error(context, error)
            if env.now + RETRY_INTERVAL > last_start or not self.is_transient(context.error):
                break
            if context.error != previous:
                print_line(cluster, context, f"retrying after: {context.error}")
            previous = context.error
            yield env.timeout(RETRY_INTERVAL)
        not_tried = tuple(name for name in context.targets if name not in context.tried) if context.tried else ()
        answered = StepAnswered(context.entry, sent.verb, sent.target, context.error, context.changes, not_tried)
        trace.record(answered, int(env.now), context.cause)


class DirectStep(Step):
    """Base class of steps that run on each target in turn instead of through a manager, and so reject `via`."""

    takes_via: ClassVar[bool] = False
    via_error: ClassVar[str] = "`{verb}` runs on the node itself, not through a manager"

    @model_validator(mode="after")
    def _has_no_via(self) -> Self:
        if self.via is not None:
            raise ValueError(f"{self.via_error.format(verb=self.verb)}; remove `via`")
        return self

    def client_node(self, cluster: Cluster, context: StepContext) -> str:
        return context.targets[0]


class RaftStep(DirectStep):
    """Base class of the steps that send a request to each target Raft server in turn."""

    via_error: ClassVar[str] = "the request goes to the server that the entry names"

    def request(self, cluster: Cluster, context: StepContext) -> Any:
        raise NotImplementedError

    def format_answer(self, answer: Any) -> str:
        """Format the server's answer for reports."""
        return ""

    def format_error(self, context: StepContext, error: ApiError) -> str:
        """Return the plain error, because Docker's client is not involved."""
        return str(error)

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        request = self.request(cluster, context)
        for name in context.each_target():
            answer = yield from cluster.send(name, request, CLIENT_TIMEOUT, context.cause, machine="raft")
            text = self.format_answer(answer)
            if text:
                event = ClientSaid(context.entry, f"{name} {text}", "", "")
                cluster.trace.record(event, cluster.env.now, context.cause)


def print_line(
    cluster: Cluster, context: StepContext, text: str, kind: str = "", name: str = "", action: str = ""
) -> None:
    """Record a line that the client prints. `kind`, `name` and `action` are those of `ClientSaid`."""
    cluster.trace.record(ClientSaid(context.entry, text, kind, name, action), int(cluster.env.now), context.cause)


def call(cluster: Cluster, context: StepContext, request: Any) -> ApiCalls:
    """Send one request to an engine and return its answer.

    The engine refuses a service that names an unknown network, although SwarmKit itself would accept it (moby
    daemon/cluster/services.go `populateNetworkID`). It also checks the subnets of a new network.
    """
    send = context.send or cluster.send
    if isinstance(request, m.CreateNetwork) and request.spec.ipam:
        from swarmsim.api.ipam_checks import check_pools

        check_pools(request.spec)
    if isinstance(request, m.CreateService | m.UpdateService) and request.spec is not None:
        for attachment in request.spec.task.networks:
            yield from send(context.via, m.GetNetwork(attachment.target), CLIENT_TIMEOUT, context.cause)
    return (yield from send(context.via, request, CLIENT_TIMEOUT, context.cause))


def check_files_exist(
    cluster: Cluster, context: StepContext, spec: ServiceSpec, current: ServiceSpec | None = None
) -> ApiCalls:
    """Check that the secrets and configs that a command adds exist (docker/cli cli/command/service/parse.go)."""
    for kind in ("secret", "config"):
        known = getattr(current.task.container, f"{kind}s") if current is not None else ()
        names = tuple(file.name for file in getattr(spec.task.container, f"{kind}s") if file not in known)
        if names:
            existing = [obj.name for obj in (yield from call(cluster, context, m.ListObjects(kind, names)))]
            missing = [name for name in names if name not in existing]
            if missing:
                raise ClientError(f"{kind} not found: {missing[0]}")


def update_nodes(cluster: Cluster, context: StepContext, change: Callable[[NodeSpec], NodeSpec]) -> ApiCalls:
    """Update the target nodes one at a time, as a shell loop would, because Docker's command takes only one."""
    for name in context.each_target():
        node = yield from call(cluster, context, m.GetNode(name))
        yield from call(cluster, context, m.UpdateNode(node.id, node.version, change(node.spec)))


def find_service(cluster: Cluster, context: StepContext) -> Generator[Any, Any, Service]:
    """Fetch the target service, including the version that an update must specify."""
    service: Service = yield from call(cluster, context, m.GetService(context.targets[0]))
    return service


def find_cluster(cluster: Cluster, context: StepContext) -> ApiCalls:
    """Fetch the swarm's only cluster object, including the version that an update must specify."""
    (swarm,) = yield from call(cluster, context, m.ListObjects("cluster"))
    return swarm
