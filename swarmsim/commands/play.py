"""`swarmsim play`: break a swarm by hand, in a browser (docs/viewer.md)."""

from __future__ import annotations

from typing import Annotated

import typer

from ..errors import SwarmsimError
from ..scenario.overrides import Overrides
from .option_groups import with_overrides
from .seeds import Seed


@with_overrides()
def play(
    overrides: Overrides,
    file: Annotated[str | None, typer.Argument(metavar="[FILE]", help="A scenario or a stack file.")] = None,
    raft: Annotated[
        bool, typer.Option("--raft", help="Start five Raft servers, slowed down so that you can follow them.")
    ] = False,
    seed: Seed = None,
    port: Annotated[int, typer.Option(min=0, max=65_535, help="Port on this machine; 0 picks a free one.")] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in your browser.")] = True,
) -> None:
    """Watch a live swarm in your browser: crash, partition, scale, rewind, and save it as a scenario."""
    import webbrowser

    try:
        from ..play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(f"`swarmsim play` needs {error.name}; run pip install '/path/to/swarmsim[play]'") from None
    from ..play.session import EXAMPLE, RAFT, SAVED_AS, Session, with_heartbeats
    from ..scenario.loader import Scenario
    from ..scenario.run_spec import RunSpec

    def told(address: str) -> None:
        print(f"Ctrl-C stops the server. The swarm is at {address}", flush=True)
        if browser:
            webbrowser.open(address)

    if file is None and overrides.given():
        raise SwarmsimError("these options change a scenario or a stack file, but no file is named")
    if file is not None and raft:
        raise SwarmsimError("--raft starts a cluster of its own; leave out either --raft or the file")
    if file is not None:
        scenario = RunSpec(file, overrides).load()
    else:
        scenario = Scenario.of_words(RAFT if raft else EXAMPLE, SAVED_AS)
        scenario.question = "how do five Raft servers agree?" if raft else "how does a swarm keep a service running?"
    serve(Session(with_heartbeats(scenario), seed), port, told)
