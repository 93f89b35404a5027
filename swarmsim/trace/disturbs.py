"""Defines what a fault or step can disturb. Each verb declares that, and the trace records it with each entry.

Checks read the declaration instead of guessing from the verb's name. It decides which entries are related to an
expectation (`analysis/checks/related.py`), and which parts the bound of convergence has
(`analysis/checks/convergence/bound.py`).
"""

from enum import StrEnum


class Disturbs(StrEnum):
    """The most far-reaching thing that a fault or step can disturb."""

    NOTHING = "nothing"  # it only looks, or changes something outside the swarm
    CONTAINERS = "containers"  # tasks and containers, while their nodes keep working
    PLACEMENT = "placement"  # where tasks may run
    LINKS = "links"  # the packets between nodes
    ENGINE = "engine"  # a node's host, engine or membership, and so also its manager

    @property
    def affects_nodes(self) -> bool:
        """True if it can make a node go DOWN, or a manager lose its role."""
        return self in (Disturbs.LINKS, Disturbs.ENGINE)


#: Traces of 0.4.0 and earlier lack the declaration. Their verbs that are not listed here disturb an engine.
_EARLIER_VERBS = {
    Disturbs.NOTHING: "eavesdrop join_token push read request unlock_key",
    Disturbs.CONTAINERS: "create deploy exit fail_tasks kill memory oom registry remove remove_stack rollback scale "
    "storage unhealthy unkillable update",
    Disturbs.PLACEMENT: "activate create_network create_volume drain label pause remove_network remove_volume "
    "update_volume",
    Disturbs.LINKS: "change_address delay drop_message duplicate loss partition reorder",
}
_BY_EARLIER_VERB = {verb: value for value, verbs in _EARLIER_VERBS.items() for verb in verbs.split()}


def recorded_disturbs(declared: str, verb: str) -> Disturbs:
    """Return the value of an event's field `declared`, which is empty in older traces."""
    return Disturbs(declared) if declared else _BY_EARLIER_VERB.get(verb, Disturbs.ENGINE)
