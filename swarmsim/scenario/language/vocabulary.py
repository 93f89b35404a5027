"""Defines the verbs and reserved names of the scenario language, and validates names.

A verb is the key that names a timeline entry's fault or step, such as `crash` or `scale`. Keys that are planned for
later versions are rejected now, so that adding them changes no existing file.

Only free text ever needs quotes. The language therefore has `6..` instead of `>=6` (a YAML error), `followers` instead
of `!leader` (a YAML tag), and `normal 1s 2s` instead of `normal(1s, 2s)` (which the comma splits inside `{}`). It also
avoids `on`, `off`, `yes` and `no`, which YAML 1.1 tools read as booleans.
"""

import re
from collections import ChainMap
from collections.abc import Mapping

from .. import faults, steps
from ..action import Action

#: All steps, and then all faults.
VERBS: Mapping[str, type[Action]] = ChainMap({}, faults.BY_VERB, steps.BY_VERB)  # type: ignore[arg-type]

#: The kinds of value that keys take, and how they are written.
VALUE_FORMS = {
    "duration": (
        "Numbers with the units `us`, `ms`, `s`, `m`, `h`, `d`, `w` and `y` (365 days), or their names, largest "
        "first: `16.5s`, `1m30s`, `30 days`, `1 h 54 min`. Even `0s` needs its unit. For a month, write `30d`. The "
        "limit is ten years, except for `mtbf` and the settings of Docker."
    ),
    "duration or range": (
        "A duration, or `1s..3s` with a unit at both ends. Each use picks a uniformly random number of "
        "microseconds, including both ends."
    ),
    "time": "`10s`, `steady`, `crash`, `crash.end` or `crash + 5s`. See docs/scenarios.md#time.",
    "count or range": "`12`, `10..12`, `6..` (at least) or `..6` (at most).",
    "percentage": "`0%` to `100%`. `99.9 %` and `99,9%` mean `99.9%`, but inside `{}` a comma needs quotes.",
    "size": "`512M` or `8GiB`, in powers of 1024 as in Docker.",
    "boolean": "Only `true` and `false`, not `yes`, `no`, `on` or `off`.",
    "string": "Any text. `error` and `refused` take a case-sensitive part of the message, without wildcards.",
}

#: Keys that are reserved for later versions, and rejected as "not supported yet".
FUTURE_KEYS = ("sometime",)
GROUPS = ("nodes", "managers", "workers", "followers")

#: Names that no host or entry may have: the keywords of selectors and times, and the verbs of the first release.
#: Never add to this set. An existing file may use any other name, including a verb that is added later.
RESERVED_NAMES = frozenset({
    "all", "any", "at", "end", "every", "followers", "for", "leader", "majority", "managers", "minority", "name",
    "node", "nodes", "none", "of", "one", "others", "parallel", "peers", "running", "sometime", "steady", "target",
    "times", "via", "wait", "when", "workers",
    "activate", "api", "campaign", "change_members", "clock", "corrupt", "crash", "create", "delay", "demote", "deploy",
    "disk", "drain", "drop_message", "duplicate", "freeze", "join", "kill", "label", "leave", "loss", "partition",
    "pause", "promote", "propose", "read", "remove", "remove_node", "remove_stack", "reorder", "rollback", "scale",
    "set_timer", "slow", "update", "update_swarm", "wipe",
})  # fmt: skip

_NAME = re.compile(r"[A-Za-z][A-Za-z0-9_-]*")
_HOST = re.compile(r"[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9])?(\.[A-Za-z0-9]([A-Za-z0-9_-]*[A-Za-z0-9])?)*")


def check_name(value: object) -> str:
    """Validate and return the `name:` of a timeline entry."""
    if not isinstance(value, str) or not _NAME.fullmatch(value):
        raise ValueError(f"`{value}` is not a valid name; use letters a to z, digits, - and _, starting with a letter")
    if value in RESERVED_NAMES:
        raise ValueError(f"`{value}` is a reserved word and cannot be used as a name; for example, write `my-{value}`")
    return value


def check_host(value: object) -> str:
    """Validate and return a node's name, which must be a hostname and not a reserved name."""
    if not isinstance(value, str) or not _HOST.fullmatch(value) or ".." in value or len(value) > 253:
        raise ValueError(f"`{value}` is not a valid hostname; use letters a to z, digits, -, _ and single dots")
    if value in RESERVED_NAMES or value.isdigit() or value.endswith((".target", ".end")):
        raise ValueError(f"`{value}` is a reserved word and cannot be used as a node name; write `node-{value}`")
    return value
