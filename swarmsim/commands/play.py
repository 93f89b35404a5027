"""`swarmsim play`: break a swarm by hand, in a browser (docs/viewer.md)."""

from __future__ import annotations

from typing import Annotated

import typer

from ..errors import SwarmsimError
from .option_groups import with_option_groups
from .run_options import RunOptions
from .seeds import Seed
from .stack_options import StackOptions


@with_option_groups
def play(
    changes: RunOptions,
    given: StackOptions,
    file: Annotated[str | None, typer.Argument(metavar="[FILE]", help="A scenario or a stack file.")] = None,
    seed: Seed = None,
    port: Annotated[int, typer.Option(min=0, max=65_535, help="Port on this machine; 0: any that is free.")] = 0,
    browser: Annotated[bool, typer.Option(help="Open the page in your browser.")] = True,
) -> None:
    """Break a swarm by hand: crash, cut, drain, scale, go back, and save it as a scenario. Ctrl-C ends it."""
    import webbrowser

    try:
        from ..play.server import serve
    except ModuleNotFoundError as error:
        raise SwarmsimError(f"`swarmsim play` needs {error.name}; run pip install 'swarmsim-docker[play]'") from None
    from ..play.session import EXAMPLE, Session
    from ..scenario.loader import Scenario

    def told(address: str) -> None:
        print(f"Ctrl-C ends the swarm at {address}", flush=True)
        if browser:
            webbrowser.open(address)

    if file is None and (changes != RunOptions() or given != StackOptions()):
        raise SwarmsimError("these options change a scenario or a stack file, but no file is named")
    scenario = changes.load(file, given) if file is not None else Scenario.of_words(EXAMPLE, "played.yaml")
    serve(Session(scenario, seed), port, told)
