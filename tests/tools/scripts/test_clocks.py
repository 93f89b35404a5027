"""Running a user's command in simulated time."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

from swarmsim.tools.explore.script_search import cause_of
from swarmsim.tools.scripts.records import CommandRun
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import keys, needs_new_bash, sh
from tests.tools.serve.clients import needs_cli, send, service

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")

RUNNING = [{"service": "web", "running": 2}]


def test_sleep_timeout_and_date_follow_simulated_time() -> None:
    script = """a=$(date +%s); sleep 10m 1; timeout 20 sleep 1d; echo $? $(($(date +%s) - a))
    timeout -s KILL 1 sleep 2; echo $?; timeout 5 sh -c 'exit 3'; echo $?
    echo $(($(date +%s) - $(date -d '5 minutes ago' +%s))) $(date -u -d 2020-01-01 +%s) $(date -u +%Y)"""

    assert sh(script).output.splitlines() == ["124 621", "Killed", "137", "3", "300 1577836800 2025"]


def test_sleeps_in_the_background_end_in_the_order_of_their_times() -> None:
    done = sh("(sleep 30; echo late) & (sleep 1; sleep 1; echo early) & sleep 9 | cat; echo middle; wait")

    assert (done.output.split(), done.ended_at - done.started_at) == (["early", "middle", "late"], 30_000_000)


def test_bash_counts_simulated_seconds() -> None:
    assert sh("sleep 7; echo $SECONDS; SECONDS=0; sleep 90; echo $SECONDS", shell="bash").output.split() == ["7", "90"]


@needs_new_bash
def test_all_clocks_of_bash_and_partial_dates_are_simulated() -> None:
    script = """sleep 1h; printf '%(%F %H)T %(%H)T\\n' -1 -2; echo $((EPOCHSECONDS - $(date +%s))) ${EPOCHREALTIME#*.}
    date +%6N; for text in 'tomorrow 02:00' 'next monday' 12:00 yesterday 'Mar 5' "$(date)"; do
        date -d "$text" +%F.%H
    done"""

    done = sh(f"export TZ=UTC; {script}", shell="bash")

    day, hour, start, difference, micros, date_micros, *dates = done.output.split()
    assert (day, hour, start, difference, micros, done.notes) == ("2025-01-01", "01", "00", "0", date_micros, [])
    assert dates == [f"2025-{text}" for text in ("01-02.02", "01-06.00", "01-01.12")] + [
        *("2024-12-31.01", "2025-03-05.00", "2025-01-01.01")
    ]


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working folder, whose `bin` is first on PATH. `wait.bash` counts the seconds of a sleep."""
    (tmp_path / "bin").mkdir()
    (tmp_path / "wait.bash").write_text("pause() { local start=$SECONDS; sleep 30; echo $((SECONDS - start)); }\n")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", f"{tmp_path}/bin:{os.environ['PATH']}")
    return tmp_path


@needs_new_bash
def test_seconds_are_simulated_in_sourced_files_subshells_and_busy_loops(folder: Path) -> None:
    (folder / "main").write_text(". ./wait.bash; pause; (pause); trap : DEBUG; set +T; pause | cat; export -f pause")
    script = """bash main; . ./main >/dev/null; timeout 1m bash -c pause; SECONDS=5 bash -c 'sleep 1; echo $SECONDS'
    SECONDS=0; while ((SECONDS < 2)); do :; done"""

    done = sh(script, shell="bash")

    assert (done.output.split(), done.returncode, done.notes) == (["30", "30", "30", "30", "6"], 0, [])


@pytest.mark.parametrize("program", ["sh", "./main"])
@needs_new_bash
def test_seconds_are_simulated_where_sh_is_bash(folder: Path, program: str) -> None:
    (folder / "bin/sh").symlink_to(str(shutil.which("bash")))
    script = "sh -c '. ./wait.bash; pause; echo $0'; . ./wait.bash; pause; shopt -qo posix"
    (folder / "main").write_text(f"#!{folder}/bin/sh -e\n{script}")
    (folder / "main").chmod(0o755)

    done = sh(script, shell=program)

    assert (done.output.split(), done.returncode, done.notes) == (["30", "sh", "30"], 0, [])


@needs_new_bash
def test_the_users_own_startup_file_is_read(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BASH_ENV", f"{folder}/wait.bash")

    assert sh("pause", shell="bash").output == "30\n"


def test_a_limit_ends_before_a_sleep_of_the_same_length() -> None:
    assert sh("for i in 1 2 3 4; do timeout 5 sleep 5; echo $?; done").output.split() == ["124"] * 4


def test_timeout_kills_a_program_that_ignores_its_first_signal() -> None:
    done = sh("""timeout -v --foreground -k 1m 1h sh -c 'trap "" TERM; exec sleep 1d'; echo $?""")

    assert re.findall(r"signal (\w+)|^(\d+)", done.output, re.MULTILINE) == [("TERM", ""), ("KILL", ""), ("", "137")]
    assert done.ended_at - done.started_at == 3_660_000_000


def failing(script: str) -> CommandRun:
    """Run a script that sends a request and then fails, by hanging or with its exit code."""
    request = """python3 -IS -c 'import os, socket; s = socket.socket(socket.AF_UNIX)
s.connect(os.environ["DOCKER_HOST"][7:]); s.send(b"GET /services HTTP/1.0\\r\\n\\r\\n"); s.recv(1)'"""
    return sh(f"{request}\n{script}\nexit 1", keys(command={"time_limit": "2m"}))


def needing(program: str, *values: str) -> object:
    return pytest.param(*values, marks=pytest.mark.skipif(not shutil.which(program), reason=f"needs {program}"))


@pytest.mark.parametrize(
    ("script", "warning"),
    [
        ("bash --posix -c '. ./wait.bash; pause'", "SECONDS follows the real clock in bash"),
        ("touch new; date -r new", "`date -r new` read the real time"),
        ("date -r wait.bash +%s", "`date -r wait.bash` read the real time"),
        ("stat -c %Y wait.bash", "`stat %Y` read the real time"),
        ("stat wait.bash | grep Modify", "in the output of `ls` or `stat`"),
        ("find . -mmin +1", "`find -mmin` read the real time"),
        ("find . -printf %T@", "`find %T@` read the real time"),
        ("touch -d '1 minute ago' limit; [ wait.bash -ot limit ]", "A file's time in `-nt` or `-ot`"),
        ("read up idle </proc/uptime", "/proc/uptime follows the real clock"),
        ("date -d 'Jan 5 +1 day'", "used the real date"),
        needing("sqlite3", "sqlite3 :memory: 'select current_time'; sleep 1", "SQLite follows the real clock"),
        needing("zsh", """echo 'source "${0:h}/wait.bash"; pause' >main; zsh main""", "real clock in zsh"),
        needing("perl", "perl -e 'my $end = time + 60; system qw(sleep 50) while time < $end'", "perl reads the real"),
        needing("node", """node -e 'for (;;) child_process.execSync("sleep 50")'""", "node reads the real clock"),
    ],
)
def test_a_failure_with_a_real_clock_is_unknown(folder: Path, script: str, warning: str) -> None:
    done = failing(script)

    assert done.verdict.state == "UNKNOWN", done.notes
    assert warning in "".join(done.notes), done.notes


def test_a_failure_is_not_excused_by_a_clock_that_is_not_used(folder: Path) -> None:
    (folder / "main").write_text("# needs no SECONDS\nWAIT_SECONDS=5; sleep $WAIT_SECONDS; echo")
    script = """bash --posix main; date -r main; perl -e 'system qw(sleep 5)'; date -d 1/5/26
    bash -c 'while ((SECONDS >= 0)); do timeout 1h sleep 50; done'"""

    done = failing(script)

    assert (done.verdict.state, done.notes) == ("FAIL", [])


def test_without_proc_a_failure_is_unknown(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)

    done = failing("sleep 5")

    assert done.verdict.state == "UNKNOWN"
    assert "Without Linux's /proc" in "".join(done.notes)


@pytest.mark.slow
@needs_cli
def test_without_proc_a_background_sleep_does_not_overtake_docker(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)

    done = sh("sleep 600 & docker service update -q --image shop:2 web; kill $!")

    assert done.passed, done
    assert done.verdict.caveat_kind == "uncertain-clock"


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize("monitor", [5, 60])
def test_the_cli_prints_its_monitor_period_and_waits_for_it(monitor: int) -> None:
    done = sh(f"docker service update --force --update-monitor {monitor}s web")

    printed = [int(number) for number in re.findall(r"Waiting (\d+) seconds", done.output)]
    assert max(printed) == printed[0] == monitor
    assert done.ended_at - done.started_at > monitor * 1_000_000


def test_python_follows_simulated_time() -> None:
    script = """if True:
        import asyncio, datetime, subprocess, time
        start, then = time.monotonic(), datetime.datetime.now()
        time.sleep(100)
        asyncio.run(asyncio.sleep(50))
        try:
            subprocess.run(["sleep", "100"], timeout=5)
        except subprocess.TimeoutExpired:
            print(round(time.monotonic() - start), (datetime.datetime.now() - then).seconds, time.gmtime().tm_year)
        end = time.time() + 3
        while time.time() < end:
            pass"""

    assert sh(script, shell="python").output.split() == ["155", "155", "2025"]


@pytest.mark.slow
def test_an_unknown_wait_passes_in_real_time_and_is_reported() -> None:
    done = sh(f"timeout 1h {shutil.which('sleep')} 2; echo $?")

    assert done.output == "0\n"
    assert "real time" in "".join(done.notes)


def test_a_command_that_never_ends_hangs_but_one_long_sleep_does_not() -> None:
    limited = keys(command={"time_limit": "2m"})

    assert cause_of(sh("while :; do sleep 45; done", limited)) == "command-hangs"
    assert cause_of(sh("sleep infinity", limited)) == "command-hangs"
    assert cause_of(sh("sleep 10m", limited)) == "no-request"


@pytest.mark.slow
@needs_cli
def test_the_cli_waits_in_simulated_time_and_timestamps_follow_it() -> None:
    script = """a=$(date +%s); docker service update -q --update-monitor 2m --image shop:2 web
    echo $(($(date +%s) - a))
    docker service inspect -f '{{json .Spec.UpdateConfig.Monitor}} {{json .UpdatedAt}}' web; sleep 1h
    docker service ps -f desired-state=running --format '{{.CurrentState}}' web | uniq
    docker service logs --since 1m web | wc -l; docker service logs --since $a web | grep -c 'started: shop:2'
    docker events --since 1m --until $(($(date +%s) + 600)) && date +%H"""

    done, again = sh(script), sh(script)

    _, waited, inspected, *rest = done.output.splitlines()
    assert 120 < int(waited) < 180
    assert inspected.startswith('120000000000 "2025-01-01T00:0')
    assert rest[:3] == ["Running about an hour ago", "0", "2"]
    assert (done.passed, done.notes, done.result.digest) == (True, [], again.result.digest)


@pytest.mark.slow
@needs_cli
def test_polling_loop_without_sleep_makes_progress() -> None:
    script = """if True:
        import docker
        service = docker.from_env().services.get("web")
        service.update(image="shop:2")
        while service.attrs.get("UpdateStatus", {}).get("State") != "completed":
            service.reload()"""

    done = sh(script, shell="python")

    assert done.passed, done
    assert len(done.requests) < 400


@pytest.mark.slow
@needs_cli
def test_the_cli_shows_simulated_ages_without_a_command() -> None:
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        send(swarm, "POST /services/create", service(replicas=1))
        swarm.step("65m")
        script = "docker service ps web; docker service logs --since 1m web; docker ps"
        output = subprocess.check_output(script, shell=True, env=swarm.environ(), text=True)

    assert "Running about an hour ago" in output, output
    assert "Up About an hour" in output, output
    assert "[simulated]" not in output


def test_trying_the_syntax_of_bsds_date_is_not_taken_for_setting_the_clock() -> None:
    done = sh("date -j -f %s 86400 +%Y 2>/dev/null || date -u -d @86400 +%Y")

    assert (done.output, done.notes) == ("1970\n", [])


def test_libraries_get_pythons_own_datetime_type() -> None:
    script = """if True:
        import _datetime, pickle, pydantic, yaml
        from datetime import UTC, date, datetime
        class Moment(datetime): pass
        parsed = pydantic.TypeAdapter(datetime).validate_python("2025-01-01T00:00:00Z")
        times = [datetime.min, parsed, datetime.now(tz=UTC), datetime.utcnow(), datetime.today()]
        assert {type(value) for value in times} == {datetime} == {_datetime.datetime}
        assert pickle.loads(pickle.dumps(times)) == yaml.safe_load(yaml.safe_dump(times)) == times
        assert type(Moment.now()) is Moment
        assert date.today() == datetime.today().date() == datetime.now().date()
        print(datetime.now(UTC).date(), datetime.utcnow().date())"""

    assert sh(script, shell="python").output == "2025-01-01 2025-01-01\n"


def test_all_clocks_of_python_agree() -> None:
    script = """if True:
        import os
        from time import *
        sleep(10)
        assert asctime() == ctime() != asctime(gmtime(0))
        assert (clock_gettime(CLOCK_REALTIME), clock_gettime_ns(CLOCK_REALTIME)) == (time(), time_ns())
        assert monotonic() == perf_counter() == clock_gettime(CLOCK_MONOTONIC) == os.times().elapsed
        assert monotonic_ns() == perf_counter_ns() == clock_gettime_ns(CLOCK_BOOTTIME)
        assert clock_gettime(CLOCK_PROCESS_CPUTIME_ID) < 10
        print("agree")"""

    assert sh(script, shell="python").output == "agree\n"


def test_the_monotonic_clock_starts_long_ago_and_continues_after_a_restart() -> None:
    script = "import time; print(time.monotonic()); time.sleep(10)"

    done = sh(script, keys(duration="30s", command={"controller": True}, expect=RUNNING), shell="python")

    first, second = map(float, done.output.split())
    assert first > 365 * 86_400
    assert second - first == 15


def test_the_timers_of_asyncio_end_exactly_on_time() -> None:
    script = "import asyncio\nfor seconds in (1, 0.1, 0.2, 0.3, 0.4): asyncio.run(asyncio.sleep(seconds))"

    done = sh(script, shell="python")

    assert done.ended_at - done.started_at == 2_000_000


@pytest.mark.parametrize(
    "stamp",
    [
        "os.path.getmtime('bin/new')",
        "os.utime('wait.bash') or os.path.getmtime('wait.bash')",
        "asyncio.run(asyncio.to_thread(os.path.getmtime, 'bin/new'))",
        "os.stat('bin/new')[stat.ST_MTIME]",
        "Path('bin/new').stat().st_mtime_ns / 1e9",
        "next(os.scandir('bin')).stat().st_ctime",
        "time.time() + float(Path('/proc/uptime').read_text().split()[0])",
    ],
)
def test_a_controller_that_waits_for_a_file_to_get_old_is_unknown(folder: Path, stamp: str) -> None:
    script = f"""if True:
        import asyncio, docker, os, stat, time
        from pathlib import Path
        web = docker.from_env().services.get("web")
        Path("bin/new").touch()
        while time.time() - ({stamp}) < 10:
            time.sleep(10)
        web.scale(3)"""
    scenario = keys(duration="30s", command={"controller": True}, expect=[{"service": "web", "running": 3}])

    done = sh(script, scenario, shell="python")

    assert done.result.state == "UNKNOWN"
    assert "follows the real clock" in done.verdict.seen


def test_a_failure_is_not_excused_by_files_whose_times_are_not_used(folder: Path) -> None:
    (folder / "site-packages").mkdir()
    (folder / "site-packages/cache.py").write_text("import os; key = os.path.getmtime('wait.bash')")
    (folder / "main.py").write_text("""if True:
        import fcntl, filecmp, inspect, os, shutil, sys, tarfile
        sys.path.append("site-packages")
        import cache, new
        fcntl.flock(os.open("lock", os.O_CREAT), fcntl.LOCK_EX)
        filecmp.cmp("lock", shutil.copy2("lock", "copy")), inspect.getsource(new)
        tarfile.open("all.tar", "w").add("lock")
        print(os.stat("new.py").st_size, os.stat("new.py")[6])""")

    done = failing(f"echo pass >new.py; {sys.executable} main.py; stat -c %s new.py; find . -name lock | sort -nt ,")

    assert (done.output.split(), done.verdict.state, done.notes) == (["5", "5", "5", "./lock"], "FAIL", [])


CONTROLLER_START = """import docker, os, sqlite3, subprocess, time
client = docker.from_env()
web = client.services.get("web")
"""


def controller(work: str) -> CommandRun:
    """Run a controller in Python that is expected to scale web to 3."""
    scenario = keys(duration="30s", command={"controller": True}, expect=[{"service": "web", "running": 3}])
    return sh(f"{CONTROLLER_START}{work}\ntime.sleep(30)", scenario, shell="python")


@pytest.mark.parametrize(("replicas", "state"), [(3, "PASS"), (4, "UNKNOWN")])
def test_without_proc_a_controller_is_judged_with_a_caveat(
    monkeypatch: pytest.MonkeyPatch, replicas: int, state: str
) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)

    done = controller(f"web.scale({replicas})")

    assert (done.result.state, done.verdict.caveat_kind) == (state, "uncertain-clock")
    assert all("but it had 4" in verdict.seen for verdict in done.result.verdicts if not verdict.passed)


def test_without_proc_time_passes_while_a_controller_awaits_events(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)

    done = controller("web.scale(3); list(client.events(filters={'type': 'secret'}))")

    assert done.passed, done


def test_without_proc_a_step_waits_for_the_controller(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)
    with ServedSwarm(managers=1, workers=0, paused=True) as swarm:
        send(swarm, "POST /services/create", service(replicas=1))
        swarm.start_controller([sys.executable, "-c", f"{CONTROLLER_START}web.scale(3); time.sleep(60)"])

        with pytest.warns(UserWarning, match="/proc"):
            for _ in range(10):  # a busy computer may start Python slowly
                swarm.step("20s")
                if len(swarm.running("web")) == 3:
                    break

        assert len(swarm.running("web")) == 3


@pytest.mark.parametrize(("replicas", "state"), [(3, "PASS"), (4, "FAIL")])
def test_an_unchanged_file_keeps_its_age_and_does_not_affect_the_verdict(
    folder: Path, replicas: int, state: str
) -> None:
    os.utime("wait.bash", (0, time.time() - 3 * 86_400))

    done = controller(f"""seen = os.path.getmtime("wait.bash")
time.sleep(5)
assert round((time.time() - seen) / 86_400) == 3
assert int(seen) == os.stat("wait.bash")[8] == os.stat("wait.bash").st_mtime_ns // 10**9
web.scale({replicas})""")

    assert (done.result.state, done.verdict.caveat) == (state, "")


def test_a_file_from_before_the_simulated_start_keeps_its_time(folder: Path) -> None:
    os.utime("wait.bash", (0, 1_600_000_000))

    assert controller("assert os.path.getmtime('wait.bash') == 1_600_000_000; web.scale(3)").result.passed


@pytest.mark.parametrize(("prepare", "state"), [("true", "PASS"), ("touch wait.bash", "UNKNOWN")])
def test_a_controller_that_calls_stat_can_pass_if_the_file_is_unchanged(folder: Path, prepare: str, state: str) -> None:
    os.utime("wait.bash", (0, time.time() - 60))

    done = controller(f"os.system('{prepare}; stat -c %Y wait.bash; date -r wait.bash +%s'); web.scale(3)")

    assert done.result.state == state


@pytest.mark.parametrize(
    ("query", "replicas", "state"),
    [
        ("insert into jobs default values", 3, "PASS"),
        ("insert into jobs default values", 4, "UNKNOWN"),
        ("select strftime('%s', 'NOW')", 4, "UNKNOWN"),
        ("insert into jobs values ('now', datetime(0, 'unixepoch'))", 4, "FAIL"),
    ],
)
def test_sqlite_excuses_a_failure_only_if_it_was_asked_for_the_time(query: str, replicas: int, state: str) -> None:
    done = controller(f"""db = sqlite3.connect(":memory:")
db.executescript("create table jobs (name, at default current_timestamp); create index days on jobs (date(at))")
assert db.execute("select date('2020-02-28', '+1 day'), date(null)").fetchone() == ("2020-02-29", None)
db.execute({query!r})
web.scale({replicas})""")

    assert (done.result.state, len(done.writes)) == (state, 1)
    assert ("SQLite" in done.verdict.caveat) == (state != "FAIL")


def test_clocks_can_be_pickled_and_copied() -> None:
    script = """if True:
        import copy, datetime, os, pickle, time
        clocks = [time.time, time.monotonic_ns, time.sleep, time.gmtime, os.times, datetime.datetime.now]
        print(pickle.loads(pickle.dumps(clocks)) == copy.deepcopy(clocks) == clocks)"""

    assert sh(script, shell="python").output == "True\n"


@pytest.mark.slow
@needs_cli
@pytest.mark.parametrize(("operator", "code"), [(";", 0), ("&&", 1)])
def test_without_proc_crash_points_show_a_lost_write_as_unknown(
    cli: Any, monkeypatch: pytest.MonkeyPatch, operator: str, code: int
) -> None:
    monkeypatch.setattr(processes, "AVAILABLE", False)
    Path("web.yaml").write_text(json.dumps(keys()))
    Path("scale.sh").write_text(f"mkdir begun {operator} docker service scale -d web=3 && sleep 9")

    exit_code, output = cli("test web.yaml --crash-points --jobs 1 -- sh scale.sh")

    assert exit_code == code, output
    assert ("2 replicas instead of 3" in output) == bool(code), output
    assert "/proc" in output, output
    assert "FAIL" not in output, output
