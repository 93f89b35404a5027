"""The Raft roles, `term`, `log`, `committed`, `suspect` and `seen_by` agree with the simulated machines."""

from collections.abc import Iterator
from random import Random
from typing import Any

import pytest

import swarmsim
from swarmsim.swarm.gossip.state import SUSPECT
from swarmsim.swarm.manager.raft_node.applying import ApplyingLayer
from tests.support import nightly

Data = dict[str, Any]

SECOND = 1_000_000
ROLES = {"LEADER": "leader", "CANDIDATE": "candidate", "PRE_CANDIDATE": "follower", "FOLLOWER": "follower"}


def scenario(rng: Random, is_raft_only: bool) -> Data:
    """Return faults and proposals in the first 100 s. Some swarms also get a partition that outlasts the first hour."""
    cluster: Data = {"managers": rng.choice([3, 5]), "workers": 2}
    nodes = [f"m{number}" for number in range(1, cluster["managers"] + 1)]
    timeline: list[Data] = []
    if is_raft_only:
        raft = {"pre_vote": rng.random() < 0.5, "election": "2s..4s", "tick": "clock", "heartbeat": "500ms"}
        snapshots = {"snapshot_interval": 3, "log_entries_for_slow_followers": 1}
        cluster |= {"workers": 0, "only": "raft", "raft": raft, "swarm": snapshots}
        for number in range(12):
            timeline.append(
                {"at": f"{rng.randint(1, 95)}s", "propose": rng.choice([*nodes, "m1"]), "value": f"x={number}"}
            )
    else:
        nodes += ["w1", "w2"]
    for _ in range(rng.randint(2, 4)):
        verb = rng.choice(["crash", "crash", "partition", "freeze"])
        timeline.append({"at": f"{rng.randint(1, 70)}s", verb: rng.choice(nodes), "for": f"{rng.randint(2, 30)}s"})
    duration = 110
    if not is_raft_only and rng.random() < 0.1:
        duration = 4000
        timeline.append({"at": "105s", "partition": "m1", "for": "3800s"})
    return {"seed": rng.randrange(1000), "duration": f"{duration}s", "cluster": cluster, "timeline": timeline}


def raft_facts(host: Any, proposed: dict[int, str] | None) -> Iterator[tuple[Data, bool]]:
    """Yield conditions, each with whether it holds. `proposed` collects the applied values, which snapshots lack."""
    raft = host.drivers["raft"].machine if host.up and "raft" in host.drivers else None
    for role in ("leader", "follower", "candidate"):
        yield {"role": role}, raft is not None and ROLES[raft.raw.role.name] == role
    yield {"term": raft.raw.current_term if raft else "0.."}, raft is not None
    if raft is None or raft.is_writing or proposed is None:
        return
    log = raft.raw.log
    own = {e.index: e.data for e in log.slice(log.first_index, log.last_index + 1) if type(e.data) is str}
    values = {index: value for index, value in sorted(proposed.items()) if index < log.first_index} | own
    yield {"log": list(values.values())}, True
    yield {"log": [*values.values(), "other"]}, False
    yield {"committed": [value for index, value in values.items() if index <= raft.store.index]}, True


def gossip_facts(name: str, hosts: Data, observer: str) -> Iterator[tuple[Data, bool]]:
    running = {other: host for other, host in hosts.items() if other != name and host.up and not host.is_frozen}
    gossips = {other: host.drivers["gossip"].machine for other, host in running.items() if "gossip" in host.drivers}
    records = {other: gossip.state.members.find(name) for other, gossip in gossips.items()}
    suspecting = [other for other, record in records.items() if record and record.state is SUSPECT]
    yield {"gossip": "suspect"}, bool(suspecting)
    yield {"gossip": "suspect", "seen_by": observer}, observer in suspecting
    if record := records.get(observer):
        yield {"gossip": "alive", "seen_by": observer}, record.live
        yield {"gossip": "dead", "seen_by": observer}, not record.live


@pytest.mark.parametrize("number", nightly.first(8, range(200)))
def test_each_condition_agrees_with_the_live_state(number: int, monkeypatch: pytest.MonkeyPatch) -> None:
    rng, is_raft_only = Random(f"raft views {number}"), number % 2 == 0
    data = scenario(rng, is_raft_only)
    end = int(data["duration"].removesuffix("s")) * SECOND
    moments = sorted([*(rng.randrange(100 * SECOND) for _ in range(12)), end - rng.randrange(1, 10 * SECOND)])
    moments = sorted([*moments, 3850 * SECOND]) if end > 3850 * SECOND else moments
    facts: list[tuple[Data, bool]] = []
    proposed: dict[int, str] = {}

    def observe(cluster: Any) -> None:
        def sample(_: object) -> None:
            for name, host in cluster.hosts.items():
                own = list(raft_facts(host, proposed if is_raft_only else None))
                own += [] if is_raft_only else gossip_facts(name, cluster.hosts, rng.choice(list(cluster.hosts)))
                facts.extend(({"node": name, "at": f"{cluster.env.now}us", **keys}, holds) for keys, holds in own)

        for moment in moments:
            cluster.env.timeout(moment).callbacks.append(sample)

    apply = ApplyingLayer._apply

    def apply_and_note(raft: Any, entries: Any, out: Any) -> None:
        proposed.update({entry.index: entry.data for entry in entries if type(entry.data) is str})
        apply(raft, entries, out)

    monkeypatch.setattr(ApplyingLayer, "_apply", apply_and_note)
    topics = [{"node": "m1", "term": "0.."}, *([] if is_raft_only else [{"node": "m1", "gossip": "alive"}])]
    runner = swarmsim.run(swarmsim.Scenario(cluster={"managers": 1})).runner
    runner(swarmsim.Scenario(**data, expect=topics), data["seed"], observe=observe)

    result = swarmsim.run(swarmsim.Scenario(**data, expect=[condition for condition, _ in facts]))

    assert len(facts) > 100
    assert [fact for fact, verdict in zip(facts, result.verdicts, strict=False) if verdict.passed != fact[1]] == []
