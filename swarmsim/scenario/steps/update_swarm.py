"""The `update_swarm` step: `docker swarm update`, which changes the cluster object.

Snapshot settings take effect immediately, because each manager reads them whenever it applies an entry. Agents receive
a new heartbeat period in the response to their next heartbeat. A new certificate expiry applies to certificates issued
later. Raft's tick settings are stored but have no effect: a manager keeps the values that it was started with, and
reports the difference at its next start (manager.go `Run`).
"""

from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, ClassVar

from pydantic import BeforeValidator, Field, StrictBool, WithJsonSchema, model_validator

from swarmsim.api.messages import UpdateCluster
from swarmsim.api.specs import ExternalCa
from swarmsim.api.values import format_duration, is_integer, parse_any_duration
from swarmsim.text import quoted_number_error
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, HistoryLimit, Step, StepContext, call, find_cluster, format_scalar

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster

#: Key of the step -> field of the cluster's spec.
SETTINGS = {
    "task_history_limit": "task_history_limit",
    "snapshot_interval": "snapshot_interval",
    "keep_old_snapshots": "keep_old_snapshots",
    "log_entries_for_slow_followers": "log_entries_for_slow_followers",
    "heartbeat_tick": "heartbeat_tick",
    "election_tick": "election_tick",
    "dispatcher_heartbeat": "heartbeat_period",
    "cert_expiry": "node_cert_expiry",
    "autolock": "autolock",
    "external_ca": "external_cas",
}
_DURATIONS = ("dispatcher_heartbeat", "cert_expiry")


def parse_count(value: Any) -> int:
    if not is_integer(value) or value < 0:
        raise ValueError(quoted_number_error(value) or f"`{value}` is not an integer; write one such as 100")
    return value


def parse_cluster_name(value: Any) -> str:
    if value != "default":
        raise ValueError(f"a swarm's only cluster object is called `default`, not `{value}`; write `default` instead")
    return str(value)


def parse_external_ca(value: Any) -> Any:
    """Convert a URL or `none` to the spec's external CAs: one for the current root, or none."""
    if value == "none":
        return ()
    if not isinstance(value, str) or not value.startswith(("https://", "http://")):
        raise ValueError(
            f"`{value}` is not a valid external CA; write its address, such as https://ca.example, or none"
        )
    return (ExternalCa(value),)


ExternalCas = Annotated[Any, BeforeValidator(parse_external_ca), WithJsonSchema({"type": "string"})]
Count = Annotated[int, BeforeValidator(parse_count), WithJsonSchema({"type": "integer", "minimum": 0})]
AnyDuration = Annotated[int, BeforeValidator(parse_any_duration), WithJsonSchema({"type": "string"})]
ClusterName = Annotated[
    str, BeforeValidator(parse_cluster_name), WithJsonSchema({"type": "string", "enum": ["default"]})
]


def _format_setting(name: str, value: Any) -> str:
    if name == "external_ca":
        return value[0].url if value else "none"
    return format_duration(value) if name in _DURATIONS else format_scalar(value)


class UpdateSwarm(Step):
    """Change swarm-wide settings: the task history limit, heartbeats, certificates, snapshots and ticks.

    A setting takes effect immediately, unless its description says otherwise.
    """

    verb: ClassVar[str] = "update_swarm"
    title: ClassVar[str] = "Change the swarm's settings"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm update"
    example: ClassVar[str] = "update_swarm: default, dispatcher_heartbeat: 2s"
    selector_fields: ClassVar[dict[str, str]] = {"update_swarm": "cluster"}

    update_swarm: ClusterName = Field(description="The name of the cluster object.")
    task_history_limit: HistoryLimit | None = Field(
        None, description="How many tasks are kept for each slot, from its next new task on. -1 keeps all."
    )
    dispatcher_heartbeat: AnyDuration | None = Field(
        None, description="The heartbeat period, from each node's next heartbeat on."
    )
    cert_expiry: AnyDuration | None = Field(
        None, description="The lifetime of certificates that are issued afterwards."
    )
    snapshot_interval: Count | None = Field(None, description="The number of log entries between snapshots.")
    keep_old_snapshots: Count | None = Field(None, description="How many older snapshots are kept.")
    log_entries_for_slow_followers: Count | None = Field(
        None, description="How many log entries are kept after a snapshot."
    )
    heartbeat_tick: Count | None = Field(None, description="Stored but never used, as in SwarmKit.")
    election_tick: Count | None = Field(None, description="Stored but never used, as in SwarmKit.")
    autolock: StrictBool | None = Field(
        None, description="Whether a manager needs the unlock key when its engine next starts."
    )
    external_ca: ExternalCas = Field(
        None, description="The URL of a CA that signs later certificates instead of the leader, or `none`."
    )

    @model_validator(mode="after")
    def _changes_something(self) -> UpdateSwarm:
        if not self.changes():
            raise ValueError(f"`update_swarm` changes nothing; write one of {', '.join(SETTINGS)}")
        return self

    def changes(self) -> dict[str, Any]:
        return {name: value for name in SETTINGS if (value := getattr(self, name)) is not None}

    def detail(self, context: StepContext) -> str:
        return ", ".join(f"{name} {_format_setting(name, value)}" for name, value in self.changes().items())

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        swarm = yield from find_cluster(cluster, context)
        spec = replace(swarm.spec, **{SETTINGS[name]: value for name, value in self.changes().items()})
        yield from call(cluster, context, UpdateCluster(swarm.version, spec))
