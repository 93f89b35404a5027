"""The keys of reports and stored files, from the docstrings of the modules that write them."""

from collections.abc import Iterator
from importlib import import_module

from ..markdown import details

MODULES = {
    "`plan --json`": "advice.plan.json_report",
    "`survive --json` and `--baseline`": "advice.survive.json_report",
    "`test --json` and `run --json`": "tools.suite.reports",
    "`validate --json`": "cli.commands.validate",
    "`diff --json`": "cli.commands.diff",
    "`explore --json`": "cli.commands.explore",
    "`sweep --json` and `--csv`": "tools.sweep.grid_results",
    "`lab check --json` and `lab grade --json`": "lab.json_report",
    "`lab grade --csv`": "lab.grades",
    "`run --trace`": "trace.saved",
    "`run --record`": "analysis.report.recording",
    "`test --baseline`": "tools.suite.baseline",
    "`explore --log` and `sweep --log`": "runner.batch.log",
    "Routes of `play`": "tools.play.server",
}


def page() -> Iterator[str]:
    yield "# JSON keys"
    yield "The [version policy](../formats.md#version-policy) covers these keys. Later releases may add others."
    for heading, module in MODULES.items():
        yield f"## {heading}"
        yield details(import_module(f"swarmsim.{module}"))
