"""Faults and control of time for a running server. `swarmsim inject` and the pytest fixture call these methods."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from starlette.requests import ClientDisconnect, Request
from starlette.types import Receive, Scope, Send

from ..api.values import Micros, format_duration, parse_duration
from ..errors import ApiError, SwarmsimError
from ..runner.result import Result
from ..runner.timeline import Fate
from ..scenario.schema import TEN_YEARS
from ..scenario.words import did_you_mean, listed
from ..scenario.writer import as_file
from .protocol import error_response, json_response, read_body
from .state import ServerState

COMMANDS = ("endpoint", "inject", "heal", "pause", "resume", "step", "speed", "status", "export", "report")
#: `settle` gives up after this much simulated time.
MAX_SETTLE: Micros = 3_600_000_000


class Control:
    """Also the ASGI application of the control socket: `POST /NAME` with the arguments as a JSON object."""

    def __init__(self, server: ServerState) -> None:
        self.server = server
        self.simulation = server.simulation
        self.pacer = server.pacer

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        name = scope["path"].removeprefix("/")
        try:
            if name not in COMMANDS or scope["method"] != "POST":
                raise SwarmsimError("this socket is for `swarmsim inject`; `swarmsim env` shows those of the hosts")
            body = await read_body(Request(scope, receive))
            try:
                running = getattr(self, name)(**json.loads(body))  # a coroutine, so this only checks the arguments
            except (TypeError, ValueError) as error:
                raise SwarmsimError(str(error)) from None
            response = json_response(await running)
        except (SwarmsimError, ApiError, ClientDisconnect) as error:
            response = error_response(400, str(error))
        except Exception as error:
            response = error_response(500, self.server.report_bug(error, f"swarmsim inject {name}"))
        await response(scope, receive, send)

    async def endpoint(self, host: str | None = None) -> str:
        """The value of DOCKER_HOST for a host; by default, for the first one."""
        listeners = self.server.listeners
        if host is not None and host not in listeners:
            close = did_you_mean(host, listeners)
            advice = f"did you mean `{close}`?" if close else f"the hosts are {listed(list(listeners))}"
            raise SwarmsimError(f"there is no host `{host}`; {advice}")
        return listeners[host or next(iter(listeners))].url

    # -- faults --
    async def inject(self, words: Mapping[str, Any]) -> str:
        """Begin a timeline entry, such as `{"crash": "w1", "for": "30s"}`."""
        self.pacer.sync()
        try:
            fate = self.simulation.act(words)
        except SwarmsimError as error:
            raise SwarmsimError(str(error).replace("<action>: ", "")) from None
        said = f"{self._now()}: {self._describe(fate)}"
        await self.pacer.step(1)  # so that the hosts which it takes down have closed their sockets
        if not fate.entry.is_fault:
            await self.pacer.until(lambda: fate.ended_at is not None)
            if fate.error:
                raise SwarmsimError(fate.error)
        return said

    async def heal(self, host: str | None = None) -> str:
        """End the faults that have no duration: all of them, or those that hit one host."""
        await self.endpoint(host)
        self.pacer.sync()
        faults = self.simulation.active(host)
        ended = self.simulation.heal(host)
        await self.pacer.until(lambda: ended.callbacks is None)
        await self.pacer.step(1)
        lines = [f"{self._now()}: ended {self._describe(fate)}" for fate in faults] or ["no fault to end"]
        timed = [fate for fate in self._in_force() if fate.entry.lasts is not None]
        return "\n".join([*lines, *(f"ends by itself: {self._describe(fate)}" for fate in timed)])

    def _in_force(self) -> list[Fate]:
        lives = self.simulation.timeline.lives.values()
        return [fate for fate in lives if fate.entry.is_fault and fate.begun_at is not None and fate.ended_at is None]

    def _targets(self, fate: Fate) -> tuple[str, ...]:
        return self.simulation.timeline.targets.get(fate.entry.label, ())

    def _describe(self, fate: Fate) -> str:
        lasts = fate.entry.lasts if fate.entry.is_fault and fate.ended_at is None else None
        length = f" for {'..'.join(dict.fromkeys(map(format_duration, lasts)))}" if lasts else ""
        verb, what = fate.entry.verb, fate.entry.what
        hosts = listed(list(self._targets(fate)))
        if what.aims[verb] == "nodes":
            return f"{verb} {hosts}{length}"
        return f"{verb} {getattr(what, verb)}{f' on {hosts}' if hosts else ''}{length}"

    # -- time --
    def _now(self) -> str:
        return f"{self.simulation.now / 1e6:.1f} s"

    async def pause(self) -> str:
        self.pacer.set_paused(True)
        return await self.status()

    async def resume(self) -> str:
        self.pacer.set_paused(False)
        return await self.status()

    async def speed(self, speed: float) -> str:
        self.pacer.set_speed(speed)
        return await self.status()

    async def step(self, duration: str) -> str:
        """Let that much simulated time pass at once."""
        try:
            length = parse_duration(duration)
        except ValueError as error:
            raise SwarmsimError(f"step: {error}") from None
        if self.simulation.now + length >= TEN_YEARS:
            raise SwarmsimError("step: a simulation lasts at most ten years")
        await self.pacer.step(length)
        return await self.status()

    async def status(self) -> str:
        pacer = self.pacer
        pacer.sync()
        state = f"paused (speed {pacer.speed:g})" if pacer.paused else f"running at speed {pacer.speed:g}"
        if self.simulation.stopped:
            state = f"stopped because of {self.simulation.stopped}"
        elif pacer.reached is not None and not pacer.paused:
            state += f", but it cannot keep up and reaches {pacer.reached:.3g}"
        leader = self.simulation.cluster.leader()
        first = f"{self._now()}: {state}; {f'{leader} is the leader' if leader else 'there is no leader'}"
        return "\n".join([first, *(f"in force: {self._describe(fate)}" for fate in self._in_force())])

    # -- results --
    async def result(self, file: str = "Scenario") -> Result:
        """The result so far. `file` is where its scenario would be saved."""
        self.pacer.sync()
        return self.simulation.result(file)

    async def settle(self) -> Result:
        """Let time pass until every check is decided, and return the result."""
        step, waited = 5_000_000, 0
        while (result := await self.result()).state == "UNKNOWN" and waited < MAX_SETTLE:
            await self.pacer.step(step, lambda: bool(self.simulation.stopped))
            step, waited = step * 2, waited + step
        return result

    async def export(self, file: str) -> dict[str, str]:
        """The text of a scenario that replays all that has happened, to be saved as `file`, and its digest."""
        result = await self.result(file)
        return {"text": scenario_text(result), "digest": result.digest}

    async def report(self) -> dict[str, Any]:
        result = await self.result()
        text = "\n".join([*report_lines(result), "save it for replay: swarmsim inject save FILE"])
        return {"text": text, "exit_code": result.exit_code}


def report_lines(result: Result) -> list[str]:
    """The report of a run that is not saved, and so without its last line, which says how to repeat it."""
    from ..report.page import lines

    return [line.text for line in lines(result)[:-1]]


def scenario_text(result: Result, words: dict[str, Any] | None = None) -> str:
    comments = [
        f"Question: {result.scenario.question or 'what happens?'}",
        "Recorded by `swarmsim serve`, without the contents of secrets.",
    ]
    return as_file(words or result.scenario.words, comments, result.stamp)
