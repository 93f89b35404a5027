"""A verb's class is all that it needs: one defined only here works in files, runs, reports, figures and selectors."""

from pathlib import Path
from typing import Any, ClassVar

import pytest

import swarmsim
from swarmsim.api.messages import ListObjects
from swarmsim.scenario.faults.base import Fault, Injection, RawSelector
from swarmsim.scenario.language.vocabulary import VERBS
from swarmsim.scenario.steps.base import ApiCalls, Step, StepContext, call
from swarmsim.trace.disturbs import Disturbs
from tests.support.rows import rows


class Unplug(Fault):
    """The network cable is out for as long as the host needs to notice."""

    verb: ClassVar[str] = "unplug"
    disturbs: ClassVar[Disturbs] = Disturbs.ENGINE
    selector_fields: ClassVar[dict[str, str]] = {"unplug": "nodes"}

    unplug: RawSelector

    def detail(self) -> str:
        return "the red cable"

    def begin(self, cluster: Any, injection: Injection) -> None:
        for name in injection.nodes:
            cluster.engines[name].images.clear()


class Inspect(Step):
    """An operator looks at nodes."""

    verb: ClassVar[str] = "inspect"
    disturbs: ClassVar[Disturbs] = Disturbs.NOTHING
    selector_fields: ClassVar[dict[str, str]] = {"inspect": "nodes"}

    inspect: RawSelector

    def send(self, cluster: Any, context: StepContext) -> ApiCalls:
        yield from call(cluster, context, ListObjects("node"))


SCENARIO = """
cluster: {managers: 3, workers: 2}
services: {web: {image: "nginx:1.27"}}
timeline:
  - {at: 10s, unplug: one of workers, name: cable}
  - {at: cable + 5s, inspect: cable.target}
  - {at: inspect + 5s, crash: inspect.target, for: 5s}
  - {at: crash + 20s, unplug: [m2, m3]}
expect:
  - {node: cable.target, state: ready}
"""


@pytest.fixture
def result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Any:
    monkeypatch.setitem(VERBS, "unplug", Unplug)
    monkeypatch.setitem(VERBS, "inspect", Inspect)
    path = tmp_path / "new.yaml"
    path.write_text(SCENARIO, encoding="utf-8")
    return swarmsim.run(path, seed=1)


def test_a_new_verb_is_run_and_may_be_a_target(result: Any) -> None:
    (unplugged,) = result.history.entries.affected_nodes["cable"]

    assert result.state == "PASS"
    assert unplugged in ("w1", "w2")
    assert (
        result.history.entries.affected_nodes["inspect"]
        == result.history.entries.affected_nodes["crash"]
        == (unplugged,)
    )


def test_a_new_verb_appears_in_the_report(result: Any) -> None:
    (unplugged,) = result.history.entries.affected_nodes["cable"]
    page = "\n".join(rows(result))

    assert f"FAULT: unplug {unplugged}: the red cable" in page
    assert f"operator: runs inspect {unplugged}" in page
    assert "FAULT: unplug m2, m3: the red cable" in page
    assert "until the end" not in page  # the fault is instantaneous


def test_a_new_verb_appears_in_the_figure(result: Any, tmp_path: Path) -> None:
    figure = result.plot()
    texts = " ".join(text.get_text() for axes in figure.axes for text in axes.texts)

    assert "unplug" in texts
    assert "inspect" in texts
