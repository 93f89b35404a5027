"""`why` shows a loop once, and says why a rollback did not help."""

import re

import pytest

import swarmsim
from swarmsim.analysis.report.why import explain
from swarmsim.trace.events import RestartScheduled

BROKEN = {"at": "10s", "update": "web", "image": "web:2", "x-sim": {"fail": "start"}}


def run(*entries: dict[str, object], workers: int = 0) -> swarmsim.Result:
    cluster, services = {"managers": 1, "workers": workers}, {"web": {"image": "web:1"}}
    return swarmsim.run(swarmsim.Scenario(cluster=cluster, services=services, timeline=entries, duration="3m"))


@pytest.mark.parametrize("workers", [0, 2])
def test_a_crash_loop_is_shown_once_with_its_count(workers: int) -> None:
    result = run(BROKEN, workers=workers)

    text = explain(result.history, result.verdicts, "", "web")

    folded = sum(map(int, re.findall(r"had already happened (\d+) times", text)))
    assert folded == len(list(result.trace.of(RestartScheduled))) - 1
    assert len(text.splitlines()) < 50
    assert "the operator" in text


@pytest.mark.parametrize("second", [{"update": "web", "image": "web:2"}, {"scale": "web", "replicas": 2}, None])
def test_a_second_update_overwrites_the_spec_to_which_a_rollback_returns(second: dict[str, object] | None) -> None:
    result = run(BROKEN, *([{"at": "40s", **second}] if second else []), {"at": "70s", "rollback": "web"})

    text = " ".join(explain(result.history, result.verdicts, "", "web").split())

    assert ("the update at 40.0 s had overwritten it" in text) == bool(second)
