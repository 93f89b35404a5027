"""`explore` fits its timelines to a Raft-only cluster with short timers."""

from swarmsim import Scenario
from swarmsim.api.values import parse_duration
from swarmsim.tools.explore.generators.generate import generate_scenario


def times(election: str, seed: int) -> list[int]:
    raft = {"tick": "clock", "election": election, "heartbeat": "50ms"}
    base = Scenario(cluster={"managers": 5, "only": "raft", "raft": raft}, duration="1s")
    timeline = generate_scenario(seed, base)["timeline"]
    return [parse_duration(entry[key]) for entry in timeline for key in ("at", "for", "by") if key in entry]


def test_generated_times_follow_an_election_timeout_below_one_second() -> None:
    for seed in range(5):
        usual, fast = times("1s..2s", seed), times("200ms..400ms", seed)

        assert times("5s..10s", seed) == usual
        assert all(0 <= scaled - original / 20 < 1000 for scaled, original in zip(fast, usual, strict=True))
