"""An event means what its name says, and can be asked for by that name."""

import warnings
from itertools import pairwise
from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.trace import events as ev
from swarmsim.trace.recorder import Trace


def test_each_round_of_pre_votes_is_an_event() -> None:
    cluster = {"managers": 3, "raft": {"rules": "textbook", "pre_vote": True}}
    scenario = swarmsim.Scenario(cluster=cluster, timeline=[{"at": "1s", "partition": "m3"}], duration="4s")

    times = [recorded.at for recorded in swarmsim.run(scenario).trace.of(ev.BecamePreCandidate)]

    assert len(times) >= 10
    assert all(150_000 <= later - earlier <= 300_000 for earlier, later in pairwise(times))


def test_a_suspicion_is_counted_once_when_it_begins_even_by_hearsay() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 4},
        timeline=[{"at": "10s", "crash": "w1"}],
        expect=[{"node": "w1", "gossip": "dead"}],
        duration="30s",
    )
    trace = swarmsim.run(scenario).trace

    suspicions = list(trace.of(ev.PeerSuspected))
    begun = [(r.at, r.event.node) for r in trace.of(ev.SuspicionListed) if r.event.is_suspected]
    assert [(r.at, r.event.node) for r in suspicions] == begun
    assert [r.event.is_hearsay for r in suspicions] == [False, True, True, True]


def test_a_trace_takes_the_name_of_an_event_and_refuses_an_unknown_one() -> None:
    trace = Trace()
    trace.record(ev.BecameLeader("m1", 2), 0, 0)

    assert list(trace.of("BecameLeader")) == list(trace.of("BecameLeader", ev.BecameLeader)) == trace.events
    assert not list(trace.of("SteppedDown"))
    with pytest.raises(SwarmsimError, match="`BecameLeader`"):
        trace.of("BecomeLeader")


@pytest.mark.parametrize(("keys", "count"), [({"name": "app"}, 1), ({"name": "first", "stack": "app"}, 0), ({}, 0)])
def test_a_deploy_with_a_name_but_no_stack_warns(tmp_path: Path, keys: dict[str, str], count: int) -> None:
    file = tmp_path / "stack.yml"
    file.write_text("services: {web: {image: 'web:1'}}\n", encoding="utf-8")

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        swarmsim.Cluster(managers=1, workers=1).deploy(file, **keys)  # type: ignore[arg-type]

    assert [w.filename for w in caught if "stack=" in str(w.message)] == [__file__] * count
