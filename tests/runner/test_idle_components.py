"""A run in which a component never acts has not tested it."""

from pathlib import Path
from typing import Any

import pytest

import swarmsim
from swarmsim.cli.app import main
from swarmsim.components import RestartSupervisor
from swarmsim.scenario.files.writer import as_file
from tests.components import idle

WEB = {"image": "web:1", "deploy": {"replicas": 2}}
KEYS: dict[str, Any] = {"cluster": {"managers": 1}, "services": {"web": WEB}, "duration": "100s"}
FRONTEND = {"services": {"web": WEB, "frontend": WEB}}


def run(kind: type, **keys: Any) -> swarmsim.Result:
    return swarmsim.run(swarmsim.Scenario(**KEYS | keys), components=[kind])


def untested(result: swarmsim.Result) -> list[str]:
    return [verdict.name for verdict in result.verdicts if verdict.is_untested]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "keys"),
    [
        (idle.ScalesFrontend, FRONTEND),
        (idle.WaitsForLabel, {"timeline": [{"at": "5s", "label": "m1", "labels": {"gpu": "a"}}]}),
        (idle.Backwards, {"timeline": [{"at": "5s", "update": "web", "image": "web:2"}]}),
        (idle.Voter, {"cluster": {"managers": 3}}),
        (idle.WatchesFrontend, FRONTEND),
    ],
)
def test_a_run_is_unknown_exactly_if_a_component_does_not_act(kind: type, keys: dict[str, Any]) -> None:
    missed, tested = run(kind), run(kind, **keys)

    assert (untested(missed), missed.state) == ([kind.__name__], "UNKNOWN")
    assert (untested(tested), tested.state) == ([], "PASS")


@pytest.mark.parametrize("kind", [idle.RepeatsSpecs, idle.RewritesTask, idle.IsRefused])
def test_a_write_that_changes_nothing_is_not_an_action(kind: type) -> None:
    result = run(kind)

    assert untested(result) == [kind.__name__]
    assert (kind.__name__ in result.cluster.store_recorder.writers.values()) == (kind is not idle.IsRefused)


def test_moving_a_task_is_an_action() -> None:
    assert untested(run(idle.MovesOnce)) == []


@pytest.mark.parametrize("kind", [idle.WatchesWeb, idle.WatchesEvents])
def test_an_invariant_is_tested_without_writing(kind: type) -> None:
    assert run(kind).passed


def test_an_invariant_that_was_violated_is_tested() -> None:
    class NeedsFrontend(idle.WatchesFrontend):
        def at_end(self, swarm: Any) -> bool:
            return bool(swarm.containers("frontend"))

    assert untested(run(NeedsFrontend)) == []


def test_a_class_whose_use_cannot_be_seen_is_not_reported() -> None:
    class Configured(RestartSupervisor):
        def __init__(self, *args: Any, **kwargs: Any) -> None:
            super().__init__(*args, **kwargs)

    assert untested(run(Configured)) == []


def test_an_idle_component_is_unknown_with_invariants_too() -> None:
    result = run(idle.ScalesFrontend, checks="invariants")

    assert (untested(result), result.state) == (["ScalesFrontend"], "UNKNOWN")


def test_a_component_may_stay_idle_if_all_expectations_say_that_nothing_happens() -> None:
    unchanged = {"service": "web", "restored_within": "10s", "nothing_happens": True}

    assert run(idle.ScalesFrontend, expect=[unchanged]).passed
    assert untested(run(idle.ScalesFrontend, expect=[unchanged, {"leader_changes": 0}])) == ["ScalesFrontend"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "code"),
    [
        ("run --out=", 1),
        ("test -j1 --seeds 1..2", 1),
        ("sweep -j1 --seeds 1..2 --output= --set services.web.deploy.replicas=1,2", 0),
    ],
)
def test_commands_name_an_idle_component_once(
    command: str, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("a.yaml").write_text(as_file(KEYS, []), encoding="utf-8")

    assert main([*command.split(), "a.yaml", "--with-component", f"{idle.__name__}:ScalesFrontend"]) == code
    *report, last = capsys.readouterr().out.splitlines()
    assert "\n".join(report).count("not tested") == 1
    assert ("`ScalesFrontend` was not tested" in last) == (code == 1)
