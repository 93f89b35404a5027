"""The steps of a scenario's timeline."""

from collections.abc import Iterator

from swarmsim.scenario.steps import STEPS
from swarmsim.scenario.steps.base import RaftStep, Step
from ..actions import index, section
from ..keys import key_table, keys_of
from ..markdown import details


def page() -> Iterator[str]:
    yield "# Steps"
    yield "To run a step, add an entry to the [`timeline`](scenario-keys.md#timeline) of a scenario."
    yield details(Step)
    yield index(STEPS)
    yield "## Common keys"
    yield key_table(Step)
    yield "## Steps of a swarm"
    yield from _sections(raft=False)
    yield "## Steps of Raft-only clusters"
    yield (
        "A [Raft-only cluster](../raft.md) has no control API. These steps go directly to the named servers, as if "
        "from a program on the same host."
    )
    yield from _sections(raft=True)


def _sections(raft: bool) -> Iterator[str]:
    for step in STEPS:
        if issubclass(step, RaftStep) == raft:
            yield f"### `{step.verb}`"
            yield from section(step, _notes(step), without=keys_of(Step))


def _notes(step: type[Step]) -> Iterator[str]:
    if step.docker_command:
        yield f"This is `{step.docker_command}`."
    if not step.takes_via:
        yield "The step does not go through a manager, so it takes no `via`."
