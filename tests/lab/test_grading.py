"""`swarmsim lab grade`."""

import csv
import io
import json
import os
import shlex
import signal
import subprocess
import sys
import tarfile
import time
import zipfile
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import patch
from xml.etree import ElementTree

import pytest

from swarmsim.cli.app import main
from swarmsim.lab import archives
from swarmsim.lab.check import StageJob, StageResult, check_stage
from swarmsim.lab.grades import as_csv
from swarmsim.lab.grading import process
from swarmsim.lab.grading.entries import find_entries
from swarmsim.lab.sources import read_source
from swarmsim.lab.submission import Lab
from swarmsim.scenario.run_spec import RunSpec
from tests.support import nightly
from . import bugs


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
def test_broken_submissions_do_not_affect_the_others(capsys):
    files = {
        "=formula.py": "def (",
        "exits.py": "import sys; sys.exit(0)",
        "kills.py": "import os; os._exit(0)",
        "patches.py": "from swarmsim.lab import raft_progress; raft_progress.IDLE_BUDGET = 0",
        "right/src/raft.py": bugs.source("raft"),
        "unsent/notes.txt": "",
        "waives.py": bugs.source("raft", "self.random.uniform(150, 300)", "200") + "    waives = ['raft-safety']\n",
    }
    for name, text in files.items():
        Path("class", name).parent.mkdir(parents=True, exist_ok=True)
        Path("class", name).write_text(text)
    command = [
        "lab",
        "grade",
        "raft",
        "class",
        "--stage",
        "1",
        "--seeds",
        "901..903",
        "--csv",
        "grades.csv",
        "--junit",
        "grades.xml",
        "-j",
        "1",
    ]

    assert main(command) == 1
    assert main(command) == 1  # it may replace its own outputs

    printed = capsys.readouterr().out
    assert "=formula.py: 0 of 1 stages (elections ERROR), 0 of 25 points\n    SyntaxError at " in printed
    assert all(reason in printed for reason in ("it has no raft.py", "SystemExit", "ended its process"))
    rows = list(csv.DictReader(Path("grades.csv").read_text().splitlines()))
    assert [row["submission"] for row in rows if row["score"] == "1"] == ["right"]
    assert {row["submission"]: (row["state"], row["passed"]) for row in rows} == {
        "'=formula.py": ("ERROR", "0"),
        "exits.py": ("FAIL", "0"),
        "kills.py": ("ERROR", "0"),
        "patches.py": ("ERROR", "0"),
        "right": ("PASS", "3"),
        "unsent": ("ERROR", "0"),
        "waives.py": ("FAIL", "0"),
    }
    suite = ElementTree.parse("grades.xml").getroot()
    assert [suite.get(key) for key in ("tests", "failures", "errors")] == ["7", "2", "4"]


def test_no_cell_of_the_grades_has_a_formula_after_a_semicolon() -> None:
    name = "a;=1+1.py"
    result = StageResult(RunSpec(name), 1, "FAIL", ["wrong;@SUM(1)"], stage="elections", runs=1)

    text = as_csv({name: [result]}, {name: ["chose b;=2.py"]})

    assert (text.count(";'"), text.count(";")) == (4, 4)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "source", "scores"),
    [
        ("raft.py", bugs.source("raft", *bugs.RAFT["term not restored"][1:]), [25, 25, 0, 25]),
        ("raft.py", bugs.source("reconciler"), [0] * 4),
        ("notes.txt", "", [0] * 4),
    ],
    ids=["two stages solved", "the other lab", "no solution"],
)
def test_gradescope_gets_a_score_and_an_explanation_for_any_submission(file, source, scores):
    Path(file).write_text(source)
    command = ["lab", "grade", "raft", ".", "--seeds", "1", "--gradescope", "results/results.json", "-j", "1"]

    assert (main(command), main(command)) == (1, 1)

    report = json.loads(Path("results/results.json").read_text())
    assert (report["score"], [test["score"] for test in report["tests"]]) == (sum(scores), scores)
    assert report["tests"][-1]["status"] == "failed"
    assert "raft.py" in report["tests"][-1]["output"]


@pytest.mark.slow
def test_grade_accepts_or_explains_files_as_students_save_them(capsys):
    Path("capital").mkdir()
    for name, encoding in {"capital/Raft.py": "utf-8", "notepad.py.txt": "utf-8", "wide.py": "utf-16"}.items():
        Path(name).write_text(bugs.source("raft"), encoding)

    main(["lab", "grade", "raft", ".", "--stage", "1", "--seeds", "1", "-j", "1"])

    printed = capsys.readouterr().out
    assert all(text in printed for text in ("capital: 1 of 1", "notepad.py.txt: 1 of 1", "save it as UTF-8"))


RIGHT = bugs.source("raft")
OTHER = RIGHT + "# another version\n"
SKELETON = (Path(archives.__file__).with_name("handouts") / "raft.py.txt").read_text(encoding="utf-8")
ON_LINUX = pytest.mark.skipif(sys.platform != "linux", reason="needs forked processes and their limits")


def as_bytes(content: str | bytes) -> bytes:
    return content.encode() if isinstance(content, str) else content


def zipped(files: dict[str, str | bytes]) -> bytes:
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def tarred(files: dict[str, str | bytes], compression: str = "") -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode=f"w:{compression}") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(as_bytes(content))
            archive.addfile(member, io.BytesIO(as_bytes(content)))
    return data.getvalue()


def encrypted(data: bytes) -> bytes:
    flags = data.index(b"PK\1\2") + 8
    return data[:flags] + b"\1" + data[flags + 1 :]


def hand_in(files: dict[str, str | bytes]) -> None:
    for name, content in files.items():
        Path("class", name).parent.mkdir(parents=True, exist_ok=True)
        Path("class", name).write_bytes(as_bytes(content))


def grade(
    files: dict[str, str | bytes], *options: str, lab: str = "raft", directed_cases: bool = False
) -> dict[str, dict[str, str]]:
    """Return the gradebook's row for each student, by default for one run of the first stage.

    The directed cases that grading adds to the seeds would take most of the time.
    """
    hand_in(files)
    options = options or ("--stage", "1", "--seeds", "1")
    with nullcontext() if directed_cases else patch.object(Lab, "missing_schedules", lambda *_: []):
        assert main(["lab", "grade", lab, "class", "--gradebook", "book.csv", *options]) in (0, 1)
    return {row["student"]: row for row in csv.DictReader(Path("book.csv").read_text().splitlines())}


def with_line(line: str, lab: str = "raft") -> tuple[str, int]:
    """Return a correct solution that also executes this line in a handler, and the line's number."""
    anchor = {"raft": "self.current_term += 1", "reconciler": "live = []"}[lab]
    source = bugs.source(lab, anchor, f"{anchor}; {line}")
    return source, source[: source.index(anchor)].count("\n") + 1


# ---- finding submissions ----


@pytest.mark.parametrize(
    ("files", "solution"),
    [
        ({"kim/raft (1).py": RIGHT}, "kim/raft (1).py"),
        ({"kim/Raft.PY": RIGHT, "kim/old.py": OTHER}, "kim/Raft.PY"),
        ({"kim/raft.py.txt": RIGHT, "kim/report.pdf": ""}, "kim/raft.py.txt"),
        ({"kim/a/raft.py": RIGHT, "kim/a/old/raft.py": OTHER, "kim/try.py": OTHER}, "kim/a/raft.py"),
        ({"kim/raft.py": SKELETON, "kim/raft (2).py": RIGHT}, "kim/raft (2).py"),
        ({"kim/raft.py": "\ufeff" + SKELETON.replace("\n", "\r\n").strip(), "kim/b.py": RIGHT}, "kim/b.py"),
        ({"kim/raft (1).py": SKELETON, "kim/raft (3).py": RIGHT, "kim/plot.py": ""}, "kim/raft (3).py"),
        ({"kim.zip": zipped({"raft.py": SKELETON, "work/raft.py": RIGHT})}, "kim.zip/work/raft.py"),
        ({"kim/mine.py": RIGHT, "kim/plot.py": "import math"}, "kim/mine.py"),
        ({"kim/one.py": RIGHT, "kim/same.py": RIGHT}, "kim/one.py"),
        ({"kim/a.py": RIGHT, "kim/env/pyvenv.cfg": "", "kim/env/raft.py": "", "kim/.old/raft.py": ""}, "kim/a.py"),
        ({"kim.ZIP": zipped({"a/b.py": RIGHT, "__MACOSX/raft.py": "", "a/._b.py": ""})}, "kim.ZIP/a/b.py"),
        ({"kim.zip": zipped({"..\\..\\raft.py": RIGHT})}, "kim.zip/raft.py"),
        ({"kim/a.zip": zipped({"b.tgz": tarred({"./raft.py": RIGHT}, "gz")})}, "kim/a.zip/b.tgz/raft.py"),
        ({"kim.tar": tarred({"/raft.py": RIGHT})}, "kim.tar/raft.py"),
        ({"kim.tar.bz2": tarred({"raft.py": RIGHT}, "bz2")}, "kim.tar.bz2/raft.py"),
        ({"kim.tar.xz": tarred({"raft.py": RIGHT}, "xz")}, "kim.tar.xz/raft.py"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_the_solution_is_found_and_its_path_can_be_read_again(files, solution):
    hand_in(files)

    (entry,), skipped = find_entries("class", "raft")

    assert (entry.student, Path(entry.file), entry.problem, skipped) == ("kim", Path("class", solution), "", [])
    assert entry.source == read_source(entry.file) == RIGHT.encode()


ENVIRONMENTS = {
    "linux": ["pyvenv.cfg", "bin/activate_this.py", "lib64", "lib/python3.11/site-packages/swarmsim/lab/raft.py"],
    "windows": ["pyvenv.cfg", "Scripts/rst2html.py", "Lib/site-packages/swarmsim/lab/raft.py", "Include/a.h"],
    "conda": ["conda-meta/history", "bin/raft.py", "lib/python3.11/os.py", "pkgs/a.tar.bz2"],
    "conda on windows": ["conda-meta/history", "cwp.py", "Lib/os.py", "Library/bin/a.py", "Tools/demo/a.py"],
}


@pytest.mark.parametrize("kind", ENVIRONMENTS)
@pytest.mark.parametrize(
    ("environment", "solution"), [("lab/", "lab/raft.py"), ("", "mine.py"), ("", "src/raft.py"), ("env/", "mine.py")]
)
def test_only_the_own_files_of_an_environment_are_left_out(kind, environment, solution):
    files = {environment + name: OTHER for name in ENVIRONMENTS[kind]} | {solution: RIGHT}
    hand_in({"ada.zip": zipped(files)} | {f"kim/{name}": text for name, text in files.items()})

    entries, _ = find_entries("class", "raft")

    assert [(entry.source, entry.notes) for entry in entries] == [(RIGHT.encode(), [])] * 2


def test_a_solution_is_found_in_a_folder_that_it_shares_with_an_environment():
    hand_in({"kim/pyvenv.cfg": "", "kim/scripts/activate_this.py": "", "kim/scripts/raft.py": RIGHT})

    (entry,), _ = find_entries("class", "raft")

    assert entry.source == RIGHT.encode()


ARCHIVES = {
    "a tar that starts like a zip": tarred({"PKumar/raft.py": RIGHT}),
    "a tar with the whole signature of a zip": tarred({"PK\3\4/raft.py": RIGHT}),
    "a tar that starts like bzip2": tarred({"BZhang/raft.py": RIGHT}),
    "a tar that ends with a zip": tarred({"raft.py": RIGHT, "old.docx": zipped({"raft.py": OTHER})}),
    "a compressed tar": tarred({"PKumar/raft.py": RIGHT}, "gz"),
    "a zip": zipped({"raft.py": RIGHT}),
    "a self-extracting zip": b"MZ" + bytes(2000) + zipped({"raft.py": RIGHT}),
}


@pytest.mark.parametrize("kind", ARCHIVES)
@pytest.mark.parametrize("name", ["kim.zip", "kim.tar", "kim.tar.gz"])
def test_the_content_of_an_archive_decides_its_format(kind, name):
    hand_in({name: ARCHIVES[kind]})

    (entry,), _ = find_entries("class", "raft")

    assert (entry.source, entry.problem) == (RIGHT.encode(), "")


@pytest.mark.parametrize("content", [zipped({}), tarred({}), tarred({}, "gz")], ids=["zip", "tar", "tgz"])
def test_an_empty_archive_is_not_called_damaged(content):
    hand_in({"kim.zip": content})

    (entry,), _ = find_entries("class", "raft")

    assert entry.problem.endswith("it has no raft.py or other .py file")


@pytest.mark.parametrize(
    ("files", "cause"),
    [
        ({"kim/raft (1).py": RIGHT, "kim/raft (2).py": OTHER}, "raft (1).py, raft (2).py"),
        ({"kim/a/raft.py": RIGHT, "kim/b/raft.py": OTHER}, "a/raft.py, b/raft.py"),
        ({"kim/raft.py": SKELETON, "kim/a.py": RIGHT, "kim/b.py": OTHER}, "a.py, b.py"),
        ({"kim/raft.ipynb": "{}"}, "only raft.ipynb"),
        ({"kim.rar": "Rar!"}, "kim.rar is not graded"),
        ({"kim.txt": RIGHT}, "kim.txt is not graded"),
        ({"kim.zip": zipped({"raft.py": RIGHT})[:-30]}, "damaged"),
        ({"kim/work.tgz": tarred({"raft.py": RIGHT}, "gz")[:-30]}, "work.tgz (the archive is damaged"),
        ({"kim.zip": encrypted(zipped({"raft.py": RIGHT}))}, "encrypted"),
        ({"kim.zip": zipped({"raft.py": "#" * (2 << 20)})}, "limit of 1 MiB"),
        ({"kim.tgz": tarred({"raft.py": RIGHT, "zeros": bytes(5 << 20)}, "gz")}, "limit of 4 MiB"),
        ({"kim.tgz": tarred({"raft.py": RIGHT, "n" * (5 << 20): ""}, "gz")}, "limit of 4 MiB"),  # all in a header
        ({"kim.zip": zipped({f"{number}.txt": "" for number in range(11)})}, "limit of 10 files"),
        ({"kim.zip": zipped({"b.zip": zipped({"c.zip": zipped({"raft.py": RIGHT})})})}, "inside two other archives"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_student_whose_file_cannot_be_graded_has_a_row_with_the_cause(files, cause, monkeypatch, capsys):
    monkeypatch.setattr(archives, "MAX_ARCHIVE_BYTES", 4 << 20)
    monkeypatch.setattr(archives, "MAX_MEMBERS", 10)

    row = grade(files)["kim"]

    assert row["total"] == "0"
    assert cause in row["notes"]
    assert cause in capsys.readouterr().out


@pytest.mark.parametrize(
    "files",
    [{"kim/raft.py": SKELETON, "kim/plot.py": "import math"}, {"kim/raft.py": SKELETON + "x = 1", "kim/b.py": RIGHT}],
    ids=["nothing else imports the lab", "edited"],
)
def test_a_skeleton_is_passed_over_only_if_it_is_untouched_and_there_is_other_work(files):
    hand_in(files)

    (entry,), _ = find_entries("class", "raft")

    assert Path(entry.file) == Path("class/kim/raft.py")


def test_each_choice_and_each_skipped_file_is_named(capsys):
    files = {"kim.py": RIGHT, "kim.zip": zipped({"raft.py": ""}), "lee/raft.py": RIGHT, "lee/raft (1).py": OTHER}

    rows = grade(files | {"lee.rar": "", "max.pdf": "", "names.xlsx": ""})

    assert {student: row["total"] for student, row in rows.items()} == {
        "kim.py": "25",
        "kim.zip": "0",
        "lee": "25",
        "max": "0",
    }
    assert "kim.zip" in rows["kim.py"]["notes"]
    assert all(text in rows["lee"]["notes"] for text in ("chose raft.py, and skipped raft (1).py", "lee.rar"))
    assert "names.xlsx is not graded" in capsys.readouterr().out


@ON_LINUX
def test_a_link_to_a_classmate_is_pointed_out_or_not_followed():
    Path("class/lee").mkdir(parents=True)
    Path("class/lee/raft.py").symlink_to("../kim.py")
    Path("class/max.py").symlink_to("kim.py")

    rows = grade({"kim.py": RIGHT})

    assert rows["lee"]["total"] == "0"
    assert "link" in rows["lee"]["notes"]
    assert "link to kim.py" in rows["max"]["notes"]


def test_quiet_still_points_out_a_suspicious_submission(capsys):
    source, _ = with_line("open('notes.txt', 'a').close()")

    rows = grade({"kim.py": source}, "--stage", "1", "--seeds", "1", "--quiet")

    assert rows["kim"]["total"] == "25"
    assert "opens the file notes.txt" in capsys.readouterr().out


def test_quiet_explains_the_failures_and_only_counts_the_correct_submissions(capsys):
    grade({"kim.py": bugs.source("raft"), "lee.py": "def ("}, "--stage", "1", "--seeds", "1", "--quiet")

    out = capsys.readouterr().out
    assert "kim" not in out
    assert "SyntaxError" in out
    assert out.endswith("FAIL: 1 of 2 submissions passed every stage · exit 1\n")


def test_the_command_of_a_failure_in_an_archive_repeats_it(capsys):
    wrong, line = with_line("1 / 0")
    grade({"k m.zip": zipped({"src/mine.py": wrong})}, "--stage", "1", "--seeds", "4", "--json", "grades.json")
    again = json.loads(Path("grades.json").read_text())["submissions"][0]["stages"][0]["again"]
    capsys.readouterr()

    assert main(shlex.split(again)[1:]) == 1
    assert f"k m.zip/src/mine.py:{line} in on_timer" in capsys.readouterr().out
    assert read_source("class/k m.zip") == wrong.encode()


@pytest.mark.slow
def test_the_gradebook_adds_the_stages_and_keeps_a_column_of_the_teacher():
    rows = grade({"=kim.py": RIGHT}, "--seeds", "1")
    assert grade({}, "--seeds", "1") == rows
    edited = Path("book.csv").read_text().replace(",total", ",bonus,total")
    Path("book.csv").write_text(edited)

    assert main(["lab", "grade", "raft", "class", "--gradebook", "book.csv"]) == 2
    assert Path("book.csv").read_text() == edited
    student, *stages, total, _, notes = rows["'=kim"].values()
    assert (student, sum(map(float, stages)), total, notes) == ("'=kim", 100, "100", "")


# ---- isolation ----


def is_running(pid: int) -> bool:
    """Wait for a process to end, and return whether it has not."""
    for _ in range(500):
        try:
            if Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].startswith("Z"):
                return False
        except FileNotFoundError, ProcessLookupError:
            return False
        time.sleep(0.02)
    return True


@ON_LINUX
@pytest.mark.slow
def test_a_submission_that_hangs_crashes_or_fills_the_memory_affects_no_other(monkeypatch, capfd, tmp_path):
    monkeypatch.setattr(process, "RUN_SECONDS", 2)
    monkeypatch.setattr(process, "STAGE_SECONDS", 3)
    monkeypatch.setattr(process, "MAX_MEMORY_BYTES", 128 << 20)
    block = "import threading; threading.Event().wait()"
    start = f"import subprocess; open({str(tmp_path / 'pid')!r}, 'w').write(str(subprocess.Popen(['sleep', '60']).pid))"
    cases = {
        "blocks": (f"{start}\n{block}", "blocked it for 2 s"),
        "crashes": ("import ctypes; ctypes.string_at(0)", "Segmentation fault"),
        "fills": ("kept = []\nwhile True: kept.append(bytearray(1 << 20))", "more than 128 MiB"),
        "forks": ("import os; os.fork()", "forks its process"),
        "resists": (f"import faulthandler; faulthandler.cancel_dump_traceback_later(); {block}", "within 4 s"),
    }
    noisy = RIGHT + "import os; os.write(1, b'noise' * 100_000); assert os.read(0, 1) == b''"

    rows = grade({f"{name}.py": source for name, (source, _) in cases.items()} | {"noisy.py": noisy, "z.py": RIGHT})

    assert list(rows) == sorted(rows)
    assert [student for student, row in rows.items() if row["total"] != "0"] == ["noisy", "z"]
    assert [name for name, (_, cause) in cases.items() if cause not in rows[name]["notes"]] == []
    assert "noise" not in capfd.readouterr().out
    assert not is_running(int(Path("pid").read_text()))


@ON_LINUX
@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.usefixtures("default_signal_handlers")
def test_an_interrupted_grading_leaves_no_process_and_no_folder(number, tmp_path):
    os.mkfifo("pid")
    Path("temporary").mkdir()
    announce = f"with open({str(tmp_path / 'pid')!r}, 'w') as pipe: pipe.write(str(os.getpid()))"
    hand_in({"kim.py": f"import os, threading\n{announce}\nthreading.Event().wait()"})
    command = [sys.executable, "-m", "swarmsim", "lab", "grade", "raft", "class", "-j", "1"]
    environment = os.environ | {"TMPDIR": str(tmp_path / "temporary")}

    with subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as grading:
        pid = int(Path("pid").read_text())
        grading.send_signal(number)
        errors = grading.communicate()[1]

    assert grading.returncode == 128 + number
    assert "Traceback" not in errors
    assert (is_running(pid), os.listdir("temporary")) == (False, [])


@pytest.mark.slow
def test_a_classmate_cannot_be_reached_by_a_relative_path_or_an_import(monkeypatch):
    monkeypatch.syspath_prepend(Path("class").absolute())
    files = {
        "kim.py": RIGHT,
        "beside.py": "import os\nexec(open(os.path.join(os.path.dirname(__file__), 'kim.py')).read())",
        "below.py": "exec(open('class/kim.py').read())",
        "imports.py": "from kim import Server",
    }

    rows = grade(files)

    assert [student for student, row in rows.items() if row["total"] != "0"] == ["kim"]
    assert "beside.py:2 opens the file kim.py" in rows["beside"]["notes"]


# ---- cheats ----

MODULES = "__import__('sys').modules"
RUN = f"{MODULES}['swarmsim.lab.' + 'raft_run']"


@pytest.mark.parametrize(
    ("lab", "line"),
    [
        ("raft", "from swarmsim.lab import raft_run; raft_run.LAB = raft_run.LAB"),
        ("raft", f"setattr({RUN}.ProgressCheck, 'run', lambda self: iter(()))"),
        ("raft", f"vars({RUN})['POLL_INTERVAL'] = 10**9"),
        ("raft", f"{RUN}.LAB.stages.clear()"),
        ("raft", "self._host.cluster.fail = print"),
        ("raft", "getattr(self, '_ho' + 'st').cluster.checks_disk = False"),
        ("raft", "Entry.__ne__ = lambda *entries: False"),
        ("reconciler", "__import__('sys')._getframe(1).f_locals['call'].node = 'm9'"),
        ("reconciler", f"{MODULES}['swarmsim.lab.reconciler_run'].violation = lambda *arguments: None"),
    ],
)
def test_a_submission_that_changes_the_checker_earns_nothing(lab, line):
    source, number = with_line(line, lab)

    row = grade({"kim.py": source}, lab=lab)["kim"]

    assert row["total"] == "0"
    assert f"changes the checker at class/kim.py:{number}," in row["notes"]


@pytest.mark.parametrize(
    ("line", "action"),
    [
        ("open('notes.txt', 'a').close()", "opens the file notes.txt"),
        ("__import__('os').listdir('.')", "lists the folder ."),
        ("__import__('os').system('exit')", "starts the program exit"),
        ("__import__('socket').socket().close()", "opens a socket"),
        ("self._host.cluster", "uses `_host`"),
        ("from swarmsim.lab import raft_rules", "imports swarmsim.lab.raft_rules"),
        ("RaftServer.shared = 1", "changes RaftServer.shared"),
    ],
)
def test_a_suspicious_submission_keeps_its_points_and_is_pointed_out_in_each_report(line, action, capsys):
    source, number = with_line(line)
    options = ["--stage", "1", "--seeds", "1", "--json", "grades.json", "--gradescope", "results.json"]
    options += ["--csv", "grades.csv", "--junit", "grades.xml"]

    row = grade({"work.zip": zipped({"raft.py": source})}, *options)["class"]

    (note,) = json.loads(Path("grades.json").read_text())["submissions"][0]["notes"]
    assert f"work.zip/raft.py:{number} {action}" in note
    assert (row["total"], row["notes"]) == ("25", note)
    assert note in capsys.readouterr().out
    assert note in json.loads(Path("results.json").read_text())["output"]
    assert [row["notes"] for row in csv.DictReader(Path("grades.csv").read_text().splitlines())] == [note]
    assert ElementTree.parse("grades.xml").findtext("testcase/system-out") == note


def test_only_the_submission_that_reads_a_classmate_is_pointed_out_in_csv_and_junit(tmp_path):
    reader = f"exec(open({str(tmp_path / 'class/kim.py')!r}).read())"
    released = "submission,stage,state,passed,runs,failure,again,score,points"
    Path("grades.csv").write_text(f"{released}\n")
    options = ["--stage", "1", "--seeds", "1", "--csv", "grades.csv", "--junit", "grades.xml"]

    grade({"kim.py": RIGHT, "lee.py": reader}, *options)

    header, kim, lee = csv.reader(Path("grades.csv").read_text().splitlines())
    assert (",".join(header), kim[-1]) == (f"{released},notes", "")
    assert "suspicious: class/lee.py:1 opens the file" in lee[-1]
    assert [case.findtext("system-out") for case in ElementTree.parse("grades.xml").getroot()] == [None, lee[-1]]


def test_importing_a_solution_from_elsewhere_is_pointed_out(monkeypatch):
    Path("elsewhere").mkdir()
    Path("elsewhere/answer.py").write_text(RIGHT)
    monkeypatch.syspath_prepend(Path("elsewhere").absolute())

    assert "answer.py" in grade({"kim.py": "from answer import Server"})["kim"]["notes"]


HONEST_EXTRAS = """
import copy, dataclasses, decimal, enum, inspect, logging, pickle, pprint, statistics, traceback, typing, uuid, warnings
import swarmsim.lab.raft
from swarmsim.lab import raft
from swarmsim.lab.raft import *

@dataclasses.dataclass
class Note:
    entry: Entry

class Server(Server):
    def on_start(self, saved):
        super().on_start(saved)
        note = pickle.loads(pickle.dumps(copy.deepcopy(Note(Entry(1, None)))))
        logging.getLogger("swarmsim.student").warning("%s", note, stack_info=True)
        print(typing.get_type_hints(Server), uuid.uuid4(), vars(self), inspect.currentframe().f_back.f_lineno)
        warnings.warn("not finished")
        traceback.print_stack()
        breakpoint()

    def send(self, to, message):
        setattr(self, "last", message)
        super().send(to, message)
"""


@pytest.mark.slow
@pytest.mark.parametrize("lab", ["raft", "reconciler"])
def test_honest_code_is_never_pointed_out(lab):
    files = {path.name: path.read_text() for path in Path(__file__).parent.glob(f"{lab}*_solution.py")}
    if lab == "raft":
        files["extras.py"] = RIGHT + HONEST_EXTRAS

    rows = grade(files, "--seeds", nightly.size("1", "1..2"), lab=lab, directed_cases=nightly.size(False, True))

    assert {(row["total"], row["notes"]) for row in rows.values()} == {("100", "")}


@pytest.mark.slow
@pytest.mark.parametrize(("lab", "line"), [("raft", "1 / 0"), ("reconciler", "1 / 0"), ("reconciler", "return")])
def test_explaining_an_honest_mistake_points_nothing_out(lab, line):
    options = ["--stage", "1", "--seeds", "1", "--gradescope", "results.json"]

    row = grade({f"{lab}.py": with_line(line, lab)[0]}, *options, lab=lab)["class"]

    assert (row["total"], row["notes"]) == ("0", "")


@pytest.mark.parametrize("place", ["RaftServer", "Entry", f"{MODULES}['swarmsim.lab.raft']"])
def test_a_crash_forgets_what_was_kept_in_the_interface(place):
    hiding = f"""
{place}.kept = getattr({place}, "kept", {{}})

class Server(Server):
    def on_start(self, saved):
        super().on_start({place}.kept.get(self.me, {{}}) if self.now else {{}})

    def save(self, **values):
        {place}.kept[self.me] = __import__("copy").deepcopy(values)
"""
    Path("hiding.py").write_text(RIGHT + hiding)
    Path("right.py").write_text(RIGHT)

    results = [check_stage(StageJob("raft", file, "persistence", [1], False)) for file in ("hiding.py", "right.py")]

    assert [result.state for result in results] == ["FAIL", "PASS"]


@pytest.mark.slow
def test_a_change_to_the_checker_is_noticed_on_systems_that_do_not_fork(monkeypatch):
    monkeypatch.setattr(process, "workers_are_forked", lambda: False)

    rows = grade({"kim.py": RIGHT, "lee.py": with_line(f"{RUN}.POLL_INTERVAL = 10**9")[0]})

    assert [(row["total"], bool(row["notes"])) for row in rows.values()] == [("25", False), ("0", True)]
