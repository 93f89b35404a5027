"""From stack files, or the Compose sections of a scenario, to a `Stack`: what is created, and what should be said.

The order of work is Docker's (docker/cli cli/compose/loader): read each file; its version; forbidden keys, on the words
as written; variables; the schema; then decode, merge the files, convert. Docker stops at the first error, and which one
that is may change from run to run. Here all are told that one of two steps finds: the words, then what they mean.
"""

from __future__ import annotations

import copy
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import reduce
from pathlib import Path
from typing import Any

from ..api.behaviour import of_labels
from ..api.empty_values import cleared
from ..api.specs import ConfigSpec, NetworkSpec, SecretSpec, ServiceSpec
from ..errors import Problem, ScenarioError
from . import schema
from .convert import Converter, Naming, external_warning
from .decode import Config, Decoder
from .edits import edit_sources
from .interpolation import interpolate, set_with
from .merge import merge
from .source import KeyPath, Line, Source, stop


class Stack:
    """What `docker stack deploy` would create, each list in the order of creation; `warnings` are lines of text.

    `external` are the names, by kind, of what some service uses and the stack does not make: it is in the lists all the
    same, for it is taken to be there. The stack keeps its words, so that `update` can tell what a service becomes with
    more of them.

    After `beside` it stands for several stacks: the lists hold the objects of all, and `parts` are the stacks.
    """

    def __init__(self, loaded: Loaded, naming: Naming) -> None:
        self._loaded = loaded
        self._naming = naming
        self.name = naming.stack
        self.others: tuple[Stack, ...] = ()
        self._alone: Stack | None = None  # this stack without the others
        self._depends_on_as_needs = False
        if naming.stack:
            # `docker stack deploy` reads it and does not send it, as recorded; `docker service create` and `update` do.
            for body in loaded.config.services.values():
                body.pop("oom_score_adj", None)
        self.warnings: list[str] = loaded.warnings()
        converter = self._converter(loaded)
        self.services: tuple[ServiceSpec, ...] = converter.services()
        self.networks: tuple[NetworkSpec, ...] = converter.networks()
        self.secrets: tuple[SecretSpec, ...] = converter.secrets()
        self.configs: tuple[ConfigSpec, ...] = converter.configs()
        self.external: dict[str, tuple[str, ...]] = {kind: tuple(names) for kind, names in converter.external.items()}
        stop(loaded.sources)

    def beside(self, others: Sequence[Stack]) -> Stack:
        """This stack and others on one cluster. What one of them creates is not external to the whole."""
        if not others:
            return self
        whole = copy.copy(self)
        whole._alone, whole.others = self, tuple(others)
        parts = (self, *others)
        whole.services = tuple(spec for part in parts for spec in part.services)
        whole.external, shared = {}, set()
        for kind in self.external:
            made = {spec.name: spec for part in parts for spec in part._objects(kind, external=False)}
            wanted = {spec.name: spec for part in parts for spec in part._objects(kind, external=True)}
            setattr(whole, f"{kind}s", tuple((wanted | made).values()))
            whole.external[kind] = tuple(name for name in wanted if name not in made)
            shared |= {external_warning(kind, name) for name in wanted if name in made}
        whole.warnings = list(dict.fromkeys(text for part in parts for text in part.warnings if text not in shared))
        return whole

    def _objects(self, kind: str, external: bool) -> list[Any]:
        return [spec for spec in getattr(self, f"{kind}s") if (spec.name in self.external[kind]) == external]

    @property
    def parts(self) -> list[Stack]:
        """The single stacks in the order of their deployment: each after those that create what it calls external."""
        waiting = [self._alone or self, *self.others]
        ordered = []
        while waiting:
            ready = (one for one in waiting if not any(one._uses(other) for other in waiting))
            ordered.append(next(ready, waiting[0]))
            waiting.remove(ordered[-1])
        return ordered

    def _uses(self, other: Stack) -> bool:
        made = ((kind, spec.name) for kind in self.external for spec in other._objects(kind, external=False))
        return any(name in self.external[kind] for kind, name in made)

    def of(self, service: str) -> Stack:
        """The single stack that defines a service, given by its full name."""
        found = (other for other in self.others if any(spec.name == service for spec in other.services))
        return next(found, self._alone or self)

    def treat_depends_on_as_needs(self) -> None:
        """A service then exits while one that it `depends_on` is not serving, unless its `needs` say otherwise."""
        if self._alone is not None:
            for part in self.parts:
                part.treat_depends_on_as_needs()
            self.services = tuple(spec for part in (self._alone, *self.others) for spec in part.services)
        elif not self._depends_on_as_needs:
            self._depends_on_as_needs = True
            self.services = self._converter(self._loaded).services()

    def ignored_depends_on(self) -> list[tuple[str, str]]:
        """Pairs of a service and one that it `depends_on`, where that has no effect on the run."""
        return [
            (name, needed)
            for part in self.parts
            if not part._depends_on_as_needs
            for name, body in part._loaded.config.services.items()
            if "needs" not in (body.get("x-sim") or {})
            for needed in body.get("depends_on") or ()
        ]

    def declares_needs(self, service: str) -> bool:
        """Does the service have `x-sim: {needs: ...}`, even an empty one, as a key or as a label?"""
        part = self.of(service)
        body = part._loaded.config.services.get(part.short(service), {})
        labels = {**((body.get("deploy") or {}).get("labels") or {}), **(body.get("labels") or {})}
        return "needs" in (body.get("x-sim") or {}) or "needs" in of_labels(labels)

    def problem_with_needs(self, service: str, text: str) -> Problem:
        """A problem at the line that says what the service needs."""
        part = self.of(service)
        name = part.short(service)
        written = "needs" in (part._loaded.config.services[name].get("x-sim") or {})
        return part.problem_at(("services", name, *(("x-sim", "needs") if written else ("depends_on",))), text)

    def problem_at(self, path: KeyPath, text: str) -> Problem:
        source = max(reversed(self._loaded.sources), key=lambda source: source.depth(path))
        return Problem(source.file, source.line(path), text)

    def without(self, services: Iterable[str]) -> Stack:
        """The same stack, without these services (by their full names)."""
        left_out = set(services)
        rest = copy.copy(self)
        rest.services = tuple(spec for spec in self.services if spec.name not in left_out)
        return rest

    def with_specs(self, change: Callable[[ServiceSpec], ServiceSpec]) -> Stack:
        """The same stacks, with `change` applied to the spec of every service."""
        changed = copy.copy(self)
        changed.services = tuple(map(change, self.services))
        changed.others = tuple(other.with_specs(change) for other in self.others)
        changed._alone = self._alone and self._alone.with_specs(change)
        return changed

    def short(self, name: str) -> str:
        """What the file calls a service. Services of the `others` keep their full names."""
        return next((n for n in self._loaded.config.services if self._naming.scope(n) == name), name)

    def update(self, name: str, patch: Mapping[str, Any], earlier: Sequence[Mapping[str, Any]] = ()) -> ServiceSpec:
        """The service `name`, as it was created, with the keys of `patch` merged over it as a second `-c` would be.

        Unlike in a second file, a zero, false or empty value replaces the old one, as in `docker service update`.
        `earlier`: the updates that `patch` sums up. A list or mapping that one of them emptied starts empty.
        Problems have no line: the caller knows where the patch stands.
        """
        if self._alone is not None:
            return self.of(name).update(name, patch, earlier)
        before = self._loaded
        short = self.short(name)
        if short not in before.config.services:
            raise ScenarioError(
                [Problem(before.sources[0].file, 0, f"unknown service `{name}`; name a service that the file defines")]
            )
        words = Source.of_sections({"services": {short: patch}}, before.sources[0].file, None, before.sources[0].base)
        loaded = _load([words], before.env, before.stand_in)
        base = reduce(cleared, earlier, before.config.services[short])
        config = replace(before.config, services={**before.config.services, short: base})
        loaded.config = _merge_update(config, loaded.config, words.data)
        loaded.sources = [*before.sources, words]
        try:
            spec = self._converter(loaded).service(short)
            stop(loaded.sources)
        finally:
            for source in before.sources:
                source.forget()
        self._say(*loaded.warnings())
        return spec

    def _converter(self, loaded: Loaded) -> Converter:
        converter = Converter(loaded.config, self._naming, loaded.stand_in, loaded.tell, self._say)
        converter.depends_on_as_needs = self._depends_on_as_needs
        return converter

    def _say(self, *texts: str) -> None:
        self.warnings += [text for text in texts if text not in self.warnings]


@dataclass
class Loaded:
    """Sources, and the one configuration that they make.

    `keys` are those of all services; `said` is what the client prints on the way; `unset` are variables, and what is
    said.
    """

    sources: list[Source]
    env: Mapping[str, str]
    stand_in: bool
    config: Config = field(default_factory=Config)
    keys: list[str] = field(default_factory=list)
    said: list[str] = field(default_factory=list)
    unset: dict[str, str] = field(default_factory=dict)

    def tell(self, path: KeyPath, text: str) -> None:
        """A problem of the whole stands in the last source that has its key, else where most of the path is."""
        best = self.sources[0]
        for source in self.sources:
            if source.depth(path) >= best.depth(path):
                best = source
        best.wrong(path, text)

    def warnings(self) -> list[str]:
        """The client's lines, then of variables, of which the client says nothing."""
        found = list(dict.fromkeys(self.said))
        unsupported = sorted({*schema.UNSUPPORTED} & {*self.keys})
        if unsupported:
            found.append(f"Ignoring unsupported options: {', '.join(unsupported)}")
        for key in sorted({*schema.DEPRECATED} & {*self.keys}):
            found.append(f"Ignoring deprecated options: {key}: {schema.DEPRECATED[key]}")
        return found + list(self.unset.values())


# ---- the steps -------------------------------------------------------------------------------------------


def _load(sources: list[Source], env: Mapping[str, str], stand_in: bool) -> Loaded:
    """The words of all sources, checked, decoded and merged; the caller stops at what decoding finds."""
    stop(sources)
    loaded = Loaded(sources, env, stand_in)
    _versions(sources)
    words = [_words(source, loaded) for source in sources]
    stop(sources)
    for source, data in zip(sources, words, strict=True):
        decoder = Decoder(source, env, stand_in)
        loaded.config = merge(loaded.config, decoder.config(data))
        loaded.said += decoder.warnings
    return loaded


def _merge_update(base: Config, over: Config, data: Mapping[str, Any]) -> Config:
    """Merge the Compose keys of an update, including their empty values. `data`: the keys before they were decoded."""
    services = dict(base.services)
    for name, body in over.services.items():
        if name in services:
            # Only the decoded form shows that `0s` is zero. But an empty `env_file` decodes to an empty `environment`.
            decoded = {key: value for key, value in body.items() if value or key != "environment"}
            services[name] = cleared(cleared(services[name], data["services"][name]), decoded)
    return merge(replace(base, services=services), over)


def _versions(sources: list[Source]) -> None:
    """All files have the same; what a scenario writes has none, and is of the newest."""
    files = [source for source in sources if not source.inline]
    for source in files:
        source.minor = schema.minor_version(source.data, source.wrong)
        if source.minor != files[0].minor and None not in (source.minor, files[0].minor):
            text = f"version mismatched between two composefiles : 3.{files[0].minor} and 3.{source.minor}"
            source.wrong(("version",), f'{text}; write version: "3.{files[0].minor}"')


def _words(source: Source, loaded: Loaded) -> Mapping[str, Any]:
    """A source's data with its variables in place, checked against its version's schema."""
    schema.check_forbidden(source.data, source.wrong)

    def unset(path: KeyPath, name: str) -> None:
        line = source.line(path)
        where = f" ({Path(source.file).name}:{line})" if line else ""
        text = (
            f"variable {name} is not set and defaults to an empty string, as in docker stack deploy{where}; "
            f"write {set_with(name)}"
        )
        loaded.unset.setdefault(name, text)
        source.unset.setdefault(path, f"{name} is not set, write {set_with(name)}")

    data = interpolate(source.data, loaded.env, source.wrong, unset)
    told = set(source.troubled)

    def tell(path: KeyPath, text: str) -> None:
        if not any(path[:steps] in told for steps in range(len(path) + 1)):
            source.wrong(path, text)

    if source.minor is not None:
        schema.check(data, source.minor, tell)
    services = data.get("services")
    for body in services.values() if isinstance(services, Mapping) else ():
        loaded.keys += [key for key in body if isinstance(key, str)] if isinstance(body, Mapping) else []
    return data


# ---- doors -----------------------------------------------------------------------------------------------


def load_stack(
    files: Sequence[str],
    *,
    name: str,
    env: Mapping[str, str],
    stand_in: bool = False,
    overlay: Mapping[str, Any] | None = None,
    file: str = "",
    lines: Line | None = None,
    again: bool = False,
    edits: Mapping[str, Any] | None = None,
) -> Stack:
    """Stack files, deployed as `docker stack deploy -c … NAME` would; raises `ScenarioError`.

    `stand_in`: side files that are missing are taken as empty. `overlay`: Compose sections of the scenario `file`,
    merged as a last `-c`; `lines` knows the line of each of their paths, and their side files are looked for beside
    the scenario. `again`: they were written over other files; what they add to services that these have no more is left
    out. `edits`: values by their path, which replace those in the files.
    """
    assert files, "a stack has at least one file"
    if not name.strip(" \t\n'\""):
        raise ScenarioError([Problem(files[0], 0, f'invalid stack name: "{name}"; write stack: {{name: shop}}')])
    sources = _read(files)
    if overlay and again:
        overlay = _still_there(overlay, sources)
    if overlay:
        sources.append(Source.of_sections(overlay, file, lines, Path(file).parent))
    if edits:
        stop(sources)
        edit_sources(sources, edits, again)
    return Stack(_load(sources, env, stand_in), Naming(name))


def _still_there(overlay: Mapping[str, Any], sources: list[Source]) -> dict[str, Any]:
    """Without what it says of services that are in no file and that it does not make by itself."""
    sections = [source.data.get("services") for source in sources if isinstance(source.data, Mapping)]
    there = {name for section in sections if isinstance(section, Mapping) for name in section}
    services = overlay.get("services")
    if not isinstance(services, Mapping):
        return dict(overlay)
    kept = {
        name: body
        for name, body in services.items()
        if name in there or (isinstance(body, Mapping) and body.get("image"))
    }
    return {**overlay, "services": kept}


def load_inline(
    sections: Mapping[str, Any],
    *,
    file: str,
    base: str | os.PathLike[str],
    env: Mapping[str, str],
    lines: Line | None = None,
    stand_in: bool = False,
) -> Stack:
    """Compose sections that a scenario writes in place: each thing is called as written, without a stack's labels."""
    source = Source.of_sections(sections, file, lines, Path(base))
    return Stack(_load([source], env, stand_in), Naming())


def _read(files: Sequence[str]) -> list[Source]:
    """All files, with side files beside the first; what is no YAML is told of all together."""
    sources, problems = [], []
    for file in files:
        try:
            sources.append(Source.of_file(file, Path(files[0]).parent))
        except ScenarioError as error:
            problems += error.problems
    if problems:
        raise ScenarioError(problems)
    return sources


__all__ = ["Stack", "load_inline", "load_stack"]
