"""Handlers that wait for signals within their machine, concurrently with the orchestrator's main loop."""

import pytest

from swarmsim.api.specs import Replicated
from swarmsim.errors import ApiError
from swarmsim.machine import Machine, Sleep
from swarmsim.swarm.manager.orchestrator.signals import Signal, caused_by, either, run_with_signals
from tests.support.fake_manager import FakeManager, FakeOutbox
from .world import ANY, FAILED, MS, READY, RUNNING, Leader, policy, service


@pytest.fixture
def out() -> FakeOutbox:
    class Idle(Machine):
        def on_message(self, src, message, out):
            return None

    return FakeManager().add_machine(Idle())


def test_a_handler_resumes_with_the_value_when_its_signal_fires(out):
    """A signal fires only once, and a handler that waits for it later resumes immediately."""
    signal, seen = Signal(), []

    def handler(name):
        seen.append((name, (yield signal)))

    out.start(run_with_signals(handler("early"), out))
    assert not seen
    signal.fire(out, 7)
    signal.fire(out, 8)
    out.start(run_with_signals(handler("late"), out))

    assert seen == [("early", 7), ("late", 7)]


def test_effects_pass_through_and_their_errors_come_back(out):
    """A handler under `run_with_signals` can wait for effects as well as for signals."""
    seen = []

    def failing(tx):
        raise ApiError("Unknown", "no")

    def handler():
        yield Sleep(5 * MS)
        try:
            yield out.update(failing)
        except ApiError as error:
            seen.append((out.now, error.text))

    out.start(run_with_signals(handler(), out))
    out.manager.run(10 * MS)

    assert seen == [(5 * MS, "no")]


@pytest.mark.parametrize("which", [0, 1])
def test_either_resumes_a_handler_when_one_of_two_signals_fires(out, which):
    signals, seen = (Signal(), Signal()), []

    def handler():
        yield either(*signals)
        seen.append([s.fired for s in signals])

    out.start(run_with_signals(handler(), out))
    signals[which].fire(out)
    signals[1 - which].fire(out)

    assert seen == [[which == 0, which == 1]]
    assert either(*signals) is signals[0]


def test_caused_by_sets_the_cause_and_restores_it_afterwards(out):
    out.cause = 3
    with caused_by(out, 9):
        assert out.cause == 9
    assert out.cause == 3


def test_delays_end_while_the_loop_waits_for_a_commit():
    """A restart is released in time although its orchestrator is busy with a service of thousands of tasks."""
    leader = Leader(service("web", restart=policy(ANY, 100 * MS)), commit_latency=10 * MS)
    leader.start()
    operator = leader.fake.add_machine(Operator())
    leader.run(50 * MS)
    leader.report(leader.tasks("web")[0], FAILED)
    leader.run(65 * MS)

    operator.start(operator.machine.create(service("big", Replicated(4_000)), operator))
    leader.run(140 * MS)
    assert 0 < len(leader.tasks("big")) < 4_000
    assert [t.desired_state for t in leader.live("web")] == [READY]
    leader.run(190 * MS)

    assert len(leader.tasks("big")) < 4_000
    assert [t.desired_state for t in leader.live("web")] == [RUNNING]


class Operator(Machine):
    def on_message(self, src, message, out):
        return None

    def create(self, obj, out):
        yield out.update(lambda tx: tx.create(obj))


def test_a_stopped_machine_receives_no_more_commits():
    """Handlers that wait for a signal are discarded with their machine."""
    leader = Leader(service("web"))
    leader.start()

    leader.fake.stop("replicatedorchestrator")
    leader.update("web", replicas=4)

    assert len(leader.tasks("web")) == 1
