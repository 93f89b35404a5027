"""A saved trace shows the verdicts of its run, or says that it does not have them."""

import gzip
import json
import re
import shutil
from collections.abc import Callable
from dataclasses import fields
from pathlib import Path

import pytest

import swarmsim
from swarmsim.analysis.checks.verdict import Verdict
from swarmsim.analysis.report.saved import saved_result, trace_lines, verdict_to_json
from swarmsim.errors import SwarmsimError
from swarmsim.trace.reader import read_trace
from tests.support.command import Command
from .conftest import TESTDATA


@pytest.fixture(scope="module")
def result() -> swarmsim.Result:
    return swarmsim.run(str(TESTDATA / "late.yaml"))


@pytest.fixture(scope="module")
def text(result: swarmsim.Result) -> str:
    return "".join(trace_lines(result))


def header(page: str) -> str:
    """Return the page's header and its Result section."""
    text = Path(page).read_text(encoding="utf-8")
    top = text.partition("<header")[2].partition("</header>")[0]
    return top + text.partition("<h2>Result</h2>")[2].partition("</section>")[0]


def verdict_list(page: str) -> list[str]:
    return re.findall(r"<li class=.*?</li>", header(page))


@pytest.mark.parametrize("file", ["late.yaml", "one-vote", "app.yml"])
def test_a_replay_shows_the_verdicts_and_the_digest_of_the_run(command: Command, file: str) -> None:
    ran = command(f"run {file} -q --trace t.jsonl --html run.html")

    replayed = command("replay t.jsonl")

    assert (replayed.code, replayed.err) == (0, "")
    assert verdict_list("t.html") == verdict_list("run.html") != []
    assert f'"facts">{"FAIL" if ran.code else "PASS"} ' in header("t.html")
    assert re.findall(r"digest \w+", ran.out) == re.findall(r"digest \w+", header("t.html"))


def test_every_line_of_a_trace_is_still_one_event(result: swarmsim.Result, text: str) -> None:
    lines = [json.loads(line) for line in text.splitlines()]

    assert lines[0].pop("swarmsim") == swarmsim.__version__
    assert lines[0].pop("file_kind") == "trace"
    recorded = lines[-1].pop("result")
    assert lines == [json.loads(line) for line in result.trace.lines()]
    assert (recorded["state"], recorded["ended_at"], recorded["digest"]) == ("FAIL", 30_000_000, result.digest)


def test_every_field_of_a_verdict_is_saved_and_read_back() -> None:
    result = swarmsim.run("one-vote")

    read = saved_result(read_trace(trace_lines(result), "t.jsonl")).verdicts

    saved = {field.name for field in fields(Verdict)} - {"expectation"}  # that one is only needed for judging
    assert set(verdict_to_json(read[0])) == saved | {"summary", "remarks"}
    assert list(map(verdict_to_json, read)) == list(map(verdict_to_json, result.verdicts))


CUTS: dict[str, Callable[[bytes], bytes]] = {
    "after the first line": lambda data: data.splitlines(keepends=True)[0],
    "after a line": lambda data: b"".join(data.splitlines(keepends=True)[:50]),
    "before the last line": lambda data: b"".join(data.splitlines(keepends=True)[:-1]),
    "inside a line": lambda data: data[:5000],
    "inside the result": lambda data: data[:-40],
    "inside a gzip file": lambda data: gzip.compress(data)[:-300],
}


@pytest.mark.parametrize("cut", CUTS)
def test_a_truncated_trace_is_reported_and_never_passes(command: Command, cut: str) -> None:
    assert command("run app.yml --crash w1@5s -q --trace t.jsonl").code == 0
    Path("t.jsonl").write_bytes(CUTS[cut](Path("t.jsonl").read_bytes()))

    for ran in (command("replay t.jsonl"), command("why t.jsonl leader")):
        assert ran.code == 0
        assert ran.err.startswith("t.jsonl: warning: the trace is truncated: it breaks off after event ")
    assert "Warning: the trace is truncated" in header("t.html")
    assert not re.search("PASS|digest|until the end", header("t.html"))


def test_a_violation_is_shown_even_in_a_truncated_trace() -> None:
    lines = list(trace_lines(swarmsim.run("one-vote")))

    saved = saved_result(read_trace(lines[:-1], "t.jsonl"))

    assert [str(verdict.state) for verdict in saved.verdicts] == ["UNKNOWN", "FAIL"]


@pytest.mark.parametrize(("commit", "digest"), [("91c8896", "5504a7b0d720"), ("486a5c8", "62d956713ebc")])
def test_an_older_trace_opens_with_a_warning_and_the_digest_that_its_run_printed(
    command: Command, commit: str, digest: str
) -> None:
    shutil.copy(TESTDATA / f"{commit}.jsonl", "t.jsonl")

    replayed, explained = command("replay t.jsonl"), command("why t.jsonl w1")

    assert (replayed.code, explained.code) == (0, 0)
    assert "older version of swarmsim" in replayed.err
    assert explained.err == replayed.err
    assert re.search(r" 5\.000 .*crash w1", explained.out)
    assert "older version of swarmsim" in header("t.html")
    assert f"digest {digest}" in header("t.html")
    assert "PASS" not in header("t.html")


def test_an_older_trace_is_also_recognised_as_truncated() -> None:
    lines = (TESTDATA / "91c8896.jsonl").read_text().splitlines()

    assert saved_result(read_trace(lines[:-1], "t.jsonl")).is_truncated


def test_a_trace_of_another_version_keeps_its_verdicts_and_names_the_version(text: str) -> None:
    other = text.replace(f'"swarmsim":"{swarmsim.__version__}"', '"swarmsim":"9.9"')

    saved = saved_result(read_trace(other.splitlines(), "t.jsonl"))

    assert saved.state == "FAIL"
    assert "written by swarmsim 9.9" in saved.warnings[0]
    with pytest.raises(SwarmsimError, match=r"open the trace with swarmsim 9\.9"):
        read_trace(other.replace("HostCrashed", "HostMelted").splitlines(), "t.jsonl")


def test_an_edit_is_also_noticed_in_a_trace_of_another_version(text: str) -> None:
    other = text.replace(f'"swarmsim":"{swarmsim.__version__}"', '"swarmsim":"0.1.0"')

    saved = saved_result(read_trace(other.replace('"node":"w1"', '"node":"w2"', 1).splitlines(), "t.jsonl"))

    assert "do not match the digest" in saved.warnings[0]


def test_verdicts_that_cannot_be_read_are_unknown(text: str) -> None:
    saved = saved_result(read_trace(text.replace('"state":"FAIL"', '"state":"?"').splitlines(), "t.jsonl"))

    assert (saved.state, [str(verdict.state) for verdict in saved.verdicts]) == ("UNKNOWN", ["UNKNOWN"])


SAVED_AS: dict[str, Callable[[str], bytes]] = {
    "CRLF with a BOM": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "UTF-16": lambda text: text.encode("utf-16"),
    "gzip": lambda text: gzip.compress(text.encode()),
    "blank lines": lambda text: ("\n" + text.replace("\n", "\n\n")).encode(),
    "followed by the report": lambda text: (text + "FAIL\nagain: swarmsim run\n").encode(),
}


@pytest.mark.parametrize("form", SAVED_AS)
def test_why_gives_the_same_answer_from_a_trace_however_it_was_saved(command: Command, text: str, form: str) -> None:
    Path("t").write_bytes(SAVED_AS[form](text))

    ran = command("why t w1")

    assert ran[:2] == command("why late.yaml w1")[:2]
    assert "truncated" not in ran.err


def test_a_damaged_line_in_the_middle_is_an_error(command: Command, text: str) -> None:
    lines = text.splitlines()
    Path("damaged").write_text("\n".join([*lines[:9], lines[9][:20], *lines[10:]]))
    Path("twice").write_text(text + text)

    assert command("replay damaged").err.startswith("damaged:10: not a trace event")
    assert "a second trace begins here" in command("replay twice").err


@pytest.mark.parametrize(("old", "new"), [('"at":5000000', '"at":Infinity'), ('"node":"w1"', '"node":1')])
def test_a_field_of_the_wrong_type_is_an_error_with_its_line(text: str, old: str, new: str) -> None:
    line = text[: text.index(old)].count("\n") + 1

    with pytest.raises(SwarmsimError, match=f"t.jsonl:{line}: not a trace event"):
        read_trace(text.replace(old, new, 1).splitlines(), "t.jsonl")


@pytest.mark.parametrize("indent", [None, 2])
def test_a_trace_that_was_reformatted_is_recognised(command: Command, text: str, indent: int | None) -> None:
    Path("t.json").write_text(json.dumps([json.loads(line) for line in text.splitlines()], indent=indent))

    assert "one event on each line" in command("why t.json w1").err


def test_why_reports_the_recorded_verdict_of_a_check_that_failed(command: Command, text: str) -> None:
    Path("t.jsonl").write_text(text)

    answer = command("why t.jsonl 'api running 2 within 1s after crash'").out

    assert "FAIL: expected api to have 2 running containers within 1 s" in answer
    assert "of 2 replicas available" in answer


def test_why_refuses_options_that_cannot_change_a_trace(command: Command, text: str) -> None:
    Path("t.jsonl").write_text(text)

    for option in ("--seed 2", "--crash w1@1s", "--workers 2"):
        assert command(f"why t.jsonl w1 {option}")[:2] == (2, "")


@pytest.mark.parametrize("file", ["late.yaml", "t.jsonl"])
def test_why_answers_for_the_end_of_the_run_if_the_time_is_later(command: Command, text: str, file: str) -> None:
    Path("t.jsonl").write_text(text)

    warning = "warning: the run ends at 30.0 s, before --at 10h; this is the state then\n"
    assert command(f"why {file} w1 --at 10h") == (0, command(f"why {file} w1").out, warning)
    assert command(f"why {file} w1 --at 30s").code == 0


@pytest.mark.parametrize("name", ["run", "play", "validate", "survive", "explore", "shrink", "run app.yml --nodes"])
def test_a_trace_passed_as_a_yaml_file_is_identified_as_a_trace(command: Command, text: str, name: str) -> None:
    Path("t.jsonl").write_text(text)

    code, _, err = command(f"{name} t.jsonl")

    assert code == 2
    assert "t.jsonl: this is a trace" in err


@pytest.mark.parametrize(("option", "kind"), [("--record", "a recording"), ("--html", "an HTML")])
def test_other_outputs_passed_as_an_input_are_identified(command: Command, option: str, kind: str) -> None:
    command(f"run late.yaml -q {option} saved")

    for line in ("run saved", "replay saved", "why saved w1"):
        assert f"this is {kind}" in command(line).err


def test_a_compressed_trace_passed_as_a_yaml_file_is_identified_as_a_trace(command: Command, text: str) -> None:
    Path("t.jsonl.gz").write_bytes(gzip.compress(text.encode()))

    assert "t.jsonl.gz: this is a trace" in command("run t.jsonl.gz").err


@pytest.mark.slow
def test_a_log_is_not_mistaken_for_a_trace_of_another_version(command: Command) -> None:
    command("explore --seeds 1 --jobs 1 --log saved")

    assert "this is a log written by --log, not a trace" in command("replay saved").err


@pytest.mark.parametrize("length", [16, 30, 100])
def test_a_trace_cut_inside_its_first_event_is_reported_as_truncated(command: Command, text: str, length: int) -> None:
    Path("t.jsonl").write_text(text[:length])

    for line in ("replay t.jsonl", "why t.jsonl w1"):
        ran = command(line)
        assert ran.code == 2
        assert "the trace is truncated" in ran.err


def test_a_trace_whose_events_were_edited_has_a_warning(command: Command, text: str) -> None:
    Path("t.jsonl").write_text(text.replace('"node":"w1"', '"node":"w2"', 1))

    assert "do not match the digest" in command("replay t.jsonl").err
    assert "do not match the digest" in header("t.html")
