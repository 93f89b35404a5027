"""Works out which faults `recover` and `heal` end, from the scenario's entries and not from the runner."""

from .links import LINK_VERBS
from .samples import Entry, Observed

HOST_VERBS = ("crash", "stop_engine", "freeze")


def apply_repairs(seen: Observed) -> None:
    """Set the end and the releases of each fault of hosts or links that has no `for`."""
    repairs = {name: entry for name, entry in seen.entries.items() if entry.is_repair and entry.began is not None}
    for name, fault in seen.entries.items():
        if not repairs or fault.began is None or "for" in fault.data or not fault.data.keys() & HOST_VERBS + LINK_VERBS:
            continue
        held, releases, repaired_by = set(fault.nodes), [], []
        for label, repair in sorted(repairs.items(), key=lambda item: item[1].began):
            if fault.began < repair.began and (released := held & _released(fault, repair)):
                releases += [(repair.began, node) for node in sorted(released)]
                repaired_by.append(label)
                held -= released
        ended = None if held else releases[-1][0]
        seen.entries[name] = fault._replace(ended=ended, releases=tuple(releases), repaired_by=tuple(repaired_by))


def _released(fault: Entry, repair: Entry) -> set[str]:
    if repair.data.get("heal") == "all":
        return set(fault.nodes)
    if fault.data.keys() & HOST_VERBS:
        return set(repair.nodes) if "recover" in repair.data else set()
    named = {*fault.nodes, fault.data.get("peers")}
    return set(fault.nodes) if "heal" in repair.data and named.intersection(repair.nodes) else set()
