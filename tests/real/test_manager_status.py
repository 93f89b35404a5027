"""A manager's status agrees with two runs of Docker 29.7.2, with three managers and a fault on m2 from 10 s to 50 s.

In each, m1 answered `docker node ls` every half second for 80 s, and all 160 answers listed m2 and m3 as Reachable.
"""

from typing import Any

import pytest

import swarmsim

#: Only the disk's syncs were held, while the service was updated four times.
STALLED_DISK = [
    {"at": "10s", "disk": "m2", "is": "stalled", "for": "40s"},
    *({"at": f"{at}s", "update": "web", "deploy": {"labels": {"write": str(at)}}} for at in (12, 20, 30, 40)),
]
#: m2's firewall dropped its own packets to port 2377 of the others.
FIREWALL = [{"at": "10s", "partition": "m2", "port": 2377, "direction": "out", "for": "40s"}]


@pytest.mark.parametrize("seed", [1, 2, 3])
@pytest.mark.parametrize("timeline", [STALLED_DISK, FIREWALL], ids=["stalled disk", "firewall"])
def test_a_manager_that_accepts_the_calls_of_the_leader_stays_reachable(
    timeline: list[dict[str, Any]], seed: int
) -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 3, "workers": 0},
        services={"web": {"image": "web:1"}},
        timeline=timeline,
        expect=[{"node": node, "reachability": "reachable", "from": "0s"} for node in ("m2", "m3")],
        duration="80s",
    )

    assert [verdict.state for verdict in swarmsim.run(scenario, seed).verdicts[:2]] == ["PASS", "PASS"]
