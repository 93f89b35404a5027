"""The `remove_node` step: `docker node rm`.

As in docker/cli cli/command/node/remove.go, a failure does not stop the command, and all errors are printed at the end.
"""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field, StrictBool

from swarmsim.api.messages import GetNode, RemoveNode
from swarmsim.errors import ApiError, ClientError
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, RawSelector, Step, StepContext, call

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class RemoveNodes(Step):
    """Remove nodes from the swarm; refused for managers, and for READY nodes unless `force: true`.

    After an error, the step continues with the remaining nodes.
    """

    verb: ClassVar[str] = "remove_node"
    title: ClassVar[str] = "Remove nodes"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker node rm"
    example: ClassVar[str] = "remove_node: w1, force: true"
    selector_fields: ClassVar[dict[str, str]] = {"remove_node": "nodes"}

    remove_node: RawSelector = Field(description="The nodes.")
    force: StrictBool = Field(False, description="Remove a node even if it is READY.")

    def detail(self, context: StepContext) -> str:
        return "force" if self.force else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        errors = []
        for name in context.targets:
            try:
                node = yield from call(cluster, context, GetNode(name))
                yield from call(cluster, context, RemoveNode(node.id, self.force))
            except ApiError as error:
                errors.append(error.printed)
        if errors:
            raise ClientError("\n".join(errors))
