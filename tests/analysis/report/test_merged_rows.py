"""A row of the timeline does not merge the effects of different faults, commands or elections."""

from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.timeline.collect import collect_notes
from swarmsim.analysis.report.timeline.lines import DEFAULT_WINDOW, group_notes
from swarmsim.analysis.report.timeline.notes import NodeNote
from swarmsim.trace.events import BecameLeader, FaultStarted, StepSent

REPEATED = {"at": "10s", "every": "3m", "times": 5}


@pytest.mark.parametrize(
    "entry",
    [
        {**REPEATED, "crash": "leader", "for": "60s"},
        {**REPEATED, "kill": "web.1"},
        {**REPEATED, "crash": "w1", "for": "5s"},
        {"at": "10s", "loss": "managers", "share": "60%", "for": "10m"},
    ],
    ids=["leaders", "exits", "reboots", "elections during one fault"],
)
def test_a_row_ends_before_the_next_episode(entry: dict[str, Any]) -> None:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 6}}}
    scenario = swarmsim.Scenario(cluster={"managers": 3, "workers": 3}, services=services, timeline=[entry])
    result = swarmsim.run(scenario, gossip=False)

    for row in group_notes(collect_notes(result.history), result.trace):
        starts = list(result.trace.of(FaultStarted, StepSent))
        if issubclass(row.kind, NodeNote):
            starts += result.trace.of(BecameLeader)
        assert not [start for start in starts if row.at + DEFAULT_WINDOW < start.at < row.until], row.kind
