"""Injects faults into a running server and controls its clock, for `swarmsim inject` and the pytest fixture."""

import json
from collections.abc import Mapping
from typing import Any

from starlette.requests import ClientDisconnect, Request
from starlette.types import Receive, Scope, Send

from swarmsim.api.values import TEN_YEARS, Micros, format_duration, parse_duration
from swarmsim.errors import ApiError, SwarmsimError
from swarmsim.runner.progress import EntryState
from swarmsim.runner.result import Result
from swarmsim.scenario.files.writer import as_file
from swarmsim.text import format_names, suggest
from .echoed_values import without_echoed_values, without_sent_values
from .protocol import error_response, json_response, read_body
from .state import ServerState

COMMANDS = ("endpoint", "inject", "heal", "pause", "resume", "step", "speed", "status", "export", "report")
#: `settle` gives up after this much simulated time.
SETTLE_TIMEOUT: Micros = 3_600_000_000


class Control:
    """The control commands of a server, and the ASGI application of its control socket.

    `POST /NAME` calls the method NAME, with the request's JSON object as keyword arguments.
    """

    def __init__(self, server: ServerState) -> None:
        self.server = server
        self.simulation = server.simulation
        self.pacer = server.pacer

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        name = scope["path"].removeprefix("/")
        self.server.control_requests += 1
        try:
            if name not in COMMANDS or scope["method"] != "POST":
                raise SwarmsimError("this socket is for `swarmsim inject`; `swarmsim env` shows those of the hosts")
            body = await read_body(Request(scope, receive))
            try:
                # Calling a coroutine function only checks the arguments. It runs when it is awaited.
                coroutine = getattr(self, name)(**json.loads(body))
            except (TypeError, ValueError) as error:
                raise SwarmsimError(str(error)) from None
            response = json_response(await coroutine)
        except (SwarmsimError, ApiError, ClientDisconnect) as error:
            response = error_response(400, str(error))
        except Exception as error:
            response = error_response(500, self.server.report_bug(error, f"swarmsim inject {name}"))
        finally:
            self.server.control_requests -= 1
        await response(scope, receive, send)

    async def endpoint(self, host: str | None = None) -> str:
        """Return the value of DOCKER_HOST for a host, by default the first one."""
        listeners = self.server.listeners
        if host is not None and host not in listeners:
            advice = suggest(host, listeners, f"the hosts are {format_names(list(listeners))}")
            raise SwarmsimError(f"there is no host `{host}`; {advice}")
        return listeners[host or next(iter(listeners))].url

    # -- faults --
    async def inject(self, words: Mapping[str, Any]) -> str:  # `words` is a key in requests to the control socket
        """Start a timeline entry, such as `{"crash": "w1", "for": "30s"}`, and return a line that describes it."""
        self.pacer.sync()
        try:
            state = self.simulation.act(words)
        except SwarmsimError as error:
            raise SwarmsimError(str(error).replace("<action>: ", "")) from None
        message = f"{self._format_now()}: {self._describe(state)}"
        await self.pacer.step(1)  # lets any hosts that the entry takes down close their sockets
        if not state.entry.is_fault:
            await self.pacer.wait_until(lambda: state.ended_at is not None)
            if state.error:
                raise SwarmsimError(state.error)
        return message

    async def heal(self, host: str | None = None) -> str:
        """End the faults that have no duration: all of them, or only those that affect `host`."""
        await self.endpoint(host)  # raises if the host is unknown
        self.pacer.sync()
        faults = self.simulation.active(host)
        ended = self.simulation.heal(host)
        await self.pacer.wait_until(lambda: ended.callbacks is None)  # SimPy clears them once the event is processed
        await self.pacer.step(1)
        lines = [f"{self._format_now()}: ended {self._describe(state)}" for state in faults] or ["no fault to end"]
        timed = [state for state in self._active_faults() if state.entry.duration_range is not None]
        return "\n".join([*lines, *(f"ends by itself: {self._describe(state)}" for state in timed)])

    def _active_faults(self) -> list[EntryState]:
        return [state for state in self.simulation.timeline.states.values() if state.entry.is_fault and state.is_active]

    def _describe(self, state: EntryState) -> str:
        """Describe a timeline entry, for example as `crash w1 for 30s`."""
        entry = state.entry
        hosts = format_names(list(self.simulation.timeline.targets.get(entry.label, ())))
        if entry.action.selector_fields[entry.verb] == "nodes":
            text = f"{entry.verb} {hosts}"
        else:
            text = f"{entry.verb} {getattr(entry.action, entry.verb)}" + (f" on {hosts}" if hosts else "")
        if entry.is_fault and state.ended_at is None and entry.duration_range:
            text += " for " + "..".join(dict.fromkeys(map(format_duration, entry.duration_range)))  # 5s..5s is just 5s
        return text

    # -- time --
    def _format_now(self) -> str:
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
        """Simulate `duration` as fast as possible."""
        try:
            length = parse_duration(duration)
        except ValueError as error:
            raise SwarmsimError(f"step: {error}") from None
        if self.simulation.now + length >= TEN_YEARS:
            raise SwarmsimError("step: a simulation lasts at most ten years")
        await (self.server.step_with_programs or self.pacer.step)(length)
        return await self.status()

    async def status(self) -> str:
        pacer = self.pacer
        pacer.sync()
        state = f"paused (speed {pacer.speed:g})" if pacer.paused else f"running at speed {pacer.speed:g}"
        if self.simulation.stopped:
            state = f"stopped because of {self.simulation.stopped}"
        elif pacer.actual_speed is not None and not pacer.paused:
            state += f", but it cannot keep up and reaches {pacer.actual_speed:.3g}"
        leader = self.simulation.cluster.leader()
        leadership = f"{leader} is the leader" if leader else "there is no leader"
        headline = f"{self._format_now()}: {state}; {leadership}"
        return "\n".join([headline, *(f"in force: {self._describe(fault)}" for fault in self._active_faults())])

    # -- results --
    async def result(self, file: str = "Scenario") -> Result:
        """Return the result so far. `file` is the name under which its scenario would be saved."""
        self.pacer.sync()
        return self.simulation.result(file)

    async def settle(self) -> Result:
        """Let time pass until every check is decided, and return the result."""
        step, waited = 5_000_000, 0
        while _is_undecided(result := await self.result()) and waited < SETTLE_TIMEOUT:
            await (self.server.step_with_programs or self.pacer.step)(step, lambda: bool(self.simulation.stopped))
            step, waited = step * 2, waited + step
        return result

    async def export(self, file: str) -> dict[str, str]:
        """Return the text of a scenario that replays the run so far, to be saved as `file`, and the run's digest."""
        result = await self.result(file)
        return {"text": scenario_text(result), "digest": result.digest}

    async def report(self) -> dict[str, Any]:
        result = await self.result()
        text = "\n".join(report_lines(result, "save it for replay: swarmsim inject save FILE"))
        return {"text": text, "exit_code": result.exit_code}


def _is_undecided(result: Result) -> bool:
    """An expectation about the end that is not met may yet be, for as long as the swarm is converging."""
    is_converging = any(verdict.always and verdict.state == "UNKNOWN" for verdict in result.standard_verdicts)
    return is_converging or {verdict.state for verdict in result.objections} == {"UNKNOWN"}


def report_lines(result: Result, *again: str) -> list[str]:
    """Return the report, with these lines instead of the command that repeats the run, which an unsaved run lacks."""
    from swarmsim.analysis.report import page

    return [line.text for line in page.report_lines(result, again=again)]


def scenario_text(result: Result) -> str:
    """Return a session that the user saves by name."""
    data = without_echoed_values(result.scenario.data, result.scenario)
    return _as_session(result, data, "without the contents of secrets")


def failure_text(result: Result, data: dict[str, Any]) -> str:
    """Return a session that is saved because it has failed."""
    return _as_session(result, without_sent_values(data, result.scenario), "with placeholders for all secrets")


def _as_session(result: Result, data: dict[str, Any], remark: str) -> str:
    comments = [f"Question: {result.scenario.question or 'what happens?'}", f"Recorded by `swarmsim serve`, {remark}."]
    return as_file(data, comments, result.stamp)
