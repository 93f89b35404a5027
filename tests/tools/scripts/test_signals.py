"""However swarmsim is stopped, no process of the user's command and no temporary file stays behind."""

import contextlib
import os
import select
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from swarmsim.cli.commands.termination import Terminated, raising_on_termination
from swarmsim.runner.batch.parallel_map import ParallelMap
from swarmsim.signals import postponing
from swarmsim.tools.scripts.process_killer import ProcessKiller
from swarmsim.tools.serve import processes
from tests.tools.scripts.runs import sh

pytestmark = pytest.mark.skipif(not processes.AVAILABLE, reason="needs /proc")

#: All processes hold the pipe `alive` open. One is an orphan at once, and none of them stops for SIGTERM but the shell.
STUCK = """\
exec 3> "$ALIVE"
(trap '' TERM HUP; /bin/sleep 300 &)
(trap '' TERM HUP; exec /bin/sleep 300) &
echo started >&3
/bin/sleep 300
"""
#: Succeeds in the first run, so that `explore` goes on to its worker processes.
STUCK_LATER = f'if mkdir "$ALIVE.once"; then exec docker service update -q --force shop_web; fi\n{STUCK}'


class Scene:
    """A working folder, an empty temporary folder, and a pipe that ends when the command's last process does."""

    def __init__(self, folder: Path) -> None:
        self.work, self.temporary, self.alive = folder / "work", folder / "tmp", folder / "alive"
        self.work.mkdir()
        self.temporary.mkdir()
        (self.work / "shop.yml").write_text("services: {web: {image: shop}}")
        os.mkfifo(self.alive)
        self.pipe = os.open(self.alive, os.O_RDONLY | os.O_NONBLOCK)
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, line: str, script: str, ignored: int | None = None) -> subprocess.Popen[bytes]:
        def set_signals() -> None:
            for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                signal.signal(number, signal.SIG_IGN if number == ignored else signal.SIG_DFL)

        self.process = subprocess.Popen(
            [sys.executable, "-m", "swarmsim", *shlex.split(line), "--", "sh", "-c", script],
            cwd=self.work,
            env={**os.environ, "TMPDIR": str(self.temporary), "XDG_RUNTIME_DIR": "", "ALIVE": str(self.alive)},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
            preexec_fn=set_signals,  # noqa: PLW1509
        )
        self.await_start()
        return self.process

    def await_start(self) -> None:
        assert select.select([self.pipe], [], [], 60)[0]
        assert os.read(self.pipe, 8) == b"started\n"

    def leftovers(self) -> list[str]:
        # swarmsim's runtime folder is meant to stay, but empty.
        found = [str(path) for path in self.temporary.rglob("*") if path.name != f"swarmsim-{os.getuid()}"]
        try:
            while os.read(self.pipe, 100):
                pass
        except BlockingIOError:
            found.append("a process")
        return found


@pytest.fixture
def scene() -> Iterator[Scene]:
    with tempfile.TemporaryDirectory() as folder:  # short, unlike `tmp_path`, because it holds sockets
        scene = Scene(Path(folder))
        yield scene
        os.close(scene.pipe)
        if scene.process is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(scene.process.pid, signal.SIGKILL)
            scene.process.communicate()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "script", "send", "number"),
    [
        ("run shop.yml -q", STUCK, os.kill, signal.SIGTERM),
        ("run shop.yml -q --crash w1@20s", STUCK, os.kill, signal.SIGINT),
        ("run shop.yml -q --controller", STUCK, os.killpg, signal.SIGINT),
        ("test shop.yml --controller", STUCK, os.kill, signal.SIGTERM),
        ("shrink shop.yml", STUCK, os.kill, signal.SIGHUP),
        ("explore shop.yml -j1", STUCK, os.kill, signal.SIGTERM),
        ("explore shop.yml -j2", STUCK_LATER, os.kill, signal.SIGTERM),
        ("test shop.yml --seeds 1..9 -j2", STUCK, os.kill, signal.SIGHUP),
        ("test shop.yml --seeds 1..9 -j2", STUCK, os.killpg, signal.SIGTERM),
        ("test shop.yml --seeds 1..9 -j2", STUCK, os.killpg, signal.SIGINT),
    ],
    ids=lambda value: "script" if value in (STUCK, STUCK_LATER) else None,
)
def test_a_signal_cleans_up_and_gives_the_conventional_exit_code(
    scene: Scene, line: str, script: str, send: Callable[[int, int], None], number: int
) -> None:
    process = scene.start(line, script)

    send(process.pid, number)
    output, _ = process.communicate(timeout=60)

    assert (process.returncode, scene.leftovers()) == (128 + number, [])
    assert output.splitlines()[-1] == (b"interrupted" if number == signal.SIGINT else b"terminated")
    assert b"Traceback" not in output


@pytest.mark.slow
def test_workers_clean_up_if_the_main_process_is_killed(scene: Scene) -> None:
    process = scene.start("test shop.yml --seeds 1..9 -j2", STUCK)

    process.kill()
    process.communicate(timeout=60)  # the workers hold the output open

    # Only the main process could have removed its own empty folder.
    assert [path for path in scene.leftovers() if not os.path.isdir(path) or os.listdir(path)] == []


@pytest.mark.slow
def test_serve_passes_the_signal_to_its_command_and_reports(scene: Scene) -> None:
    process = scene.start("serve", STUCK)

    process.terminate()
    output, _ = process.communicate(timeout=60)

    assert (process.returncode, scene.leftovers()) == (1, [])
    assert b"exited with code 143" in output


@pytest.mark.slow
def test_sighup_stays_ignored_under_nohup(scene: Scene) -> None:
    process = scene.start("test shop.yml", STUCK, ignored=signal.SIGHUP)

    os.killpg(process.pid, signal.SIGHUP)
    process.terminate()
    process.communicate(timeout=60)

    assert (process.returncode, scene.leftovers()) == (143, [])


@pytest.mark.slow
@pytest.mark.parametrize("thread", [0, 1], ids=["main thread", "server thread"])
def test_sigterm_to_a_test_stops_the_command_that_its_swarm_runs(scene: Scene, thread: int) -> None:
    code = "import sys, swarmsim.tools.scripts.testing as t; t.ServedSwarm().run(['sh', '-c', sys.argv[1]])"
    environ = {**os.environ, "TMPDIR": str(scene.temporary), "XDG_RUNTIME_DIR": "", "ALIVE": str(scene.alive)}
    scene.process = subprocess.Popen([sys.executable, "-c", code, STUCK], env=environ, start_new_session=True)
    scene.await_start()

    # Any thread may receive a signal for the process. Linux prefers the one whose ID is given.
    os.kill(int(os.listdir(f"/proc/{scene.process.pid}/task")[thread]), signal.SIGTERM)

    assert (scene.process.wait(timeout=60), scene.leftovers()) == (-signal.SIGTERM, [])


def run_script(script: str) -> int:
    return sh(script).returncode


def test_leaving_a_parallel_map_cleans_up_the_runs_in_progress(scene: Scene, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ALIVE", str(scene.alive))
    monkeypatch.setenv("XDG_RUNTIME_DIR", "")
    monkeypatch.setattr(tempfile, "tempdir", str(scene.temporary))

    for _ in ParallelMap(run_script, ["true", STUCK], lambda _: -1, jobs=2):
        scene.await_start()
        break

    assert scene.leftovers() == []


def test_an_orphan_does_not_outlive_a_command_that_exits(scene: Scene) -> None:
    sh(f"exec 3> {scene.alive}; (trap '' TERM; /bin/sleep 300 &)")

    assert scene.leftovers() == []


def test_a_command_in_a_worker_does_not_ignore_ctrl_c() -> None:
    before = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        assert list(ParallelMap(run_script, ["kill -INT $$"], lambda _: -1, jobs=1)) == [130]
    finally:
        signal.signal(signal.SIGINT, before)


def test_a_postponed_signal_takes_effect_once_after_the_block() -> None:
    steps = []

    def receive_two_signals() -> None:
        with raising_on_termination(), postponing([signal.SIGTERM], lambda: steps.append("notified")):
            signal.raise_signal(signal.SIGTERM)
            signal.raise_signal(signal.SIGTERM)
            steps.append("cleaned up")

    with pytest.raises(Terminated):
        receive_two_signals()
    assert steps == ["notified", "cleaned up"]


def test_a_signal_that_arrives_in_a_finalizer_is_not_lost() -> None:
    class Signalled:
        def __del__(self) -> None:
            signal.raise_signal(signal.SIGTERM)

    def receive_in_finalizer() -> None:
        with raising_on_termination():
            Signalled()
            select.select([], [], [], 60)

    with pytest.raises(Terminated):
        receive_in_finalizer()


def test_a_process_is_found_although_its_variables_read_as_empty_during_exec(monkeypatch: pytest.MonkeyPatch) -> None:
    killer, read_bytes = ProcessKiller(interactive=False), Path.read_bytes
    with subprocess.Popen(["/bin/sleep", "20"], env=killer.variables) as process:
        first_reads = {Path(f"/proc/{process.pid}/environ"): b""}
        monkeypatch.setattr(Path, "read_bytes", lambda path: first_reads.pop(path, read_bytes(path)))

        killer.kill()

    assert (process.returncode, first_reads) == (-signal.SIGKILL, {})
