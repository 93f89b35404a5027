"""Random expectations for a run that has been observed.

Blind guesses would nearly all fail at once. So the expected values are mostly ones that occurred in the run, and half
of the times lie on a change of the state, or one microsecond beside it.
"""

from __future__ import annotations

from itertools import pairwise
from random import Random

from . import restored
from .judge import holds, moment
from .sampler import Observed, Sample
from .scenarios import Words

SECOND = 1_000_000


def expectations(words: Words, seen: Observed, count: int = 12) -> list[Words]:
    dice = Random(f"expectations {words['seed']}")
    found = []
    for _ in range(count):
        anchors = ["0s", "steady", *_anchors(words) * 3]
        anchor = dice.choice([one for one in anchors if moment(one, seen) is not None or dice.random() < 0.1])
        time = moment(anchor, seen) or 0
        short, long = sorted((_span(dice, seen, time), _span(dice, seen, time)))
        # The state before the anchor can pass without anything happening. That at a deadline may or may not last.
        sample = seen.at(dice.choice([time - 1, time - 1, time + short, time + short, time + long, seen.end]))
        what = _condition(dice, words, seen, sample)
        counter = "started" in what or "leader_changes" in what
        found.append(what | _time(dice, anchor, short, max(long, short + 1), counter))
    return found


def recovery_expectations(spec: Words, seen: Observed) -> list[Words]:
    """Expectations with `restored_within`, `reached_within` and `nothing_happens`, from their own random stream."""
    rng = Random(f"recovery expectations {spec['seed']}")
    found = [_restored(rng, spec, seen) for _ in range(6)]
    return found + [_deadline(rng, spec, seen, key) for key in ["reached_within"] * 3 + ["within"] * 2]


def _restored(rng: Random, spec: Words, seen: Observed) -> Words:
    """Most limits are the length of an outage, and most periods begin or end where an outage does."""
    service = rng.choice(sorted(spec["services"].keys() - {"job"}))
    expect = rng.choice([{"service": "web"}, {"service": service}, {}, {"leader": "any"}]).copy()
    start, end = rng.choice(restored.spans(expect, seen) or [(0, seen.end)])
    edges = [max(0, time + rng.choice([-1, 0, 1])) for time in (start, start, end, rng.randint(start, end))]
    moments = [*(f"{time}us" for time in edges), "steady", rng.choice(_anchors(spec))]
    first, until = sorted(rng.sample(moments, 2), key=lambda text: moment(text, seen) or 0)
    periods = [{}, {}, {"from": first}, {"from": until}]
    if (moment(first, seen) or 0) < (moment(until, seen) or 0):
        periods += [{"until": until}, {"from": first, "until": until}]
    period = rng.choice(periods)
    since = rng.choice([start, moment(period.get("from", f"{start}us"), seen) or start])
    limit = end - since + rng.choice([-1, 0, 1])
    if limit < 1 or rng.random() < 0.3:
        limit = rng.choice([1, 5, 15, 30, 60]) * SECOND
    return expect | {"restored_within": f"{limit}us"} | period


def _deadline(rng: Random, spec: Words, seen: Observed, key: str) -> Words:
    """A `within` or `reached_within` after an entry. Most deadlines are on a change of the condition itself."""
    anchor = rng.choice(_anchors(spec))
    after = moment(anchor, seen) or 0
    what = {"started": 0}
    while what.keys() & {"started", "leader_changes"}:
        time = rng.choice([after - 1, after + _span(rng, seen, after), after + _span(rng, seen, after)])
        what = _condition(rng, spec, seen, seen.at(time))
    spans = [_span(rng, seen, after)]
    if "node" not in what:
        states = [(time, holds(what, sample, seen)) for time, sample in seen.during(after, seen.end)]
        spans += [time - after for (_, before), (time, now) in pairwise(states) if before != now] * 2
    short, long = sorted(max(1, rng.choice(spans) + rng.choice([-1, 0, 1])) for _ in range(2))
    limit = rng.choice([f"{short}us", f"{long}us", f"{long}us", f"{short}us..{max(long, short + 1)}us"])
    return what | {key: limit, "after": anchor} | ({"nothing_happens": True} if rng.random() < 0.25 else {})


def _anchors(words: Words) -> list[str]:
    lasting = ("crash", "stop_engine", "freeze", "partition", "unhealthy", "kill")
    ending = [entry for entry in words["timeline"] if "for" in entry or not any(verb in entry for verb in lasting)]
    return [entry["name"] for entry in words["timeline"]] * 2 + [f"{entry['name']}.end" for entry in ending]


def _condition(dice: Random, words: Words, seen: Observed, sample: Sample) -> Words:
    service = dice.choice(["web", "web", *words["services"]])
    containers = [container for container in sample.containers if container.service == service]
    tasks = [task for task in sample.store.tasks if task.service == service]
    state = dice.choice(["running", "failed", "shutdown", *(task.state for task in tasks)])
    nodes = list(sample.store.nodes)
    node = dice.choice(nodes)
    hit = [f"{name}.target" for name, entry in seen.entries.items() if entry.nodes and name == entry.words["name"]]
    target = dice.choice([node, node, "workers", "nodes", dice.sample(nodes, 2), *hit])
    stored = sample.store.services.get(service)
    started = sum(of == service for _, of in seen.starts)
    error = dice.choice([{}, {"error": "no suitable node"}, {"error": "max replicas"}])
    choices = [
        *[{"service": service, "running": _counts(dice, len(containers))}] * 3,
        *[{"service": service, "serving": _counts(dice, sum(container.serving for container in containers))}] * 2,
        {"service": service, "pending": _counts(dice, sum(task.state == "pending" for task in tasks)), **error},
        {"service": service, "tasks": _counts(dice, sum(task.state == state for task in tasks)), "state": state},
        {"service": service, "update": dice.choice([stored.update if stored else "none", "completed", "updating"])},
        {"service": service, "started": _counts(dice, dice.choice([0, 1, started]))},
        *[{"node": target, "state": dice.choice([sample.store.nodes[node], "ready", "down"])}] * 2,
        {"node": target, "running": _counts(dice, sum(container.node == node for container in sample.containers))},
        {"leader": dice.choice(["any", "none", sample.leader or "any", "m1", "managers"])},
        {"leader_changes": _counts(dice, dice.randint(0, len(seen.elections)))},
    ]
    if "job" in words["services"]:
        completed = sum(task.service == "job" and task.state == "complete" for task in sample.store.tasks)
        choices += [{"service": "job", "completed": _counts(dice, completed)}] * 2
    return dice.choice(choices)


def _counts(dice: Random, count: int) -> int | str:
    return dice.choice([count] * 4 + [count + 1, f"{count}..", f"..{count}", f"{max(0, count - 1)}..{count + 1}"])


def _time(dice: Random, anchor: str, short: int, long: int, counter: bool) -> Words:
    form = dice.choice(["end", "from", "until", "both", *([] if counter else ["within"] * 5 + ["range"])])
    later = f"{long}us" if anchor == "0s" else f"{anchor} + {long}us"
    start = dice.choice([anchor, f"{short}us" if anchor == "0s" else f"{anchor} + {short}us"])
    return {
        "end": {},
        "from": {"from": start},
        "until": {"until": dice.choice([later, later if anchor == "0s" else anchor])},
        "both": {"from": start, "until": later},
        "within": {
            "within": f"{dice.choice([short, short, long])}us",
            "after": dice.choice([anchor, anchor, anchor, start]),
        },
        "range": {"within": f"{short}us..{long}us", "after": anchor},
    }[form]


def _span(dice: Random, seen: Observed, since: int) -> int:
    changes = [time - since for time in (*seen.times, seen.end) if time > since + 1]
    if changes and dice.random() < 0.5:
        return dice.choice(changes) + dice.choice([-1, 0, 1])
    return dice.choice([1, 2, 5, 10, 15, 20, 30, 45, 60]) * SECOND
