"""The example autoscaler, the load that a search generates for it, and how reports show its commands."""

from itertools import pairwise
from operator import attrgetter
from typing import Any

import pytest

import swarmsim
from swarmsim.analysis.report.chain import chain
from swarmsim.analysis.report.page import full_lines
from swarmsim.analysis.web.data import component_acts
from swarmsim.api.values import parse_duration
from swarmsim.components import Autoscaler, Orchestrator
from swarmsim.runner.result import Result
from swarmsim.tools.explore.search import explore_seed, scenario_for_seed, search
from swarmsim.trace.events import ComponentCommand
from tests.support import nightly
from .test_commands import SECOND, commands, run


def rushed(*entries: Any, **keys: Any) -> Result:
    usual = {"at": "1s", "request": "web", "rate": "1/s"}
    rush = {"at": "35s", "request": "web", "rate": "1000/s", "for": "10s"}
    return run(Autoscaler, timeline=[usual, rush, *entries], duration="100s", **keys)


def test_the_autoscaler_keeps_to_its_bounds_and_its_cool_down() -> None:
    result = rushed(checks="invariants")

    assert commands(result) == [("scale", "web", "to 8"), ("scale", "web", "to 2")]
    assert all(b.at - a.at >= Autoscaler.cool_down for a, b in pairwise(result.trace.of(ComponentCommand)))
    assert result.passed


def test_the_autoscaler_leaves_a_service_without_requests_alone() -> None:
    assert commands(run(Autoscaler, services={"db": {"image": "db:1"}})) == []


def test_the_autoscaler_does_not_resume_a_paused_update() -> None:
    assert commands(rushed({"at": "5s", "update": "web", "image": "bad:2", "x-sim": {"fail": "pull"}})) == []


def test_reports_name_the_component_as_the_cause() -> None:
    result = rushed()
    report = "\n".join(line.text for line in full_lines(result))
    _, second = result.trace.of(ComponentCommand)

    assert "Autoscaler runs scale web to 8" in " ".join(report.split())
    assert "8/8" in report.partition("runs scale web to 8")[2].partition("runs scale web to 2")[0]
    assert [link.text for link in chain(result.history, second.seq)] == [
        "the component Autoscaler runs scale web (to 2)"
    ]
    assert [act["text"] for act in component_acts(result.trace, second.at)] == ["Autoscaler: scale web to 2"]


def base_with(component: type) -> swarmsim.Scenario:
    services = {"web": {"image": "web:1", "deploy": {"replicas": 2}}}
    return swarmsim.Scenario(cluster={"managers": 3, "workers": 1}, services=services, components=[component])


@pytest.mark.parametrize("seed", [1, 3])
def test_generated_load_rises_and_falls_and_is_then_constant(seed: int) -> None:
    *entries, probe = scenario_for_seed(seed, base_with(Autoscaler), has_load=True)["timeline"]

    rushes = [entry for entry in entries if entry.get("request") == "web" and "for" in entry]
    last_change = max(parse_duration(rush["at"]) + parse_duration(rush["for"]) for rush in rushes)
    assert parse_duration(probe["at"]) - last_change >= 360 * SECOND


@pytest.mark.parametrize(("only", "is_scaled"), [(["crash", "scale"], True), (["crash"], False)])
def test_a_service_is_scaled_to_zero_only_if_the_budget_allows_it(
    only: list[str], is_scaled: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("swarmsim.tools.explore.generators.load.ZERO_PROBABILITY", 1)

    timeline = scenario_for_seed(3, base_with(Autoscaler).but(budget={"only": only}), has_load=True)["timeline"]

    assert any(entry.get("replicas") == 0 for entry in timeline) is is_scaled


class ReadsLoadIndirectly(Orchestrator):
    """Bug: it raises an exception as soon as a service has requests."""

    def handle(self, changes: Any, out: Any) -> None:
        if any(map(attrgetter("load")(self), self.store.services.values())):
            raise OverflowError


class IgnoresLoad(Orchestrator):
    def handle(self, changes: Any, out: Any) -> None:
        self.load = len(changes)  # type: ignore[assignment]


@pytest.mark.slow
def test_load_is_generated_however_an_orchestrator_asks_for_it() -> None:
    base = base_with(ReadsLoadIndirectly)

    assert "OverflowError" in explore_seed(base.data, base.file, 3).reasons[0]


def test_no_load_is_generated_for_an_orchestrator_that_does_not_ask_for_it() -> None:
    base = base_with(IgnoresLoad)

    record = explore_seed(base.data, base.file, 3)

    assert record.state == "PASS" and not record.reads_load


@pytest.mark.slow
def test_a_search_does_not_blame_the_autoscaler() -> None:
    seeds = range(1, nightly.size(4, 9))

    assert [record.state for record in search(base_with(Autoscaler), seeds, jobs=1)] == ["PASS"] * len(seeds)


def test_a_misspelled_class_of_a_package_gets_a_suggestion() -> None:
    with pytest.raises(swarmsim.SwarmsimError, match="did you mean `Autoscaler`"):
        swarmsim.Scenario(cluster={"managers": 1}, components=["swarmsim.components:Autoscalr"])
