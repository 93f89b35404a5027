"""A later fault does not change the verdict on an outage that has ended."""

from __future__ import annotations

from functools import partial
from random import Random

import pytest

import swarmsim
from swarmsim.analysis.checks import related
from swarmsim.analysis.history import History, View
from swarmsim.trace import events
from tests.support import nightly
from . import runbooks
from .runbooks import SECOND, Data


def expectations(data: Data, rng: Random) -> list[Data]:
    subjects = [{}, {"leader": "any"}, *({"service": name} for name in runbooks.SERVICES)]
    limited = [(subject, "restored_within") for subject in subjects]
    limited.append(({"service": rng.choice(runbooks.SERVICES)}, "reachable_within"))
    limited += [(condition, "within") for condition in runbooks.conditions(data)]
    after = rng.choice(runbooks.anchors(data))
    return [
        keys | {key: limit, "after": after} for keys, key in rng.sample(limited, 5) for limit in ("10s", "1m", "3m")
    ]


def last_change(result: swarmsim.Result) -> int:
    kinds = (events.FaultStarted, events.FaultEnded, events.StepAnswered, events.TaskChanged, events.NodeChanged)
    outages = (outage for service in result.history.unreachable.values() for outage in service.outages)
    times = [recorded.at for recorded in result.trace.of(*kinds, events.ServiceChanged)]
    times += [served[-1].since for served in result.history.services.served.values()]
    return max(times + [outage.until for outage in outages if outage.is_over])


def is_hit_indirectly(service: str | None, label: str, history: History) -> bool:
    """Return whether the later entry takes a replica of a service to which it is not related."""
    if service is None:
        return False
    before, relation = history.entries.began[label] - 1, partial(related.to_service, service)
    losses = (loss for loss in history.replicas.of(service).losses[View.REACHABLE] if loss.at > before)
    return any(related.last_related(history, relation, before, loss.at) is None for loss in losses)


@pytest.mark.parametrize("seed", nightly.first(8, range(1000)))
def test_a_later_fault_does_not_change_the_verdict_on_an_outage_that_has_ended(seed: int) -> None:
    rng = Random(seed)
    data = runbooks.scenario(rng)
    for number, entry in enumerate(data["timeline"]):
        entry.setdefault("name", f"entry{number}")
        if entry.keys() & {"crash", "stop_engine", "partition"}:
            entry.setdefault("for", "1m")  # so that the outages end
    data["expect"] = expectations(data, rng)
    # Its period is over before the later fault begins.
    data["expect"].append(runbooks.uptime(Random(seed), uptime="95%", until="first + 1s"))
    alone = runbooks.run(data)
    later = {"at": f"{last_change(alone) // SECOND + rng.choice([2, 20])}s", **runbooks.fault(rng)}

    followed = runbooks.run(data, timeline=[*data["timeline"], later])

    label = followed.scenario.timeline[-1].label
    if label in followed.history.entries.not_fired:  # it found no container to kill
        assert not followed.passed
        return
    for expectation, before, after in zip(data["expect"], alone.verdicts, followed.verdicts, strict=False):
        if is_hit_indirectly(expectation.get("service"), label, followed.history):
            continue
        has_ended = not any(problem.variant == "not-met" for problem in before.violations)
        if before.state == "PASS" or (before.state == "FAIL" and has_ended and "within" not in expectation):
            assert after.state == before.state, f"{later}: {before}; {after}"
        if runbooks.passes_if_strict(before):
            assert runbooks.passes_if_strict(after), f"{later}: {before}; {after}"
