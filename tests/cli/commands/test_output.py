"""No command destroys a user's file."""

import errno
import gzip
import json
import os
import stat
import sys
import threading
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from swarmsim.cli.commands.output import Outputs, write_numbered
from swarmsim.errors import SwarmsimError
from swarmsim.files import note_input, tracking_inputs
from swarmsim.tools.suite.reports import as_json
from tests.support.command import Command
from .conftest import FILES, TESTDATA

posix = pytest.mark.skipif(sys.platform == "win32", reason="needs links, pipes or permissions")


def write(path: str, chunks: Iterable[str], kind: str = "junit") -> None:
    Outputs({kind: path}).write(kind, chunks)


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
        "survive app.yml --fix app.yml",
        "shrink late.yaml --output late.yaml",
        "import hosts -o hosts",
        "serve tiny.yaml -o tiny.yaml",
    ],
)
@pytest.mark.parametrize("force", ["", "--force"])
def test_an_input_is_refused_as_an_output_before_the_run(command: Command, line: str, force: str) -> None:
    before = contents()

    code, out, err = command(f"{line} {force}")

    assert (code, out) == (2, "")
    assert err.startswith(f"{line.rsplit(maxsplit=1)[-1]}: is ")
    assert "is an input of this command and is not overwritten" in err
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


SURVIVE = "survive app.yml --nodes hosts --failure gone:w1 --seeds 1 -j1"
#: A command that writes each kind of report.
WRITERS = {
    "html": "run app.yml -q --html",
    "trace": "run app.yml -q --trace",
    "recording": "run app.yml -q --record",
    "run json": "run app.yml -q --json",
    "junit": "test tiny.yaml -j1 --junit",
    "test json": "test tiny.yaml -j1 --json",
    "validate json": "validate tiny.yaml --json",
    "explore json": "explore app.yml --seeds 1 -j1 --json",
    "csv": "sweep tiny.yaml --seeds 1 -j1 -o '' --csv",
    "sweep json": "sweep tiny.yaml --seeds 1 -j1 -o '' --json",
    "survive html": f"{SURVIVE} --html",
    "markdown": f"{SURVIVE} --markdown",
    "survive json": f"{SURVIVE} --json",
}


def same_kinds(kind: str) -> list[str]:
    return [other for other in WRITERS if other[-4:] == kind[-4:]] if kind.endswith(("json", "html")) else [kind]


def replaced_by(path: str) -> list[str]:
    kinds = []
    for kind in [*WRITERS, "figure", "log", "baseline", "override", "scenario"]:
        # The path is no input, and comparing it with the thousands of modules of a test run is slow.
        with suppress(SwarmsimError), patch("swarmsim.cli.commands.output.find_matching_input", return_value=None):
            Outputs({kind: path})
            kinds.append(kind)
    return kinds


@pytest.mark.parametrize("kind", WRITERS)
def test_a_report_is_replaced_only_by_its_own_kind_whatever_its_name(command: Command, kind: str) -> None:
    assert command(f"{WRITERS[kind]} report.yaml").code in (0, 1)

    assert replaced_by("report.yaml") == same_kinds(kind)


def test_a_report_that_names_untested_components_is_replaced(command: Command) -> None:
    Path("report.json").write_text(as_json([], ["Idle"]))

    assert replaced_by("report.json") == same_kinds("test json")


@pytest.mark.parametrize("file", sorted((TESTDATA / "earlier-outputs").iterdir()), ids=lambda file: file.name)
def test_the_outputs_of_earlier_releases_are_recognised(file: Path) -> None:
    kind = file.stem.partition("-")[2].replace("-", " ")

    # An earlier report of `survive` may be somebody's baseline.
    assert replaced_by(str(file)) == ([kind] if kind == "survive json" else same_kinds(kind))


@pytest.mark.parametrize("kind", WRITERS)
def test_the_standard_output_gets_only_the_report_and_the_text_goes_to_standard_error(
    command: Command, kind: str
) -> None:
    code, out, err = command(f"{WRITERS[kind]} -")

    assert code in (0, 1)
    assert not list(Path().glob("-*"))
    assert err.splitlines()[-1] not in out.splitlines()  # an HTML report quotes it
    Path("report").write_text(out)
    assert replaced_by("report") == same_kinds(kind)


def test_output_of_a_component_stays_out_of_the_standard_output(command: Command) -> None:
    Path("loud.py").write_text(FILES["first_node.py"] + "\n\nimport os\nos.write(1, b'hello')\nprint('again')\n")

    _, out, err = command("test app.yml -j1 --with-component loud:First --json /dev/stdout")

    assert len(json.loads(out)["runs"]) == 1
    assert "helloagain" in err
    assert command("run tiny.yaml -q").out


@pytest.mark.parametrize(
    "line",
    [
        "test tiny.yaml --update-baseline --baseline -",
        "explore --log -",
        "run tiny.yaml --out -",
        "explore --out -",
        "examples -",
        "run tiny.yaml --trace - --html /dev/stdout",
    ],
)
def test_the_standard_output_is_refused_where_it_cannot_work(command: Command, line: str) -> None:
    assert command(line)[:2] == (2, "")
    assert not Path("-").exists()


@pytest.mark.parametrize(
    ("kind", "change"),
    [
        ("junit", lambda data: data.replace(b"\n", b"\n<!-- mine -->\n", 1)),
        ("test json", lambda data: data[:30]),
        ("test json", lambda data: b'{"mine": 1, "report": ' + data + b"}"),
        ("trace", gzip.compress),
        ("test json", lambda data: b'{"mine": 1,' + data[1:]),
        ("run json", lambda data: data.rstrip()[:-1] + b" " * (1 << 22) + b', "mine": 1}'),
        ("sweep json", lambda data: b'\xef\xbb\xbf{"mine": 1,' + data[1:]),
        ("csv", lambda data: data.replace(b"\r\n", b",notes\r\n")),
        ("csv", lambda data: b"notes," + data),
        ("csv", lambda data: data.rstrip() + b",mine\r\n"),
    ],
)
def test_force_replaces_a_report_that_was_changed(
    command: Command, kind: str, change: Callable[[bytes], bytes]
) -> None:
    line, report = f"{WRITERS[kind]} report", Path("report")
    command(line)
    report.write_bytes(change(report.read_bytes()))

    code, _, err = command(line)

    assert code == 2
    assert "replace it with --force" in err
    assert (command(f"{line} --force").code, replaced_by("report")) == (0, same_kinds(kind))


@pytest.mark.parametrize("line", ["explore --seeds 1 --log", "test tiny.yaml --update-baseline --baseline"])
def test_force_does_not_apply_to_a_log_or_a_baseline(command: Command, line: str) -> None:
    assert command(f"{line} key.pem --force").code == 2
    assert Path("key.pem").read_text() == FILES["key.pem"]


@pytest.mark.parametrize(
    ("line", "figure"), [("run tiny.yaml", "out/tiny-1.svg"), ("sweep tiny.yaml --seeds 1 -j1", "out/tiny-sweep.svg")]
)
def test_a_file_in_the_way_of_the_default_figure_only_causes_a_warning(
    command: Command, line: str, figure: str
) -> None:
    Path("out").mkdir()
    Path(figure).write_text("<svg>mine</svg>")

    code, out, err = command(line)

    assert code == 0
    assert ".svg" not in out
    assert Path(figure).read_text() == "<svg>mine</svg>"
    assert err.startswith("warning: no figure was written")
    assert command(f"{line} --out out").code == 2


@pytest.mark.parametrize("line", [f"{SURVIVE} --fix", "test tiny.yaml -j1 --update-baseline --baseline", "new"])
def test_an_empty_file_counts_as_a_new_one(command: Command, line: str) -> None:
    Path("empty.yml").touch()

    assert command(f"{line} empty.yml").code in (0, 1)
    assert Path("empty.yml").read_text()


def test_the_pages_of_survive_are_checked_before_the_runs(command: Command) -> None:
    Path("r-runs").mkdir()
    for name in ("about-1.html", "gone-w1-1.html"):
        Path("r-runs", name).write_text("<html>mine</html>")

    code, out, err = command(f"{SURVIVE} --html r.html")

    assert (code, out) == (2, "")
    assert "gone-w1-1.html: is not the HTML report of a run" in err


def test_no_override_is_written_for_a_stack_that_does_not_come_up(command: Command) -> None:
    Path("down.yml").write_text("services:\n  a.b: {image: a}\n")

    code, out, _ = command("survive down.yml -j1 --seeds 1 --fix f.yml --markdown m.md")

    assert code == 1
    assert Path("f.yml").exists() is False
    assert "f.yml" not in Path("m.md").read_text()
    assert "did not write f.yml" in out


@pytest.mark.parametrize("kind", ["svg", "png", "pdf"])
def test_an_earlier_figure_is_replaced(command: Command, kind: str) -> None:
    line = f"sweep tiny.yaml --seeds 1 -j1 -o figure.{kind}"

    assert (command(line).code, command(line).code) == (0, 0)


@pytest.mark.parametrize(
    ("kind", "data"),
    [
        ("markdown", b""),
        ("test json", b"{}\n"),
        ("junit", b'<?xml version="1.0"?><testsuites><testsuite name="pytest"/></testsuites>'),
        ("survive json", b'{"assumed" : [],"failures" : [],"file":"a.yml","nodes":{},"seeds":[1]}'),
    ],
)
def test_a_placeholder_or_a_reformatted_report_is_replaced(tmp_path: Path, kind: str, data: bytes) -> None:
    (tmp_path / "report").write_bytes(data)

    write(str(tmp_path / "report"), ["new"], kind)

    assert (tmp_path / "report").read_text() == "new"


@pytest.mark.parametrize(
    ("line", "data"),
    [
        ("survive app.yml --markdown README.md", b"# Shop\n\nWe test it with swarmsim.\n"),
        ("survive app.yml --json package.json", b'{"name": "shop"}'),
        ("run tiny.yaml --html index.html", b"<!DOCTYPE html><title>Notes on swarmsim</title>"),
        ("run tiny.yaml --html notes.txt", b"call Ann\n"),
        ("run tiny.yaml --trace orders.jsonl", b'{"id": 1}\n'),
        ("run tiny.yaml --html notes.html", b"call Ann\n"),
        ("run tiny.yaml --html page.html", "<!DOCTYPE html><title>Notes · swarmsim</title>".encode()),
        ("run tiny.yaml --record rain.jsonl", b'{"t": 1, "mm": 3}\n'),
        ("run tiny.yaml --record doors.jsonl", b'{"t": 0.0, "ev": "start", "door": 3}\n'),
        ("run tiny.yaml --trace outages.jsonl", b'{"at":12,"cause":4}\n'),
        ("test tiny.yaml --json poll.json", b'{"outcomes": [], "reasons": []}'),
        ("test tiny.yaml --junit pom.xml", b'<?xml version="1.0"?>\n<project/>'),
        ("test tiny.yaml --json baseline.json", b'{"seconds short": {}}'),
        ("test tiny.yaml --json search.jsonl", b'{"draws": 1, "explored": null}\n'),
        ("sweep tiny.yaml --csv prices.csv", b"item,price\n"),
        ("sweep tiny.yaml -o logo.png", b"\x89PNG\r\n\x1a\n"),
    ],
)
def test_a_file_that_is_not_a_report_is_not_replaced(command: Command, line: str, data: bytes) -> None:
    path = Path(line.rsplit(maxsplit=1)[-1])
    path.write_bytes(data)

    code, out, err = command(line)

    assert (code, out, path.read_bytes()) == (2, "", data)
    assert "and is not overwritten" in err


def test_a_glob_after_output_does_not_replace_the_first_trace(command: Command) -> None:
    command("run tiny.yaml -q --trace a.jsonl")
    Path("b.jsonl").write_bytes(Path("a.jsonl").read_bytes())

    assert command("replay -o a.jsonl b.jsonl").code == 2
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
        "test tiny.yaml --junit x --baseline x --update-baseline",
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
def test_the_standard_output_gets_the_trace_and_devices_are_written_to(command: Command) -> None:
    code, out, err = command("run tiny.yaml -q --trace /dev/stdout --record /dev/null --html /dev/null")

    assert code == 0
    assert json.loads(out.splitlines()[0])["seq"] == 1
    assert err.splitlines()[-2] == "again: swarmsim run tiny.yaml --seed 1"


@posix
def test_a_named_pipe_is_written_to_and_not_replaced(tmp_path: Path) -> None:
    pipe, received = tmp_path / "pipe", []
    os.mkfifo(pipe)
    reader = threading.Thread(target=lambda: received.append(pipe.read_text()), daemon=True)
    reader.start()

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
    scenario_file = Path("out/explore-1.yaml")
    original = scenario_file.read_text()
    scenario_file.write_text(original + "# my notes\n")

    assert "swarmsim run out/explore-1-2.yaml" in command(line).out.replace(os.sep, "/")
    assert (scenario_file.read_text(), Path("out/explore-1-2.yaml").read_text()) == (
        original + "# my notes\n",
        original,
    )


def test_a_baseline_that_is_only_read_is_an_input(command: Command) -> None:
    command("test tiny.yaml -j1 --baseline times.json --update-baseline")

    assert "is an input" in command("test tiny.yaml --baseline times.json --junit times.json").err


def test_an_input_is_tracked_by_every_enclosing_block() -> None:
    with tracking_inputs() as outer:
        note_input("a")
        with tracking_inputs() as inner:
            note_input("b")

    assert (list(outer), list(inner)) == (["a", "b"], ["b"])


def test_a_sweep_replaces_a_csv_file_with_other_settings_and_measures(command: Command) -> None:
    Path("own.py").write_text("def one(result):\n    return 1\n")
    line = "sweep tiny.yaml --seeds 1 -j1 -o '' --csv r.csv"

    assert command(f"{line} --set cluster.managers=1,3").code == 0
    Path("r.csv").write_text(Path("r.csv").read_text(), encoding="utf-8-sig")
    assert [command(f"{line} --measure own:one").code for _ in range(2)] == [0, 0]


@pytest.mark.slow
def test_a_huge_report_with_an_added_key_is_kept(command: Command, monkeypatch: pytest.MonkeyPatch) -> None:
    line, report = f"{WRITERS['run json']} report", Path("report")
    command(line)
    report.write_bytes(report.read_bytes().rstrip()[:-1] + b" " * (65 << 20) + b', "mine": 1}')

    assert "has the key `mine`" in command(line).err
    monkeypatch.setattr(json, "load", Mock(side_effect=MemoryError))
    assert "is too large to be checked" in command(line).err
