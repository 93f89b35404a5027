"""Shortens host names and lists of hosts so that they fit into a figure."""

from collections.abc import Mapping, Sequence

from ..history import History

MAX_NAME_LENGTH = 12  # Domains are dropped only if a name is longer than this.
MAX_LISTED = 3


def short_names(history: History) -> Mapping[str, str]:
    """Map each node to its label: its name without the domain, if the names are long and remain unique."""
    names = list(history.nodes.by_name)
    if max(map(len, names), default=0) <= MAX_NAME_LENGTH:
        return {name: name for name in names}
    short = {name: name.split(".")[0] for name in names}
    return short if len(set(short.values())) == len(names) else {name: name for name in names}


def list_nodes(nodes: Sequence[str], short: Mapping[str, str]) -> str:
    """Join the nodes' short names as `w1, w2`. A long list is cut, and ends with the number of further nodes."""
    names = [short.get(node, node) for node in nodes]
    if len(names) <= MAX_LISTED + 1:
        return ", ".join(names)
    return ", ".join(names[:MAX_LISTED]) + f" + {len(names) - MAX_LISTED}"
