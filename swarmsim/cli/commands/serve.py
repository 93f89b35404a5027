"""`swarmsim serve`: run a simulated swarm that Docker's clients can talk to (docs/serve.md)."""

import os
import sys
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any

import typer

from swarmsim.errors import SwarmsimError, missing_extra_message
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.terminal import print_lines
from swarmsim.text import shell_join, shell_path
from .option_groups import with_overrides
from .output import (
    DEFAULT_FOLDER,
    Force,
    Outputs,
    echo,
    ensure_writable,
    folder_for_failures,
    output_option,
    write_numbered,
)
from .report_options import Strict
from .script import AllowDaemon, XSim, parse_x_sim, script_of, with_script_options
from .seeds import Seed
from .unused_options import echo_assumed_cluster, warn_of_unused

if TYPE_CHECKING:
    from swarmsim.tools.scripts.records import FinishedCommand
    from swarmsim.tools.serve.server import Server

#: The name of the file in which a failed run is saved.
FAILED_RUN_NAME = "served.yaml"


@with_overrides()
def serve(
    ctx: typer.Context,
    overrides: Overrides,
    file: Annotated[
        str | None,
        typer.Argument(
            metavar="[FILE]", help="A scenario or a stack file. Its timeline runs, and its duration is ignored."
        ),
    ] = None,
    hosts: Annotated[
        str | None,
        typer.Option(
            metavar="N|NAMES", help="Start hosts outside any swarm, such as manager1,worker1, or 2 for node1,node2."
        ),
    ] = None,
    speed: Annotated[
        float | None,
        typer.Option(help="Simulated seconds per real second. Default: 1, or with a command as fast as possible."),
    ] = None,
    paused: Annotated[bool, typer.Option("--paused", help="Start with the clock stopped.")] = False,
    socket_dir: Annotated[
        str | None, typer.Option(metavar="DIR", help="Create DIR/NAME.sock for each host; default: a temporary folder.")
    ] = None,
    port: Annotated[
        int | None,
        typer.Option(min=0, max=65_535, help="Use this loopback TCP port and the next ones instead; 0: any."),
    ] = None,
    x_sim: XSim = None,
    allow_daemon: AllowDaemon = None,
    save: Annotated[
        str | None, output_option("-o", "--output", help="At the end, save what happened as a scenario.")
    ] = None,
    force: Force = False,
    strict: Strict = False,
    view: Annotated[bool, typer.Option("--view", help="Also serve the live viewer, and print its address.")] = False,
    seed: Seed = None,
) -> int:
    """Run a swarm in real time, with a Docker Engine API endpoint for each host. Ctrl-C stops it.

    Without FILE, --managers and --workers (3 each by default) give the size of a swarm that has no services.

    With `-- COMMAND`, it runs the command against a new swarm, on simulated time, prints the report, and fails if the
    command or a check fails.
    """
    import asyncio

    try:
        from swarmsim.tools.scripts.command import use_command_clock
        from swarmsim.tools.serve.server import Server
    except ModuleNotFoundError as error:
        raise SwarmsimError(missing_extra_message("`swarmsim serve`", error, "serve")) from None

    from swarmsim.runner.unused import unused_images
    from swarmsim.tools.serve.initial_scenario import prepare_for_serving, starting_scenario

    command = script_of(ctx)
    if strict and command is None:
        raise SwarmsimError("--strict applies to the report after a command; add -- COMMAND")
    overrides = with_script_options(overrides, command, allow_daemon=allow_daemon)
    scenario = prepare_for_serving(starting_scenario(file, overrides, command or (), hosts))
    if command and scenario.has_controller:
        raise SwarmsimError("`serve` takes no controller; use `swarmsim run`, or start it in another terminal")
    warn_of_unused(overrides, [scenario], has_clients=True)
    outputs = Outputs({"scenario": save}, force)
    if command is None:  # otherwise the report says it
        echo_assumed_cluster(scenario)
    server = Server(
        scenario,
        seed,
        warn=lambda text: echo(f"swarmsim: {text}", sys.stderr),
        speed=1 if speed is None else speed,
        paused=paused,
        socket_dir=socket_dir,
        port=port,
        listed=command is None,
        view=view,
        images=parse_x_sim(x_sim or []),
    )
    try:
        if command:
            use_command_clock(server)
        work = partial(_run_command, server, command, speed is not None) if command else partial(_until_stopped, server)
        finished_command = asyncio.run(server.run(work))
    except KeyboardInterrupt:
        if save is not None:
            _save(server, outputs)
        raise
    if save is not None:
        _save(server, outputs)
    if finished_command is not None:
        return _report(finished_command, strict)
    for unused in unused_images(server.images, server.simulation.cluster):
        echo(unused.warning, sys.stderr)
    return 0


def _show_viewer(server: Server) -> None:
    if server.view_url:
        echo(f"Watch the swarm at {server.view_url}")


def _on_termination(stop: Any) -> None:
    import asyncio
    import signal

    for number in (signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) is not signal.SIG_IGN:  # respect nohup
            asyncio.get_running_loop().add_signal_handler(number, stop)


async def _until_stopped(server: Server) -> FinishedCommand | None:
    import asyncio

    stopped = asyncio.Event()
    _on_termination(stopped.set)
    names = list(server.listeners)
    width = max(map(len, names[:10]))
    for name in names[:10]:
        echo(f"{name:<{width}}  {server.listeners[name].url}")
    if len(names) > 10:
        echo(f"and {len(names) - 10} more hosts")
    _show_viewer(server)
    echo(f'Ready. In another terminal, run: eval "$(swarmsim env {names[0]})"    Ctrl-C stops the swarm.')
    sys.stdout.flush()
    await stopped.wait()
    return None


async def _run_command(server: Server, command: tuple[str, ...], paced: bool) -> FinishedCommand | None:
    from swarmsim.tools.scripts.command import open_session

    _show_viewer(server)
    sys.stdout.flush()
    async with open_session(server, paced) as session:
        await session.await_services()
        _on_termination(session.terminate)
        return await session.run(command, interactive=True)


def _save(server: Server, outputs: Outputs) -> None:
    from swarmsim.tools.serve.control import scenario_text

    path = outputs.paths["scenario"]
    result = server.simulation.result(path)
    outputs.write("scenario", [scenario_text(result)], is_private=True)
    echo(f"saved {path} (digest {result.digest[:12]}); again: swarmsim run {shell_path(path)}", sys.stderr)


def _report(finished_command: FinishedCommand, strict: bool) -> int:
    """Print the report of a command, and save the run if it failed. Return the exit code."""
    from swarmsim.analysis.report import page
    from swarmsim.scenario.files.writer import with_recorded_command
    from swarmsim.tools.judged_run import judged
    from swarmsim.tools.scripts.command_verdict import Judge
    from swarmsim.tools.scripts.report import command_run_of
    from swarmsim.tools.serve.control import failure_text, report_lines

    script_run = command_run_of(Judge(finished_command, as_test=True), os.path.join(DEFAULT_FOLDER, FAILED_RUN_NAME))
    result = judged(script_run.result, strict)
    for note in script_run.notes:
        echo(note, sys.stderr)
    if result.passed:
        echo("\n".join(report_lines(result)))
        return 0
    images = {"images": finished_command.server.images} if finished_command.server.images else {}
    data = with_recorded_command(result.scenario.data, script_run.command, exit=script_run.returncode, **images)
    path = os.path.join(folder_for_failures(), FAILED_RUN_NAME)
    ensure_writable(os.path.dirname(path))  # the scenario's paths lead through this folder
    text = failure_text(replace(result, scenario=result.scenario.copy_with(file=path)), data)
    result = replace(result, scenario=result.scenario.saved_as(write_numbered(path, text)))
    # Choose the subcommand for the `again:` line. `run` judges without `as_test`, so it accepts a failure that the
    # command itself reports. If `run` might pass, only `serve` repeats the failure.
    fails_as_test = script_run.returncode or finished_command.is_swarm_dissolved
    if fails_as_test and (finished_command.had_faults or not Judge(finished_command).violations()):
        result = replace(result, repeated_by="serve")
    exited = f"FAIL     `{shell_join(script_run.command)}` exited with code {script_run.returncode}"
    again = [*([exited] if script_run.returncode else []), *page.again_lines(result)]
    print_lines(page.report_lines(result, again=again), sys.stdout)
    return 1
