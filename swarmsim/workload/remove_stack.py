"""The `remove_stack` step: `docker stack rm` (docs/scenarios.md#steps).

Follows docker/cli cli/command/stack/swarm/remove.go. The client lists the stack's objects, and then removes services
(in name order), secrets, configs and networks, one request each, continuing after failures. A network whose tasks have
not yet been asked to stop is still in use, so its removal fails and it remains.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, ClassVar

from ..api.messages import RemoveConfig, RemoveNetwork, RemoveSecret, RemoveService
from ..errors import ClientError
from .base import Asking, Order, Step
from .deploy import Client, StackName, remove_all

if TYPE_CHECKING:
    from ..cluster import Cluster

#: The order in which the kinds of objects are listed, and the order in which they are removed.
_LOOKED_UP = ("service", "network", "secret", "config")
_REMOVED: tuple[tuple[str, Any], ...] = (
    ("service", RemoveService),
    ("secret", RemoveSecret),
    ("config", RemoveConfig),
    ("network", RemoveNetwork),
)


class RemoveStack(Step):
    """Remove a stack's services, secrets, configs and networks."""

    verb: ClassVar[str] = "remove_stack"
    aims: ClassVar[dict[str, str]] = {"remove_stack": "stack"}
    stops: ClassVar[bool] = True

    remove_stack: StackName

    def ask(self, cluster: Cluster, context: Order) -> Asking:
        client = Client(cluster, context)
        objects = {}
        for kind in _LOOKED_UP:
            objects[kind] = yield from client.of_stack(kind)
        if not any(objects.values()):
            client.say(f"Nothing found in stack: {client.stack}")
            return
        failed = False
        for kind, request in _REMOVED:
            failed = (yield from remove_all(client, kind, objects[kind], request)) or failed
        if failed:
            raise ClientError(f"failed to remove some resources from stack: {client.stack}")
