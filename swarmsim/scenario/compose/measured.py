"""Reads measured container times: `x-sim: {measured: ...}`, and the file of `swarmsim times`.

A measurement has its own key, so that a time which the user gives in `x-sim` wins, whatever the order of the files.

The file keeps its measurements under the top-level extension `x-sim-times` instead of under `services`. Otherwise it
would bring back, without an image, each service that has left the stack since it was written.
"""

from collections.abc import Mapping
from typing import Any

from swarmsim.api.behaviour import SETTINGS
from swarmsim.api.health import last_passing_probe
from swarmsim.api.specs import HealthConfig
from swarmsim.api.values import is_integer
from swarmsim.text import describe_value

MEASURED = "measured"
TIMES_SECTION = "x-sim-times"
#: The settings that together say how long a start takes. Giving one of them replaces the whole measured start.
START_KEYS = ("start", "listen", "health")
#: The settings that can be measured, and the key for the number of tasks from which each was measured.
COUNT_KEYS = {"start": "starts", "listen": "starts", "stop": "stops"}
#: The keys for the length of a start that is not simulated, and the reason for each.
WITH_PULL, WITH_WAIT, TOO_LONG = "start_with_pull", "start_with_wait", "start_too_long"
DISCARDED_KEYS = {WITH_PULL: "may include a pull", WITH_WAIT: "may include a wait", TOO_LONG: "is too long to simulate"}


def read_measured(value: Any) -> dict[str, Any]:
    """Parse a mapping such as `{start: 1.2s, listen: 20s..25s, starts: 2, stop: 5.5s, stops: 1}`.

    `with_stop: true` says that the start also has the stop of the previous container, as the two could not be split.
    A key such as `start_with_pull: 40s` keeps the length of a start that was discarded.
    """
    if not isinstance(value, Mapping):
        raise ValueError(f"{describe_value(value)} is not a mapping; write {{stop: 5s, stops: 1}}")
    measured = {}
    for key, item in value.items():
        if key in COUNT_KEYS:
            measured[key] = SETTINGS[key].read(item)
            if COUNT_KEYS[key] not in value:
                raise ValueError(f"`{key}` needs `{COUNT_KEYS[key]}`, the number of tasks that were measured")
        elif key in DISCARDED_KEYS:
            measured[key] = SETTINGS["start"].read(item)
        elif key == "with_stop":
            if not isinstance(item, bool):
                raise ValueError(f"`with_stop` is {describe_value(item)}; write true or false")
            measured[key] = item
        elif key not in COUNT_KEYS.values():
            valid = f"start, listen, starts, with_stop, {', '.join(DISCARDED_KEYS)}, stop and stops"
            raise ValueError(f"unknown key {describe_value(key)}; valid keys are {valid}")
        elif is_integer(item) and item > 0:
            measured[key] = item
        else:
            raise ValueError(f"`{key}` is {describe_value(item)}; write the number of tasks that were measured")
    return measured


def updated(earlier: Mapping[str, Any], later: Mapping[str, Any]) -> dict[str, Any]:
    """Return the later measurement, with the start or the stop of the earlier one if it has none of its own."""
    counts = {**COUNT_KEYS, **dict.fromkeys(("with_stop", *DISCARDED_KEYS), "starts")}
    kept = {key: value for key, value in earlier.items() if key not in later and counts.get(key, key) not in later}
    return {**later, **kept}


def measured_in_use(x_sim: Mapping[str, Any], check: HealthConfig | None = None) -> dict[str, Any]:
    """Return the measured times among a service's `x-sim` settings that no given time replaces.

    A measured `listen` spans the time between two probes. If the health check `check` gives up within that range, the
    range is cut there, because nothing shows that a container is too slow for it.
    """
    replaced = START_KEYS if x_sim.keys() & START_KEYS else ()
    measured = x_sim.get(MEASURED, {}).items()
    times = {key: time for key, time in measured if key in COUNT_KEYS and key not in x_sim and key not in replaced}
    if "listen" in times and check is not None:
        (earliest, latest), deadline = times["listen"], last_passing_probe(check)
        if earliest <= deadline < latest:
            times["listen"] = earliest, deadline
    return times


def is_times_file(data: Any) -> bool:
    """Return whether a file has measured times and nothing that Docker would deploy."""
    return isinstance(data, Mapping) and data.keys() - {"version"} == {TIMES_SECTION}
