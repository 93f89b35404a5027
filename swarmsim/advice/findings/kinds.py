"""Reads `kinds.toml`, which has one row for each kind of finding (docs/reference/findings.md).

A name means the same in `plan`, in `survive` and in `x-sim: accept`. `Cause` lists those of `survive`.
"""

import tomllib
from collections.abc import Mapping, Sequence
from enum import StrEnum
from importlib.resources import files
from typing import Any, NamedTuple

from .finding import Basis, Rank


class Trait(StrEnum):
    ABOUT_DATA = "about-data"  # `accept: data` covers it
    EXPLAINS_WAIT = "explains-wait"  # it says why Docker's client would wait for the service
    FROM_CATALOGUE = "from-catalogue"  # it rests on what is recorded about a program, such as its role
    NORMAL_FOR_A_MEMBER = "normal-for-a-member"  # only the loss of the cluster's quorum is reported
    LACK_OF_NODES = "lack-of-nodes"  # more nodes would remove it
    DOCKER_DEFAULT = "docker-default"  # it applies to most services in most stacks
    UNAVOIDABLE = "unavoidable"  # a fix can only shorten it
    CHOSEN = "chosen"  # it is the price of a constraint, which the user has written on purpose
    BRIEF = "brief"  # a short outage that matters only if clients depend on the service
    ON_ITS_NODE = "on-its-node"  # the failed node is the one that runs the service's only task
    CURED_BY_STOP_FIRST = "cured-by-stop-first"
    NEEDS_DETAIL = "needs-detail"  # the reason is not enough, so the problem's `detail` is shown even without `--all`


class FindingKind(NamedTuple):
    """The first three fields are decisions, so they have no defaults."""

    rank: Rank | None  # None for `data`, which ranks by what the service keeps
    is_timed: bool  # in `survive`, its effect is the service's time down
    traits: frozenset[Trait]

    # -- for `survive` --
    #: The keys of the service that are to blame, separated by spaces. The first that the file has is quoted.
    keys: str = ""
    keys_by_subject: Mapping[str, str] = {}  # those that are to blame instead, by the problem's subject
    deciding_key: str = ""  # if a whole section such as `update_config` is to blame: the key in it that decides
    #: May contain `{node}`, the only node that the service may use, and `{needed}`, the service that it needs.
    reason: str = ""
    #: Follows the reason in the reference, and says what to do. A report shows the fixes that it has tested instead.
    help: str = ""
    resolved: str = ""  # says that a fix has removed it, if its effect is not measured as downtime

    # -- for `plan` --
    title: str = ""
    basis: Basis = Basis.NOT_KNOWN  # of its findings, unless they state another
    errors: Sequence[str] = ()  # the conditions under which it is an error
    warnings: Sequence[str] = ()

    @property
    def conditions(self) -> str:
        levels = {"an error": self.errors, "a warning": self.warnings}
        return "\n".join(f"It is {level} if {case}." for level, cases in levels.items() for case in cases)


def _read(row: dict[str, Any]) -> FindingKind:
    row["rank"] = None if row["rank"] == "data" else Rank[row["rank"].upper().replace("-", "_")]
    row["traits"], row["basis"] = frozenset(map(Trait, row["traits"])), Basis(row.get("basis", Basis.NOT_KNOWN))
    return FindingKind(**row)


_ROWS = tomllib.loads(files(__package__).joinpath("kinds.toml").read_text("utf-8"))
KINDS = {name: _read(row) for name, row in _ROWS.items()}
OF_PLAN = [name for name, kind in KINDS.items() if kind.title]


def is_timed(name: str) -> bool:
    return KINDS[name].is_timed


def has_trait(name: str, *traits: Trait) -> bool:
    """Return whether the kind of finding has any of the traits."""
    return not KINDS[name].traits.isdisjoint(traits)
