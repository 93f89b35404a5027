"""The `api` step: one Docker Engine API request, as `swarmsim serve` records it."""

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Self

from pydantic import Field, StrictBool, StrictInt, StrictStr, WithJsonSchema, model_validator

from swarmsim.api.messages import Touch
from swarmsim.errors import NO_DAEMON, ApiError, ClientError
from swarmsim.trace.disturbs import Disturbs
from swarmsim.trace.events import StepSent
from . import BY_VERB
from .base import ApiCalls, Step, StepContext

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster
    from .daemon.api_writes import Write

Body = Annotated[Any, WithJsonSchema({"type": ["object", "string"], "description": "JSON, as a mapping or as text"})]
_SAME_AS = "=SAME_AS_"


def variables_by_reference(stacks: Iterable[Any]) -> dict[str, str]:
    """Return the variables of a scenario's stack and deploys, each by the text that stands for it in a request."""
    return {
        f"{variable.partition('=')[0]}{_SAME_AS}{spec.name}_{number}": variable
        for number, stack in enumerate(stacks, 1)
        for spec in stack.services
        for variable in spec.task.container.env
    }


def with_variables(data: Any, replacements: Mapping[str, str]) -> Any:
    """Return a copy of JSON data in which these texts are replaced."""
    if isinstance(data, Mapping):
        return {key: with_variables(item, replacements) for key, item in data.items()}
    if isinstance(data, list):
        return [with_variables(item, replacements) for item in data]
    return replacements.get(data, data)


class ApiRequest(Step):
    """Send an Engine API request for a change, such as to create or remove a secret or config: `DELETE /secrets/NAME`.

    `swarmsim serve` records its clients' requests as such steps, with `live: true`, and a replay adjusts them to the
    current versions, IDs and timing. Without `live`, the request is sent exactly as written. A variable such
    as `KEY=SAME_AS_web_1` has the value that the scenario gives `web`; a higher number stands for one of its deploys.
    """

    verb: ClassVar[str] = "api"
    title: ClassVar[str] = "Send an Engine API request"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    example: ClassVar[str] = 'api: "POST /secrets/create", body: {Name: key}, secret_size: 12'
    selector_fields: ClassVar[dict[str, str]] = {"api": "cluster"}
    generated: ClassVar[bool] = False

    api: StrictStr = Field(description="The method and the path.")
    body: Body = Field(None, description="The JSON body, as a mapping or as text.")
    secret_size: Annotated[StrictInt, Field(ge=0, le=1 << 24)] = Field(
        0, description="The size in bytes of a secret's data, which is not recorded."
    )
    secret_number: Annotated[StrictInt, Field(ge=0)] = Field(
        0, description="Secrets with the same size and number have equal data."
    )
    with_registry_auth: StrictBool = Field(False, description="Send registry credentials to the nodes.")
    images: dict[str, dict[str, Any]] = Field(default_factory=dict, description="The `x-sim` settings for each image.")
    names: dict[str, StrictStr] = Field(
        default_factory=dict, description="What each ID, token or key in the request stands for, such as `service web`."
    )
    not_sent: StrictBool = Field(False, description="Answer with the text of `refused`, without reaching the swarm.")
    conflicts_on: Annotated[StrictStr, Field(pattern=r"^$|^(service|node|secret|config|cluster) \S+$")] = Field(
        "", description="An object, such as `service web`, that gets a new version just before the request."
    )
    adds_label: StrictBool = Field(False, description="That service or node also gets another client's label.")

    @model_validator(mode="after")
    def _is_well_formed(self) -> Self:
        if self.not_sent and self.refused is None:
            raise ValueError("`not_sent` needs `refused`, which is the answer that the request gets")
        try:
            # Parse the request only to validate it. Nothing is executed.
            self.write()
        except ApiError as error:
            raise ValueError(error.text) from None
        except OverflowError:
            raise ValueError("`secret_number` does not fit into `secret_size` bytes") from None
        return self

    def write(self, variables: Mapping[str, str] | None = None) -> Write:
        """Parse the request into the object that executes it."""
        from swarmsim.api.docker_json import parse_body
        from .daemon.api_local import LOCAL_WRITES
        from .daemon.api_writes import WRITES, WriteRequest, find_write

        write_class, id, query = find_write(self.api, WRITES | LOCAL_WRITES)
        body = parse_body(self.body.encode()) if isinstance(self.body, str) else self.body or {}
        body = with_variables(body, variables) if variables else body
        secret_data = self.secret_number.to_bytes(self.secret_size)
        return write_class(WriteRequest(id, query, body, secret_data, self.with_registry_auth, self.images))

    def _named_write(self, cluster: Cluster, context: StepContext) -> Write:
        """Parse the request, and give a name to a new service that has none."""
        from .daemon.api_writes import CreateServiceWrite
        from .daemon.service_names import random_name, with_name

        stacks = (context.sent_specs.stack, *context.sent_specs.deploys.values())
        variables = variables_by_reference(stacks) if _SAME_AS in str(self.body) else None
        write, chosen = self.write(variables), context.sent_specs.chosen_names
        if not isinstance(write, CreateServiceWrite) or write.spec.name:
            return write
        taken = {*chosen.values(), *context.sent_specs.services}
        name = chosen.setdefault(context.entry, random_name(cluster.seed, len(chosen), taken))
        return CreateServiceWrite(write.request._replace(body=with_name(write.request.body, name)))

    def start_event(self, cluster: Cluster, context: StepContext) -> StepSent:
        from .daemon.api_writes import Summary
        from .daemon.rules import Daemon

        via = self.client_node(cluster, context)
        summary = self._named_write(cluster, context).summary(Daemon(cluster, via)) if via else None
        summary = summary or Summary("api", self.api.partition("?")[0])
        declared = BY_VERB.get(summary.verb, type(self)).disturbs.value
        return StepSent(entry=context.entry, via=via, declared=declared, **summary._asdict())

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        from .daemon.rules import Daemon

        if self.not_sent and self.refused:
            raise ClientError(self.refused)
        via = self.client_node(cluster, context)
        if not via:
            raise ClientError(NO_DAEMON)
        daemon = Daemon(cluster, via, context.cause)
        if self.conflicts_on:
            kind, name = self.conflicts_on.split()
            yield from daemon.send(Touch(kind, name, self.adds_label and kind in ("service", "node")))
        return (yield from self._named_write(cluster, context).run(daemon))
