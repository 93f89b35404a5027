"""The stand-ins for `sleep`, `timeout`, `date` and bash's clocks, compared with the originals on generated input."""

import os
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from tests.support import nightly
from tests.tools.scripts.runs import needs_new_bash

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")
BUSYBOX, FAKETIME = shutil.which("busybox"), shutil.which("faketime")
FLAVORS = ["gnu", pytest.param("busybox", marks=pytest.mark.skipif(not BUSYBOX, reason="needs busybox"))]
COUNTS = nightly.first(1, [20, 150])


class Outcome(NamedTuple):
    code: int
    output: str
    errors: str


class Bench(NamedTuple):
    """Two environments that differ only in whether swarmsim's stand-ins are used."""

    swarm: ServedSwarm
    folder: Path
    real: dict[str, str]
    simulated: dict[str, str]

    def run(self, environ: dict[str, str], *command: str, **variables: str) -> Outcome:
        options: dict[str, Any] = {"cwd": self.folder, "stdin": subprocess.DEVNULL, "capture_output": True}
        done = subprocess.run(command, env=environ | variables, text=True, check=False, **options)
        return Outcome(done.returncode, done.stdout, done.stderr)


@pytest.fixture(scope="module")
def benches(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Bench]]:
    folder = tmp_path_factory.mktemp("stand-ins")
    (folder / "plain").write_text('echo ran "$@"\n')
    (folder / "plain").chmod(0o755)
    (folder / "data").write_text("tomorrow 02:00\n\n2020-01-01\n")
    os.utime(folder / "data", (10**9, 10**9))
    (folder / "busybox").mkdir()
    for name in ("date", "sleep", "timeout") if BUSYBOX else ():
        (folder / "busybox" / name).symlink_to(str(BUSYBOX))
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        ours = {name: value for name, value in swarm.environ().items() if name.startswith(("SWARMSIM", "BASH_ENV"))}
        stand_ins = swarm.environ()["PATH"].partition(":")[0]
        paths = {"gnu": os.defpath, "busybox": f"{folder}/busybox:{os.defpath}"}
        yield {
            flavor: Bench(swarm, folder, {"PATH": path}, {**ours, "PATH": f"{stand_ins}:{path}"})
            for flavor, path in paths.items()
        }


def for_examples(count: int, *strategies: st.SearchStrategy[Any]) -> Callable[[Any], None]:
    return lambda check: settings(max_examples=count, derandomize=True)(given(*strategies)(check))()


def words(*choices: str) -> st.SearchStrategy[list[str]]:
    return st.sampled_from([choice.split() for choice in choices])


def joined(*parts: st.SearchStrategy[list[str]]) -> st.SearchStrategy[list[str]]:
    return st.tuples(*parts).map(lambda lists: [word for part in lists for word in part])


# -- sleep --
#: Each is invalid or shorter than 0.1 s, because the original really waits.
SHORT = ["0", "0.01", ".01s", "0.", "0m", "0.0001m", "0d", "1e-2", "+0", " 0", "0 ", "0x0", "0x.01", "0x1p-9s", "0_0"]
SHORT += ["", ".", "s", "-1", "-0", "--", "nan", "0ms", "0,1", "0S", "\u0660", "--help", "--version", "-x", "0.0.0"]


@pytest.mark.parametrize("count", COUNTS)
@pytest.mark.parametrize("flavor", FLAVORS)
def test_sleep_accepts_and_refuses_what_the_original_does(benches: dict[str, Bench], flavor: str, count: int) -> None:
    bench = benches[flavor]

    @for_examples(count, st.lists(st.sampled_from(SHORT), max_size=3))
    def _(args: list[str]) -> None:
        assert bench.run(bench.simulated, "sleep", *args) == bench.run(bench.real, "sleep", *args)


@pytest.mark.parametrize(("args", "seconds"), [("1e1 0x10", 26), ("-- .5m +2", 32), ("0x1d", 29), ("0x1p1m", 120)])
def test_sleep_simulates_every_form_of_number(benches: dict[str, Bench], args: str, seconds: int) -> None:
    bench = benches["gnu"]
    before = bench.swarm.now

    bench.run(bench.simulated, "sleep", *args.split())

    assert round(bench.swarm.now - before) == seconds


# -- timeout --
TIMEOUT_OPTIONS = words(
    *("", "-v", "--verbose", "--foreground", "--preserve-status", "--pres", "-s KILL", "-sINT", "-s 1", "-s sigusr1"),
    *("--signal=HUP", "--signal 137", "-s RTMIN+1", "-s NONE", "-k 1", "--kill-after=0.2", "-k x", "-p", "-x", "--"),
)
ENDING = [["true"], ["sh", "-c", "exit 124"], ["sh", "-c", "kill $$"], ["sh", "-c", "kill -9 $$"], ["./plain", "a b"]]
ENDING += [["./data"], ["./missing"], ["missing"], ["."], [""], [], ["echo", "-s", "--help"], ["sh", "-c", "exit 3"]]
ENDING += [["grep", "^Sig[BI]", "/proc/self/status"]]
WAITING = [["sleep", "20"], ["sh", "-c", "trap 'exit 7' TERM INT HUP; sleep 20 >&- 2>&- & wait"]]


def comparable(outcome: Outcome) -> Outcome:
    # glibc's `posix_spawn` leaves its two internal signals ignored, and `make` may have passed on one of them.
    return outcome._replace(output=re.sub("(SigIgn:\t0000000)[01][08]", r"\g<1>00", outcome.output))


@pytest.mark.parametrize("count", COUNTS)
@pytest.mark.parametrize("flavor", FLAVORS)
def test_timeout_starts_programs_as_the_original_does(benches: dict[str, Bench], flavor: str, count: int) -> None:
    bench, durations = benches[flavor], words("9", "9.5s", "1m", "9e0", "inf", "x", "-9", "9_0")

    @for_examples(count, joined(TIMEOUT_OPTIONS, TIMEOUT_OPTIONS, durations, st.sampled_from(ENDING)))
    def _(args: list[str]) -> None:
        real = bench.run(bench.real, "timeout", *args)
        assert comparable(bench.run(bench.simulated, "timeout", *args)) == comparable(real)


@pytest.mark.slow
@pytest.mark.parametrize("flavor", FLAVORS)
@pytest.mark.usefixtures("default_signal_handlers")
def test_timeout_stops_programs_as_the_original_does(benches: dict[str, Bench], flavor: str) -> None:
    bench, examples = benches[flavor], list[list[str]]()

    @for_examples(
        nightly.size(15, 40) if flavor == "gnu" else 15,
        joined(TIMEOUT_OPTIONS, TIMEOUT_OPTIONS, words("0.3"), st.sampled_from(WAITING)),
    )
    def _(args: list[str]) -> None:
        examples.append(args)

    with ThreadPoolExecutor(8) as pool:  # the original really waits
        expected = list(pool.map(lambda args: bench.run(bench.real, "timeout", *args), examples))

    for args, real in zip(examples, expected, strict=True):
        assert bench.run(bench.simulated, "timeout", *args) == real, args


@pytest.mark.parametrize("flavor", FLAVORS)
def test_timeout_passes_on_exactly_its_environment(benches: dict[str, Bench], flavor: str) -> None:
    bench, variables = benches[flavor], {"BASH_FUNC_f%%": "() { :\n}", "a.b": "\udcff=", "PYTHONHOME": "/missing"}
    environ = bench.simulated | variables

    output = subprocess.check_output(["timeout", "9", "/usr/bin/env", "-0"], env=environ)

    assert os.fsdecode(output).split("\0")[:-1] == [f"{name}={value}" for name, value in environ.items()]


# -- date --
DAYS = words(
    *("", "", "today", "tomorrow", "yesterday", "monday", "next monday", "last fri", "this sun", "third wed", "Jan 5"),
    *("5 march", "3/30", "2024-02-29", "20240229", "1/5/24", "Jan 5 2021", "Feb 30", "@86400", "soon"),
)
TIMES = words("", "", "02:00", "12:00", "11pm", "23:59:59.5", "12:00 UTC", "01:30 +0530", "1200", "UTC", "25:00")
STEPS = words("", "", "now", "5 minutes ago", "+1 day", "-36 hours", "next month", "last year", "100 days", "1 week")
GNU_TEXTS = joined(words("", "", "", 'TZ="Asia/Tokyo"'), DAYS, TIMES, STEPS).map(" ".join)
BUSYBOX_TEXTS = st.sampled_from(
    [
        "12:00",
        "1:2:3",
        "03.30-02:30",
        "2020.01.02-03:04",
        "2020-01-02",
        "@5",
        "15",
        "1200",
        "051200.30",
        "03051200",
        "2103051200",
        "Jan 5 12:00:00 2021",
        "tomorrow",
        "",
    ]
)
#: No entry has `-s` or an operand without `+`, with which the original would set the computer's clock.
FORMATS = words("", "+%s", "+%s", "+%F_%T_%Z", "-I", "-Iseconds", "-uIminutes", "-R", "--rfc-3339 seconds", "+a +b")
SOURCES = words("", "-r data", "--ref=missing", "-f data", "--bad", "-d", "-D %H.%M -d 12.30", "-D %j", "--resolution")
ZONES = st.sampled_from(["UTC", "Europe/Berlin", "America/Los_Angeles", "Pacific/Kiritimati"])
#: The turn of a year, the evening before summer time begins in Europe, and a leap day.
MOMENTS = st.sampled_from([1_735_689_600, 1_743_285_600, 1_709_209_815])


@pytest.mark.skipif(not FAKETIME, reason="needs faketime")
@pytest.mark.parametrize("count", nightly.first(1, [30, 400]))
@pytest.mark.parametrize("flavor", FLAVORS)
def test_date_prints_what_the_original_would_at_that_time(benches: dict[str, Bench], flavor: str, count: int) -> None:
    bench, texts = benches[flavor], GNU_TEXTS if flavor == "gnu" else BUSYBOX_TEXTS
    named = texts.flatmap(lambda text: st.sampled_from([["-d", text], [f"--date={text}"], ["-ud", text]]))
    server = bench.swarm._server

    @for_examples(count, joined(FORMATS, named | SOURCES), ZONES, MOMENTS)
    def _(args: list[str], zone: str, moment: int) -> None:
        server.pacer.epoch = moment * 10**9 - server.simulation.now * 1000
        server.middleware.clock._write_time_file()  # otherwise, the date may change during a later test's bash script
        server.middleware.clock.record_sleep()  # otherwise, many reads of the clock let time pass
        server.middleware.clock._problems.clear()
        # Under faketime, BusyBox ignores -u.
        real_zone = "UTC" if any(arg.startswith("-u") for arg in args) else zone
        faked = {"TZ": real_zone, "FAKETIME_FMT": "%s", "NO_FAKE_STAT": "1"}
        real = bench.run(bench.real, str(FAKETIME), "-f", str(moment), "date", *args, **faked)

        simulated = bench.run(bench.simulated, "date", *args, TZ=zone)

        assert simulated[:2] == real[:2] or server.middleware.clock.problems()
        assert bool(simulated.errors) == bool(real.errors) or server.middleware.clock.problems()


@pytest.mark.parametrize("is_gnu", [True, False])
def test_the_original_date_is_never_asked_to_set_the_clock(benches: dict[str, Bench], is_gnu: bool) -> None:
    bench = benches["gnu"]
    mock = bench.folder / f"mock-{is_gnu}" / "date"
    mock.parent.mkdir()
    mock.write_text(f'#!/bin/sh\n[ "$1" = --version ] && exit {int(not is_gnu)}\necho "$@"\n')
    mock.chmod(0o755)
    path = f"{bench.simulated['PATH'].partition(':')[0]}:{mock.parent}"

    for args in (
        "-s 12:00",
        "-us12:00",
        "--se=now",
        "--rfc-822 --set now",
        "01011200",
        "-u -- 01011200",
        "-r data +%s 1200",
    ):
        outcome = bench.run(bench.simulated, "date", *args.split(), PATH=path)
        assert outcome == (1, "", "date: cannot set date: Operation not permitted\n"), args


# -- bash --
PRELUDES = words("", "-eu", "-euo pipefail", "-x", "-E", "-a", "-o posix", "+T", "-f")
TRAPS = st.sampled_from(["", *(f"trap 'echo {name} $?' {name}" for name in ("ERR", "RETURN", "DEBUG", "EXIT"))])
#: These read the clocks, but print nothing that depends on the time.
STATEMENTS = [
    'echo "$_"',
    "false",
    'false || echo "${SECONDS:+set} $? $_"',
    "false || x=${EPOCHSECONDS:0:0}; echo $?",
    'false | true; echo "${EPOCHREALTIME:0:0}${PIPESTATUS[*]}"',
    '[[ ab =~ a(b) ]]; printf "%(%%)T\\n"; echo "${SECONDS:0:0}${BASH_REMATCH[1]}"',
    "f() { local SECONDS=5; ((SECONDS < 99)); }; f",
    "f() { trap 'echo back' RETURN; printf '%s\\n' a; }; f",
    "f() { local x; printf -v x '%s|%5(%Y)T|%%|%*d' -1 0 3 -1; echo $x; }; f",
    "printf '%(%s)T %s\\n' 1 a 2 b; printf -- '%d%(%%)T\\n'",
    "printf %d x 2>&- || echo $?",
    "((SECONDS < 99)); SECONDS=500; SECONDS+=500; echo $((SECONDS / 100))",
    'IFS=0123456789.; [[ "$EPOCHREALTIME" == *[0-9].?????? ]]',
    'read -r <<<"a"; echo "${SECONDS:0:0}$REPLY $# $- $!"',
    "/usr/bin/env | grep -c -e _swarmsim -e printf",
    "shopt -o | grep -w on; trap -p",
]


@pytest.mark.parametrize("count", nightly.first(1, [100, 500]))
@needs_new_bash
def test_bash_scripts_behave_as_without_the_startup_file(benches: dict[str, Bench], count: int) -> None:
    bench = benches["gnu"]

    @for_examples(count, PRELUDES, TRAPS, st.lists(st.sampled_from(STATEMENTS), min_size=1, max_size=4), st.booleans())
    def _(options: list[str], trap: str, statements: list[str], on_command_line: bool) -> None:
        on_command_line &= "posix" not in options
        prelude = f"set {' '.join(options)}" if options and not on_command_line else ""
        (bench.folder / "script").write_text("\n".join([prelude, trap, *statements]))
        command = ["bash", *(options if on_command_line else []), "script"]

        simulated, real = bench.run(bench.simulated, *command), bench.run(bench.real, *command)

        assert simulated[:2] == real[:2]
        # The trace of `set -x` has the same commands. Their arguments can be times.
        assert sorted(line[:5] for line in simulated.errors.splitlines()) == sorted(
            line[:5] for line in real.errors.splitlines()
        )
