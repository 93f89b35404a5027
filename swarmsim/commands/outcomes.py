"""Options about the outcomes of runs, shared by several commands (docs/checks.md#outcomes)."""

from __future__ import annotations

from typing import Annotated

import typer

Strict = Annotated[
    bool, typer.Option("--strict", help="Also fail if a run ends in a SwarmKit limitation or is not judged.")
]
Json = Annotated[str | None, typer.Option("--json", metavar="FILE", help="Write the outcomes and violations as JSON.")]
