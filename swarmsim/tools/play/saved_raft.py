"""Makes the saved test of a Raft cluster independent of the winners of its elections, which differ between seeds."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from swarmsim.runner.result import Result
from swarmsim.scenario.language.schema import as_list

_FOLLOWER = "one of followers"


def by_role(timeline: Sequence[Mapping[str, Any]], played: Result) -> list[dict[str, Any]]:
    """Replace the servers in the user's actions with `leader`, an earlier fault's target, or any follower.

    A follower keeps its name until the first election. An action on several but not all followers keeps all its names.
    """
    entries, nodes = [dict(entry) for entry in timeline], played.history.nodes
    times = {action.label: action.at for action in played.history.entries.actions}
    earlier: dict[str, str] = {}  # the selector of each server that was the target of a fault
    for entry in (entry for entry in played.scenario.timeline if entry.live and entry.label in times):
        data, before = entries[entry.index], times[entry.label] - 1
        leader = nodes.leader.at(before)
        followers = {name for name, node in nodes.by_name.items() if node.role.at(before) and name != leader}
        roles = dict.fromkeys(followers if any(at <= before for at in nodes.elected) else (), _FOLLOWER)
        roles |= earlier | {leader: "leader"}
        picks = {key: [roles.get(name, name) for name in as_list(data[key])] for key in entry.targets if key in data}
        picks |= {key: ["followers"] for key in picks if len(followers) > 1 and set(as_list(data[key])) == followers}
        selectors = [selector for names in picks.values() for selector in names]
        if selectors.count(_FOLLOWER) > 1:
            continue
        if entry.is_fault or any(selector in earlier.values() for selector in selectors):
            del data["live"]  # a live entry can neither refer to another entry nor be referred to
        if entry.verb in picks and len(as_list(data[entry.verb])) == 1 and (entry.is_fault or entry.verb == "propose"):
            target = data.setdefault("name", f"{entry.verb}-{entry.ordinal}") + ".target"
            if entry.is_fault:
                earlier[as_list(data[entry.verb])[0]] = target
        data |= {key: names[0] if len(names) == 1 else names for key, names in picks.items()}
    return entries


def committed_values(results: Sequence[Result]) -> Iterator[dict[str, Any]]:
    """Expect the values that the server of the last proposal has committed, if they are the same in every run."""
    for entry in reversed([entry for entry in results[0].scenario.timeline if entry.verb == "propose" and entry.name]):
        lists = [
            list(result.history.proposed_values.committed[action.nodes[0]].now.values())
            for result in results
            for action in result.history.entries.actions
            if action.label == entry.label and len(action.nodes) == 1
        ]
        if lists and lists == [lists[0]] * len(results):
            yield {"node": f"{entry.name}.target", "committed": lists[0]}
            return
