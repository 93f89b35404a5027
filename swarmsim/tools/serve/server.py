"""The server of `swarmsim serve`: connects a live simulation to its clock, sockets and routes."""

import asyncio
import os
import secrets
import tempfile
from collections.abc import Awaitable, Callable, Mapping
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from starlette.routing import Router

from swarmsim.errors import SwarmsimError
from swarmsim.loopback import HOST
from swarmsim.runner.replay import adjust_session
from swarmsim.scenario.loader import Scenario
from swarmsim.signals import TERMINATION_SIGNALS, postponing
from swarmsim.tools.judged_run import Simulation
from swarmsim.trace.events import EngineStarting, HostCrashed, HostStarted
from swarmsim.trace.recorder import Recorded
from .control import Control
from .discovery import CONTROL_SOCKET, is_listening, runtime_folder
from .event_log import EventLog
from .local_state import LocalState
from .memory_limit import MemoryLimit
from .pacer import Pacer
from .protocol import EngineApi
from .routes import canned_results, containers, events, images, logs, networks, reads, storage, system, writes
from .sockets import SocketListener, raise_open_file_limit, uvicorn_config
from .state import ServerState
from .time_middleware import TimeMiddleware

if TYPE_CHECKING:
    from ..play.viewer import Viewer


ROUTES = {
    **reads.ROUTES,
    **networks.ROUTES,
    **writes.ROUTES,
    **system.ROUTES,
    **events.ROUTES,
    **logs.ROUTES,
    **containers.ROUTES,
    **canned_results.ROUTES,
    **images.ROUTES,
    **storage.ROUTES,
    **system.UNSUPPORTED_ROUTES,
}


class Server(ServerState):
    """A simulated swarm that serves the Docker Engine API. Create it, then `await run(...)`.

    Each host listens on `socket_dir/NAME.sock`; the default is a temporary folder. With `port`, the hosts listen on
    consecutive TCP ports instead, or on any free ports if it is 0. If `listed`, `swarmsim env` can discover the server.
    `images` has the `x-sim` settings of each image. With `view`, the live viewer is served at `view_url`.
    """

    def __init__(
        self,
        scenario: Scenario,
        seed: int | None = None,
        *,
        warn: Callable[[str], None],
        speed: float = 1,
        paused: bool = False,
        socket_dir: str | None = None,
        port: int | None = None,
        listed: bool = True,
        view: bool = False,
        images: Mapping[str, Mapping[str, Any]] | None = None,
        gossip: bool = True,
    ) -> None:
        simulation = Simulation(adjust_session(scenario, seed), seed, gossip=gossip)
        self._viewer = _create_viewer(simulation) if view else None
        images = {**(scenario.command.images if scenario.command else {}), **(images or {})}
        by_image = {image: dict(settings) for image, settings in images.items()}
        super().__init__(simulation, Pacer(simulation, speed, warn), warn, by_image)
        self.pacer.paused = paused
        self.view_url = ""
        self.control = Control(self)
        self.folder = Path(os.path.abspath(socket_dir)) if socket_dir else None
        self._port = port
        self._listed = listed
        self.middleware = TimeMiddleware(EngineApi(self, ROUTES), self)
        self._config = uvicorn_config(self.middleware)
        self._cleanup = ExitStack()
        self._crashed_hosts: dict[str, bool] = {}  # the value is True once the host's socket has been closed
        self._stopped_gracefully: dict[str, bool] = {}  # by host, for the latest end of its daemon

    async def run[T](self, main: Callable[[], Awaitable[T]]) -> T:
        """Serve until `main` returns, and return its result. The sockets are removed even if it fails.

        SIGTERM and SIGHUP cancel `main`, as asyncio does for Ctrl-C, and take effect after everything is cleaned up.
        """
        task = asyncio.current_task()
        assert task is not None
        cancel = partial(task.get_loop().call_soon_threadsafe, task.cancel)
        with postponing(TERMINATION_SIGNALS, cancel), self._cleanup:
            self._open()
            pacing = asyncio.ensure_future(self.pacer.run())
            work = asyncio.ensure_future(self._run_when_ready(main))
            try:
                await asyncio.wait([pacing, work], return_when=asyncio.FIRST_COMPLETED)
                if pacing.done():
                    pacing.result()
                return work.result()
            finally:
                for task in (pacing, work):
                    task.cancel()
                await asyncio.wait([pacing, work])

    async def _run_when_ready[T](self, main: Callable[[], Awaitable[T]]) -> T:
        """Run `main` once the scenario's own services exist, so that no client sees the swarm without them."""
        await self.pacer.step(1)
        if self.simulation.cluster.founder:
            await self.pacer.step(60_000_000, lambda: self.simulation.timeline.created)
        return await main()

    def _open(self) -> None:
        names, cleanup = self.simulation.cluster.names, self._cleanup
        runtime = runtime_folder()
        if self._port and self._port + len(names) > 65_536:
            raise SwarmsimError(f"--port: {len(names)} hosts need the ports up to {self._port + len(names) - 1}")
        raise_open_file_limit(len(names))
        if self.folder is None:
            self.folder = Path(tempfile.mkdtemp(prefix="", dir=runtime))
            cleanup.callback(_remove_if_empty, self.folder)
        elif not self.folder.is_dir():
            try:
                self.folder.mkdir(mode=0o700, parents=True)
            except OSError as error:
                raise SwarmsimError(f"--socket-dir: {self.folder} cannot be created: {error.strerror}") from None
            cleanup.callback(_remove_if_empty, self.folder)
        if is_listening(self.folder / CONTROL_SOCKET):
            raise SwarmsimError(f"a server is already running in {self.folder}; choose another --socket-dir")
        self._listen(SocketListener(self.folder / CONTROL_SOCKET, uvicorn_config(self.control)))
        self._sync_hosts()
        if self._viewer is not None:
            self._open_viewer(self._viewer)
        if self._listed:
            link = runtime / f"{secrets.token_hex(6)}.server"
            link.symlink_to(self.folder)
            cleanup.callback(link.unlink, missing_ok=True)
        self.simulation.trace.listeners.append(self._on_event)
        self.pacer.after_advance += [self._sync_hosts, MemoryLimit(self.simulation, self.warn)]
        cleanup.callback(self.pacer.after_advance.clear)

    def _open_viewer(self, viewer: Viewer) -> None:
        from ..play.server import routes

        async def call(function: Callable[[], Any]) -> Any:
            self.pacer.sync()
            try:
                return function()
            finally:
                self.pacer.wake()

        router, secret = Router(), secrets.token_urlsafe(16)
        port = self._listen(SocketListener(0, uvicorn_config(router))).state["port"]
        router.routes += routes(viewer, f"/{secret}", port, call)
        self.view_url = f"http://{HOST}:{port}/{secret}/"

    def _listen(self, listener: SocketListener) -> SocketListener:
        self._cleanup.callback(listener.close)
        listener.open()
        return listener

    # -- a host accepts connections only while its daemon is running --
    def _on_event(self, recorded: Recorded) -> None:
        event = recorded.event
        if type(event) is HostCrashed:
            self._crashed_hosts[event.node] = False
            self._stopped_gracefully[event.node] = event.how == "stopped"
        elif type(event) in (EngineStarting, HostStarted) and event.node in self.hosts:
            # A new daemon has neither the subscribers nor the events of the previous one.
            self.hosts[event.node].events.end_streams()
            self.hosts[event.node].events.past.clear()

    def _sync_hosts(self) -> None:
        """Open sockets for new and restarted hosts, and close those of crashed hosts.

        A daemon that stops gracefully ends its event streams last, after its containers (moby daemon.go `Shutdown`).
        """
        assert self.folder is not None, "the server is not open"
        cluster = self.simulation.cluster
        for name in cluster.names[len(self.listeners) :]:
            address: Path | int = self.folder / f"{name}.sock"
            if self._port is not None:
                address = self._port + len(self.listeners) if self._port else 0  # 0 picks any free port
            self.listeners[name] = self._listen(SocketListener(address, self._config, host=name))
            log = EventLog(cluster.nodes[name], self.pacer)
            self.hosts[name] = LocalState(cluster, name, log)
            if not cluster.hosts[name].up:
                self._crashed_hosts[name] = False
        for name, closed in list(self._crashed_hosts.items()):
            is_graceful = self._stopped_gracefully.get(name, False)
            if not closed:
                self.listeners[name].refuse_connections(keep_event_streams=is_graceful)
                self._crashed_hosts[name] = True
            if is_graceful and not cluster.engines[name].containers:
                self.hosts[name].events.end_streams()
            if cluster.hosts[name].up:
                self.listeners[name].open()
                del self._crashed_hosts[name]


def _create_viewer(simulation: Simulation) -> Viewer:
    from ..play.viewer import Viewer

    return Viewer(simulation)


def _remove_if_empty(folder: Path) -> None:
    with suppress(OSError):
        folder.rmdir()
