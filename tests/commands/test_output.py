"""No command destroys a file of the user's."""

from __future__ import annotations

import errno
import json
import os
import stat
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from swarmsim.commands.output import room_for, write, write_numbered
from swarmsim.errors import SwarmsimError
from swarmsim.files import note_input, tracking_inputs

from .conftest import FILES, Command

posix = pytest.mark.skipif(sys.platform == "win32", reason="needs links, pipes or permissions")


def contents() -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in Path().iterdir() if path.is_file()}


@pytest.mark.parametrize(
    "line",
    [
        "run tiny.yaml --html tiny.yaml",
        "run tiny.yaml --trace ./tiny.yaml",
        "run tiny.yaml --record tiny.yaml",
        "run deploys.yaml --html next.stack",
        "run app.yml --html api.env",
        "run app.yml --html key.pem",
        "run app.yml -c next.stack --html next.stack",
        "run app.yml --deploy next.stack@9s --html next.stack",
        "run app.yml --env-file vars --trace vars",
        "run app.yml --nodes hosts --trace hosts",
        "run tiny.yaml --with-component first_node:First --html first_node.py",
        "run tiny.yaml --with-component first_node:First --html first_node_index.py",
        "test . --junit tiny.yaml",
        "test . --junit key.pem",
        "test deploys.yaml --junit next.stack",
        "test tiny.yaml --with-component first_node:First --junit first_node_index.py",
        "test needs-tag.yml --nodes missing --env-file vars --junit vars",
        "explore app.yml --log api.env",
        "survive app.yml --json app.yml",
        "survive app.yml --junit api.env",
    ],
)
def test_an_input_is_refused_as_an_output_before_the_run(command: Command, line: str) -> None:
    before = contents()

    code, out, err = command(line)

    assert (code, out) == (2, "")
    assert err.startswith(f"{line.rsplit(maxsplit=1)[-1]}: is ")
    assert "and is not overwritten" in err
    assert contents() == before


@posix
@pytest.mark.parametrize("link", [os.symlink, os.link])
def test_a_link_to_an_input_is_refused(command: Command, link: type) -> None:
    link("api.env", "report.html")

    code, _, err = command("run app.yml --html report.html")

    assert code == 2
    assert "report.html: is the same file as the input api.env" in err
    assert Path("report.html").read_text() == FILES["api.env"]


@posix
def test_the_figure_does_not_replace_an_input(command: Command) -> None:
    os.symlink("tiny.yaml", "tiny-4.svg")

    assert command("run tiny.yaml --seed 4 --out .")[:2] == (2, "")
    assert Path("tiny.yaml").read_text() == FILES["tiny.yaml"]


def test_a_glob_after_junit_does_not_replace_the_first_scenario(command: Command) -> None:
    code, out, err = command("test --junit late.yaml tiny.yaml")

    assert (code, out) == (2, "")
    assert err == "late.yaml: is a YAML file and is not overwritten; is the name of the output file missing?\n"
    assert Path("late.yaml").read_text() == FILES["late.yaml"]


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("OTHER.YML", b"anything: 1\n"),
        ("broken.yaml", b"cluster: [\n"),
        ("json.yaml", b'{"cluster": {"managers": 1}}'),
        ("scenario.json", b'{"cluster": {"managers": 1}}'),
        ("stack.yml.bak", b"# old\nservices:\n  a: {image: a}\n"),
        ("stack.txt", "services:\n  a: {image: a}\n".encode("utf-16")),
    ],
)
def test_a_yaml_file_is_recognised_by_its_name_or_its_content(tmp_path: Path, name: str, data: bytes) -> None:
    (tmp_path / name).write_bytes(data)

    with pytest.raises(SwarmsimError, match="is a YAML file"):
        write(str(tmp_path / name), ["<report/>"])

    assert (tmp_path / name).read_bytes() == data


@pytest.mark.parametrize("name", ["report", "report.yaml"])
@pytest.mark.parametrize(
    "line",
    [
        "run app.yml -q --html",
        "run app.yml -q --trace",
        "run app.yml -q --record",
        "test tiny.yaml -j1 --junit",
        "test tiny.yaml -j1 --json",
        "explore app.yml --seeds 1 -j1 --json",
        "sweep tiny.yaml --seeds 1 -j1 --figure '' --csv",
        "sweep tiny.yaml --seeds 1 -j1 --figure '' --json",
        "survive app.yml --nodes hosts --failure gone:w1 --seeds 1 -j1 --html",
        "survive app.yml --nodes hosts --failure gone:w1 --seeds 1 -j1 --markdown",
        "survive app.yml --nodes hosts --failure gone:w1 --seeds 1 -j1 --json",
    ],
)
@pytest.mark.mostly_slow(keep_every=4)
def test_an_earlier_report_is_replaced_whatever_its_name(command: Command, line: str, name: str) -> None:
    assert command(f"{line} {name}").code in (0, 1)
    assert Path(name).stat().st_size

    write(name, ["new"])

    assert Path(name).read_text() == "new"


@pytest.mark.parametrize("kind", ["svg", "png", "pdf"])
@pytest.mark.mostly_slow(keep_every=3)
def test_an_earlier_figure_is_replaced(command: Command, kind: str) -> None:
    line = f"sweep tiny.yaml --seeds 1 -j1 --figure figure.{kind}"

    assert (command(line).code, command(line).code) == (0, 0)


@pytest.mark.parametrize(
    ("name", "data"),
    [
        ("report.md", b""),
        ("result.json", b"{}\n"),
        ("report.html", b"not run yet\n"),
        ("junit.xml", b'<?xml version="1.0"?><testsuites><testsuite name="pytest"/></testsuites>'),
        ("sorted.json", b'{"assumed":[],"failures":[],"file":"a.yml","nodes":{},"seeds":[1]}'),
    ],
)
def test_a_placeholder_or_a_reformatted_report_is_replaced(tmp_path: Path, name: str, data: bytes) -> None:
    (tmp_path / name).write_bytes(data)

    write(str(tmp_path / name), ["new"])

    assert (tmp_path / name).read_text() == "new"


@pytest.mark.parametrize(
    ("line", "data"),
    [
        ("survive app.yml --markdown README.md", b"# Shop\n\nWe test it with swarmsim.\n"),
        ("survive app.yml --json package.json", b'{"name": "shop"}'),
        ("run tiny.yaml --html index.html", b"<!DOCTYPE html><title>Notes on swarmsim</title>"),
        ("run tiny.yaml --html notes.txt", b"call Ann\n"),
        ("run tiny.yaml --trace orders.jsonl", b'{"id": 1}\n'),
        ("test tiny.yaml --junit pom.xml", b'<?xml version="1.0"?>\n<project/>'),
        ("test tiny.yaml --json baseline.json", b'{"seconds short": {}}'),
        ("test tiny.yaml --json search.jsonl", b'{"draws": 1, "explored": null}\n'),
        ("sweep tiny.yaml --csv prices.csv", b"item,price\n"),
        ("sweep tiny.yaml --figure logo.png", b"\x89PNG\r\n\x1a\n"),
    ],
)
def test_a_file_that_is_not_a_report_is_not_replaced(command: Command, line: str, data: bytes) -> None:
    path = Path(line.rsplit(maxsplit=1)[-1])
    path.write_bytes(data)

    code, out, err = command(line)

    assert (code, out, path.read_bytes()) == (2, "", data)
    assert "and is not overwritten" in err


def test_a_glob_after_html_does_not_replace_the_first_trace(command: Command) -> None:
    command("run tiny.yaml -q --trace a.jsonl")
    Path("b.jsonl").write_bytes(Path("a.jsonl").read_bytes())

    assert command("replay --html a.jsonl b.jsonl").code == 2
    assert Path("a.jsonl").read_bytes() == Path("b.jsonl").read_bytes()


def test_the_step_summary_of_github_is_appended_to(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    summary = tmp_path / "step_summary_1"
    summary.write_text("# Deploy\n")
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", str(summary))

    write(str(summary), ["report\n"])

    assert summary.read_text() == "# Deploy\nreport\n"


@pytest.mark.parametrize(
    "line",
    [
        "run tiny.yaml --trace x --html x",
        "run tiny.yaml --trace new/../x --record x",
        "run tiny.yaml --html out/tiny-1.svg",
        "test tiny.yaml --junit x --baseline x",
        "survive app.yml --junit x --json x",
    ],
)
def test_two_outputs_with_one_path_are_refused(command: Command, line: str) -> None:
    code, out, err = command(line)

    assert (code, out) == (2, "")
    assert "two outputs would be written to this file" in err


@pytest.mark.parametrize("error", [KeyboardInterrupt(), OSError(errno.ENOSPC, "No space left on device")])
def test_a_write_that_fails_leaves_the_earlier_report(tmp_path: Path, error: BaseException) -> None:
    report = tmp_path / "report.xml"
    report.write_text("<earlier/>")

    def chunks() -> Iterator[str]:
        yield "x" * 100_000
        raise error

    with pytest.raises((KeyboardInterrupt, SwarmsimError)):
        write(str(report), chunks())

    assert list(tmp_path.iterdir()) == [report]
    assert report.read_text() == "<earlier/>"


@posix
def test_a_replaced_report_keeps_its_symbolic_link_and_its_permissions(tmp_path: Path) -> None:
    report, link = tmp_path / "report.xml", tmp_path / "latest.xml"
    report.write_text("<earlier/>")
    report.chmod(0o640)
    link.symlink_to(report)

    write(str(link), ["<new/>"])

    assert (link.is_symlink(), report.read_text(), stat.S_IMODE(report.stat().st_mode)) == (True, "<new/>", 0o640)


@posix
def test_the_standard_output_gets_the_trace_and_then_the_report(command: Command) -> None:
    code, out, _ = command("run tiny.yaml -q --trace /dev/stdout --record /dev/null --html /dev/null")

    assert code == 0
    assert json.loads(out.splitlines()[0])["seq"] == 1
    assert out.splitlines()[-1] == "again: swarmsim run tiny.yaml --seed 1"


@posix
def test_a_named_pipe_is_written_to_and_not_replaced(tmp_path: Path) -> None:
    pipe, received = tmp_path / "pipe", []
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: received.append(pipe.read_text()), daemon=True)
    reader.start()

    room_for(str(pipe))
    write(str(pipe), ["<report/>"])

    reader.join(10)
    assert (received, pipe.is_fifo()) == (["<report/>"], True)


def test_a_scenario_gets_another_name_only_if_its_content_differs(tmp_path: Path) -> None:
    names = [Path(write_numbered(str(tmp_path / "found.yaml"), text)).name for text in ("a", "a", "b", "c", "b")]

    assert names == ["found.yaml", "found.yaml", "found-2.yaml", "found-3.yaml", "found-2.yaml"]
    assert (tmp_path / "found.yaml").read_text() == "a"


def test_explore_does_not_replace_a_scenario_that_was_edited(command: Command) -> None:
    Path("nowhere.py").write_text(FILES["first_node.py"].replace("first_node_index.INDEX", "99"))
    line = "explore app.yml --nodes hosts --with-component nowhere:First --seeds 1 -j1"
    assert command(line).code == 1
    found = Path("out/explore-1.yaml")
    original = found.read_text()
    found.write_text(original + "# my notes\n")

    assert "swarmsim run out/explore-1-2.yaml" in command(line).out.replace(os.sep, "/")
    assert (found.read_text(), Path("out/explore-1-2.yaml").read_text()) == (original + "# my notes\n", original)


def test_a_baseline_that_is_only_read_is_an_input(command: Command) -> None:
    command("test tiny.yaml -j1 --baseline times.json")

    assert "is an input" in command("test tiny.yaml --baseline times.json --junit times.json").err


def test_an_input_is_seen_by_every_enclosing_block() -> None:
    with tracking_inputs() as outer:
        note_input("a")
        with tracking_inputs() as inner:
            note_input("b")

    assert (list(outer), list(inner)) == (["a", "b"], ["b"])
