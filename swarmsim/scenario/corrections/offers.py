"""Decides what each error shows: the corrected part, a guess that may differ from it, or candidates.

All wrong parts are rewritten and then loaded together, so the time stays linear. A rewrite that does not load is never
shown, and only a rewrite without a guess becomes a fix for editors.
"""

import re
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from swarmsim.api.grouping import group_by
from swarmsim.errors import Problem
from ..compose.candidates import MAX_CANDIDATES, Keyword, format_candidates, nearest, with_candidates
from ..compose.reader import KeyPath
from ..faults.base import Fault
from ..language.cluster_schema import ClusterConfig
from ..language.problems import MAX_PROBLEMS, ProblemCollector, allowed_keys, value_at
from ..language.properties import PROPERTIES
from ..language.selectors import KnownNames
from ..language.vocabulary import FUTURE_KEYS, VERBS
from .event_counts import EXAMPLES, Keys
from .keywords import SECTIONS, expectation_keywords, section_keywords, setting_keywords, verb_keywords
from .lines import HIDDEN, line_fixes, part_lines, with_changes
from .rewrites import Rewrite, moved, subject_of, verb_of, with_renamed_verbs

_CLUSTER = ("cluster",)
#: The message for an unknown word, with a hint that candidates can replace.
_UNKNOWN = re.compile(r"unknown (key|verb|subject) `.*; (did you mean|valid keys are|choose from|write one of) ")


def with_offers(
    data: Keys, text: str, problems: ProblemCollector, known: KnownNames, read: Callable[[Keys, ProblemCollector], None]
) -> list[Problem]:
    """Return the problems with their offers. `text` is "" for a scenario from Python, and `read` loads other data."""

    def check(other: Keys) -> list[Problem]:
        lines: dict[KeyPath, int] = {}  # a line for each part, because equal problems on one line count once
        collector = ProblemCollector(problems.file, lambda path: lines.setdefault(path[:2], len(lines) + 1))
        read(other, collector)
        return collector.collected

    own = [problem for problem in problems.collected if problem.file == problems.file]
    in_other_files = [problem for problem in problems.collected if problem.file != problems.file]
    return [*_Offers(data, own, known, check).explained(problems.file, text), *in_other_files]


class _Offers:
    """The corrections for a scenario's `data`. `check` loads other data, and returns its problems."""

    def __init__(
        self, data: Keys, problems: list[Problem], known: KnownNames, check: Callable[[Keys], list[Problem]]
    ) -> None:
        self.data, self.known = data, known
        self.problems = group_by(sorted(problems), _part_of)
        self.parts = _parts(data)
        self.rewrites: dict[KeyPath, Rewrite] = {}
        self.changes: dict[KeyPath, list[Any]] = {}
        self._rewrite_parts()
        self._rewrite_cluster()
        self.remaining = self._load(check) if self.changes else {}

    def _rewrite_parts(self) -> None:
        timeline: list[Keys] = []
        nodes = {*self.known.names, "leader"}
        labels = {f"{key}={value}" for own in self.known.labels.values() for key, value in own.items()}
        for part, keys in self.parts.items():
            values, rewrite = [keys], Rewrite(timeline, nodes, labels)
            if part in self.problems and part[0] == "expect":
                values = rewrite.expectations(keys)
            elif part in self.problems:
                values = [rewrite.entry(keys) if part[0] == "timeline" else rewrite.service(keys)]
            if values != [keys]:
                self.changes[part], self.rewrites[part] = values, rewrite
            if part[0] == "timeline":
                timeline += values

    def _rewrite_cluster(self) -> None:
        if not isinstance(self.data.get("cluster"), dict):
            return
        rewrite = Rewrite([])
        data = moved(self.data, allowed_keys(ClusterConfig), "cluster")
        cluster = rewrite.cluster(data["cluster"])
        if cluster != self.data["cluster"]:
            self.changes[_CLUSTER], self.rewrites[_CLUSTER] = [cluster], rewrite
        for key in self.data:
            if key not in data:
                rewrite.reasons.append(f"`{key}` belongs under `cluster`")
                self.changes[key,], self.rewrites[key,] = [], rewrite

    def _load(self, check: Callable[[Keys], list[Problem]]) -> dict[KeyPath, list[Problem]]:
        """Load all rewrites, and return the problems that remain in each part."""
        changes = self._with_references(self.changes)
        origins: dict[KeyPath, KeyPath] = {}  # splitting an expectation shifts the later ones
        for index in range(len(self.data["expect"]) if isinstance(self.data.get("expect"), list) else 0):
            for _ in changes.get(("expect", index), [None]):
                origins["expect", len(origins)] = ("expect", index)
        problems = check(with_changes(self.data, changes))
        remaining = group_by(problems, lambda problem: origins.get(_part_of(problem), _part_of(problem)))
        self._doubt_shared_verbs(changes)
        if _CLUSTER in remaining:
            self.changes = {part: values for part, values in self.changes.items() if len(part) > 1}
        return remaining

    def _doubt_shared_verbs(self, changes: dict[KeyPath, list[Any]]) -> None:
        """A verb names an entry only while no other entry has it, so renaming one can redirect a reference."""
        parts = [keys for part, old in self.parts.items() for keys in changes.get(part, [old])]
        entries = [changes.get(part, [keys])[0] for part, keys in self.parts.items() if part[0] == "timeline"]
        renamed = group_by(self.rewrites.values(), lambda rewrite: next(iter(rewrite.verbs.values()), ""))
        for verb, rewrites in renamed.items():
            is_shared = sum(verb in (verb_of(entry), entry.get("name")) for entry in entries) > 1
            if verb and is_shared and with_renamed_verbs(parts, {verb: ""}) != parts:
                for rewrite in rewrites:
                    rewrite.differences.append(f"several entries then have `{verb}`, so refer to them by a `name`")

    def _with_references(self, changes: dict[KeyPath, list[Any]]) -> dict[KeyPath, list[Any]]:
        """Add the parts that refer to a verb which these changes rename."""
        verbs = {old: new for part in changes for old, new in self.rewrites[part].verbs.items()}
        for keys in self.parts.values():
            verbs.pop(str(keys.get("name")), None)
        result = dict(changes)
        for part, keys in self.parts.items():
            values = with_renamed_verbs(changes.get(part, [keys]), verbs)
            if values != [keys] and part[0] != "services":
                result[part] = values
        return result

    def explained(self, file: str, text: str) -> list[Problem]:
        loaded = {part: values for part, values in self.changes.items() if part not in self.remaining}
        sure = self._with_references({part: loaded[part] for part in loaded if self._is_sure(part)})
        guessed = self._with_references(loaded)
        is_key_moved = any(not values for values in loaded.values())
        result = []
        for part, problems in list(self.problems.items())[:MAX_PROBLEMS]:
            if is_key_moved and part not in self.changes and part not in self.remaining:
                continue  # it only follows from the misplaced key
            if part in loaded:
                result.append(self._offer(part, sure if self._is_sure(part) else guessed))
                continue
            if part[:1] == ("expect",) and (word := _word_with_example(self.parts.get(part, {}))):
                result.append(replace(problems[0], text=f"an expectation has no `{word}`", offer=EXAMPLES[word]))
                continue
            if part in self.changes and (reasons := self.rewrites[part].reasons):
                problems = [replace(problems[0], text="; ".join([*reasons, self.remaining[part][0].text]))]
            result += [self._with_candidates(part, problem) for problem in problems[:MAX_PROBLEMS]]
        fixes = line_fixes(text, file, self.data, sure) if text and sure else ()
        return [replace(problem, fixes=fixes) for problem in result]

    def _is_sure(self, part: KeyPath) -> bool:
        return not self.rewrites[part].differences and HIDDEN not in "".join(part_lines(part, self.changes[part]))

    def _offer(self, part: KeyPath, changes: dict[KeyPath, list[Any]]) -> Problem:
        """Merge the problems of a part into one, which shows its rewrite."""
        rewrite, problems = self.rewrites[part], self.problems[part]
        shown = part if changes[part] else _CLUSTER
        lines = ["For example:" if rewrite.differences else "Write:", *part_lines(shown, changes[shown])]
        lines += [f"Note: {difference}." for difference in rewrite.differences]
        for old, new in rewrite.verbs.items():
            if any(with_renamed_verbs(keys, {old: new}) != keys for keys in self.parts.values()):
                lines.append(f"Also write `{new}` wherever the file refers to `{old}`.")
        if rewrite.differences:
            lines.append(_where_to_read(part, changes[shown][0]))
        reasons = rewrite.reasons or [re.sub(r"; (valid keys|choose from) .*", "", each.text) for each in problems]
        return replace(problems[0], text="; ".join(reasons), offer="\n  ".join(lines))

    def _with_candidates(self, part: KeyPath, problem: Problem) -> Problem:
        """Offer the words that are near an unknown word, or those that have a rejected value as a name or a value."""
        path = problem.path or ()
        owner = value_at(self.data, path[:-1])
        if problem.offer or part[:1] == ("services",) or not isinstance(owner, dict) or not path:
            return problem  # Compose keys get Docker's errors
        key, value, command = str(path[-1]), owner.get(path[-1]), _where_to_read(part, owner)
        keywords = self._keywords_at(path, owner)
        if keywords and _UNKNOWN.match(problem.text):
            is_condition = path[0] == "expect" or "when" in path[:-1]
            if is_condition and subject_of(owner) in ("service", "node"):
                command = f"Its conditions are {', '.join(PROPERTIES[subject_of(owner)])}. {command}"
            text, offer = with_candidates(problem.text, key, value, keywords, command)
            return replace(problem, text=text, offer=offer)
        if key in FUTURE_KEYS:
            return replace(problem, offer=format_candidates(key, value, nearest(key, value, keywords)))
        if key in VERBS and part[0] == "timeline":
            keywords = [word for word in verb_keywords(self.known) if word.key == value != key]
        elif key in ("at", "after", "from", "until"):
            keywords = []  # the value is the name of an entry, which may be a verb
        else:
            others = [word for word in keywords if word.key != key and not word.place]
            keywords = [word for word in others if isinstance(value, str) and value in word.values]
        if keywords and f"`{value}`" in problem.text:
            return replace(problem, offer=format_candidates(str(value), value, keywords[:MAX_CANDIDATES]))
        if key in VERBS and part[0] == "timeline" and isinstance(value, dict):
            return replace(problem, offer=command)
        return problem

    def _keywords_at(self, path: KeyPath, owner: Keys) -> list[Keyword]:
        """Return the words to search for a wrong key of the mapping `owner`, or [] if no model declares them."""
        if path[0] == "expect" or "when" in path[:-1]:
            return expectation_keywords(subject_of(owner)) if "event" not in owner else []
        if path[0] == "timeline" and "for_each" not in owner:
            return setting_keywords(verb_of(owner)) if verb_of(owner) else verb_keywords(self.known)
        return section_keywords(path[:-1]) if len(path) == 1 or path[0] in SECTIONS else []


def _parts(data: Keys) -> dict[KeyPath, Keys]:
    """Return the entries, the expectations and the services."""
    parts: dict[KeyPath, Any] = {}
    for section in ("timeline", "expect"):
        if isinstance(data.get(section), list):
            parts |= {(section, index): item for index, item in enumerate(data[section])}
    if isinstance(data.get("services"), dict):
        parts |= {("services", name): item for name, item in data["services"].items()}
    return {part: keys for part, keys in parts.items() if isinstance(keys, dict)}


def _word_with_example(keys: Keys) -> str:
    """Return the key that has an example. With `event`, `before` can be a field."""
    return next((word for word in keys if word in EXAMPLES and not (word == "before" and "event" in keys)), "")


def _part_of(problem: Problem) -> KeyPath:
    path = problem.path or ()
    return path[:2] if path[:1] in (("timeline",), ("expect",), ("services",)) else path[:1]


def _where_to_read(part: KeyPath, keys: Keys) -> str:
    if part[0] != "timeline" or subject_of(keys):
        return "`swarmsim docs scenario-keys` lists all keys."
    if verb := verb_of(keys):
        return f"`swarmsim list {'faults' if issubclass(VERBS[verb], Fault) else 'steps'} {verb}` lists its keys."
    return "`swarmsim list faults` and `swarmsim list steps` list all verbs."
