"""Defines `--jobs N` and `--dask ADDRESS`, which choose where a command's runs are executed."""

from contextlib import AbstractContextManager
from typing import Annotated

import typer

from swarmsim.errors import SwarmsimError

Jobs = Annotated[
    int | None, typer.Option("--jobs", "-j", min=1, max=1000, help="Number of processes; default: one per CPU.")
]
Dask = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS", help="Run on a Dask cluster, given its scheduler's address, such as tcp://10.0.0.5:8786."
    ),
]


def runs_on(dask: str | None, jobs: int | None) -> AbstractContextManager[None]:
    """Return a context in which all runs go to the Dask cluster if one is given, or else stay on this machine."""
    from swarmsim.runner.batch.processes import on_dask

    if dask is not None and jobs is not None:
        raise SwarmsimError("--jobs cannot be used with --dask, which uses every worker of the Dask cluster")
    return on_dask(dask)
