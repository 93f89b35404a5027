"""`swarmsim experiment`: reproduce a published experiment with Raft or gossip."""

from __future__ import annotations

from typing import Annotated

import typer

from ..errors import SwarmsimError
from .progress import progress_line
from .where import Jobs


def experiment(
    name: Annotated[
        str,
        typer.Argument(
            metavar="NAME", help="A name from `swarmsim list experiments`, or `gossip` for all gossip experiments."
        ),
    ],
    runs: Annotated[
        int | None, typer.Option(min=1, max=1_000_000, help="Number of runs per curve; the default takes minutes.")
    ] = None,
    jobs: Jobs = None,
) -> int:
    """Reproduce a published experiment with Raft or gossip, and print the results beside the published ones."""
    from ..explore.experiments import EXPERIMENTS

    wanted = name.lower()
    chosen = [found for id, found in EXPERIMENTS.items() if id.lower() == wanted or id.startswith(f"{wanted}-")]
    if not chosen:
        raise SwarmsimError(f"unknown experiment `{name}`; choose from {', '.join(EXPERIMENTS)}")
    held = True
    for found in chosen:
        with progress_line() as show:
            samples = found.samples(
                runs, workers=jobs, told=lambda curve, done, of: show(f"{curve}: {done} of {of} runs")
            )
        table = found.table(samples)
        if found is not chosen[0]:
            print()
        print(f"{table}\nsource: {found.source}", flush=True)
        held = held and table.held
    return 0 if held else 1
