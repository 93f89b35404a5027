"""Warns of options that have no effect, because a mistyped name or prefix would otherwise test something else.

Of several files, one that uses the option is enough. The variables of `--env-file` are not checked, because such a file
usually serves other programs too.

For the same reason, it names the nodes that are assumed because no option gives them.
"""

import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from swarmsim.errors import SwarmsimError
from swarmsim.scenario.options.overrides import Overrides
from swarmsim.text import closest_match
from .output import echo

if TYPE_CHECKING:
    from swarmsim.scenario.loader import Scenario


def warn_of_unused(
    overrides: Overrides, scenarios: Sequence[Scenario], has_clients: bool = False, has_report: bool = False
) -> None:
    """With `has_clients`, a script or a user can deploy further images during the run.

    With `has_report`, the command prints the warnings of its runs, which name the stack files that were not read.
    """
    from swarmsim.analysis.checks.warnings import unread

    warnings = list(_replaced_sizes(overrides))
    if not has_report:
        warnings += [item.text for scenario in scenarios for item in unread(scenario.unread_files)]
    else:  # the report repeats them, but comes too late
        warnings += [text for scenario in scenarios for text in scenario.cost_warnings]
    if overrides.env:
        warnings += _unused_variables(overrides, scenarios)
    if overrides.private_image and not has_clients:
        warnings += _unused_prefixes(scenarios)
    for text in dict.fromkeys(warnings):
        echo(f"warning: {text}", file=sys.stderr)


def warn_of_unused_in_files(overrides: Overrides, files: Sequence[str], has_clients: bool = False) -> None:
    """Load the stack files if that is needed, for a command that otherwise leaves the loading to its workers."""
    from swarmsim.scenario.files.discovery import is_stack_file
    from swarmsim.scenario.run_spec import RunSpec

    stack_files = filter(is_stack_file, files) if overrides.env or overrides.private_image else ()
    try:
        scenarios = [RunSpec(file, overrides).load() for file in stack_files]
    except SwarmsimError:
        return  # the worker reports it as the result of that file
    warn_of_unused(overrides, scenarios, has_clients)


def echo_assumed_cluster(*scenarios: Scenario | None) -> None:
    """Say which nodes are assumed for the stack files among these, and for which if `--mtbf` chose several shapes."""
    from swarmsim.api.grouping import group_by
    from swarmsim.scenario.run_spec import describe_assumed_cluster

    groups = group_by(filter(None, scenarios), describe_assumed_cluster)
    for sentence in filter(None, groups):
        echo(sentence)
        for scenario in groups[sentence]:
            if scenario.shape_reason and len(groups) > 1:
                echo(" ".join(["  for", scenario.origin.file, *map(str, scenario.origin.overrides.settings())]))


def _replaced_sizes(overrides: Overrides) -> Iterator[str]:
    paths = {text.partition("=")[0].strip() for text in overrides.set}
    for role in ("managers", "workers"):
        if getattr(overrides, role) is not None and f"cluster.{role}" in paths:
            yield f"--{role} has no effect, because --set cluster.{role} replaces it; leave out one of them"


def _unused_variables(overrides: Overrides, scenarios: Sequence[Scenario]) -> Iterator[str]:
    from swarmsim.scenario.compose.origin import used_variables
    from swarmsim.scenario.deployment.deploys import stacks

    all_stacks = (stack for scenario in scenarios for stack in stacks(scenario.stack, scenario.deploys))
    used = {name for stack in all_stacks for name in used_variables(stack)}
    given = [text.partition("=")[0].strip() for text in overrides.env]
    for name in given:
        if name not in used:
            close = closest_match(name, sorted(used.difference(given)))
            hint = f"did you mean {close}?" if close else f"it replaces ${{{name}}}, and sets no container's variable"
            yield f"--env {name}: the stack does not use this variable; {hint}"


def _unused_prefixes(scenarios: Sequence[Scenario]) -> Iterator[str]:
    from swarmsim.scenario.deployment.deploys import images_used, stacks
    from swarmsim.world.sim.registry import is_within

    images: set[str] = set()
    for scenario in scenarios:
        steps = [entry.action for entry in scenario.timeline]
        images.update(images_used(stacks(scenario.stack, scenario.deploys), steps))
    for prefix in (prefix for scenario in scenarios for prefix in scenario.cluster.private_images):
        if not any(is_within(image, prefix) for image in images):
            yield (
                f"--private-image {prefix} matches no image; "
                "name a whole registry, namespace or repository, such as registry.example.com/shop"
            )
