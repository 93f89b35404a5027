"""`swarmsim experiment`: reproduce a published experiment with Raft or gossip."""

from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError
from swarmsim.text import count_of
from .output import finish
from .parallelism import Jobs
from .progress import progress_line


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
    """Reproduce a published experiment with Raft or gossip, and print the results next to the published ones."""
    from swarmsim.tools.experiments import EXPERIMENTS

    requested = name.lower()
    chosen = [item for id, item in EXPERIMENTS.items() if id.lower() == requested or id.startswith(f"{requested}-")]
    if not chosen:
        raise SwarmsimError(f"unknown experiment `{name}`; choose from {', '.join(EXPERIMENTS)}")
    matching = 0
    for selected in chosen:
        with progress_line() as show:
            samples = selected.samples(
                runs, jobs=jobs, progress=lambda curve, done, total: show(f"{curve}: {done} of {total} runs")
            )
        table = selected.table(samples)
        if selected is not chosen[0]:
            print()
        print(f"{table}\nsource: {selected.source}", flush=True)
        matching += table.held
    return finish(f"{matching} of {count_of(len(chosen), 'experiment')} reproduced", matching == len(chosen))
