"""The `unlock_swarm` step: `docker swarm unlock`, run on a manager's own engine."""

from typing import TYPE_CHECKING, ClassVar

from pydantic import Field

from swarmsim.api import messages
from swarmsim.trace.disturbs import Disturbs
from .base import ApiCalls, DirectStep, RawSelector, StepContext, Text

if TYPE_CHECKING:
    from swarmsim.world.cluster import Cluster


class UnlockSwarm(DirectStep):
    """Unlock locked managers, with the correct key or with the key shown by an `unlock_key` entry.

    Several managers are unlocked at the same time, because each of them waits for a quorum.
    """

    verb: ClassVar[str] = "unlock_swarm"
    title: ClassVar[str] = "Unlock managers"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    docker_command: ClassVar[str] = "docker swarm unlock"
    example: ClassVar[str] = "unlock_swarm: m2"
    selector_fields: ClassVar[dict[str, str]] = {"unlock_swarm": "nodes"}

    unlock_swarm: RawSelector = Field(description="The locked managers.")
    key: Text | None = Field(
        None, description="The name of an `unlock_key` entry, or a literal key. The default is the correct key."
    )

    def detail(self, context: StepContext) -> str:
        if self.key in context.sent_specs.printed:
            return f"key of {self.key}"
        return "another key" if self.key else ""

    def send(self, cluster: Cluster, context: StepContext) -> ApiCalls:
        from .daemon.rules import Daemon, await_nodes

        for name in context.each_target():
            if name in context.joining and not cluster.nodes[name].is_locked:
                continue  # an earlier attempt has unlocked it
            correct_key = messages.UnlockKey(cluster.nodes[name].manager.storage.unlock_key.key, 0).human_readable
            # `key` is the name of an entry that printed a key, or the key itself.
            key = context.sent_specs.printed.get(self.key, self.key) if self.key is not None else correct_key
            yield from Daemon(cluster, name, context.cause).start_unlock(key)
            context.joining.add(name)
        yield from await_nodes(cluster, context.targets, context.cause, reset_on_error=False)
