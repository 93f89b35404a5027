"""`create_network`, `remove_network`: `docker network create` and `rm` (docs/scenarios.md#steps)."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

from ..api import messages
from ..api.specs import NetworkSpec
from .base import Asking, Name, Order, Step, call

if TYPE_CHECKING:
    from ..cluster import Cluster


class CreateNetwork(Step):
    """Create an overlay network, or recreate one of the file's networks after it was removed."""

    verb: ClassVar[str] = "create_network"
    aims: ClassVar[dict[str, str]] = {"create_network": "network"}

    create_network: Name

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        name = order.targets[0]
        plain = NetworkSpec(name, driver="overlay", ingress=name == "ingress")
        yield from call(cluster, order, messages.CreateNetwork(next(iter(order.book.networks(name)), plain)))


class RemoveNetwork(Step):
    """Remove a network that no service or task uses."""

    verb: ClassVar[str] = "remove_network"
    aims: ClassVar[dict[str, str]] = {"remove_network": "network"}

    remove_network: Name

    def ask(self, cluster: Cluster, order: Order) -> Asking:
        yield from call(cluster, order, messages.RemoveNetwork(order.targets[0]))
