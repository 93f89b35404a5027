"""`remove_node`: as `docker node rm` (docs/scenarios.md#steps).

docker/cli cli/command/node/remove.go: each node is asked for, whatever became of the one before; the errors are printed
together at the end.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from pydantic import StrictBool

from ..api.messages import GetNode, RemoveNode
from ..errors import ApiError, ClientError
from .base import Aim, Asking, Order, Step, call

if TYPE_CHECKING:
    from ..cluster import Cluster


class RemoveNodes(Step):
    """Remove nodes from the swarm; refused for managers, and for READY nodes unless `force: true`."""

    verb: ClassVar[str] = "remove_node"
    aims: ClassVar[dict[str, str]] = {"remove_node": "nodes"}

    remove_node: Aim
    force: StrictBool = False

    def detail(self, order: Order) -> str:
        return "force" if self.force else ""

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        errors = []
        for name in order.targets:
            try:
                node = yield from call(cluster, order, GetNode(name))
                yield from call(cluster, order, RemoveNode(node.id, self.force))
            except ApiError as error:
                errors.append(error.printed)
        if errors:
            raise ClientError("\n".join(errors))
