"""`swarmsim play`: break a swarm by hand, in a browser (docs/viewer.md)."""

from functools import partial
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError, missing_extra_message
from swarmsim.scenario.options.overrides import Overrides
from .browser_options import Browser, Port, announce_page
from .option_groups import with_overrides
from .seeds import Seed
from .unused_options import echo_assumed_cluster, warn_of_unused


@with_overrides()
def play(
    overrides: Overrides,
    file: Annotated[str | None, typer.Argument(metavar="[FILE]", help="A scenario or a stack file.")] = None,
    raft: Annotated[
        bool,
        typer.Option("--raft", help="Start Raft servers (five by default), slowed down so that you can follow them."),
    ] = False,
    seed: Seed = None,
    port: Port = 0,
    browser: Browser = True,
) -> None:
    """Watch a live swarm in your browser: drop in your stack, crash, partition, rewind, and save it as a test."""
    try:
        from swarmsim.tools.play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(missing_extra_message("`swarmsim play`", error, "play")) from None
    from swarmsim.scenario.run_spec import RunSpec
    from swarmsim.text import number_word
    from swarmsim.tools.play.playground import UNELECTED_RAFT, Playground, extension
    from swarmsim.tools.play.session import DOWNLOAD_NAME, EXAMPLE, with_heartbeats

    def on_started(address: str) -> None:
        announce_page(f"Ctrl-C stops the server. The swarm is at {address}", address, browser)

    if file is not None and raft:
        raise SwarmsimError("--raft starts a cluster of its own; leave out either --raft or the file")
    if file is not None:
        scenario = RunSpec(file, overrides).load()
    else:
        scenario = RunSpec(DOWNLOAD_NAME, overrides, UNELECTED_RAFT if raft else EXAMPLE).load()
        servers = number_word(len(scenario.managers))
        raft_question = f"how do {servers} Raft servers agree?"
        scenario.question = raft_question if raft else "how does a swarm keep a service running?"
    warn_of_unused(overrides, [scenario], has_clients=True)
    echo_assumed_cluster(scenario)
    new_session = partial(Playground, with_heartbeats(scenario), seed)
    serve(new_session(), port, on_started, extension(), new_session)
