"""An interactive session can be saved as a scenario that repeats the same run."""

from pathlib import Path

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.tools.play.session import EXAMPLE, Session
from .played import played_out, saved_file

S = 1_000_000


@pytest.fixture
def session() -> Session:
    return Session(swarmsim.Scenario(**EXAMPLE))


@pytest.mark.slow
def test_the_saved_file_repeats_what_was_played(session: Session, tmp_path: Path) -> None:
    """Crash the leader, go back ten seconds, partition it instead, end the partition, and save."""
    session.act(12_345_678, {"crash": "leader"})
    session.act(2 * S, {"partition": "leader"})
    session.end(0, 40 * S)
    file = tmp_path / "played.yaml"
    file.write_text(saved_file(session), encoding="utf-8")

    again = swarmsim.run(file)

    assert again.digest == played_out(session).digest
    assert [entry.verb for entry in again.scenario.timeline] == ["partition"]
    assert again.history.nodes.leader.at(30 * S) != "m1"


def test_acting_in_the_past_drops_later_actions(session: Session) -> None:
    session.act(10 * S, {"drain": "w1"})
    session.act(30 * S, {"scale": "web", "replicas": 9})

    session.act(20 * S, {"crash": "w2"})

    assert [list(action.data) for action in session.user_actions] == [["drain"], ["crash"]]


def test_invalid_action_changes_nothing(session: Session) -> None:
    session.act(10 * S, {"drain": "w1"})
    before = played_out(session).digest

    with pytest.raises(SwarmsimError, match="unknown node `w9`"):
        session.act(20 * S, {"crash": "w9"})

    assert played_out(session).digest == before
    assert len(session.user_actions) == 1


def test_undoing_a_fault_restores_the_original_run(session: Session) -> None:
    before = played_out(session).digest
    session.act(10 * S, {"crash": "w1"})
    assert played_out(session).digest != before

    session.undo(0)

    assert played_out(session).digest == before
    with pytest.raises(SwarmsimError, match="undone already"):
        session.undo(0)


def test_a_stack_file_can_be_played_and_saved(tmp_path: Path) -> None:
    stack = tmp_path / "shop.yml"
    stack.write_text("services: {web: {image: nginx, deploy: {replicas: 2}}}", encoding="utf-8")
    session = Session(RunSpec(str(stack)).load())
    session.act(10_000_000, {"crash": "w1", "for": "5s"})
    saved = tmp_path / "saved.yaml"
    saved.write_text(saved_file(session), encoding="utf-8")

    assert swarmsim.run(str(saved)).digest == played_out(session).digest


@pytest.mark.parametrize("request_", [{"op": "step"}, {"op": "act", "action": {"scale": "web", "replicas": 1}}])
def test_waiting_for_an_event_skips_the_microseconds_without_one(session: Session, request_: dict[str, object]) -> None:
    session.simulation.advance_to(10 * S)
    scheduled = session.simulation.env.count_scheduled()

    assert session.handle(request_)["ok"]

    assert session.simulation.env.count_scheduled() - scheduled < (session.simulation.now - 10 * S) / 10
