"""Runs a user's command against a server, on simulated time, and judges it (docs/scripts.md)."""

from __future__ import annotations

import asyncio
import base64
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import IO, Any

from ..api.values import Micros
from ..errors import ScenarioError, SwarmsimError
from ..runner.description import needs_gossip
from ..scenario.loader import Scenario
from ..scenario.schema import TEN_YEARS, CommandWords
from ..workload.api_request import ApiRequest
from .command_clock import EPOCH, LATENCY, CommandClock
from .command_verdict import CommandRun, Ended
from .deployments import Deployments
from .discovery import CONFLICTING, SOCKET_DIR
from .server import Server
from .start import servable

#: A command that has waited this long hangs.
TIME_LIMIT: Micros = 1_200_000_000
#: A command starts when the scenario's services run, or after this long.
MAX_START: Micros = 300_000_000
_SHIMS = Path(__file__).with_name("shims")
#: If its daemon is down, `docker login` sends the password to the real registry. Nothing can listen on port 0.
_DOCKER = """#!/bin/sh
case " $* " in *" login "*)
    unset NO_PROXY no_proxy
    export HTTPS_PROXY=http://127.0.0.1:0 HTTP_PROXY=http://127.0.0.1:0
esac
exec {docker} "$@"
"""


class Session:
    """The clock and the environment that the commands of one server share."""

    def __init__(self, server: Server, clock: CommandClock, folder: Path) -> None:
        self.server, self.clock, self.folder = server, clock, folder
        self.simulation = server.simulation
        (folder / "bin").mkdir()
        (folder / "bin" / ".swarmsim").touch()
        code = "import sys; sys.path[:0] = [sys.argv.pop(1)]; import swarmsim_clock; swarmsim_clock.main()"
        for name in ("sleep", "timeout", "date"):
            python = shlex.join([sys.executable, "-IS", "-c", code, str(_SHIMS), name])
            (folder / "bin" / name).write_text(f'#!/bin/sh\nexec {python} "$@"\n')
            (folder / "bin" / name).chmod(0o755)
        if docker := shutil.which("docker"):
            (folder / "bin" / "docker").write_text(_DOCKER.format(docker=shlex.quote(os.path.abspath(docker))))
            (folder / "bin" / "docker").chmod(0o755)
        # Without any entry, the CLI would look for credentials in the user's keychain.
        auths: dict[str, Any] = {"swarmsim.invalid": {}}
        for prefix in self.simulation.scenario.cluster.private_images:
            host = prefix.partition("/")[0]
            registry = host if re.search(r"[.:]|^localhost$", host) else "https://index.docker.io/v1/"
            auths[registry] = {"auth": base64.b64encode(b"simulated:simulated").decode()}
        (folder / "docker").mkdir()
        (folder / "docker" / "config.json").write_text(json.dumps({"auths": auths}))

    def environ(self, docker_host: str) -> dict[str, str]:
        kept = {name: value for name, value in os.environ.items() if name not in (*CONFLICTING, "DOCKER_AUTH_CONFIG")}
        for name, first in (("PATH", self.folder / "bin"), ("PYTHONPATH", _SHIMS)):
            rest = kept.get(name, os.defpath if name == "PATH" else "").split(os.pathsep)
            kept[name] = os.pathsep.join(dict.fromkeys(filter(None, [str(first), *rest])))
        if kept.get("BASH_ENV", bash := str(_SHIMS / "seconds.bash")) != bash:
            kept["SWARMSIM_BASH_ENV"] = kept["BASH_ENV"]
        own = {"DOCKER_HOST": docker_host, "DOCKER_CONFIG": str(self.folder / "docker"), "BASH_ENV": bash}
        return {**kept, **own, SOCKET_DIR: str(self.server.folder)}

    async def await_services(self) -> None:
        """A command deploys onto services that run, unless the timeline disturbs them first."""
        timeline = self.simulation.timeline

        def may_start() -> bool:
            return timeline.steady_at is not None or any(one.begun_at is not None for one in timeline.lives.values())

        simulation = self.simulation
        while not simulation.stopped:
            await self.server.pacer.step(100_000 - simulation.now % 100_000)  # the start must not depend on gossip
            if (
                may_start()
                or simulation.now >= MAX_START
                or not (simulation.cluster.founder and simulation.scenario.services)
            ):
                break

    async def run(self, command: Sequence[str], output: IO[bytes] | None = None, attended: bool = False) -> Ended:
        """`attended`: somebody watches it, so it gets the terminal and has no limit in real time."""
        clock, words = self.clock, self.simulation.scenario.command or CommandWords()
        clock.start_epoch()
        deployments, requests = Deployments(self.simulation, words), list[Micros]()

        def before_request() -> None:
            requests.append(self.simulation.now)
            deployments.look()

        environ, before = self.environ(await self.server.control.endpoint()), (clock.root, clock.ignored, clock.latency)
        self.server.timing.before_request = before_request
        limit = words.time_limit or (TEN_YEARS if attended and clock.paced else TIME_LIMIT)
        began, entries = self.simulation.now, len(self.simulation.timeline.lives)
        try:
            process = await asyncio.create_subprocess_exec(
                *command, env=environ, stdin=None if attended else subprocess.DEVNULL, stdout=output, stderr=output
            )
        except OSError as error:
            raise SwarmsimError(f"{command[0]}: cannot be run: {error.strerror}") from None
        clock.follow(process.pid, set(), LATENCY, limit)
        ended, over = asyncio.ensure_future(process.wait()), asyncio.ensure_future(clock.over.wait())
        try:
            await asyncio.wait([ended, over], timeout=None if attended else limit / 1e6, return_when="FIRST_COMPLETED")
            hung = not ended.done()
        finally:
            over.cancel()
            real_time, clock.is_stopped = clock.real_time, True
            await self._stop(process, ended)
            clock.follow(*before, None)
            self.server.timing.before_request = lambda: None
        deployments.command_ended()
        code = ended.result() if ended.result() >= 0 else 128 - ended.result()
        done = Ended(self.server, tuple(command), code, began, self.simulation.now, requests, deployments)
        done.has_acted = bool(requests) or len(self.simulation.timeline.lives) > entries
        done.has_waited = clock.slept_at > deployments.written_at
        done.hung_after, done.real_time = limit if hung else None, real_time
        await done.settle()
        return done

    def terminate(self) -> None:
        with suppress(OSError):
            if self.clock.root is not None:
                os.kill(self.clock.root, signal.SIGTERM)

    async def _stop(self, process: asyncio.subprocess.Process, ended: asyncio.Future[int]) -> None:
        """End the command and what it has left running in the background."""
        for number in (signal.SIGTERM, signal.SIGKILL):
            for pid in self.clock.processes() or [process.pid] * (not ended.done()):
                with suppress(OSError):
                    os.kill(pid, number)
            await asyncio.wait([ended], timeout=2)


@asynccontextmanager
async def session_of(server: Server, paced: bool) -> AsyncIterator[Session]:
    """With `paced`, the commands' waits take real time according to the server's speed."""
    assert server.folder is not None, "the server is not open"
    clock, ready = CommandClock(server, server.folder, paced), asyncio.Event()
    server.timing.clock = clock
    following = asyncio.ensure_future(clock.run(ready))

    def pass_on_failure(task: asyncio.Future[None]) -> None:
        if not task.cancelled() and isinstance(error := task.exception(), Exception):
            server.pacer.failure = error
            server.pacer.wake()

    following.add_done_callback(pass_on_failure)
    try:
        with tempfile.TemporaryDirectory(prefix="swarmsim-") as folder:
            await ready.wait()
            yield Session(server, clock, Path(folder))
    finally:
        following.cancel()
        await asyncio.wait([following])


def drive(server: Server, epoch: int | None = EPOCH) -> None:
    """Call this before the server runs. Its time then passes only in a `session_of`, and begins at `epoch`.

    Without `epoch`, timestamps follow the wall clock, which a test reads, until a command uses the simulated one.
    """
    server.pacer.driven, server.pacer.epoch = True, epoch


def with_intent(scenario: Scenario, without_faults: CommandRun) -> Scenario:
    return scenario.but(command=without_faults.intent)


def run_command(scenario: Scenario, seed: int, command: Sequence[str], capture: bool = True) -> CommandRun:
    """One run of a command against a new swarm. Without `capture`, its output goes to standard error.

    If the scenario has faults and does not say what the command changes, a run without them finds that out first.
    """
    notes, origin = list[str](), scenario.origin
    faults = [entry.index for entry in scenario.timeline if entry.is_fault]
    if faults and (scenario.command is None or scenario.command.changes is None):
        steps = [entry for index, entry in enumerate(scenario.words["timeline"]) if index not in faults]
        with suppress(ScenarioError):  # a step waits for a fault
            scenario = with_intent(scenario, run_command(scenario.but(timeline=steps, expect=None), seed, command))
    server = Server(servable(scenario), seed, warn=notes.append, listed=False, gossip=needs_gossip(scenario))
    drive(server)

    async def work() -> Ended:
        async with session_of(server, paced=False) as session:
            await session.await_services()
            return await session.run(command, output if capture else sys.__stderr__)  # type: ignore[arg-type]

    # A command can also watch the scenario's steps, or confirm a declared state.
    has_steps = any(not one.is_fault and not isinstance(one.what, ApiRequest) for one in scenario.timeline)
    has_goal = has_steps or scenario.words.get("expect") or (scenario.command and scenario.command.deploys)
    with tempfile.TemporaryFile() as output:
        done = asyncio.run(server.run(work)).judged(scenario.file, must_deploy=not has_goal)
        done.result.scenario.origin, done.result.scenario.stamp = origin, scenario.stamp
        return replace(done, notes=[*notes, *done.notes]).with_output(output)
