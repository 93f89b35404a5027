"""A search counts the runs in which each component acted, and does not pass if one never did."""

import json
import re
from collections.abc import Callable, Iterable
from fnmatch import fnmatch
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from swarmsim.cli.app import main
from swarmsim.cli.commands.explore import _default_scenario
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.tools.explore.component_counts import ComponentCounts, ComponentUse
from swarmsim.tools.explore.search import ROTATION, search
from tests.components import idle
from tests.support import nightly

Explore = Callable[..., tuple[int, str]]
MANUAL = Path(__file__).parents[3] / "docs" / "components.md"
FILE = "cluster: {managers: 1, workers: 1}\nservices: {NAME: {image: nginx, deploy: {replicas: 2}}}\n"


class Raises(idle.Periodic):
    def step(self, out: Any) -> Any:
        raise KeyError("frontend")


@pytest.fixture
def explore(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]) -> Explore:
    monkeypatch.chdir(tmp_path)
    for name in ("frontend", "shop"):
        Path(f"{name}.yaml").write_text(FILE.replace("NAME", name), encoding="utf-8")

    def call(options: str, *kinds: type) -> tuple[int, str]:
        components = [f"--with-component={kind.__module__}:{kind.__name__}" for kind in kinds]
        return main(["explore", "-j1", *components, *options.split()]), capfd.readouterr().out

    return call


def report() -> Any:
    return json.loads(Path("r.json").read_text(encoding="utf-8"))


def junit_failures() -> list[ElementTree.Element]:
    return list(ElementTree.parse("r.xml").iter("failure"))


def test_a_component_is_tested_if_it_acts_in_any_run() -> None:
    counts = ComponentCounts(_default_scenario(Overrides()).using([idle.Backwards, idle.Voter]), "", "")

    counts.add(ComponentUse({"Backwards": "idle", "Voter": "idle"}, {"services": ["web"]}))
    counts.add(None)
    counts.add(ComponentUse({"Voter": "idle"}, {"services": ["db"]}))

    assert counts.lines() == ["Backwards acted in 1 of 2 runs", "Voter acted in 0 of 2 runs"]
    assert [warning.subject for warning in counts.untested] == ["Voter"]
    assert "  services: db, web" in counts.unknown_case().reasons


@pytest.mark.slow
@pytest.mark.parametrize("kind", [idle.ScalesFrontend, idle.WaitsForLabel, idle.RewritesTask, idle.WatchesFrontend])
def test_a_search_in_which_a_component_never_acts_is_unknown(explore: Explore, kind: type) -> None:
    code, out = explore("--seeds 2..3 --quiet --json r.json --junit r.xml", kind)

    (failure,) = junit_failures()
    assert (code, out.splitlines()[-1].split()[0], failure.get("type")) == (1, "UNKNOWN:", "UNKNOWN")
    for text in (out, failure.text or ""):
        assert re.search(r"services: db, probe, web.*\n  nodes: m1, .*w3\n  node labels: .*\n.* explore FILE --", text)
    assert report()["components"] == {kind.__name__: {"acted": 0, "runs": 2}}
    assert [(item["kind"], item["subject"]) for item in report()["unused"]] == [("component", kind.__name__)]


@pytest.mark.slow
@pytest.mark.parametrize("options", ["--seeds 3..4", "--seeds 1 --matrix"])
def test_a_search_passes_only_with_a_file_that_has_the_service(explore: Explore, options: str) -> None:
    code, out = explore(f"frontend.yaml {options} --junit r.xml", idle.ScalesFrontend)
    assert code == 0
    assert "ScalesFrontend acted in" in out
    assert junit_failures() == []

    code, out = explore(f"shop.yaml {options} --junit r.xml", idle.ScalesFrontend)
    assert code == 1
    assert "UNKNOWN: ScalesFrontend" in out
    assert len(junit_failures()) == 1
    assert re.search(r"services: (probe, )?shop", out)


@pytest.mark.slow
def test_strict_allows_some_runs_in_which_a_component_is_idle(explore: Explore) -> None:
    code, _ = explore("--seeds 2..7 --strict --json r.json", idle.Backwards, idle.WatchesWeb)

    assert code == 0
    assert 0 < report()["components"]["Backwards"]["acted"] < 6


@pytest.mark.slow
def test_a_component_that_raises_fails_the_search_and_is_not_called_untested(explore: Explore) -> None:
    code, out = explore("shop.yaml --seeds 3", Raises)

    assert code == 1
    assert "FAIL: 1 of 1" in out
    assert "not tested" not in out


@pytest.mark.slow
def test_counts_and_names_are_the_same_with_several_jobs_and_from_a_log(explore: Explore) -> None:
    def summary(options: str) -> list[str]:
        code, out = explore(f"shop.yaml --seeds 2..5 {options}", idle.Backwards, idle.ScalesFrontend)
        assert code == 1
        return out[out.index("Backwards acted") :].splitlines()[:-1]

    fresh = summary("")
    assert summary("-j2 --log log") == summary("--log log") == fresh

    header, *records = map(json.loads, Path("log").read_text(encoding="utf-8").splitlines())
    older = [header | {"swarmsim": "0.4.0"}, *({k: v for k, v in r.items() if k != "components"} for r in records)]
    Path("log").write_text("".join(json.dumps(line) + "\n" for line in older), encoding="utf-8")
    assert summary("--log log") == fresh


@pytest.mark.slow
@pytest.mark.parametrize(
    "seeds", nightly.first(1, [(15, 24, 41, 55), range(1, 2 * len(ROTATION) + 1)]), ids=["covering", "many"]
)
def test_the_manual_lists_the_generated_names(seeds: Iterable[int]) -> None:
    """If only the case `many` passes, add one of its seeds to the other case."""
    base = _default_scenario(Overrides()).using([idle.WatchesFrontend])
    sentence = re.search(
        r"generates the services (.*?) nodes (.*?) node labels (.*?)\.", MANUAL.read_text("utf-8"), re.S
    )
    assert sentence is not None

    uses = [record.components for record in search(base, seeds, 1)]

    for kind, text in zip(("services", "nodes", "node labels"), sentence.groups(), strict=True):
        names = {name.partition("=")[0] for use in uses if use for name in use.names[kind]}
        patterns = re.findall(r"`(.+?)`", text)
        assert {next((p for p in patterns if fnmatch(name, p)), name) for name in names} == set(patterns)
