"""Selectors: which nodes or tasks an entry means (docs/scenarios.md#selectors).

`nodes` and `tasks` read the words and refuse what can never match. `runner.targets` finds whom they mean once the
entry fires.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from ..compose.images import sent
from ..faults.loss import parse_share
from .words import GROUPS, VERBS, did_you_mean, listed


@dataclass(frozen=True)
class Names:
    """Nodes by name: one, or a range."""

    names: tuple[str, ...]


@dataclass(frozen=True)
class Group:
    """`followers`, or all nodes of a role or with a label: resolved at load except for `followers`."""

    word: str
    names: tuple[str, ...]


@dataclass(frozen=True)
class Share:
    """`minority`, `majority`, or so many percent: how many that is depends on how many there are."""

    word: str

    def of(self, n: int) -> int:
        """A minority leaves a majority. Percentages are rounded down, but are never nobody."""
        if self.word == "minority":
            return (n - 1) // 2
        if self.word == "majority":
            return n // 2 + 1
        return max(int(n * parse_share(self.word)), 1)


@dataclass(frozen=True)
class CountOf:
    """So many, drawn among those of the group that are on."""

    count: int | Share
    group: Group


def how_many(count: int | Share, n: int) -> int:
    """So many out of `n`."""
    return count if isinstance(count, int) else count.of(n)


@dataclass(frozen=True)
class Leader:
    """The manager that is up and leads in the highest term."""


@dataclass(frozen=True)
class NodesRunning:
    """Where a task's newest container runs, or (`task` None) all nodes on which a service's containers run."""

    service: str
    task: str | None
    word: str


@dataclass(frozen=True)
class TargetOf:
    """Whoever that entry hit."""

    entry: str


@dataclass(frozen=True)
class Many:
    parts: tuple[Any, ...]


@dataclass(frozen=True)
class Tasks:
    """Containers of a service: all that run, `count` of them drawn, or the newest of the task `name`."""

    service: str
    count: int | Share | None = None
    name: str | None = None
    word: str = ""


#: The node that the event names for which the entry waited.
NODE_OF_EVENT = "node of event"

NodeSelector = Names | Group | CountOf | Leader | NodesRunning | TargetOf | Many


@dataclass()
class Known:
    """What selectors may name: the cluster's nodes, the services, the entries."""

    managers: Sequence[str]
    workers: Sequence[str]
    labels: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    services: Sequence[str] = ()  # full names
    aliases: Mapping[str, str] = field(default_factory=dict)  # short name -> full name, "" where two share it
    entries: Any = None  # moments.Moments
    stacks: Sequence[str] = ()
    images: Sequence[str] = ()  # of the services, by tag
    bare: bool = False  # no host is in a swarm at 0s
    open: bool = False  # a command may create any service

    @property
    def names(self) -> list[str]:
        return [*self.managers, *self.workers]

    # -- services --
    def add_services(self, names: Sequence[str]) -> None:
        """More services, each with its short names: `web` for `shop_web`."""
        services = dict.fromkeys(self.services)
        new = [name for name in dict.fromkeys(names) if name not in services]
        services |= dict.fromkeys(new)
        aliases = dict(self.aliases)
        for full in new:
            for i, letter in enumerate(full):
                if letter == "_" and (short := full[i + 1 :]) and short not in services:
                    aliases[short] = "" if short in aliases else full
        self.services, self.aliases = list(services), aliases

    def service(self, word: Any) -> str:
        """The full name of a service; `web` will do for `shop_web` where one service ends so."""
        if not isinstance(word, str):
            raise ValueError(f"`{word}` is not a service; {self._services()}")
        if word in self.services:
            return word
        full = self.aliases.get(word)
        if full:
            return full
        if full == "":
            both = [s for s in self.services if s.endswith(f"_{word}")]
            raise ValueError(f"`{word}` could be {' or '.join(both)}; write the full name")
        if self.open:
            return word
        close = did_you_mean(word, [*self.services, *self.aliases])
        if close:
            raise ValueError(f"unknown service `{word}`; did you mean `{close}`?")
        raise ValueError(f"unknown service `{word}`; {self._services()}")

    def _services(self) -> str:
        return f"the services are {listed(self.services)}" if self.services else "the file has no services"

    # -- images --
    def image(self, word: Any) -> str:
        """One that services have, as the client sends it; others would be pushed for nobody."""
        name = sent(word) if isinstance(word, str) else word
        if name in self.images:
            return str(name)
        close = did_you_mean(str(name), self.images)
        there = f"the images are {listed(self.images)}" if self.images else "no service has an image with a tag"
        raise ValueError(f"no service has the image `{word}`; " + (f"did you mean `{close}`?" if close else there))

    # -- nodes --
    def node(self, word: str) -> str:
        if word in self.names:
            return word
        raise ValueError(self._unknown(word))

    def _unknown(self, word: str) -> str:
        close = did_you_mean(word, [*GROUPS, "leader"])
        if close and close not in self.names and word not in VERBS:
            return f"unknown node `{word}`; did you mean `{close}`?"
        return f"unknown node `{word}`; the cluster has {listed(self.names)}"

    def range(self, text: str) -> Names:
        first, _, last = text.partition("..")
        names = self.names
        start, stop = names.index(self.node(first)), names.index(self.node(last))
        if start > stop:
            raise ValueError(f"`{text}` is in descending order; write {last}..{first}")
        return Names(tuple(names[start : stop + 1]))

    def group(self, word: str) -> Group | None:
        if word in GROUPS:
            names = {"nodes": self.names, "workers": self.workers}.get(word, self.managers)
            if not names:
                raise ValueError(f"the cluster has no {word}")
            return Group(word, tuple(names))
        if "=" in word:
            key, _, value = (part.strip() for part in word.partition("="))
            names = [n for n in self.names if self.labels.get(n, {}).get(key) == value]
            if not names:
                labels = sorted({f"{k}={v}" for node in self.labels.values() for k, v in node.items()})
                has = f"the labels are {listed(labels)}" if labels else "no node has a label"
                raise ValueError(f"no node has the label `{word}`; {has}")
            return Group(word, tuple(names))
        return None


_SPACES = re.compile(r"\s+")
_OF = re.compile(r"(\S+) of (.+)")


def nodes(value: Any, known: Known) -> NodeSelector:
    """Read the words of a node selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of nodes is empty; name at least one node, or remove the key")
        return Many(tuple(nodes(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a node; {_examples(known)}")
    text = _SPACES.sub(" ", value.strip())
    if text == "leader":
        return Leader()
    if text == NODE_OF_EVENT:
        return TargetOf(NODE_OF_EVENT)
    if text in known.names:
        return Names((text,))
    counted = _OF.fullmatch(text)
    if counted:
        return _count(counted[1], counted[2], known)
    group = known.group(text)
    if group is not None:
        return group
    if text.startswith(("node running ", "nodes running ")):
        return _running(text, known)
    if text.endswith(".target"):
        return _target(text.removesuffix(".target"), known)
    if ".." in text:
        return known.range(text)
    if "," in text:
        raise ValueError(f"`{text}`: multiple nodes must be a list; write [{text}]")
    if text in ("all", "all nodes"):
        raise ValueError(f"unknown node `{text}`; to select all nodes, write nodes")
    raise ValueError(known._unknown(text))


def _examples(known: Known) -> str:
    return f"write {known.names[-1]}, leader or one of workers" if known.names else "the cluster has no nodes"


def _running(text: str, known: Known) -> NodesRunning:
    what = text.split(" ", 2)[2]
    if text.startswith("nodes "):
        return NodesRunning(known.service(what), None, text)
    task = _task(what, known)
    if task is None:
        raise ValueError(f"`{text}` needs a task; write node running {what}.1, or nodes running {what}")
    return NodesRunning(task.service, task.name, text)


def _number(word: str) -> int | Share:
    if word == "one":
        return 1
    if word.isdigit() and int(word) > 0:
        return int(word)
    if word in ("minority", "majority") or (word.endswith("%") and parse_share(word) > 0):
        return Share(word)
    raise ValueError(f"`{word} of`: `{word}` is not a valid count; write one, 2, 3 …, 30%, minority or majority")


def _count(count: str, group: str, known: Known) -> CountOf:
    n = _number(count)
    found = known.group(group)
    if found is None:
        close = did_you_mean(group, GROUPS)
        groups = "groups are nodes, managers, workers, followers, LABEL=VALUE"
        hint = f"did you mean `{count} of {close}`?" if close else groups
        raise ValueError(f"`{group}` is not a group; {hint}")
    most = len(found.names) - (found.word == "followers")
    if not 0 < how_many(n, most) <= most:
        raise ValueError(f"`{count} of {group}` can never match; there {_are(most, group)}")
    return CountOf(n, found)


def _are(n: int, group: str) -> str:
    return f"is only 1 ({group})" if n == 1 else f"are only {n} {group}"


def _target(entry: str, known: Known) -> TargetOf:
    assert known.entries is not None, "no timeline to look in"
    found = known.entries.find(entry)
    if found.what.aims[found.verb] not in ("nodes", "host", "tasks"):
        raise ValueError(f"`{entry}.target`: `{entry}` does not target nodes; refer to a fault or a drain")
    return TargetOf(found.label)


def tasks(value: Any, known: Known) -> Tasks | Many:
    """Read the words of a task selector."""
    if isinstance(value, list | tuple):
        if not value:
            raise ValueError("the list of tasks is empty; name at least one task, or remove the key")
        return Many(tuple(tasks(part, known) for part in value))
    if not isinstance(value, str):
        raise ValueError(f"`{value}` is not a task; write web, web.3 or one of web")
    text = _SPACES.sub(" ", value.strip())
    counted = _OF.fullmatch(text)
    if counted:
        return Tasks(known.service(counted[2]), count=_number(counted[1]), word=text)
    task = _task(text, known)
    if task is not None:
        return task
    if text in known.names and text not in known.services:
        raise ValueError(f"`{text}` is a node, not a task; for example, write {_any(known)}.1, or crash: {text}")
    return Tasks(known.service(text), word=text)


def _any(known: Known) -> str:
    return known.services[0] if known.services else "web"


def _task(text: str, known: Known) -> Tasks | None:
    """`web.3` or `agent.w1`; None when the words are a service's name alone."""
    if text in known.services or text in known.aliases or "." not in text:
        return None
    # A node's name may have dots, and so may a service's: the longest service that fits wins.
    for i in sorted((i for i, c in enumerate(text) if c == "."), reverse=True):
        word, rest = text[:i], text[i + 1 :]
        if word in known.services or known.aliases.get(word):
            if (rest.isdigit() and int(rest) > 0) or rest in known.names:
                service = known.service(word)
                return Tasks(service, name=f"{service}.{rest}", word=text)
            if rest == "0":
                raise ValueError(f"`{text}`: slot numbers start at 1; write {word}.1")
            raise ValueError(f"`{rest}` is neither a slot nor a node; write {word}.1")
    service, _, rest = text.rpartition(".")
    known.service(service)
    raise ValueError(f"`{text}` could be several tasks; write the service's full name before .{rest}")


def manager(value: Any, known: Known, refused: bool = False) -> str:
    """`via:` one manager's name; a worker's too, if the step shall be `refused`, or if roles are not known yet."""
    if isinstance(value, str) and value in (known.names if refused or known.bare else known.managers):
        return value
    if isinstance(value, str) and value in known.workers:
        raise ValueError(
            f"`{value}` is a worker, but only managers accept commands; the managers are {listed(known.managers)}"
        )
    raise ValueError(f"unknown manager `{value}`; the managers are {listed(known.managers)}")


def candidates(selector: NodeSelector) -> tuple[str, ...]:
    """Whom it may hit, as far as the file alone says; nobody where that depends on the run."""
    if isinstance(selector, CountOf):
        selector = selector.group
    if isinstance(selector, Names | Group):
        return selector.names
    parts = [candidates(part) for part in selector.parts] if isinstance(selector, Many) else []
    return tuple(name for names in parts for name in names) if all(parts) else ()


def expected_nodes(value: Any, known: Known) -> NodeSelector:
    """Nodes in an expectation: names, ranges, groups and `.target`, nothing that the world must answer."""
    found = nodes(value, known)
    for part in flat(found):
        if isinstance(part, CountOf | NodesRunning | Leader) or (isinstance(part, Group) and part.word == "followers"):
            raise ValueError(
                f"`{value}` can change during a run; `expect` accepts only names, ranges, groups and .target"
            )
    return found


def flat(selector: Any) -> list[Any]:
    """The parts of a list, lists in lists unfolded."""
    if isinstance(selector, Many):
        return [leaf for part in selector.parts for leaf in flat(part)]
    return [selector]
