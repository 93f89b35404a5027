"""Supports the commands that run a user's deploy script, which is given after `--` (docs/scripts.md)."""

from typing import Annotated, Any

import typer

from swarmsim.errors import SwarmsimError, missing_extra_message
from swarmsim.files import note_input
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import shell_quote
from .termination import raising_on_termination

_EXAMPLE = shell_quote("web:2=run: 3s, exit: 1")
XSim = Annotated[
    list[str] | None,
    typer.Option(metavar="IMAGE=SETTINGS", help=f"How containers behave that a command deploys, such as {_EXAMPLE}."),
]
AllowDaemon = Annotated[
    list[str] | None,
    typer.Option(metavar="URL", help="Let a command use this real Docker daemon in every run, for example for builds."),
]
NoCopy = Annotated[
    bool, typer.Option("--no-copy", help="Repeat a command in the working folder itself, instead of in copies of it.")
]
Controller = Annotated[
    bool, typer.Option("--controller", help="Keep the command running until the scenario ends, and judge the swarm.")
]


def script_of(ctx: typer.Context) -> tuple[str, ...] | None:
    """Return the arguments after `--`, or None if there is no `--`.

    The files that they name become inputs, and SIGTERM and SIGHUP clean up until swarmsim's command ends.
    """
    arguments: list[str] | None = ctx.meta.get("command")
    if arguments == []:
        example = f"swarmsim {ctx.info_name}{'' if ctx.info_name == 'serve' else ' shop.yml'} -- ./deploy.sh"
        raise SwarmsimError(f"a command is missing after --; write for instance: {example}")
    if arguments is None:
        return None
    # Import the server only to report a missing extra before anything runs.
    try:
        from swarmsim.tools.serve import server  # noqa: F401
    except ModuleNotFoundError as error:
        raise SwarmsimError(missing_extra_message(f"`swarmsim {ctx.info_name} -- COMMAND`", error, "serve")) from None
    from swarmsim.tools.scripts.executable import check_can_start, named_files

    check_can_start(arguments)
    for file in named_files(arguments):
        note_input(file)
    ctx.with_resource(raising_on_termination())
    return tuple(arguments)


def with_script_options(
    overrides: Overrides,
    script: tuple[str, ...] | None,
    x_sim: list[str] | None = None,
    allow_daemon: list[str] | None = None,
    no_copy: bool = False,
    controller: bool = False,
) -> Overrides:
    """Add these options to the overrides as settings, so that saved scenarios and printed commands include them."""
    if x_sim and script is None:
        raise SwarmsimError("--x-sim applies to the images that a command deploys; add -- COMMAND")
    for option, value in {"--allow-daemon": allow_daemon, "--no-copy": no_copy, "--controller": controller}.items():
        if value and script is None:
            raise SwarmsimError(f"{option} applies to a command; add -- COMMAND")
    settings: dict[str, Any] = {"command.controller": True} if controller else {}
    if x_sim:
        settings["command.images"] = parse_x_sim(x_sim)
    if allow_daemon:
        from swarmsim.tools.scripts.guard import absolute_url

        settings["command.allowed_daemons"] = list(map(absolute_url, allow_daemon))
    if no_copy:
        settings["command.copy_folder"] = False
    return overrides.adding(set=settings)


def parse_x_sim(options: list[str]) -> dict[str, Any]:
    from swarmsim.tools.serve.initial_scenario import check_images
    from .inject import read_value

    images: dict[str, Any] = {}
    for text in options:
        image, _, value = text.partition("=")
        settings = read_value(value if value.lstrip().startswith("{") else f"{{{value}}}")
        if not image or not value or not isinstance(settings, dict):
            raise SwarmsimError(f"--x-sim: `{text}` is not IMAGE=SETTINGS; write for instance {_EXAMPLE}")
        images[image] = {**images.get(image, {}), **settings}
    check_images(images)
    return images
