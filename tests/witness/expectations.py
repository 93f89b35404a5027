"""Generates random expectations for a run that has been observed.

Blind guesses would nearly all fail immediately. So most expected values are ones that occurred in the run, and half of
the times are within one microsecond of a state change.
"""

from itertools import pairwise
from random import Random

from . import restored
from .counting import longest_dip
from .judge import holds, time_of
from .samples import Observed, Sample
from .scenarios import Keys
from .witness import longest_absence

SECOND = 1_000_000


def expectations(spec: Keys, seen: Observed, count: int = 12) -> list[Keys]:
    rng = Random(f"expectations {spec['seed']}")
    results = []
    for _ in range(count):
        anchors = ["0s", "steady", *_anchors(spec) * 3]
        anchor = rng.choice([name for name in anchors if time_of(name, seen) is not None or rng.random() < 0.1])
        time = time_of(anchor, seen) or 0
        short, long = sorted((_span(rng, seen, time), _span(rng, seen, time)))
        # The state before the anchor could pass although nothing happens. The state at a deadline may not last.
        sample = seen.at(rng.choice([time - 1, time - 1, time + short, time + short, time + long, seen.end]))
        condition = condition_in(rng, spec, seen, sample)
        counter = "started" in condition or "leader_changes" in condition
        results.append(condition | _time(rng, anchor, short, max(long, short + 1), counter))
    return results


def moment_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate expectations with `at`, from a separate stream."""
    rng = Random(f"moment expectations {spec['seed']}")
    results = []
    for _ in range(6):
        anchor = rng.choice(["steady", *_anchors(spec)])
        time = time_of(anchor, seen) or 0
        span = _span(rng, seen, time)
        condition = condition_in(rng, spec, seen, seen.at(time + span + rng.choice([-1, 0, 1])))
        at = rng.choice(["end", anchor, f"{time + span}us", *[f"{anchor} + {span}us"] * 3])
        if not condition.keys() & {"started", "leader_changes"}:
            results.append(condition | {"at": at})
    return results


def recovery_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate expectations with `restored_within`, `reached_within` and `nothing_happens` from a separate stream."""
    rng = Random(f"recovery expectations {spec['seed']}")
    results = [_restored(rng, spec, seen) for _ in range(6)]
    return results + [_deadline(rng, spec, seen, key) for key in ["reached_within"] * 3 + ["within"] * 2]


def route_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate `reachable_within`, and both kinds of recovery with `after`, from a separate stream."""
    rng = Random(f"route expectations {spec['seed']}")
    results = [_restored(rng, spec, seen, "reachable_within") for _ in range(3)]
    return results + [
        _restored_after(rng, spec, seen, key) for key in ["restored_within"] * 3 + ["reachable_within"] * 2
    ]


def placement_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate expectations with `nodes` and `per`, and every kind of time, from a separate stream."""
    rng = Random(f"placement expectations {spec['seed']}")
    results = []
    for _ in range(6):
        anchor = rng.choice(["steady", *_anchors(spec)])
        time = time_of(anchor, seen) or 0
        short, long = sorted((_span(rng, seen, time), _span(rng, seen, time)))
        timing = _time(rng, anchor, short, max(long, short + 1), counter=False)
        if "within" in timing and rng.random() < 0.3:
            timing["reached_within"] = timing.pop("within")
        targets = [
            f"{name}.target" for name, entry in seen.entries.items() if entry.nodes and name == entry.data["name"]
        ]
        sample = seen.at(rng.choice([time - 1, time + short, time + long, seen.end]))
        results.append(placed_condition(rng, spec, seen, sample, targets) | timing)
    return results


def placed_condition(rng: Random, spec: Keys, seen: Observed, sample: Sample, targets: list[str]) -> Keys:
    """Generate a condition with `nodes` or `per`, which is usually true in the sample."""
    labels = [key for entry in spec["timeline"] for key in entry.get("labels", ())]
    labels += {key for node in seen.at(0).store.settings.values() for key in node.labels}
    nodes = {"nodes": rng.choice([*seen.nodes, "workers", rng.sample(seen.nodes, 2), *targets])}
    place = rng.choice(
        [nodes, nodes, {"per": "node"}, {"per": "node", **nodes}, *({"per": key} for key in sorted(labels))]
    )
    subject = {"service": rng.choice(["web", *spec["services"]]), **place}
    key = rng.choice(["running", "serving"])
    conditions = [subject | {key: counts} for counts in (0, 1, 2, "1..", "2..", "..1", "..2", "1..2")]
    true = [condition for condition in conditions if holds(condition, sample, seen)]
    return rng.choice(true if true and rng.random() < 0.85 else conditions)


def spec_field_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate expectations on `image`, `labels` and `availability`, from a separate stream."""
    rng = Random(f"spec field expectations {spec['seed']}")
    results = []
    for _ in range(6):
        anchor = rng.choice(["0s", *_anchors(spec)])
        time = time_of(anchor, seen) or 0
        short, long = sorted((_span(rng, seen, time), _span(rng, seen, time)))
        conditions = spec_field_conditions(spec, seen)
        changing = [c for c in conditions if len({holds(c, s, seen) for _, s in seen.during(time, seen.end)}) > 1]
        timing = _time(rng, anchor, short, max(long, short + 1), counter=False)
        results.append(rng.choice(changing or conditions) | timing)
    return results


def spec_field_conditions(spec: Keys, seen: Observed) -> list[Keys]:
    images = ["web:1", *(entry["image"] for entry in spec["timeline"] if "image" in entry)]
    node_labels = [{"zone": "a", "rack": None}, *(entry["labels"] for entry in spec["timeline"] if "label" in entry)]
    return [
        *({"service": "web", "image": image} for image in images),
        *({"service": "web", "labels": {"release": release}} for release in (None, *images[1:])),
        *({"node": node, "availability": value} for node in seen.nodes for value in ("active", "pause", "drain")),
        *({"node": node, "labels": labels} for node in seen.nodes for labels in node_labels),
    ]


def coincident_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate expectations whose deadline or period ends in the microsecond in which the last entry begins."""
    rng = Random(f"coincident expectations {spec['seed']}")
    began = seen.entries[spec["timeline"][-1]["name"]].began or 0
    anchors = [name for name in ("0s", "steady", *_anchors(spec)) if (time_of(name, seen) or 0) < began]
    if not anchors:
        return []
    anchor = rng.choice(anchors)
    limit = f"{began - (time_of(anchor, seen) or 0)}us"
    serving = sum(container.service == "web" and container.serving for container in seen.at(began - 1).containers)
    return [
        {"service": "web", "serving": serving, "within": limit, "after": anchor},
        {"restored_within": limit, "after": anchor, "nothing_happens": True},
        {"leader_changes": 0, "until": f"{began}us", "nothing_happens": True},
    ]


def promised_expectations(spec: Keys, seen: Observed) -> list[Keys]:
    """Generate the expectations that `promises` checks. One limit is just below the longest absence of a replica."""
    rng = Random(f"promised expectations {spec['seed']}")
    service = rng.choice(sorted(spec["services"].keys() - {"job"}))
    results: list[Keys] = [{"service": service, "restored_within": f"{max(1, longest_absence(service, seen) - 1)}us"}]
    for name in sorted(spec["services"].keys() - {"job"}):
        if (dip := longest_dip(name, spec, seen)) > 1:  # for `counting`
            results += [{"service": name, "restored_within": f"{dip - 1}us"}, {"restored_within": f"{dip - 1}us"}]
    if any("request" in entry for entry in spec["timeline"]):
        results.append({"service": "web", "lost": 0})
    return [*results, {"convergence": rng.choice(["10s", "60s", "300s"])}]


def _subject(rng: Random, spec: Keys, key: str) -> Keys:
    service = rng.choice(sorted(spec["services"].keys() - {"job"}))
    leader = [{"leader": "any"}] if key == "restored_within" else []
    return rng.choice([{"service": "web"}, {"service": service}, {}, *leader])


def _restored_after(rng: Random, spec: Keys, seen: Observed, key: str) -> Keys:
    """Generate an expectation with `after`. Most deadlines are at the start or end of an outage."""
    expect, anchor = _subject(rng, spec, key), rng.choice(_anchors(spec))
    after = time_of(anchor, seen) or 0
    limits = [time - after for span in restored.spans(expect | {key: ""}, seen) for time in span if time > after + 1]
    limit = rng.choice([1, 5, 15, 30, 60]) * SECOND
    if limits and rng.random() < 0.7:
        limit = rng.choice(limits) + rng.choice([-1, 0, 1])
    return expect | {key: f"{limit}us", "after": anchor}


def _restored(rng: Random, spec: Keys, seen: Observed, key: str = "restored_within") -> Keys:
    """Generate an expectation without `after`. Most limits and periods come from the start and end of an outage."""
    expect = _subject(rng, spec, key)
    start, end = rng.choice(restored.spans(expect | {key: ""}, seen) or [(0, seen.end)])
    edges = [max(0, time + rng.choice([-1, 0, 1])) for time in (start, start, end, rng.randint(start, end))]
    times = [*(f"{time}us" for time in edges), "steady", rng.choice(_anchors(spec))]
    first, until = sorted(rng.sample(times, 2), key=lambda text: time_of(text, seen) or 0)
    periods = [{}, {}, {"from": first}, {"from": until}]
    if (time_of(first, seen) or 0) < (time_of(until, seen) or 0):
        periods += [{"until": until}, {"from": first, "until": until}]
    period = rng.choice(periods)
    since = rng.choice([start, time_of(period.get("from", f"{start}us"), seen) or start])
    limit = end - since + rng.choice([-1, 0, 1])
    if limit < 1 or rng.random() < 0.3:
        limit = rng.choice([1, 5, 15, 30, 60]) * SECOND
    return expect | {key: f"{limit}us"} | period


def _deadline(rng: Random, spec: Keys, seen: Observed, key: str) -> Keys:
    """Generate a `within` or `reached_within` after an entry. Most deadlines are at a change of the condition."""
    anchor = rng.choice(_anchors(spec))
    after = time_of(anchor, seen) or 0
    condition = {"started": 0}
    while condition.keys() & {"started", "leader_changes"}:
        time = rng.choice([after - 1, after + _span(rng, seen, after), after + _span(rng, seen, after)])
        condition = condition_in(rng, spec, seen, seen.at(time))
    spans = [_span(rng, seen, after)]
    if "node" not in condition:
        states = [(time, holds(condition, sample, seen)) for time, sample in seen.during(after, seen.end)]
        spans += [time - after for (_, before), (time, now) in pairwise(states) if before != now] * 2
    short, long = sorted(max(1, rng.choice(spans) + rng.choice([-1, 0, 1])) for _ in range(2))
    limit = rng.choice([f"{short}us", f"{long}us", f"{long}us", f"{short}us..{max(long, short + 1)}us"])
    return condition | {key: limit, "after": anchor} | ({"nothing_happens": True} if rng.random() < 0.25 else {})


def _anchors(spec: Keys) -> list[str]:
    lasting = ("crash", "stop_engine", "freeze", "partition", "loss", "unhealthy", "unkillable", "fail_tasks", "kill")
    lasting += ("change_address", "exit", "oom", "registry", "disk", "request", "recover", "heal")
    ending = [entry for entry in spec["timeline"] if "for" in entry or not any(verb in entry for verb in lasting)]
    return [entry["name"] for entry in spec["timeline"]] * 2 + [f"{entry['name']}.end" for entry in ending]


def condition_in(rng: Random, spec: Keys, seen: Observed, sample: Sample) -> Keys:
    """Generate a condition, which is usually true in the sample."""
    service = rng.choice(["web", "web", *spec["services"]])
    containers = [container for container in sample.containers if container.service == service]
    tasks = [task for task in sample.store.tasks if task.service == service]
    state = rng.choice(["running", "failed", "shutdown", *(task.state for task in tasks)])
    nodes = list(sample.store.nodes)
    node = rng.choice(nodes)
    targets = [f"{name}.target" for name, entry in seen.entries.items() if entry.nodes and name == entry.data["name"]]
    target = rng.choice([node, node, "workers", "nodes", rng.sample(nodes, 2), *targets])
    stored = sample.store.services.get(service)
    started = sum(name == service for _, name in seen.starts)
    error = rng.choice([{}, {"error": "no suitable node"}, {"error": "max replicas"}])
    choices = [
        *[{"service": service, "running": _counts(rng, len(containers))}] * 3,
        *[{"service": service, "serving": _counts(rng, sum(container.serving for container in containers))}] * 2,
        {"service": service, "pending": _counts(rng, sum(task.state == "pending" for task in tasks)), **error},
        {"service": service, "tasks": _counts(rng, sum(task.state == state for task in tasks)), "state": state},
        {"service": service, "update": rng.choice([stored.update if stored else "none", "completed", "updating"])},
        {"service": service, "started": _counts(rng, rng.choice([0, 1, started]))},
        *[{"node": target, "state": rng.choice([sample.store.nodes[node], "ready", "down"])}] * 2,
        {"node": target, "running": _counts(rng, sum(container.node == node for container in sample.containers))},
        {"leader": rng.choice(["any", "none", sample.leader or "any", "m1", "managers"])},
        {"leader_changes": _counts(rng, rng.randint(0, len(seen.elections)))},
    ]
    if "job" in spec["services"]:
        completed = sum(task.service == "job" and task.state == "complete" for task in sample.store.tasks)
        choices += [{"service": "job", "completed": _counts(rng, completed)}] * 2
    return rng.choice(choices)


def _counts(rng: Random, count: int) -> int | str:
    return rng.choice([count] * 4 + [count + 1, f"{count}..", f"..{count}", f"{max(0, count - 1)}..{count + 1}"])


def _time(rng: Random, anchor: str, short: int, long: int, counter: bool) -> Keys:
    form = rng.choice(["end", "from", "until", "both", *([] if counter else ["within"] * 5 + ["range"])])
    later = f"{long}us" if anchor == "0s" else f"{anchor} + {long}us"
    start = rng.choice([anchor, f"{short}us" if anchor == "0s" else f"{anchor} + {short}us"])
    return {
        "end": {},
        "from": {"from": start},
        "until": {"until": rng.choice([later, later if anchor == "0s" else anchor])},
        "both": {"from": start, "until": later},
        "within": {
            "within": f"{rng.choice([short, short, long])}us",
            "after": rng.choice([anchor, anchor, anchor, start]),
        },
        "range": {"within": f"{short}us..{long}us", "after": anchor},
    }[form]


def _span(rng: Random, seen: Observed, since: int) -> int:
    changes = [time - since for time in (*seen.times, seen.end) if time > since + 1]
    if changes and rng.random() < 0.5:
        return rng.choice(changes) + rng.choice([-1, 0, 1])
    return rng.choice([1, 2, 5, 10, 15, 20, 30, 45, 60]) * SECOND
