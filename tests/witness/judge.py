"""Judges expectations from samples, following the docstrings of `analysis.checks.{expectations,levels,related}`.

This judge is deliberately slow and simple. When it disagrees with swarmsim, use those rules to decide which one is
right, and make them more precise if they leave the question open. Do not copy swarmsim's code here.
"""

from collections.abc import Iterator
from itertools import groupby, permutations, product
from typing import Any

from . import leaderless, links, restored
from .crash_loops import has_crashed
from .outages import outages
from .samples import Entry, Observed, Reach, Sample, Task
from .states import FAIL, PASS, UNKNOWN, worst

Keys = dict[str, Any]

FINISHED = ("complete", "shutdown", "failed", "rejected", "remove", "orphaned")
OF_TASKS = ("kill", "exit", "unhealthy", "unkillable")
OF_CONTAINERS = (*OF_TASKS, "oom", "fail_tasks", "registry")
FAULTS = ("crash", "stop_engine", "freeze", "disk", "partition", "loss", "change_address", "eavesdrop", *OF_CONTAINERS)
SPEC_FIELDS = ("image", "labels", "availability")
ROUTED = (Reach.ALL, Reach.SOME)
NOT_ABOUT_MANAGERS = ("label", "drain", "pause", "activate", "eavesdrop", *OF_CONTAINERS)


def verdict(expect: Keys, seen: Observed) -> str:
    if "at" in expect:
        return worst(_at_moments(expect, seen))
    return worst(_verdict(part, seen) for part in _repetitions(expect, seen))


def _at_moments(expect: Keys, seen: Observed) -> Iterator[str]:
    """Yield the verdict of `at` for each repetition of the entry that it names."""
    anchor = expect["at"].partition(" + ")[0].removesuffix(".end")
    for name in [name for name, entry in seen.entries.items() if entry.data["name"] == anchor] or [anchor]:
        time = seen.end if name == "end" else time_of(expect["at"].replace(anchor, name), seen)
        part = {key: f"{name}.target" if value == f"{anchor}.target" else value for key, value in expect.items()}
        if time is None or time > seen.end or not _nodes(part.get("node", "nodes"), seen):
            yield UNKNOWN
        else:
            yield PASS if holds(part, seen.at(time), seen) else FAIL


def depends_on_recorded_causes(expect: Keys, seen: Observed) -> bool:
    """Return whether the verdict depends on which entry caused an outage, where the samples leave that open."""
    has_deadline = "after" in expect and expect.keys() & {"restored_within", "reachable_within", "within"}
    return bool(has_deadline) and verdict(expect, seen) != verdict(expect | {"suspect_earlier_entries": True}, seen)


def routed(expect: Keys) -> Keys:
    return {key.replace("restored_", "reachable_"): value for key, value in expect.items()}


def has_caveat(expect: Keys, seen: Observed) -> bool:
    """Return whether a `restored_within` for services passes although `reachable_within` would fail."""
    return verdict(expect, seen) == PASS and verdict(routed(expect), seen) == FAIL


def _repetitions(expect: Keys, seen: Observed) -> list[Keys]:
    """Return a copy of the expectation for each repetition or batch of the entry that its `after` names."""
    anchor = expect.get("after", "").partition(" + ")[0].removesuffix(".end")
    names = [name for name, entry in seen.entries.items() if entry.data["name"] == anchor]
    if len(names) < 2:
        return [expect]
    parts = {name: expect | {"after": expect["after"].replace(anchor, name)} for name in names}
    for key in ("node", "nodes"):
        if expect.get(key) == f"{anchor}.target":
            return [part | {key: f"{name}.target"} for name, part in parts.items()]
    if "node" not in expect or not _nodes(expect["node"], seen):
        return list(parts.values())
    results = []
    for node in _nodes(expect["node"], seen):
        affecting = [name for name in names if node in _nodes(f"{name}.target", seen)]
        affecting += [name for name in names if affecting and time_of(parts[name]["after"], seen) is None]
        results += [parts[name] | {"node": node} for name in affecting or names]
    return results


def _verdict(expect: Keys, seen: Observed) -> str:
    if "nodes" in expect and not _nodes(expect["nodes"], seen):
        return UNKNOWN
    times = {key: time_of(expect[key], seen) for key in ("after", "from", "until") if key in expect}
    if None in times.values() or ("node" in expect and not _nodes(expect["node"], seen)):
        return UNKNOWN
    if "node" in expect and len(nodes := _nodes(expect["node"], seen)) > 1:
        return worst(_verdict(expect | {"node": node}, seen) for node in nodes)
    if expect.keys() & {"restored_within", "reachable_within"}:
        return _restored_within(expect, seen, times)
    if "reached_within" in expect:
        return _reached_within(expect, seen, times["after"])
    if "within" in expect:
        return _within(expect, seen, times["after"])
    first, until = times.get("from", 0), times.get("until", seen.end + 1)
    last, cut_short = min(until - 1, seen.end), seen.end < until - 1
    if first > last:
        return UNKNOWN
    if "started" in expect or "leader_changes" in expect:
        starts = [time for time, service in seen.starts if service == expect.get("service")]
        count = sum(first <= time <= last for time in (starts if "started" in expect else seen.elections))
        low, high = _range(expect.get("started", expect.get("leader_changes")))
        return FAIL if count > high else UNKNOWN if cut_short else FAIL if count < low else PASS
    if not times:
        return PASS if holds(expect, seen.at(seen.end), seen) else FAIL
    if not all(holds(expect, sample, seen) for _, sample in seen.during(first, last)):
        return FAIL
    return UNKNOWN if cut_short else PASS


def _restored_within(expect: Keys, seen: Observed, times: Keys) -> str:
    limit = duration(expect.get("restored_within") or expect["reachable_within"])
    if "after" not in times:
        return restored.verdict(expect, seen, limit, times.get("from", 0), times.get("until"))
    after = times["after"]
    if after > seen.end:
        return UNKNOWN
    anchor = expect["after"].partition(" + ")[0].removesuffix(".end")
    began = 0 if anchor == "steady" else time_of(anchor, seen)  # `steady` is no entry, so all outages count
    # A repair stands for the end of a fault (law 3).
    began = min((fault.began for fault in seen.entries.values() if anchor in fault.repaired_by), default=began)
    last, later = _later_entries(expect, seen, after)
    return restored.verdict_after(
        expect, seen, began, after, limit, lambda subject, start: _has_new_cause(subject, seen, last, start), later
    )


def _later_entries(expect: Keys, seen: Observed, after: int) -> tuple[int, list[int]]:
    """Return the last time at which an entry is not later than `after`, and when the later entries began."""
    own = seen.entries.get(expect["after"].partition(" + ")[0].removesuffix(".end"))
    starts = [entry.began for entry in seen.actions()]
    is_its_end = own is not None and after == own.ended and (own.began < after or own.is_repair)
    last = after - 1 if is_its_end and after in starts else after
    return last, [start for start in starts if start > last]


def _has_new_cause(expect: Keys, seen: Observed, after: int, start: int) -> bool:
    """Return whether an entry after `after` explains the outage that begins at `start`.

    That is certain if a fault begins just then, while no earlier fault is active, no earlier drain awaits its answer,
    no task is being stopped and no replica is missing.
    """
    if not _excused(expect, seen, after, start):
        return False
    if "suspect_earlier_entries" not in expect:
        return True
    faults = [entry for entry in seen.entries.values() if _is(entry, *FAULTS) and entry.began is not None]
    is_sudden = any(entry.began == start for entry in faults)
    drains = [entry for entry in seen.entries.values() if _is(entry, "drain") and entry.began is not None]
    is_overlapping = any(entry.began <= after and (entry.ended or start) >= start for entry in (*faults, *drains))
    tasks = [task for task in seen.at(start - 1).store.tasks if task.state not in FINISHED]
    if "within" not in expect:  # the time in which a node was away can divide an outage
        is_overlapping |= any(since < start < until for since, until in restored.spans(expect, seen))
    return is_sudden and not is_overlapping and all(task.state == task.desired == "running" for task in tasks)


def _within(expect: Keys, seen: Observed, after: int) -> str:
    earliest, deadline = _window(expect["within"], after)
    if after > seen.end:
        return UNKNOWN
    periods = list(_periods(expect, seen, after))
    too_short = seen.end < deadline
    never_false = False
    if _already_held(expect, seen, after):
        never_false = periods[0][1] is None or deadline < periods[0][1]
        if never_false and too_short:
            return UNKNOWN
        periods = periods if never_false else periods[1:]
    for start, end in periods:
        lasts = not too_short if end is None else _may_end(expect, seen, start, end)
        if lasts and start <= deadline:
            if start < earliest:
                return FAIL
            if never_false and not expect.get("nothing_happens") and _missed_outage(expect, seen, after, deadline):
                return UNKNOWN
            return UNKNOWN if end is None and _depends_on_crashing_containers(expect, seen) else PASS
    if earliest == after and _is_ended_by_later_entry(expect, seen, after):
        if expect.get("nothing_happens") or not _missed_outage(expect, seen, after, deadline):
            return PASS
    return UNKNOWN if too_short else FAIL


def _is_ended_by_later_entry(expect: Keys, seen: Observed, after: int) -> bool:
    """Return whether the condition held from before `after` until a later entry ended it."""
    start, end = next(_periods(expect, seen, after - 1), (after, None))
    return start < after and end is not None and _has_later_cause(expect, seen, after, end)


def _has_later_cause(expect: Keys, seen: Observed, after: int, at: int) -> bool:
    last, later = _later_entries(expect, seen, after)
    return any(time <= at for time in later) and _has_new_cause(expect, seen, last, at)


def _may_end(expect: Keys, seen: Observed, start: int, end: int) -> bool:
    """Return whether an entry after `start` explains why the condition ends. Earlier ones may still take a replica."""
    if "service" not in expect or not expect.keys() & {"running", "serving"} or _is_at_rest(seen, start):
        return _excused(expect, seen, start, end)
    return _has_new_cause(expect, seen, start, end)


def _is_at_rest(seen: Observed, time: int) -> bool:
    """Return whether no entry or update is under way, and the containers are exactly those of the running tasks."""
    if any(entry.began <= time <= (entry.ended or time) + duration("1s") for entry in seen.actions()):
        return False
    sample = seen.at(time)
    tasks = [task for task in sample.store.tasks if task.state not in FINISHED]
    is_updating = any(service.update in ("updating", "rollback_started") for service in sample.store.services.values())
    is_running = all(task.state == task.desired == "running" for task in tasks)
    return is_running and not is_updating and len(tasks) == len(sample.containers)


def _reached_within(expect: Keys, seen: Observed, after: int) -> str:
    earliest, deadline = _window(expect["reached_within"], after)
    if after > seen.end:
        return UNKNOWN
    starts = [start for start, _ in _periods(expect, seen, after) if start <= deadline]
    proves_nothing = _already_held(expect, seen, after) and not expect.get("nothing_happens")
    if proves_nothing:
        starts = starts[1:]
    if starts:
        return PASS if earliest <= starts[0] else FAIL
    return UNKNOWN if proves_nothing or seen.end < deadline else FAIL


def _window(limit: str, after: int) -> tuple[int, int]:
    """Return the earliest time and the deadline for a limit of the form `T` or `A..B`."""
    earliest, _, latest = limit.rpartition("..")
    return after + duration(earliest or "0s"), after + duration(latest)


def _already_held(expect: Keys, seen: Observed, after: int) -> bool:
    return holds(expect, seen.at(after), seen) and holds(expect, seen.at(after - 1), seen)


def _missed_outage(expect: Keys, seen: Observed, after: int, deadline: int) -> bool:
    if _is_placed(expect) or expect.keys() & SPEC_FIELDS:
        return False
    if "leader" in expect:
        periods = leaderless.periods(seen.committers, seen.end)
        spans = [(start, end) for start, end, same_leader in periods if not (same_leader and end <= deadline)]
    else:
        spans = outages(expect["service"], seen) if expect.get("service", "job") != "job" else []
    return any(
        after < end and all(holds(expect, sample, seen) for _, sample in seen.during(start - 1, after))
        for start, end in spans
        if not _has_later_cause(expect, seen, after, start)
    )


def _depends_on_crashing_containers(expect: Keys, seen: Observed) -> bool:
    """Return whether the end state meets the condition only with containers of versions that have crashed."""
    last = seen.at(seen.end)
    others = [container for container in last.containers if not has_crashed(container, seen.end, seen)]
    return not holds(expect, last._replace(containers=others), seen)


def _periods(expect: Keys, seen: Observed, after: int) -> Iterator[tuple[int, int | None]]:
    """Yield the start and end of each period in which the condition held. The end is None if it lasted."""
    runs = groupby(seen.during(after, seen.end), lambda item: holds(expect, item[1], seen))
    changes = [(next(items)[0], true) for true, items in runs]
    for (start, true), (end, _) in zip(changes, [*changes[1:], (None, None)], strict=True):
        if true:
            yield start, end


# -- conditions --
def holds(expect: Keys, sample: Sample, seen: Observed) -> bool:
    if expect.keys() & SPEC_FIELDS:
        return all(spec is not None and _has_field(expect, spec) for spec in _specs(expect, sample, seen))
    if "leader" in expect:
        if expect["leader"] in ("any", "none"):
            return (sample.leader is None) == (expect["leader"] == "none")
        return sample.leader in _nodes(expect["leader"], seen)
    if "node" in expect:
        nodes = _nodes(expect["node"], seen)
        for key in expect.keys() & {"role", "gossip", "caught_up"}:
            return all(sample.views[node][key] == expect[key] for node in nodes)
        if "state" in expect:
            return all(sample.store.nodes[node] == expect["state"] for node in nodes)
        return all(_fits([c for c in sample.containers if c.node == node], expect["running"]) for node in nodes)
    service = sample.store.services.get(expect["service"])
    if "update" in expect:
        return (service.update if service else "none") == expect["update"]
    containers = [container for container in sample.containers if container.service == expect["service"]]
    tasks = [task for task in sample.store.tasks if task.service == expect["service"]]
    counted = {
        "running": containers,
        "serving": [container for container in containers if container.serving and container.reach in ROUTED],
        "pending": [task for task in tasks if _waits(task) and expect.get("error", "") in task.error],
        "tasks": [task for task in tasks if task.state == expect.get("state")],
        "completed": list(service.completed if service else ()),
    }
    [key] = counted.keys() & expect.keys()
    if _is_placed(expect):
        places = _places(expect, sample, seen) or [set()]
        return all(_fits([c for c in counted[key] if c.node in nodes], expect[key]) for nodes in places)
    return _fits(counted[key], expect[key])


def _specs(expect: Keys, sample: Sample, seen: Observed) -> list[Any]:
    if "node" in expect:
        return [sample.store.settings[node] for node in _nodes(expect["node"], seen)]
    service = sample.store.services.get(expect["service"])
    return [None if service is None or service.is_removed else service.spec]


def _has_field(expect: Keys, spec: Any) -> bool:
    if "image" in expect:
        return spec.task.container.image.partition("@")[0] == expect["image"]
    if "labels" in expect:
        return all(spec.labels.get(key) == value for key, value in expect["labels"].items())
    return spec.availability.name.lower() == expect["availability"]


def _is_placed(expect: Keys) -> bool:
    return bool(expect.keys() & {"nodes", "per"})


def _places(expect: Keys, sample: Sample, seen: Observed) -> list[set[str]]:
    """Return the groups of nodes in each of which the containers are counted."""
    nodes = _nodes(expect.get("nodes", "nodes"), seen)
    if "per" not in expect:
        return [set(nodes)]
    if expect["per"] == "node":
        return [{node} for node in nodes]
    values = {node: sample.store.settings[node].labels.get(expect["per"]) for node in nodes}
    return [{node for node in nodes if values[node] == value} for value in sorted(set(values.values()) - {None})]


def _waits(task: Task) -> bool:
    return task.state in ("new", "pending") and task.desired in ("ready", "running", "complete")


def _fits(items: list[Any], counts: int | str) -> bool:
    low, high = _range(counts)
    return low <= len(items) <= high


def _range(counts: int | str) -> tuple[float, float]:
    if isinstance(counts, int):
        return counts, counts
    low, high = counts.split("..")
    return float(low or 0), float(high or "inf")


def _nodes(selector: str | list[str], seen: Observed) -> list[str]:
    """Resolve a selector. Generated scenarios never change a role, so a node's name shows its role."""
    if isinstance(selector, list):
        return selector
    if selector.endswith(".target"):
        entry = seen.entries[selector.removesuffix(".target")]
        return [] if entry.began is None else list(entry.nodes)
    prefix = {"nodes": "", "managers": "m", "workers": "w"}.get(selector, selector)
    return [node for node in seen.at(0).store.nodes if node.startswith(prefix)]


# -- related entries --
def _excused(expect: Keys, seen: Observed, start: int, end: int) -> bool:
    """Return whether a related entry began, or a related fault ended, after the condition was reached."""
    for entry in seen.actions():
        for time in (entry.began, entry.ended if _is(entry, *FAULTS) else None, *dict(entry.releases)):
            released = tuple(node for at, node in entry.releases if at == time)
            part = entry._replace(nodes=released) if released else entry
            if time is not None and start < time <= end and _counts_as_related(expect, part, seen, time, end):
                return True
    return False


def _counts_as_related(expect: Keys, entry: Entry, seen: Observed, time: int, end: int) -> bool:
    if expect.keys() & SPEC_FIELDS:
        # Raft can still commit a write after its command has given up waiting, if a leader received it.
        had_leader = any(sample.leader for _, sample in seen.during(time, entry.ended or time))
        has_given_up = entry.refused and (entry.ended or time) - time > duration("1s")
        is_first_write = _specs(expect, seen.at(time - 1), seen) == _specs(expect, seen.at(end - 1), seen)
        is_own_write = end <= (entry.ended or seen.end) or (had_leader and has_given_up and is_first_write)
        return _writes_field(expect, entry, seen) and is_own_write
    return not entry.refused and not _changed_nothing(entry, seen) and _related(expect, entry, seen, time, end)


def _writes_field(expect: Keys, entry: Entry, seen: Observed) -> bool:
    if "service" in expect:
        return any(entry.data.get(verb) == expect["service"] for verb in ("update", "rollback", "remove"))
    verbs = ("label",) if "labels" in expect else ("drain", "pause", "activate")
    return _is(entry, *verbs) and not set(entry.nodes).isdisjoint(_nodes(expect["node"], seen))


def _changed_nothing(entry: Entry, seen: Observed) -> bool:
    if entry.began is None:
        return False
    before, after = seen.at(entry.began - 1).store, seen.at(entry.ended or seen.end).store
    if _is(entry, "scale"):
        service = before.services.get(entry.data["scale"])
        return service is not None and service.replicas == entry.data["replicas"]
    if _is(entry, "update"):
        old, new = (store.services.get(entry.data["update"]) for store in (before, after))
        # Even an update with the same spec resets the state of the rolling update, and runs a job again.
        return old is not None and (old.spec, old.update, old.iteration) == (new.spec, new.update, new.iteration)
    return _is(entry, "label", "drain", "pause", "activate") and all(
        before.settings[node] == after.settings[node] for node in entry.nodes
    )


def _related(expect: Keys, entry: Entry, seen: Observed, time: int, end: int) -> bool:
    if "leader" in expect:
        return _affects_a_manager(entry, seen)
    if "per" in expect and _is(entry, "label") and time <= end <= (entry.ended or end):
        if _places(expect, seen.at(end - 1), seen) != _places(expect, seen.at(end), seen):
            return True
    if "service" in expect:
        return _related_to_service(expect["service"], entry, seen, time, end)
    nodes = _nodes(expect["node"], seen)
    if "state" in expect:
        return _affects_a_manager(entry, seen) or _names(entry, nodes, seen) or _cuts_off(entry, nodes, seen)
    before, now = ({c[:4] for c in seen.at(when).containers if c.node in nodes} for when in (end - 1, end))
    return any(_related_to_service(service, entry, seen, time, end) for _, service, _, _ in before ^ now)


def _related_to_service(service: str, entry: Entry, seen: Observed, time: int, end: int) -> bool:
    changes_it = any(entry.data.get(verb) == service for verb in ("scale", "update", "rollback", "remove"))
    if exited := {exit.task for exit in seen.exits if (exit.time, exit.service) == (end, service)}:
        return changes_it and bool(exited - {task.id for task in seen.at(time - 1).store.tasks})
    if changes_it:
        return True
    if any(entry.data.get(verb) in (service, f"one of {service}") for verb in OF_TASKS):
        return True
    samples = [sample for _, sample in seen.during(time - 1, end)]
    tasks = [task for sample in samples for task in sample.store.tasks if task.service == service]
    if _is(entry, "fail_tasks", "registry"):
        needs = (needed for name, needed in seen.missed_at if name == service)
        has_hit = _has_hit_a_start(service, entry, seen, end)
        return has_hit or any(_related_to_service(needed, entry, seen, time, end) for needed in needs)
    used = {task.node for task in tasks if task.node and task.state not in FINISHED}
    used |= {container.node for sample in samples for container in sample.containers if container.service == service}
    stored = samples[0].store.services.get(service)
    harmless = _is(entry, "pause", "eavesdrop", "join_token")
    harmless |= _is(entry, "label") and not (stored and stored.constrained)
    if used & _named(entry, seen) and not harmless and not _is(entry, *OF_TASKS):
        return True
    states = {(sample.leader, *(sample.store.nodes[node] for node in sorted(used))) for sample in samples}
    if _affects_a_manager(entry, seen) and len(states) > 1:
        return True
    if _cuts_off(entry, [node for node in used if len({s.store.nodes[node] for s in samples}) > 1], seen):
        return True
    if any(_related_to_service(needed, entry, seen, time, end) for name, needed in seen.missed_at if name == service):
        return True
    waiting = [{task.id for task in s.store.tasks if task.service == service and _waits(task)} for s in samples]
    old = {task.id for task in seen.at(time - duration("1s")).store.tasks}
    stuck = {task.id for task in samples[0].store.tasks if task.error or (task.state == "new" and task.id in old)}
    return not harmless and any(stuck & waiting[0] - later for later in waiting)


def _has_hit_a_start(service: str, entry: Entry, seen: Observed, end: int) -> bool:
    if _is(entry, "fail_tasks"):  # a generated scenario has at most one, but it may be repeated
        faults = [other for other in seen.actions() if _is(other, "fail_tasks")]
        times = (at for at, name in seen.failed_starts if name == service and at <= end)
        return any(next((f for f in faults if f.began <= at <= (f.ended or at)), None) is entry for at in times)
    until = end if entry.ended is None else min(end, entry.ended + duration("1s"))
    written = {task for _, sample in seen.during(entry.began, until) for task in sample.store.tasks}
    written -= set(seen.at(entry.began - 1).store.tasks)
    return any(t.service == service and t.node in entry.nodes and t.state in ("preparing", "rejected") for t in written)


def _affects_a_manager(entry: Entry, seen: Observed) -> bool:
    managers = _nodes("managers", seen)
    return _cuts_off(entry, managers, seen) if _is(entry, *links.LINK_VERBS) else _names(entry, managers, seen)


def _cuts_off(entry: Entry, nodes: list[str], seen: Observed) -> bool:
    """Return whether the entry is a link fault between one of the nodes and a manager."""
    if not _is(entry, *links.LINK_VERBS):
        return False
    return any(node in nodes and peer in _nodes("managers", seen) for node, peer in _pairs(entry, seen))


def _pairs(entry: Entry, seen: Observed) -> Iterator[tuple[str, str]]:
    for side, other in permutations(links.groups_of(entry) or links.sides(entry, seen), 2):
        yield from product(side, other)


def _names(entry: Entry, nodes: list[str], seen: Observed) -> bool:
    return not _is(entry, *NOT_ABOUT_MANAGERS) and bool(_named(entry, seen).intersection(nodes))


def _named(entry: Entry, seen: Observed) -> set[str]:
    if not _is(entry, *links.LINK_VERBS):
        return set(entry.nodes)
    *smaller, largest = sorted(links.groups_of(entry) or links.sides(entry, seen), key=len)
    return set().union(*smaller, largest if len(largest) == len(smaller[-1]) else ())


def _is(entry: Entry, *verbs: str) -> bool:
    return any(verb in entry.data for verb in verbs)


# -- times --
def time_of(text: str, seen: Observed) -> int | None:
    """Return the microsecond of a time reference such as `e1.end + 5s`, or None if its anchor never occurred."""
    if text[0].isdigit():
        return duration(text)
    anchor, _, offset = text.partition(" + ")
    name, _, end = anchor.partition(".")
    time = seen.steady if name == "steady" else seen.entries[name].ended if end else seen.entries[name].began
    return None if time is None else time + duration(offset or "0s")


def duration(text: str) -> int:
    number = text.rstrip("ums")
    return int(number) * {"us": 1, "ms": 1_000, "s": 1_000_000}[text[len(number) :]]
