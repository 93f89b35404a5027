"""When the pause of a crash point ends, and what becomes of the requests and clients that it meets."""

from collections.abc import Generator
from types import SimpleNamespace
from typing import Any

import pytest

from swarmsim.api.messages import UpdateService
from swarmsim.api.objects import Service
from swarmsim.api.states import Component, NodeState
from swarmsim.errors import ApiError
from swarmsim.runner.pause import Pause
from swarmsim.swarm.store.actions import UPDATE, Change
from swarmsim.swarm.store.recorder import StoreRecorder
from swarmsim.trace.events import ClientStarted, SteadyReached
from tests.analysis.checks.story import us
from tests.runner.fake_cluster import ANSWER, FakeCluster, spec
from tests.swarm.manager.scheduler.swarm import node

WEB = Service("web", spec("web"), version=1)
REQUEST = UpdateService("web", 1, spec("web", 5))


class Interrupted(FakeCluster):
    """A swarm in good order that m1 leads. m2 is interrupted from 10 s to 20 s, so the pause ends at 21 s."""

    def __init__(self) -> None:
        super().__init__(managers=2, workers=1)
        self.states = dict.fromkeys(self.names, NodeState.READY)
        self.nodes = {
            name: SimpleNamespace(
                host=SimpleNamespace(serves=True, drivers=["dispatcher"]),
                is_manager=name in self.managers,
                raft=SimpleNamespace(store=SimpleNamespace(index=9)) if name in self.managers else None,
            )
            for name in self.names
        }
        self.store_recorder = StoreRecorder()
        self.commit(WEB)
        self.pause = Pause(self)  # type: ignore[arg-type]
        self.start(10, self.pause.run(("m2",), us(10)))

    def store(self, manager: str) -> Any:
        return SimpleNamespace(nodes={name: node(name, state=state) for name, state in self.states.items()})

    def commit(self, service: Service, cause: int = 0) -> None:
        out: Any = SimpleNamespace(address=SimpleNamespace(node="m1"), cause=cause)
        out.emit = lambda event: self.trace.record(event, self.env.now, cause)
        changes = [Change(UPDATE, service, service, 0)]
        self.store_recorder.record(out, service.version, changes, Component.CONTROL_API)

    def start(self, seconds: float, steps: Generator[Any, Any, Any]) -> Any:
        def process() -> Generator[Any, Any, Any]:
            yield self.env.timeout(us(seconds) - self.env.now)
            return (yield from steps)

        return self.env.process(process())

    def request(self, seconds: float, cause: int = 0) -> Any:
        return self.env.run(self.start(seconds, self.pause.send(None, REQUEST, us(20), cause)))


@pytest.mark.parametrize(
    ("disorder", "until"),
    [
        (lambda cluster: None, 21),
        (lambda cluster: cluster.states.update(w1=NodeState.DOWN), 21),
        (lambda cluster: cluster.states.update(w1=NodeState.UNKNOWN), 140),
        (lambda cluster: cluster.states.update(m2=NodeState.DOWN), 140),
        (lambda cluster: setattr(cluster, "leading", None), 140),
        (lambda cluster: setattr(cluster.nodes["m1"].host, "serves", False), 140),
        (lambda cluster: cluster.nodes["m1"].host.drivers.clear(), 140),
        (lambda cluster: setattr(cluster.nodes["m2"], "raft", None), 140),
        (lambda cluster: setattr(cluster.nodes["m2"].raft.store, "index", 8), 140),
    ],
)
def test_the_pause_ends_when_the_swarm_is_in_order_or_two_minutes_after_the_fault(disorder: Any, until: int) -> None:
    cluster = Interrupted()
    disorder(cluster)

    cluster.env.run(us(200))

    assert (cluster.pause.since, cluster.pause.until) == (us(10), us(until))


@pytest.mark.parametrize(
    ("asked_at", "since", "answered_at", "delay"), [(9, 0, 9, 0), (15, 0, 21, 11), (15, 14, 21, 7), (30, 25, 30, 0)]
)
def test_an_entry_is_delayed_by_the_part_of_the_pause_since_it_began_to_wait(
    asked_at: int, since: int, answered_at: int, delay: int
) -> None:
    cluster = Interrupted()

    assert cluster.env.run(cluster.start(asked_at, cluster.pause.delay(us(since)))) == us(delay)
    assert cluster.env.now == us(answered_at)


def test_an_active_client_has_no_end_during_the_pause_and_a_later_one_after_it() -> None:
    cluster = Interrupted()
    for until in (us(9), us(10), None):
        cluster.trace.record(ClientStarted("load", "web", "", (), 80, False, 1, 1, 1, until), 0, 0)

    ends = []
    for seconds in (15, 30):
        cluster.env.run(us(seconds))
        ends.append([recorded.event.until for recorded in cluster.trace.of(ClientStarted)])

    assert ends == [[us(9), None, None], [us(9), us(21), None]]


def test_a_request_that_fails_before_the_pause_is_not_repeated() -> None:
    cluster = Interrupted()
    cluster.answer = lambda request: ApiError("Unknown", "refused")

    with pytest.raises(ApiError):
        cluster.request(5)

    assert len(cluster.asked) == 1


@pytest.mark.parametrize("is_committed", [True, False])
def test_a_request_that_is_cut_off_is_sent_again_unless_it_was_committed(is_committed: bool) -> None:
    cluster, written = Interrupted(), WEB.evolve(version=2)
    cause = cluster.trace.record(SteadyReached(), 0, 0)

    def answer(request: Any) -> Any:
        if len(cluster.asked) > 1:
            return "second answer"
        cluster.trace.record(SteadyReached(), cluster.env.now, cause)  # an effect that is not a write
        cluster.commit(written, cause if is_committed else 0)
        return ApiError("Unavailable", "cut off")

    cluster.answer = answer

    assert cluster.request(10 - ANSWER / 2e6, cause) == (written if is_committed else "second answer")
    assert [at for at, _, _ in cluster.asked[1:]] == ([] if is_committed else [us(21)])


@pytest.mark.parametrize(
    ("before", "during", "version"),
    [
        (WEB, WEB.evolve(version=3), 3),
        (WEB, WEB.evolve(version=3, spec=spec("web", 9)), 1),
        (WEB.evolve(version=2), WEB.evolve(version=3), 1),
    ],
)
def test_an_update_waits_and_is_renewed_if_only_the_pause_outdated_it(
    before: Service, during: Service, version: int
) -> None:
    cluster = Interrupted()
    cluster.answer = lambda request: None
    cluster.commit(before)
    cluster.env.run(us(12))
    cluster.commit(during)

    cluster.request(15)

    assert cluster.asked == [(us(21), None, REQUEST._replace(version=version))]
