"""Says how a runbook left its nodes when a refused step stopped a round."""

from collections.abc import Container, Sequence

from swarmsim.api.grouping import group_by, group_pairs
from swarmsim.text import join_and
from swarmsim.trace.events import NodeChanged
from swarmsim.trace.recorder import Recorded
from .verdict import EntryToCheck


class StoppedRounds:
    """A command that timed out may still take effect, so states are read when the next round begins, or at the end."""

    def __init__(self, entries: Sequence[EntryToCheck]) -> None:
        self._rounds = group_by(entries, lambda entry: entry.round)
        self._nodes: dict[str, NodeChanged] = {}
        self._nodes_after: dict[tuple[int, int], dict[str, NodeChanged]] = {}
        self.refused: dict[tuple[int, int], str] = {}  # by round: the label of the step that stopped it

    def on_node_changed(self, recorded: Recorded) -> None:
        self._nodes[recorded.event.node] = recorded.event

    def on_start(self, runbook: int, number: int) -> None:
        previous = runbook, number - 1
        if previous in self.refused and previous not in self._nodes_after:
            self._nodes_after[previous] = dict(self._nodes)

    def describe(self, round_: tuple[int, int], started: Container[str]) -> str:
        nodes, refused = self._nodes_after.get(round_, self._nodes), self.refused[round_]
        states = []
        for turn, steps in group_by(self._rounds[round_], lambda entry: entry.turn).items():
            left = next((step for step in steps if step.label == refused or step.label not in started), None)
            progress = f"stopped at `{left.label}`" if left else "finished"
            if steps[0].label not in started:
                progress = "not begun"
            states += [(f"{progress} ({_state(nodes.get(name))})", name) for name in turn]
        groups = "; ".join(f"{join_and(names, 8)} {state}" for state, names in group_pairs(states).items())
        when = "the start of the next round" if round_ in self._nodes_after else "the end of the run"
        return f"This stopped the runbook: {groups}. Those are the states in `docker node ls` at {when}."


def _state(node: NodeChanged | None) -> str:
    if node is None or node.action == "REMOVE":
        return "not in the swarm"
    return f"{node.role.name}, {node.state.name}, {node.availability.name}".lower()
