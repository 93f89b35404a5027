"""A server holds a run for each tab, and a default run."""

from typing import Any

import pytest

import swarmsim
from swarmsim.errors import SwarmsimError
from swarmsim.tools.play.runs import MAX_RUNS, Runs
from swarmsim.tools.play.session import Session

CRASH = {"op": "act", "action": {"crash": "m1"}}


def new_session() -> Session:
    return Session(swarmsim.Scenario(cluster={"managers": 1}))


@pytest.fixture
def runs() -> Runs:
    return Runs(new_session(), new_session)


def count_actions(runs: Runs, **keys: Any) -> int:
    return len(runs.handle({"op": "open", **keys})["actions"])


def test_an_action_changes_only_the_run_that_it_names(runs: Runs) -> None:
    runs.handle({"op": "open", "run": "a"})

    assert runs.handle({**CRASH, "run": "a"})["ok"]

    assert [count_actions(runs, run="a"), count_actions(runs, run="b"), count_actions(runs)] == [1, 0, 0]
    assert count_actions(runs, run="a", anew=True) == 0


def test_the_least_recently_used_run_is_dropped_but_never_the_default_one(runs: Runs) -> None:
    runs.handle(CRASH)
    positions = [runs.handle({"op": "open", "run": str(number)})["position"] for number in range(MAX_RUNS)]
    runs.handle({**CRASH, "run": "0"})

    runs.handle({"op": "open", "run": "one too many"})

    assert runs.handle({**CRASH, "run": "1"})["dropped"]
    assert runs.handle({"op": "open", "run": "1", "since": positions[1]})["dropped"]
    assert runs.handle({**CRASH, "run": "2"})["ok"]
    assert (count_actions(runs, run="0"), count_actions(runs)) == (1, 1)


@pytest.mark.parametrize("name", [None, 1, ["a"], "a" * 65])
def test_an_invalid_name_is_refused(runs: Runs, name: Any) -> None:
    assert not runs.handle({"op": "open", "run": name})["ok"]


def test_all_tabs_share_a_simulation_that_cannot_be_repeated() -> None:
    runs = Runs(new_session(), None)

    runs.handle({**CRASH, "run": "a"})

    assert count_actions(runs, run="b") == count_actions(runs) == 1


def test_a_run_that_cannot_start_is_an_error() -> None:
    def broken() -> Session:
        raise SwarmsimError("the file has changed")

    answer = Runs(new_session(), broken).handle({"op": "open", "run": "a"})

    assert answer == {"ok": False, "error": "the file has changed"}


def test_the_journal_has_the_branches() -> None:
    first, second = new_session(), new_session()
    first.handle(CRASH)
    journal = first.handle({"op": "undo", "index": 0})["journal"]

    assert second.handle({"op": "resume", **journal, "now": 0})["ok"]

    assert len(second.handle({"op": "restore", "index": 0})["actions"]) == 1
    assert not second.handle({"op": "resume", **journal, "now": 0, "branches": [1]})["ok"]
