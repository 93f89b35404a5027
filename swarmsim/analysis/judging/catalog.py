"""Lists every kind of verdict and every built-in invariant, for `swarmsim list` and the reference."""

import inspect
from typing import NamedTuple

from ..checks import CHECKS
from ..invariants import observer
from ..invariants.monitors.base import Monitor

#: The verdicts that do not come from a class in `CHECKS`. A word in capitals stands for a name that varies.
_OTHER_VERDICTS = {
    "command": "The exit code of the script after `--` tells the truth about its deployment.\n\nIt is UNKNOWN if the "
    "scenario names a command that was not run. For its rules and limits, see docs/scripts.md#the-verdict. "
    "A controller's exit code is not judged; see docs/controllers.md.",
    "survives NAME": "The stack survives the failure case of `--failure NAME`.\n\nIt appears only as a FAIL, when "
    "all other verdicts pass but the stricter rules of docs/survive.md find a problem.",
    "invariants": "No built-in invariant was violated.\n\nIt replaces `timeline` and `convergence` in `explore`, and "
    "with `checks: invariants` or `checks: compare`. It is UNKNOWN if `stop_at` ends the run before an entry has "
    "fired. With a component, it also reports violations that no other verdict shows.",
    "harm": "Nothing lasting went wrong that the file does not accept.\n\nIt appears only if it does not pass. It "
    "fails for missing replicas or completions, a crash loop, a service that stays unreachable, a leader that cannot "
    "commit, a node that stays locked or expired, and harm to data. See docs/checks.md#harm.",
    "strict": "In a strict run, no PASS has a caveat.\n\nIt appears only if it does not pass. A caveat is the outcome "
    "`SwarmKit limitation` or `not judged`, an unreachable service behind `restored_within`, a node without overlay "
    "traffic or a removed port behind `reachable_within`, a replica that a command took away or whose node was away "
    "behind either, a link fault that requests ignore behind `lost`, or a leader that cannot commit behind "
    "`leader: any`. See docs/checks.md#strict-runs.",
    "same end": "A run with a crash point ends with the same objects, specs and results of updates as the run "
    "without it.\n\nTasks may be on other nodes. An ID counts as what it names. In the texts of a program, whatever "
    "differs between two undisturbed runs on different dates is ignored. A job must have run equally often. An update "
    "that has completed counts as the same as none.\n\nYour logic must also have had each of these effects at least as "
    "often: restarting a service, stopping a task, draining a node, scaling to 0, creating an object, removing a "
    "service and updating the swarm. It may restart a service, or remove one that it did not create, at most "
    "twice as often. A needless removal of its own service gets a caveat.\n\n"
    "Whatever the undisturbed run still changes in its second half, and in its last 12 hours, is left out with a "
    "caveat. A component can waive `different-end`, or one of its variants: `exists`, `replicas`, `labels`, "
    "`availability`, `update`, `runs`, `effect` and `spec`. If a label holds a time, write "
    '`waives = ["different-end/labels"]`. See docs/crash-points.md.',
    "pins": "The file was skipped, because a component changes a choice that it pins.\n\nIt is always UNKNOWN, and "
    "replaces all other verdicts, unless an invariant or a check of safety fails. "
    "See docs/components.md#the-regression-suite.",
    "EXPECTATION": "An entry of the scenario's `expect` holds.\n\nEach has a verdict that is named after its text. "
    "See docs/scenarios.md#expectations.",
    "CLASS": "An `Invariant` of your own holds.\n\nThe verdict has the name of your class. It is UNKNOWN if the class "
    "asks about a service that the run never has, or if another violation ends the run before its `at_end`. See "
    "docs/components.md#an-invariant-of-your-own.",
    "expectations and convergence": "These cannot be judged, because a saved trace has no usable result.\n\nIt is "
    "always UNKNOWN. Only `raft safety` and `task transitions` are checked again from the events.",
}


class InvariantGroup(NamedTuple):
    description: str
    kinds: dict[str, str]  # the meaning of each kind of violation


def verdict_descriptions() -> dict[str, str]:
    """Return the description of each kind of verdict. Its first line is a summary."""
    return {check.name: inspect.getdoc(check) or "" for check in CHECKS} | _OTHER_VERDICTS


def invariant_groups() -> dict[str, InvariantGroup]:
    """Return a group for each monitor that the observer uses, named after the monitor's module."""
    groups = {}
    for monitor in vars(observer).values():
        if inspect.isclass(monitor) and issubclass(monitor, Monitor) and monitor is not Monitor:
            name = monitor.__module__.rpartition(".")[2].replace("_", "-")
            groups[name] = InvariantGroup(inspect.getdoc(inspect.getmodule(monitor)) or "", monitor.kinds)
    return groups


def describe_checks() -> list[tuple[str, str]]:
    return [(name, text.partition("\n")[0]) for name, text in verdict_descriptions().items()]


def describe_invariants() -> list[tuple[str, str]]:
    return [(name, group.description.partition("\n")[0]) for name, group in invariant_groups().items()]
