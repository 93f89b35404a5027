"""Derives what the traces of earlier releases lack, from the verbs and texts that those releases wrote.

The reader adds it, so that checks and reports meet one format. Do not update these texts when a message changes.
"""

import hashlib
import json
import re
from collections.abc import Callable, Mapping
from typing import Any

from .disturbs import Disturbs, Effect
from .events import (
    ALL_PACKETS,
    CLIENT_ACTIONS,
    GOSSIP_EVENTS,
    ClientSaid,
    FaultEnded,
    FaultStarted,
    ManagerStopped,
    StepSent,
)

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


def _disturbs(verb: str) -> str:
    return _BY_EARLIER_VERB.get(verb, Disturbs.ENGINE).value


def _effect(e: FaultStarted | FaultEnded) -> str:
    """Traces of 0.9.0 and earlier have only the verb."""
    return Effect(e.kind).value


def _direction(e: FaultStarted) -> str:
    """Traces of 0.3.0 and earlier have the direction and the share only as text."""
    if not e.disturbs_links:
        return ""
    return one_way[1] if (one_way := re.search(r"(in|out) only$", e.detail)) else "both"


def _share_ppm(e: FaultStarted) -> int:
    if e.kind == "loss" and (percent := re.search(r"([0-9.e-]+)%", e.detail)):
        share = float(percent[1]) / 100
        return ALL_PACKETS if share >= 1 else min(round(share * ALL_PACKETS), ALL_PACKETS - 1)
    return ALL_PACKETS if e.kind == "partition" else 0


def _disk_state(e: FaultStarted) -> str:
    return e.detail if e.kind == "disk" and e.detail in ("stalled", "full") else ""


def _variant(e: StepSent) -> str:
    if e.verb == "create" and e.detail in ("network", "secret", "config"):
        return e.detail
    if e.verb == "label" and e.detail.startswith("without "):
        return "remove"
    if e.verb in ("leave", "update", "init_swarm") and e.detail in ("force", "force new cluster"):
        return "force"
    return ""


def _replicas(e: StepSent) -> int | None:
    count = e.detail.removeprefix("to ")
    return int(count) if e.verb == "scale" and count.isdecimal() else None


def _action(e: ClientSaid) -> str:
    return next((action for action, verb in CLIENT_ACTIONS.items() if e.kind and e.text.startswith(f"{verb} ")), "")


def _disk_problem(e: ManagerStopped) -> str:
    if e.why.endswith("no space left on device"):
        return "full"
    return "corrupt" if e.why.endswith("walpb: crc mismatch") else ""


#: For each event, the functions that compute a missing field from the other fields, in this order.
EARLIER_FIELDS: dict[type, dict[str, Callable[[Any], Any]]] = {
    FaultStarted: {
        "declared": lambda e: _disturbs(e.kind),
        "declared_effect": _effect,
        "direction": _direction,
        "share_ppm": _share_ppm,
        "is_": _disk_state,
    },
    FaultEnded: {"declared_effect": _effect},
    StepSent: {"declared": lambda e: _disturbs(e.verb), "variant": _variant, "replicas": _replicas},
    ClientSaid: {"action": _action},
    ManagerStopped: {"disk_problem": _disk_problem},
}


class UnversionedDigest:
    """A digest calculator for old trace files, which do not contain the digest that their run printed.

    The earliest releases hashed every line, and later ones leave out gossip. Files of the earliest releases are
    recognized by the absence of the fields in `_ADDED_LATER`.
    """

    _GOSSIP = frozenset(kind.__name__ for kind in GOSSIP_EVENTS)
    _ADDED_LATER = (("StepSent", "stops"), ("FaultStarted", "stops"), ("ServiceChanged", "run_time"))

    def __init__(self) -> None:
        self._all, self._without_gossip = hashlib.sha256(), hashlib.sha256()
        self._numbers = [0]  # for each `seq`, the event's number when gossip is left out
        self._count = 0  # the number of events other than gossip
        self._is_earliest = False

    def add(self, event: Mapping[str, Any]) -> None:
        self._is_earliest |= any(event["ev"] == kind and field not in event for kind, field in self._ADDED_LATER)
        self._all.update(self._line(event))
        cause = self._numbers[event["cause"]]
        if event["ev"] in self._GOSSIP or event["ev"] == "ManagersListed":
            self._numbers.append(cause)
            return
        self._count += 1
        self._numbers.append(self._count)
        self._without_gossip.update(self._line({**event, "seq": self._count, "cause": cause}))

    def hexdigest(self) -> str:
        return (self._all if self._is_earliest else self._without_gossip).hexdigest()

    @staticmethod
    def _line(event: Mapping[str, Any]) -> bytes:
        separator = "" if event["seq"] == 1 else "\n"
        return (separator + json.dumps(event, sort_keys=True, separators=(",", ":"))).encode()
