"""The directed cases of the reconciler lab. Each gives the same run with any seed, so a grade does not depend on luck.

The service has four replicas, and the managers run no task, because a task that dies with the leader is a change that
could set a stalled reconciler going again. `before_write` and `after_write` are crash points: the leader crashes at the
reconciler's write with this number, counted from then on.
"""

from typing import Any

Actions = list[dict[str, Any]]

REPLICAS = 4
_KILL, _UPDATE = {"at": "10s", "kill": 1}, {"at": "10s", "update": 2}
_SCALE_UP, _SCALE_DOWN = {"at": "10s", "scale": 7}, {"at": "10s", "scale": 1}
_LOSE_NODE, _HANG = {"at": "10s", "crash": "w1", "for": "150s"}, {"at": "10s", "hang": 2}
_NO_LEADER = {"at": "9s", "depose": "leader", "for": "10s"}
#: In each crash loop, one slot fails more than 20 times, so that a limit on retries shows.
_FAIL_STARTS = {"at": "9s", "fail": "workers", "for": "18s"}
_KEEP_KILLING = {"at": "15s", "keep_killing": 24}


def _at_crash_points(name: str, actions: Actions, writes: tuple[int, ...] = (1,)) -> dict[str, Actions]:
    """Return a case for each side of these writes, counted from the last action."""
    at = actions[-1]["at"] if actions else "0s"
    points = [(side, number) for number in writes for side in ("before", "after")]
    return {f"{name}, {side} write {n}": [*actions, {"at": at, f"{side}_write": n}] for side, n in points}


def _squeeze(*slots: int) -> Actions:
    """Scale down while the tasks in these slots are starting, so that stopping any other breaks the availability."""
    return [*({"at": "10s", "kill_slot": slot} for slot in slots), {"at": "10.3s", "scale": REPLICAS - 1}]


#: The actions of each case, by stage and name.
SCHEDULES: dict[str, dict[str, Actions]] = {
    "replicas": {
        "up, to 0 and up again": [_SCALE_UP, {"at": "60s", "scale": 0}, {"at": "110s", "scale": 2}],
        "one slot fails twice": [{"at": "10s", "kill_slot": 2}, {"at": "60s", "kill_slot": 2}],
        "a task fails to start": [{"at": "10s", "fail": "w1", "for": "1s"}, _SCALE_UP],
        "down while the first slots start": _squeeze(1, 2),
        "down while the last slots start": _squeeze(3, 4),
        "one slot keeps failing to start": [_FAIL_STARTS, _KILL],
        "one slot keeps dying after it has started": [_SCALE_DOWN, _KEEP_KILLING],
    },
    "dead-node": {
        "a node is cut off and returns": [{"at": "10s", "partition": "w1", "for": "80s"}],
        "down while w1 is dead": [_LOSE_NODE, {"at": "30s", "scale": 3}],
        "down while w2 is dead": [_LOSE_NODE | {"crash": "w2"}, {"at": "30s", "scale": 3}],
        "a node dies while its task starts": [_SCALE_UP | {"at": "9.7s"}, _LOSE_NODE],
        "a node dies twice": [_LOSE_NODE | {"for": "60s"}, {"at": "100s", "scale": 8}, _LOSE_NODE | {"at": "120s"}],
    },
    "leader-change": {
        **_at_crash_points("create", []),
        **_at_crash_points("scale up", [_SCALE_UP]),
        **_at_crash_points("scale down", [_SCALE_DOWN]),
        **_at_crash_points("scale to 0", [_SCALE_DOWN | {"scale": 0}]),
        **_at_crash_points("a container dies", [_KILL]),
        **_at_crash_points("a node dies", [_LOSE_NODE]),
        "a container dies without a leader": [_NO_LEADER, _KILL],
        "a node dies without a leader": [_NO_LEADER, _LOSE_NODE],
        "a new leader scales": [_NO_LEADER, _SCALE_UP | {"at": "60s"}, _SCALE_DOWN | {"at": "110s"}],
    },
    "rolling-update": {
        **_at_crash_points("update", [_UPDATE], writes=(1, 2, REPLICAS)),
        **_at_crash_points("a hung update is replaced", [_HANG, {"at": "30s", "update": 3}]),
        "a hung update gets a new leader": [_HANG, _NO_LEADER | {"at": "20s"}, {"at": "90s", "update": 3}],
        "a hung update is taken back": [_HANG, {"at": "30s", "update": 1}],
        "up and down during a hung update": [_HANG, {"at": "20s", "scale": 8}, {"at": "30s", "scale": 5}],
        "three images, and back to the first": [_UPDATE, {"at": "14s", "update": 3}, {"at": "90s", "update": 1}],
        "up during an update": [_UPDATE, _SCALE_UP | {"at": "10.5s"}],
        "down during an update": [_UPDATE, {"at": "10.5s", "scale": 2}],
        "a container dies during an update": [_UPDATE, {"at": "10.5s", "kill": 2}],
        "the new image keeps failing to start": [_FAIL_STARTS, _UPDATE],
    },
}
