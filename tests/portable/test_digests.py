"""A run is the same on every system. Rewrite the golden file only on Linux."""

import re
from collections.abc import Callable

from tests.support.command import Command

SCENARIOS = (
    "behind-traefik",
    "broken-node",
    "container-killed",
    "corrupt-log",
    "drain",
    "leader-crash",
    "maintenance",
    "manager-leaves",
    "needs-database",
    "out-of-memory",
    "partition-leader",
    "partition-worker",
    "power-cut",
    "scale",
    "service-create",
    "slow-disk",
    "turns-unhealthy",
    "two-managers-lost",
    "voting-app",
    "worker-crash",
)


def test_shipped_scenarios_have_the_digests_of_linux(command: Command, golden: Callable[[str, str], None]) -> None:
    lines = []
    for name in SCENARIOS:
        ran = command(f"run {name} --out=")
        digest = re.search(r"digest (\w{12})", ran.out)
        assert digest, ran.text
        lines.append(f"{digest[1]} {name}\n")

    golden("digests.txt", "".join(lines))
