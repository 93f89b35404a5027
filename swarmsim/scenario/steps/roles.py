"""The `promote` and `demote` steps: `docker node promote` and `demote`.

The command returns once the desired role is stored. The node's certificate and the Raft membership change afterwards.
"""

from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api.states import NodeRole
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, RawSelector, Step, StepContext, update_nodes

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class SetRole(Step):
    """Base class of the steps that set a node's desired role."""

    changes_eligible_nodes: ClassVar[bool] = True
    role: ClassVar[NodeRole]

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        yield from update_nodes(cluster, context, lambda spec: replace(spec, desired_role=self.role))


class Promote(SetRole):
    """Promote workers to managers: each gets a manager certificate and joins the Raft group."""

    verb: ClassVar[str] = "promote"
    title: ClassVar[str] = "Promote workers"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker node promote"
    example: ClassVar[str] = "promote: w1"
    selector_fields: ClassVar[dict[str, str]] = {"promote": "nodes"}
    can_add_managers: ClassVar[bool] = True
    role: ClassVar[NodeRole] = NodeRole.MANAGER

    promote: RawSelector = Field(description="The workers.")


class Demote(SetRole):
    """Demote managers to workers: each leaves the Raft group, and a leader first transfers leadership."""

    verb: ClassVar[str] = "demote"
    title: ClassVar[str] = "Demote managers"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker node demote"
    example: ClassVar[str] = "demote: m3"
    selector_fields: ClassVar[dict[str, str]] = {"demote": "nodes"}
    role: ClassVar[NodeRole] = NodeRole.WORKER

    demote: RawSelector = Field(description="The managers.")
