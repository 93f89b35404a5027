"""`swarmsim list` and the reference have every verdict, every monitor's violations and every part of the bound."""

import inspect
import re
from importlib import import_module
from pathlib import Path

import pytest

import swarmsim
from swarmsim.advice.survive.runs import verdicts_of_survive
from swarmsim.analysis.checks.convergence.bound import PARTS, ConvergenceBound
from swarmsim.analysis.checks.violation import JSON_KEYS, Violation
from swarmsim.analysis.invariants import monitors
from swarmsim.analysis.judging.catalog import describe_checks, describe_invariants, invariant_groups
from swarmsim.analysis.report.saved import _unknown_result
from swarmsim.cli.app import main
from swarmsim.components import Invariant, Swarm
from swarmsim.scenario.run_spec import RunSpec


class Holds(Invariant):
    def at_end(self, swarm: Swarm) -> bool:
        return True


@pytest.mark.slow
def test_the_listed_verdicts_are_those_of_real_runs() -> None:
    scenario = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1},
        secrets={"key": {"external": True}},
        services={"web": {"image": "nginx:1.27", "secrets": ["key"]}},
        timeline=[{"at": "5s", "eavesdrop": "w1", "for": "1s"}, {"at": "10s", "oom": "web.1"}],
        expect=[{"service": "web", "running": 1}],
        command={"run": ["./deploy.sh"]},
    )
    result, limited = swarmsim.run(scenario, components=[Holds]), swarmsim.run("update-paused")
    limited.strict = True
    fragile = swarmsim.Scenario(
        cluster={"managers": 1, "workers": 1, "nodes": {"m1": {"availability": "drain"}}},
        services={"web": {"image": "nginx:1.27", "deploy": {"restart_policy": {"condition": "none"}}}},
        timeline=[{"at": "10s", "crash": "w1", "for": "1m"}],
    )
    interrupted = fragile.but(timeline=[{"at": "10s", "crash": "leader", "for": "10s", "crash_point": True}])
    verdicts = [
        *result.verdicts,
        *(verdict for verdict in limited.verdicts if not verdict.line),
        *verdicts_of_survive(
            "gone:m1", swarmsim.run(RunSpec("shop").adding(managers=1, workers=0, failure="gone:m1").load())
        ),
        *swarmsim.run(fragile).verdicts,
        *swarmsim.run(interrupted).verdicts,
        *swarmsim.run(fragile.but(pins=["choose"], timeline=None), components=["swarmsim.components:BinPack"]).verdicts,
        *_unknown_result(result.trace, "it was cut off").verdicts,
    ]
    varying = {"web running 1": "EXPECTATION", "Holds": "CLASS", "survives gone:m1": "survives NAME"}

    assert {varying.get(verdict.name, verdict.name) for verdict in verdicts} == dict(describe_checks()).keys()


def test_every_entry_has_its_own_name_and_a_summary() -> None:
    rows = [*describe_checks(), *describe_invariants()]

    assert len(dict(rows)) == len(rows)
    assert not [name for name, summary in rows if not summary.endswith(".")]


@pytest.mark.parametrize("name", invariant_groups())
def test_a_monitor_describes_the_violations_that_it_reports(name: str) -> None:
    module = import_module(f"{monitors.__name__}.{name.replace('-', '_')}")
    source = inspect.getsource(module).partition("\ndef check_")[0]  # such functions are end conditions
    reported = re.findall(r'\b(?:report|violation)\(\s*(?:"([\w-]+)"|([A-Z_]+),)', source)
    kinds = invariant_groups()[name].kinds

    assert kinds
    assert {literal or getattr(module, constant) for literal, constant in reported} <= kinds.keys()


def test_every_part_of_the_bound_is_described() -> None:
    methods = ("_node_parts", "_task_parts", "_service_parts", "parts")
    source = "".join(inspect.getsource(getattr(ConvergenceBound, name)) for name in methods)

    assert re.findall(r'\("([a-z ]+)", ', source) == list(PARTS)


def test_every_key_of_a_violation_is_described() -> None:
    assert list(Violation("kind", "text", evidence="counted").to_json()) == list(JSON_KEYS)


@pytest.mark.slow
def test_the_verdicts_that_the_manual_shows_are_real(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    page = (Path(__file__).parents[3] / "docs/checks.md").read_text(encoding="utf-8")
    (shown,) = re.findall(r"```text\n(.*?)```", page, re.DOTALL)
    monkeypatch.chdir(tmp_path)

    assert main(["run", "worker-crash", "--all"]) == 0
    assert shown in capsys.readouterr().out
