"""`swarmsim diff`: the first difference that an operator would notice, its cause, and the outcomes."""

import re
import shlex
from pathlib import Path

import pytest

from swarmsim.cli import app

SCENARIO = """\
cluster: {managers: 1, workers: 2}
services: {web: {image: web, deploy: {replicas: 3}}}
timeline: [{at: 5s, crash: w1}]
expect: [{service: web, running: 3, within: 15s, after: crash}]
"""
HEARTBEAT = "--set cluster.swarm.dispatcher_heartbeat"


@pytest.fixture(autouse=True)
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("crash.yaml").write_text(SCENARIO)


def output(capsys: pytest.CaptureFixture[str], command: str, code: int = 1) -> str:
    capsys.readouterr()
    assert app.main(shlex.split(command)) == code
    return "".join(capsys.readouterr())


def test_the_first_difference_is_shown_with_its_causes_and_the_outcomes(capsys: pytest.CaptureFixture[str]) -> None:
    out = output(capsys, f"diff crash.yaml {HEARTBEAT}=5s,1s")

    a, b = map(float, re.findall(r"^  [AB] +([\d.]+) .*w1.* DOWN", out, re.MULTILINE))
    assert a - b > 6
    assert len(re.findall("because .*crash w1", out)) == 2
    assert re.search(r"web running 3.* FAIL +PASS", out)
    assert "container starts" not in out


def test_diff_of_two_traces_equals_diff_of_their_runs(capsys: pytest.CaptureFixture[str]) -> None:
    app.main(shlex.split("run crash.yaml -q --trace a.jsonl"))
    app.main(shlex.split(f"run crash.yaml -q --trace b.jsonl {HEARTBEAT}=1s"))

    of_traces, of_runs = output(capsys, "diff a.jsonl b.jsonl"), output(capsys, f"diff crash.yaml {HEARTBEAT}=1s")

    assert of_traces.splitlines()[2:] == of_runs.splitlines()[2:]
    assert "identical" in output(capsys, "diff a.jsonl crash.yaml", 0)
    Path("cut.jsonl").write_text("".join(Path("a.jsonl").read_text().splitlines(keepends=True)[:-20]))
    assert "truncated" in output(capsys, "diff a.jsonl cut.jsonl")


def test_a_shift_of_milliseconds_is_not_meaningful(capsys: pytest.CaptureFixture[str]) -> None:
    out = output(capsys, "diff crash.yaml --set timeline.crash.at=5s,5001ms")

    assert "the same things happen" in out
    assert "at: 5000000 in A, 5001000 in B" in out


def test_an_event_of_only_one_run_is_a_difference(capsys: pytest.CaptureFixture[str]) -> None:
    assert "A  this does not happen" in output(capsys, "diff crash.yaml --set timeline.crash.for=3s")


def test_verdicts_that_differ_for_the_same_events_are_a_difference(capsys: pytest.CaptureFixture[str]) -> None:
    assert "FAIL" in output(capsys, "diff crash.yaml --set duration=60s --set expect.0.within=15s,30s")


@pytest.mark.parametrize("options", ["", "--set cluster.managers=1,3,5", "--seed 1 --seed 2 --seed 3"])
def test_exactly_two_runs_are_needed(options: str, capsys: pytest.CaptureFixture[str]) -> None:
    assert "compare" in output(capsys, f"diff crash.yaml {options}", 2)


@pytest.mark.slow
def test_twice_shows_where_the_second_run_differs(capsys: pytest.CaptureFixture[str]) -> None:
    Path("fickle.py").write_text(
        "import os\nfrom swarmsim.components import Placement\n"
        "class Fickle(Placement):\n"
        "    def choose(self, task, nodes):\n"
        "        return nodes[os.environ.get('PYTHONHASHSEED') == '4711' and -1]\n"
    )

    out = output(capsys, "test crash.yaml --twice --with-component fickle:Fickle", 4)

    assert len(set(re.findall(r"^ +[AB] .* web\.1 .*?\b([mw]\d)\b", out, re.MULTILINE))) == 2


def test_a_field_that_an_earlier_release_did_not_record_is_no_difference(capsys: pytest.CaptureFixture[str]) -> None:
    output(capsys, "run crash.yaml --out '' --trace new.jsonl --set expect=[]", 0)
    lines = re.sub(r'"declared":"\w+",', "", Path("new.jsonl").read_text()).splitlines()
    lines[-1] = lines[-1].replace('"why":"', '"why":"once ', 1)
    Path("old.jsonl").write_text("\n".join(lines) + "\n")

    text = output(capsys, "diff old.jsonl new.jsonl")

    assert "declared" not in text
    assert "why: once " in text
