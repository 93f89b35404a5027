"""`ServedSwarm`, the class behind the `docker_swarm` fixture (docs/serve.md#test-a-script-with-pytest)."""

import asyncio
import os
import shlex
import tempfile
import threading
import warnings
from collections.abc import Coroutine, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import AsyncExitStack, ExitStack
from dataclasses import replace
from typing import Any, Self, cast

from swarmsim.analysis.checks.verdict import COMMAND_VERDICT, FAIL, Verdict
from swarmsim.api.values import Duration, format_duration, plain_value, read_duration
from swarmsim.errors import SwarmsimError
from swarmsim.files import replace_file
from swarmsim.runner.result import Result
from swarmsim.scenario.files.file_kinds import is_stack
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.run_spec import RunSpec
from swarmsim.signals import TERMINATION_SIGNALS, postponing
from swarmsim.text import shell_join
from ..serve import processes
from ..serve.control import failure_text
from ..serve.initial_scenario import Hosts, check_images, empty_swarm, prepare_for_serving
from ..serve.server import Server
from .command import open_session, use_command_clock
from .command_verdict import Judge
from .controller import with_controller
from .guard import absolute_url
from .records import CommandRun, FinishedCommand, last_lines, read_output
from .report import command_run_of


class ServedSwarm:
    """A simulated swarm that serves the Docker API from a thread until `close()`. It is also a context manager.

    The arguments are the options of `swarmsim serve`. `images` has the `x-sim` settings of each image, and `cluster`
    has the other keys of a scenario's `cluster:` section. `allow_daemons` has the addresses of `--allow-daemon`, and
    `components` the classes of `--with-component`.

    Subprocesses run on simulated time, so a test is repeatable on Linux. If the test itself sleeps, that real time
    passes at `speed`, and runs differ.
    """

    def __init__(
        self,
        scenario: Scenario | str | os.PathLike[str] | None = None,
        *,
        managers: Hosts = None,
        workers: Hosts = None,
        hosts: Hosts = None,
        seed: int | None = None,
        speed: float | None = None,
        paused: bool = False,
        port: int | None = None,
        images: Mapping[str, Mapping[str, Any]] | None = None,
        cluster: Mapping[str, Any] | None = None,
        allow_daemons: str | Sequence[str] = (),
        components: Sequence[type | str] = (),
    ) -> None:
        check_images(images or {})
        if scenario is None:
            start = empty_swarm(managers, workers, hosts, **cluster or {})
        else:
            start = _load(scenario, managers, workers, hosts).but(cluster=dict(cluster or {}))
        start = start.using(components) if components else start
        if start.has_controller:  # the test chooses between `run` and `start_controller`
            start = start.but(command={"controller": False})
        if allow_daemons:
            urls = [allow_daemons] if isinstance(allow_daemons, str) else allow_daemons
            start = start.but(command={"allowed_daemons": list(map(absolute_url, urls))})
        self._server = Server(
            prepare_for_serving(start),
            seed,
            warn=warnings.warn,
            speed=1 if speed is None else speed,
            paused=paused,
            port=port,
            listed=False,
            images=images,
        )
        use_command_clock(self._server, epoch=None)
        self._paced = speed is not None
        self._control = self._server.control
        self._last_run: CommandRun | None = None
        self._controller: FinishedCommand | None = None
        self._last_result: Result | None = None  # the latest that the test has got since it let time pass
        self._entry_count = 0  # of the timeline at that result
        self._cleanup = AsyncExitStack()
        self._signal_handlers = ExitStack()
        self._stop = asyncio.Event()
        self._ended: Future[None] = Future()
        ready: Future[asyncio.AbstractEventLoop] = Future()
        self._thread = threading.Thread(target=self._serve, args=(ready,), name="swarmsim serve", daemon=True)
        self._thread.start()
        self._loop = self._await(ready)

    def _serve(self, ready: Future[asyncio.AbstractEventLoop]) -> None:
        async def until_closed() -> None:
            async with open_session(self._server, self._paced) as self._session, self._cleanup:
                this_process = processes.read_process(os.getpid())
                ignored = {threading.get_native_id(), *(this_process.children if this_process else ())}
                # The command to track is the test's own process, without this thread and the children that it already
                # has. Its requests have no latency, and it has no time limit.
                self._session.clock.track(os.getpid(), ignored, 0, None)
                ready.set_result(asyncio.get_running_loop())
                await self._stop.wait()

        try:
            asyncio.run(self._server.run(until_closed))
            self._ended.set_result(None)
        except BaseException as error:
            self._ended.set_exception(error)

    def _await[T](self, future: Future[T]) -> T:
        """Block until `future` is done and return its result. Raise an error if the server stops first."""
        both: list[Future[Any]] = [future, self._ended]
        # A signal does not interrupt the wait if it reaches another thread, or arrives just before the wait begins.
        # Its handler then runs at the next timeout.
        while not wait(both, timeout=1, return_when=FIRST_COMPLETED).done:
            pass
        if not future.done() or future.cancelled():
            self._ended.result()  # raises the server's own exception, if there is one
            raise SwarmsimError("the server is closed")
        return future.result()

    def _call[T](self, coroutine: Coroutine[Any, Any, T]) -> T:
        if self._ended.done():
            coroutine.close()
            return self._await(Future())  # always raises, because the server has stopped
        return self._await(asyncio.run_coroutine_threadsafe(coroutine, self._loop))

    def close(self) -> None:
        """Stop serving. Raise an error if the simulator has failed, or if a controller could not be tested."""
        if not self._ended.done():
            self._loop.call_soon_threadsafe(self._stop.set)
        self._thread.join()
        self._signal_handlers.close()
        self._ended.result()
        if self._server.bugs:
            raise self._server.bugs.pop(0)
        done, self._controller = self._controller, None
        if done is not None and (done.escapes or done.given_up):
            raise SwarmsimError(f"the controller {done.given_up or done.escapes[0]}")
        if done is not None and not done.requests:
            text = "the controller sent no request to the swarm, so it was not tested"
            raise SwarmsimError("\n".join([text, *last_lines(done.last_output)]))

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    # -- clients --
    def docker_host(self, host: str | None = None) -> str:
        """Return the value of DOCKER_HOST for a host, by default the first one."""
        return self._call(self._control.endpoint(host))

    def environ(self, host: str | None = None) -> dict[str, str]:
        """Return a copy of this process's environment, set up for a subprocess that talks to `host`."""
        return self._session.environment.environ(self.docker_host(host))

    def run(self, command: str | Sequence[str | os.PathLike[str]]) -> CommandRun:
        """Run a deploy script, let the swarm settle, and judge the script (docs/scripts.md#the-verdict).

        The script runs once, in the real folder. The answer has `passed`, `returncode`, `output` and `result`.
        """
        arguments = self._arguments(command)

        async def run() -> CommandRun:
            await self._session.await_services()
            with tempfile.TemporaryFile() as output:
                finished = await self._session.run(arguments, output)
                return replace(command_run_of(Judge(finished)), output=read_output(output))

        with postponing(TERMINATION_SIGNALS, self.close):
            self._last_run = self._call(run())
        self._hand_out(self._last_run.result)
        return self._last_run

    def start_controller(self, command: str | Sequence[str | os.PathLike[str]]) -> None:
        """Run a controller in the real folder until `close()`, and restart it whenever it exits (docs/controllers.md).

        It acts whenever time passes, as in `run_for`. `result()` and `settle()` include the verdict on it.
        """
        arguments = self._arguments(command)

        async def start() -> FinishedCommand:
            await self._session.await_services()
            done = FinishedCommand(self._server, arguments, is_controller=True)
            output = self._cleanup.enter_context(tempfile.TemporaryFile())  # noqa: SIM115
            await self._cleanup.enter_async_context(self._session.in_background(done, output))
            return done

        self._controller, self._last_result = self._call(start()), None
        self._signal_handlers.enter_context(postponing(TERMINATION_SIGNALS, self.close))

    def _arguments(self, command: str | Sequence[str | os.PathLike[str]]) -> tuple[str, ...]:
        if self._controller is not None:
            raise SwarmsimError("a controller is already running; start other programs with `subprocess`")
        return tuple(shlex.split(command) if isinstance(command, str) else [os.fspath(word) for word in command])

    def _with_controller(self, result: Result) -> Result:
        if self._controller is None:
            return result
        self._controller.ended_at = result.ended_at
        self._controller.add_clock_problems(self._session.clock.problems())
        return with_controller(result, self._controller)

    def _hand_out(self, result: Result) -> Result:
        self._last_result, self._entry_count = result, len(self._server.simulation.timeline.states)
        return result

    # -- faults --
    def inject(self, fault: str, target: Any, **settings: Any) -> None:
        """Start a fault, for example `inject("crash", "w1", for_="30s")`."""
        entry = {fault: target, **{key.rstrip("_"): value for key, value in settings.items()}}
        self._call(self._control.inject(plain_value(entry)))

    def heal(self, host: str | None = None) -> None:
        """End the faults that have no duration: all of them, or only those that affect `host`."""
        self._call(self._control.heal(host))

    # -- time --
    @property
    def now_seconds(self) -> float:
        """The same as `now`, under the name that it also has in a component."""
        return self.now

    @property
    def now(self) -> float:
        """Simulated seconds since the start."""
        self._call(self._control.status())  # advances the simulation to the present
        return self._server.simulation.now / 1e6

    def pause(self) -> None:
        """Stop the clock. Time then passes only in `step`, and while a request waits for its response."""
        self._call(self._control.pause())

    def resume(self) -> None:
        """Start the clock again after `pause`."""
        self._call(self._control.resume())

    def step(self, duration: Duration) -> None:
        """Simulate a duration, such as "30s", as fast as possible."""
        self._last_result = None
        self._call(self._control.step(format_duration(read_duration(duration, "step"))))

    run_for = step  # the name that `Cluster` uses

    def set_speed(self, speed: float) -> None:
        """Set the number of simulated seconds per real second."""
        self._call(self._control.speed(speed))

    # -- results --
    def running(self, service: str) -> list[str]:
        """Return the image of each of the service's running containers, even if the managers' view is different."""
        return [container.spec.spec.container.image.partition("@")[0] for container in self.containers(service)]

    def containers(self, service: str | None = None) -> list[Any]:
        """Return the containers that are really running, for one service or for all, oldest first."""

        async def containers() -> list[Any]:
            simulation = self._server.simulation
            self._server.pacer.sync()
            try:
                name = None if service is None else simulation.service_name(service)
            except ValueError as error:
                raise SwarmsimError(str(error)) from None
            return simulation.cluster.containers(name)

        return self._call(containers())

    def settle(self) -> Result:
        """Let time pass until every check is decided, and return the result."""
        return self._hand_out(self._with_controller(self._call(self._control.settle())))

    def result(self) -> Result:
        """Return the result so far, in the same form as `swarmsim.run`."""
        return self._hand_out(self._with_controller(self._call(self._control.result())))

    def failures_at_end(self) -> list[Verdict]:
        """Return the verdicts that fail a test of the fixture whose own assertions have held."""
        simulation, last = self._server.simulation, self._last_result
        if self._ended.done() or not (simulation.scenario.expect or self._controller):
            return []
        # `verdicts` is computed when it is first read, so a test that calls `settle()` only to wait has judged nothing.
        if last is not None and "verdicts" in vars(last) and self._entry_count == len(simulation.timeline.states):
            own = self.result().command_verdict
            return [own] if own is not None and own.state is FAIL else []
        result = self.settle() if simulation.scenario.expect else self.result()
        names = [e.text for e in result.scenario.expect] + ([COMMAND_VERDICT] if self._controller else [])
        return [verdict for verdict in result.failures if verdict.name in names]

    def report(self, path: str | os.PathLike[str]) -> str:
        """Save the scenario without secrets, and return the report, which ends with the command that replays it."""
        from swarmsim.analysis.report.page import again_lines, report_lines

        result = self._call(self._control.result(os.fspath(path)))
        _write_new(os.fspath(path), failure_text(result, result.scenario.data))
        lines = [line.text for line in report_lines(self._with_controller(result), again=())]
        lines[-1] = lines[-1].removesuffix(f" · exit {result.exit_code}")  # no command has ended
        if (run := self._last_run) is not None and not run.verdict.passed:
            remark = "the command below replays the requests that it sent, and does not judge it again"
            lines += [
                f"{run.verdict.state:<8} `{shell_join(run.command)}` {run.verdict.seen}",
                f"         {remark}",
            ]
        return "\n".join([*lines, *again_lines(result)])

    def save(self, path: str | os.PathLike[str]) -> str:
        """Write a scenario that replays the run so far and that only you can read. Return the run's digest."""
        exported = self._call(self._control.export(os.fspath(path)))
        _write_new(os.fspath(path), exported["text"])
        return exported["digest"]


def _write_new(file: str, text: str) -> None:
    if os.path.lexists(file):
        raise SwarmsimError(f"{file} exists; choose another name")
    replace_file(file, [text], is_private=True)


def _load(source: Scenario | str | os.PathLike[str], managers: Hosts, workers: Hosts, hosts: Hosts) -> Scenario:
    spec = None
    if not isinstance(source, Scenario):
        spec = RunSpec(RunSpec.named(source).file, script=()).adding(managers=managers, workers=workers)
    has_sizes = managers is not None or workers is not None  # allowed only with a stack file
    if hosts is not None or (has_sizes and not (spec and is_stack(spec.path))):
        raise SwarmsimError("a scenario has its own cluster; leave out managers, workers and hosts")
    return spec.load() if spec else cast(Scenario, source)
