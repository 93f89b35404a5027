"""`swarmsim serve`: a simulated swarm that Docker's clients can talk to (docs/serve.md)."""

from __future__ import annotations

import os
import re
import shlex
import sys
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ..errors import SwarmsimError, needs_extra, shell_path
from ..scenario.overrides import Overrides, count_or_names
from .option_groups import with_overrides
from .outcomes import Strict
from .output import Force, Outputs, output_option, say, write_numbered
from .parsing import Command
from .seeds import Seed

if TYPE_CHECKING:
    from ..engine_api.server import Server
    from ..runner.result import Result
    from ..scenario.loader import Scenario

#: Where a failed run is saved.
FAILED = os.path.join("out", "served.yaml")


class WithCommand(Command):
    """Keeps the words after `--` apart, in `ctx.meta`; they would otherwise be taken for FILE."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        at = args.index("--") if "--" in args else len(args)
        ctx.meta["command"] = args[at + 1 :] if "--" in args else None
        return super().parse_args(ctx, args[:at])

    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        return [*super().collect_usage_pieces(ctx), "[-- COMMAND...]"]


@with_overrides()
def serve(
    ctx: typer.Context,
    overrides: Overrides,
    file: Annotated[
        str | None, typer.Argument(metavar="[FILE]", help="A scenario or a stack file to start from.")
    ] = None,
    hosts: Annotated[
        str | None, typer.Option(metavar="N|NAMES", help="Start hosts outside any swarm, such as manager1,worker1.")
    ] = None,
    speed: Annotated[float, typer.Option(help="Simulated seconds per real second.")] = 1,
    paused: Annotated[bool, typer.Option("--paused", help="Start with the clock stopped.")] = False,
    socket_dir: Annotated[
        str | None, typer.Option(metavar="DIR", help="Create DIR/NAME.sock for each host; default: a temporary folder.")
    ] = None,
    port: Annotated[
        int | None,
        typer.Option(min=0, max=65_535, help="Use this loopback TCP port and the next ones instead; 0: any."),
    ] = None,
    x_sim: Annotated[
        list[str] | None,
        typer.Option(
            metavar="IMAGE=SETTINGS", help="How an image's containers behave, such as 'web:2=run: 3s, exit: 1'."
        ),
    ] = None,
    save: Annotated[
        str | None, output_option("-o", "--output", "--save", help="At the end, save what happened as a scenario.")
    ] = None,
    force: Force = False,
    strict: Strict = False,
    view: Annotated[bool, typer.Option("--view", help="Also serve the live viewer, and print its address.")] = False,
    seed: Seed = None,
) -> int:
    """Run a swarm in real time, with a Docker Engine API endpoint for each host. Ctrl-C stops it.

    Without FILE, --managers and --workers (3 each by default) give the size of a swarm that has no services.

    With `-- COMMAND`, it runs the command against a new swarm, prints the report, and fails if the command or a check
    fails.
    """
    import asyncio

    try:
        from ..engine_api.server import Server
    except ModuleNotFoundError as error:
        raise SwarmsimError(needs_extra("`swarmsim serve`", error, "serve")) from None

    from ..runner.unused import unused_images

    command: list[str] | None = ctx.meta["command"]
    if command == []:
        raise SwarmsimError("a command is missing after --; write for instance: swarmsim serve -- ./deploy.sh")
    if strict and command is None:
        raise SwarmsimError("--strict applies to the report after a command; add -- COMMAND")
    scenario = _scenario(file, hosts, overrides)
    outputs = Outputs({"scenario": save}, force)
    server = Server(
        scenario,
        seed,
        warn=lambda text: say(f"swarmsim: {text}", sys.stderr),
        speed=speed,
        paused=paused,
        socket_dir=socket_dir,
        port=port,
        listed=command is None,
        view=view,
        images=_images(x_sim or []),
    )
    try:
        code = asyncio.run(server.run(lambda: _run_command(server, command) if command else _until_stopped(server)))
    except KeyboardInterrupt:
        if save is not None:
            _save(server, outputs)
        raise
    if save is not None:
        _save(server, outputs)
    for one in unused_images(server.images, server.simulation.cluster):
        say(one.warning, sys.stderr)
    return code if command is None else _report(server, command, code, strict)


def _scenario(file: str | None, hosts: str | None, overrides: Overrides) -> Scenario:
    from ..engine_api.start import empty_swarm, servable
    from ..scenario.run_spec import RunSpec

    if file is not None:
        if hosts is not None:
            raise SwarmsimError("--hosts cannot be combined with a file; in a scenario, write `swarm: none`")
        return servable(RunSpec(file, overrides).load())
    if overrides.failure or overrides.request:
        option = "--failure" if overrides.failure else "--request"
        raise SwarmsimError(f"{option} is for a stack file, but no file is named")
    sizes = {"managers": overrides.managers, "workers": overrides.workers, "hosts": hosts}
    empty = empty_swarm(*(count_or_names(option, text) for option, text in sizes.items()))
    scenario = RunSpec(empty.file, overrides.dropping("missing"), empty.words).load()
    if overrides.missing:  # `--missing` would ask for a service that has the image, and there is none yet
        scenario = scenario.but(cluster={"images": dict.fromkeys(overrides.missing, "missing")})
    return servable(scenario)


def _images(options: list[str]) -> dict[str, Any]:
    from ..engine_api.start import check_images
    from .inject import read_value

    images: dict[str, Any] = {}
    for text in options:
        image, _, words = text.partition("=")
        settings = read_value(words if words.lstrip().startswith("{") else f"{{{words}}}")
        if not image or not words or not isinstance(settings, dict):
            raise SwarmsimError(f"--x-sim: `{text}` is not IMAGE=SETTINGS; write for instance 'web:2=run: 3s, exit: 1'")
        images[image] = {**images.get(image, {}), **settings}
    check_images(images)
    return images


def _show_viewer(server: Server) -> None:
    if server.view_url:
        say(f"Watch the swarm at {server.view_url}")


def _on_termination(stop: Any) -> None:
    import asyncio
    import signal

    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) is not signal.SIG_IGN:  # nohup
            asyncio.get_running_loop().add_signal_handler(number, stop)


async def _until_stopped(server: Server) -> int:
    import asyncio

    stopped = asyncio.Event()
    _on_termination(stopped.set)
    names = list(server.listeners)
    width = max(map(len, names[:10]))
    for name in names[:10]:
        say(f"{name:<{width}}  {server.listeners[name].url}")
    if len(names) > 10:
        say(f"and {len(names) - 10} more hosts")
    _show_viewer(server)
    say(f'Ready. In another terminal, run: eval "$(swarmsim env {names[0]})"    Ctrl-C stops the swarm.')
    sys.stdout.flush()
    await stopped.wait()
    return 0


async def _run_command(server: Server, command: list[str]) -> int:
    """Returns its exit code, after the swarm has had time to settle."""
    import asyncio
    from contextlib import suppress

    from ..engine_api.discovery import CONFLICTING, SOCKET_DIR

    environ = {name: value for name, value in os.environ.items() if name not in CONFLICTING}
    environ |= {"DOCKER_HOST": await server.control.endpoint(), SOCKET_DIR: str(server.folder)}
    _show_viewer(server)
    sys.stdout.flush()
    try:
        process = await asyncio.create_subprocess_exec(*command, env=environ)
    except OSError as error:
        raise SwarmsimError(f"{command[0]}: cannot be run: {error.strerror}") from None

    def terminate() -> None:
        with suppress(ProcessLookupError):
            process.terminate()

    _on_termination(terminate)
    try:
        code = await process.wait()
    finally:
        if process.returncode is None:
            terminate()
            with suppress(TimeoutError):
                await asyncio.wait_for(process.wait(), 2)
    if not _is_dissolved(server):
        await server.control.settle()
    return code if code >= 0 else 128 - code


def _save(server: Server, outputs: Outputs) -> None:
    from ..engine_api.control import scenario_text

    path = outputs.paths["scenario"]
    result = server.simulation.result(path)
    outputs.write("scenario", [scenario_text(result)])
    say(f"saved {path} (digest {result.digest[:12]}); replay it with: swarmsim run {shell_path(path)}", sys.stderr)


def _is_dissolved(server: Server) -> bool:
    """Has every host left its swarm, as at the end of a script that cleans up?"""
    cluster = server.simulation.cluster
    return bool(cluster.founder) and not any(node.in_swarm for node in cluster.nodes.values())


def _before_teardown(result: Result) -> Result:
    """The run without the `docker swarm leave` commands that end the swarm, until its checks are decided."""
    from ..runner.run import run

    entries = list(result.scenario.words["timeline"])
    # Local networks are all that can be changed after the last host has left.
    for last in (r"\w+ /networks/", "POST /swarm/leave|DELETE /nodes/"):
        while entries and ("refused" in entries[-1] or re.match(last, str(entries[-1].get("api")))):
            entries.pop()
    return run(result.scenario.but(timeline=entries, duration=None, stop_at=None), result.seed)


def _report(server: Server, command: list[str], code: int, strict: bool) -> int:
    from ..engine_api.control import report_lines, scenario_text
    from ..report.page import print_run, spell

    if server.bugs:
        raise server.bugs[0]
    result = server.simulation.result(FAILED)
    if _is_dissolved(server):
        say("All hosts have left the swarm. The report and the checks leave out these last commands.")
        result = _before_teardown(result)
    result.strict = strict
    if code or not result.passed:
        result.scenario = result.scenario.saved_as(write_numbered(FAILED, scenario_text(result)))
        print_run(result)
    else:
        say(spell("\n".join(report_lines(result)), sys.stdout))
    if code:
        say(f"FAIL     `{shlex.join(command)}` exited with code {code}")
    return 1 if code else result.exit_code
