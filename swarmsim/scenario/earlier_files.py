"""Reads the scenarios, sessions and tests of earlier releases as they were meant.

The texts here are those that these releases wrote. Do not update them when a message changes.
"""

import re
from typing import Any

from .repairs import allowing_repair

#: Matches the comments of older sessions, which do not name a release.
OLD_SESSION = re.compile(r"^# (Recorded by `swarmsim serve`|Recorded from a live|Played by hand)", re.MULTILINE)
_OLD_TEST = re.compile(r"(?:#.*\n)*# Played by hand\.\r?\n((?:#.*\n)*)# Saved by swarmsim 0\.6\.0: scenario\.")

#: Error texts of earlier swarmsim versions -> Docker's texts, so that scenarios that quote the old ones still match.
_OUTDATED_TEXTS = {
    "Cannot connect to the Docker daemon. Is": "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is",
    "Failed to remove some resources from stack": "failed to remove some resources from stack",
}
#: Earlier versions also put gRPC's prefix before errors that come from the engine or the client.
_OUTDATED_PREFIX = re.compile(
    r"^rpc error: code = \w+ desc = "
    r"(?=Cannot connect|This node is|Timeout was|error during connect|scale can|max-concurrent can|\w+ \S+ not found$)"
)


def upgraded_error_text(text: str) -> str:
    updated = _OUTDATED_PREFIX.sub("", text)
    for old, new in _OUTDATED_TEXTS.items():
        updated = updated.replace(old, new)
    return updated


def upgraded_expectations(expect: list[Any], text: str) -> list[Any]:
    """Return the valid `expect` of a file with this `text`, as it was meant if it is a test that 0.6.0 saved.

    Such a test has exact counts, and names its broken services only in a comment. It does not say which services needed
    its waiver, so that covers all those that it names. Later tests are stamped `test`, and are read as written.
    """
    if not (header := _OLD_TEST.match(text)):
        return expect
    broken = re.findall(r"(\S+) (?:does not recover|never ends)", header[1])
    broken += [item["service"] for item in expect if item.get("update") in ("paused", "rollback_paused")]
    named = sorted({*broken, *(item["service"] for item in expect if "service" in item)})
    return [e | {"services": named} if e == {"convergence": "waived"} else allowing_repair(e, broken) for e in expect]
