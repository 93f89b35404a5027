"""Describes faults and steps, whose pages have the same layout."""

from collections.abc import Container, Iterable, Iterator

from swarmsim.scenario.action import Topic
from swarmsim.scenario.faults import Fault
from swarmsim.scenario.steps import Step
from swarmsim.trace.disturbs import Disturbs
from .keys import key_table
from .markdown import docstring

DISTURBED = {
    Disturbs.NOTHING: "nothing in the swarm",
    Disturbs.CONTAINERS: "only containers",
    Disturbs.PLACEMENT: "only the placement of tasks",
    Disturbs.LINKS: "links",
    Disturbs.ENGINE: "engines",
}


def index(actions: Iterable[type[Fault | Step]]) -> str:
    """Return links to the actions, under the headings and titles that the playground shows."""
    links: dict[Topic, list[str]] = {topic: [] for topic in Topic}
    for action in actions:
        links[action.topic()].append(f"{action.title}: [`{action.verb}`](#{action.verb})")
    return "\n".join(f"- **{topic}.** {' · '.join(texts)}" for topic, texts in links.items() if texts)


def example_entry(action: type[Fault | Step]) -> str:
    return f"- {{at: 10s, {action.example}}}"


def section(action: type[Fault | Step], notes: Iterable[str] = (), without: Container[str] = ()) -> Iterator[str]:
    """Yield the blocks below an action's heading. `notes` follow its summary, and the keys `without` are left out."""
    summary, _, details = docstring(action).partition("\n\n")
    yield "\n".join([summary, *notes, f"It can disturb {DISTURBED[action.disturbs]}."])
    yield f"```yaml\n{example_entry(action)}\n```"
    yield key_table(action, without)
    yield details
