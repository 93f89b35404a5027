"""Defines the options for outcomes and reports that several commands have in common (docs/checks.md#outcomes)."""

from typing import Annotated

import typer

from swarmsim.api.findings import Category
from swarmsim.errors import InputError, SwarmsimError
from swarmsim.text import shell_quote
from .output import output_option

_EMPTY = shell_quote("")

Strict = Annotated[
    bool,
    typer.Option(
        "--strict",
        help="Also fail on a SwarmKit limitation, a run that is not judged, or a PASS with a caveat.",
    ),
]
Quiet = Annotated[bool, typer.Option("--quiet", "-q", help="Print only the summary and what did not pass.")]
Json = Annotated[str | None, output_option("--json", help="Write the results as JSON.")]
Junit = Annotated[str | None, output_option(help="Write a JUnit report.")]
Markdown = Annotated[str | None, output_option(help="Write a Markdown summary for CI or a pull request.")]
Sarif = Annotated[str | None, output_option(help="Write the findings as SARIF, for code review.")]
FigureFolder = Annotated[
    str | None,
    typer.Option(metavar="DIR", help=f"Folder to write the figure to; {_EMPTY} for no figure; default: out."),
]
FigureFile = Annotated[
    str | None,
    output_option("-o", "--output", help=f"The figure's SVG, PNG or PDF file; {_EMPTY} for none."),
]
UpdateBaseline = Annotated[
    bool, typer.Option("--update-baseline", help="Create or overwrite the baseline with the current results.")
]
LogFile = Annotated[str | None, output_option(help="Save progress to this file and resume from it.")]


def missing_baseline(path: str) -> InputError:
    return InputError(f"{path}: the baseline is missing or empty; check the name, or create it with --update-baseline")


def parse_categories(texts: list[str] | None) -> frozenset[Category] | None:
    """Parse the values of `--fail-on`."""
    if not texts:
        return None
    choices = {**{str(category): {category} for category in Category}, "all": set(Category), "none": set()}
    names = [name.strip() for text in texts for name in text.split(",")]
    for name in names:
        if name not in choices:
            raise SwarmsimError(f"--fail-on: `{name}` is not a category; choose from {', '.join(choices)}")
    return frozenset(category for name in names for category in choices[name])
