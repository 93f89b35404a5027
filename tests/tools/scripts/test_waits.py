"""The clock gives every waiting program its turn, or says that it cannot."""

import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

import swarmsim
from swarmsim.tools.scripts.testing import ServedSwarm
from swarmsim.tools.serve import command_clock, processes
from tests.tools.scripts.runs import keys, needs_new_bash, sh
from tests.tools.scripts.test_clocks import failing, needing
from tests.tools.serve.clients import needs_cli

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")

SCALED = keys({"at": "41s", "scale": "web", "replicas": 3})
EVENTS = "timeout 100 docker events --filter type=service --format '{{.Time}}'"
REAL_SLEEP = str(shutil.which("sleep"))


@needs_cli
@needs_new_bash
@pytest.mark.parametrize("read", ["read -r at", "until read -rt 7 at; do (($? > 128)) || exit 0; done"])
def test_an_event_reaches_the_cli_at_once(read: str) -> None:
    done = sh(f"{EVENTS} | while {read}; do echo $(($(date +%s) - at)); done", SCALED, "bash")

    assert (done.output, done.notes) == ("0\n", [])


@needs_new_bash
def test_read_times_out_in_simulated_time() -> None:
    script = """exec 3< <(sleep 100; echo a:b); x=old
    read -t 60 -u 3 x; echo $? $SECONDS "[$x]"; IFS=: read -rt60 x y <&3; echo $? $SECONDS $y
    read -t 5 <&3; echo $? $SECONDS; read -t 0.5 -a words <<<"c d"; echo ${words[1]}"""

    done = sh(script, shell="bash")

    assert (done.output.splitlines(), done.notes) == (["142 60 []", "0 100 b", "1 100", "d"], [])


@pytest.mark.parametrize("wait", ["time.sleep(99)", "queue.Queue().get(timeout=99)", "reader.join()", "signal.pause()"])
def test_an_event_reaches_a_thread_at_once(wait: str) -> None:
    script = f"""if True:
        import docker, os, queue, signal, threading, time
        def read():
            event = next(docker.from_env().events(decode=True, filters=dict(type="service")))
            print((time.time_ns() - event["timeNano"]) // 10**6, flush=True)
            os._exit(0)
        reader = threading.Thread(target=read)
        reader.start()
        {wait}"""

    # Only a removal has the time at which it is sent. An update has the leader's time from before the commit.
    done = sh(script, keys({"at": "30s", "remove": "web"}), "python")

    assert (done.output, done.notes) == ("0\n", [])


def test_timed_waits_of_python_end_at_their_timeout_or_when_they_are_woken() -> None:
    script = """if True:
        import asyncio, contextlib, os, queue, select, time
        from concurrent.futures import Future
        from threading import *
        def measure(wait, wake):
            start = time.monotonic()
            Timer(30, wake).start()
            for _ in range(2):
                with contextlib.suppress(queue.Empty, TimeoutError):
                    wait(timeout=20)
                print(round(time.monotonic() - start, 3))
        event, lock, semaphore, items, future = Event(), Lock(), Semaphore(0), queue.Queue(), Future()
        measure(event.wait, event.set)
        lock.acquire()
        measure(lock.acquire, lock.release)
        measure(semaphore.acquire, semaphore.release)
        measure(items.get, lambda: items.put(1))
        items = queue.SimpleQueue()
        measure(items.get, lambda: items.put(1))
        measure(future.result, lambda: future.set_result(1))
        thread = Timer(999, print)
        thread.start()
        measure(thread.join, thread.cancel)
        assert not thread.is_alive()
        source, sink = os.pipe()
        measure(lambda timeout: select.select([source], [], [], timeout), lambda: os.close(sink))
        event.clear()
        measure(lambda timeout: asyncio.run(asyncio.to_thread(event.wait, timeout)), event.set)"""

    done = sh(script, shell="python")

    assert (done.output.split(), done.notes) == (["20.0", "30.0"] * 9, [])


@pytest.mark.parametrize(
    "script",
    [
        f"{REAL_SLEEP} 99 & sleep 0.1",
        "python3 -Ic 'import os, threading; threading.Timer(99, id).start(); os.system(\"sleep 9\"); os._exit(0)'",
        "python3 -c 'import signal, time; signal.signal(14, print); signal.alarm(50); time.sleep(60)'",
        "python3 -c 'import multiprocessing as m; m.Event().wait(99)' & sleep 0.1",
        needing("perl", "perl -e 'select undef, undef, undef, 99' & sleep 0.1"),
        needing("node", """node -e 'setTimeout(Date, 5e4); child_process.exec("sleep 60", () => process.exit())'"""),
    ],
)
def test_a_failure_with_a_real_timer_is_unknown(script: str) -> None:
    done = failing(script)

    assert done.verdict.state == "UNKNOWN"
    assert "To run in real time" in "".join(done.notes)


def test_a_long_timeout_on_a_silent_socket_is_a_real_timer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command_clock, "ANSWER_SECONDS", 0.1)

    done = failing("python3 -c 'import socket; a, b = socket.socketpair(); a.settimeout(99); a.recv(1)' & sleep 0.1")

    assert done.verdict.state == "UNKNOWN"


def test_a_program_that_waits_for_nothing_hangs() -> None:
    done = failing("python3 -c 'import threading; threading.Event().wait()'")

    assert (done.verdict.state, done.notes) == ("FAIL", [])


def test_a_real_timer_is_no_problem_in_real_time() -> None:
    with ServedSwarm(managers=1, workers=0, speed=1) as swarm:
        assert swarm.run([REAL_SLEEP, "0.2"]).verdict.state == "FAIL"


@pytest.fixture
def slow_server() -> Iterator[str]:
    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            time.sleep(0.2)
            self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.mark.parametrize(
    "client",
    [
        needing("curl", "curl -s URL"),
        """python3 -c 'from urllib.request import urlopen; urlopen("URL"); urlopen("URL", timeout=9)'""",
    ],
)
def test_the_answer_of_another_server_takes_no_time(slow_server: str, client: str) -> None:
    done = sh(f"sleep 60 & no_proxy=127.0.0.1 {client.replace('URL', slow_server)}")

    assert (done.returncode, done.ended_at, done.notes) == (0, done.started_at, [])


def test_a_timeout_of_asyncio_does_not_overtake_the_answer_of_another_server(slow_server: str) -> None:
    script = f"""if True:
        import asyncio
        async def ask():
            reader, writer = await asyncio.open_connection("127.0.0.1", {slow_server.rpartition(":")[2]})
            writer.write(b"GET / HTTP/1.0\\r\\n\\r\\n")
            print(await asyncio.wait_for(reader.readline(), 5))
        asyncio.run(ask())"""

    assert "200 OK" in sh(script, shell="python").output


@pytest.mark.parametrize("paused", [False, True])
def test_a_step_gives_a_background_program_its_turn(paused: bool) -> None:
    script = "import docker, time; time.sleep(20); docker.from_env().services.get('web').scale(3); time.sleep(999)"
    with ServedSwarm(swarmsim.Scenario(**keys()), paused=paused) as swarm:
        program, start = subprocess.Popen([sys.executable, "-c", script], env=swarm.environ()), swarm.now
        swarm.step("1m")
        seen = len(swarm.running("web")), round(swarm.now - start)
        program.kill()
        program.wait()

    assert seen == (3, 60)


@pytest.mark.parametrize(
    ("script", "warning"), [(f"exec {REAL_SLEEP} 99", "real clock"), ("while :; do :; done", "never waited")]
)
def test_a_step_warns_of_a_program_that_it_skips(script: str, warning: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command_clock, "STEP_WORK_SECONDS", 1)
    with ServedSwarm(managers=1, workers=0) as swarm, pytest.warns(UserWarning, match=warning):
        program = subprocess.Popen(["sh", "-c", script])
        swarm.step("10m")
        program.kill()
        program.wait()
        assert swarm.now >= 600
