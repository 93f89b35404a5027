"""Every fault can hit a target that it has hit before."""

from typing import Any, Literal, get_args, get_origin

import pytest
import yaml

import swarmsim
from swarmsim.scenario.faults import BY_VERB
from swarmsim.trace.events import FaultStarted, ManagerStopped, RepairMade


def variants(verb: str) -> list[dict[str, Any]]:
    """Return the fault's example without its length, aimed at m1 or web.1, once for each kind of damage."""
    fault = BY_VERB[verb]
    entry = yaml.safe_load(f"{{{fault.example}}}")
    entry[verb] = "web.1" if fault.selector_fields[verb] == "tasks" else "m1"
    entry.pop("for", None)
    for name, field in fault.model_fields.items():
        if name in ("what", "how", "is_") and get_origin(field.annotation) is Literal:
            kinds = get_args(field.annotation)
            return [entry | {field.alias or name: kind} | ({"by": "50ms"} if kind == "slow" else {}) for kind in kinds]
    return [entry]


def run_twice(entry: dict[str, Any], managers: int = 3) -> swarmsim.Result:
    """Apply the fault twice, 10 s apart. Then restart m1, so that it reads its disk."""
    restart = {"at": "40s", "stop_engine": "m1", "for": "1s", "name": "restart"}
    timeline = [{"at": "10s", "name": "first", **entry}, {"at": "20s", "name": "second", **entry}, restart]
    web = {"image": "web:1", "healthcheck": {"test": "true", "interval": "2s"}}
    cluster = {"managers": managers, "workers": 1}
    scenario = swarmsim.Scenario(cluster=cluster, services={"web": web}, timeline=timeline, duration="70s")
    return swarmsim.run(scenario)


@pytest.mark.parametrize("entry", [entry for verb in BY_VERB for entry in variants(verb)], ids=str)
def test_a_fault_can_overlap_or_follow_itself(entry: dict[str, Any]) -> None:
    lasts = "for_" in BY_VERB[next(iter(entry))].model_fields

    for length in ({"for": "15s"}, {"for": "2s"}) if lasts else ({},):
        result = run_twice(entry | length)

        started = {recorded.event.entry for recorded in result.trace.of(FaultStarted, RepairMade)}
        assert "first" in started or "drop_message" in entry  # an idle swarm has no message to drop


def test_a_log_that_is_damaged_twice_stays_damaged() -> None:
    often_enough_to_hit_one_record_twice = {"corrupt": "m1", "every": "100ms", "times": 20}

    result = run_twice(often_enough_to_hit_one_record_twice, managers=1)

    assert any("crc mismatch" in str(recorded.event) for recorded in result.trace.of(ManagerStopped))
