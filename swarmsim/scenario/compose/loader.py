"""Loads stack files, or the Compose sections of a scenario, into a `Stack` of specs and warnings.

The steps follow docker/cli cli/compose/loader: read each file, check its version and forbidden keys, substitute
variables, check the schema, then decode, merge and convert. Docker stops at the first error, which can differ from run
to run. We report all errors up to the schema check together, and then all errors of the remaining steps.
"""

import copy
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from functools import reduce
from pathlib import Path
from typing import Any

from swarmsim.api.behaviour import has_similar_name, settings_from_labels
from swarmsim.api.empty_values import apply_empty_values
from swarmsim.api.records import dataclass
from swarmsim.api.specs import ConfigSpec, NetworkSpec, SecretSpec, ServiceSpec
from swarmsim.errors import Problem, ScenarioError
from swarmsim.text import join_and
from . import schema
from .convert import Converter, Naming, external_warning
from .decode import Body, ComposeConfig, Decoder
from .edits import edit_sources
from .interpolation import how_to_set, interpolate, shell_hint
from .measured import MEASURED, TIMES_SECTION, is_times_file, updated
from .merge import merge, without_contradicted_constraints, without_replaced_files
from .reader import KeyPath, base_folder
from .source import LineLookup, Source, raise_problems


class Stack:
    """The specs that `docker stack deploy` would create, each list in the order of creation.

    `external` has the names, by kind, of the objects that a service uses but the stack does not create. Their specs are
    also in `networks`, `secrets` and `configs`, because the simulation assumes that they exist. A stack keeps its
    Compose keys, so that `update` can merge more keys over a service.

    `combined_with` returns a `Stack` that represents several stacks. Its lists have the objects of all its `parts`.
    """

    def __init__(self, loaded: LoadedSources, naming: Naming) -> None:
        self._loaded = loaded
        self._naming = naming
        self.name = naming.stack
        # For a combined stack: all parts but the first.
        self.others: tuple[Stack, ...] = ()
        self._first_part: Stack | None = None  # for a combined stack: its first part
        self._depends_on_as_needs = False
        self._after_update: Callable[[ServiceSpec], ServiceSpec] | None = None
        if naming.stack:
            # The real `docker stack deploy` does not send `oom_score_adj`, unlike `docker service create` and `update`.
            for body in loaded.config.services.values():
                body.pop("oom_score_adj", None)
        self.warnings: list[str] = loaded.warnings()
        converter = self._converter(loaded)
        self.services: tuple[ServiceSpec, ...] = converter.services()
        self.networks: tuple[NetworkSpec, ...] = converter.networks()
        self.secrets: tuple[SecretSpec, ...] = converter.secrets()
        self.configs: tuple[ConfigSpec, ...] = converter.configs()
        self.external: dict[str, tuple[str, ...]] = {kind: tuple(names) for kind, names in converter.external.items()}
        #: The env, secret and config files that count as empty, as the stack file names them.
        self.missing_files = [*loaded.missing_env_files, *converter.missing_files]
        raise_problems(loaded.sources)

    def combined_with(self, others: Sequence[Stack]) -> Stack:
        """Combine this stack with others on the same cluster. An object that any of them creates is not external."""
        if not others:
            return self
        combined = copy.copy(self)
        combined._first_part, combined.others = self, tuple(others)
        parts = (self, *others)
        combined.services = tuple(spec for part in parts for spec in part.services)
        combined.external = {}
        obsolete = set()  # the warnings about external objects that another part creates
        for kind in self.external:
            created = {spec.name: spec for part in parts for spec in part._objects(kind, external=False)}
            external = {spec.name: spec for part in parts for spec in part._objects(kind, external=True)}
            setattr(combined, f"{kind}s", tuple((external | created).values()))
            combined.external[kind] = tuple(name for name in external if name not in created)
            obsolete |= {external_warning(kind, name) for name in external if name in created}
        warnings = (text for part in parts for text in part.warnings if text not in obsolete)
        combined.warnings = list(dict.fromkeys(warnings))
        return combined

    def _objects(self, kind: str, external: bool) -> list[Any]:
        return [spec for spec in getattr(self, f"{kind}s") if (spec.name in self.external[kind]) == external]

    @property
    def parts(self) -> list[Stack]:
        """The individual stacks in deployment order: each after the stacks that create its external objects."""
        waiting = [self._first_part or self, *self.others]
        ordered = []
        while waiting:
            ready = (stack for stack in waiting if not any(stack._uses(other) for other in waiting))
            ordered.append(next(ready, waiting[0]))  # in a cycle, no stack is ready
            waiting.remove(ordered[-1])
        return ordered

    def _uses(self, other: Stack) -> bool:
        """Return whether `other` creates an object that is external to this stack."""
        created = ((kind, spec.name) for kind in self.external for spec in other._objects(kind, external=False))
        return any(name in self.external[kind] for kind, name in created)

    def part_defining(self, service: str) -> Stack:
        """Return the individual stack that defines the service with this full name."""
        matches = (other for other in self.others if any(spec.name == service for spec in other.services))
        return next(matches, self._first_part or self)

    def treat_depends_on_as_needs(self) -> None:
        """Make a service exit while a service that it `depends_on` is not serving, unless its `needs` override that."""
        if self._first_part is not None:
            for part in self.parts:
                part.treat_depends_on_as_needs()
            self.services = tuple(spec for part in (self._first_part, *self.others) for spec in part.services)
        elif not self._depends_on_as_needs:
            self._depends_on_as_needs = True
            self.services = self._converter(self._loaded).services()

    def ignored_depends_on(self) -> list[tuple[str, str]]:
        """Return the (service, dependency) pairs from `depends_on` that have no effect on the run."""
        return [
            (name, needed)
            for part in self.parts
            if not part._depends_on_as_needs
            for name, body in part._loaded.config.services.items()
            if "needs" not in (body.get("x-sim") or {})
            for needed in body.get("depends_on") or ()
        ]

    def declares_needs(self, service: str) -> bool:
        """Return True if the service has `x-sim: {needs: ...}` as a key or as a label, even if it is empty."""
        part = self.part_defining(service)
        body = part._loaded.config.services.get(part.short_name(service), {})
        labels = {**((body.get("deploy") or {}).get("labels") or {}), **(body.get("labels") or {})}
        return "needs" in (body.get("x-sim") or {}) or "needs" in settings_from_labels(labels)

    def problem_with_needs(self, service: str, text: str) -> Problem:
        """Return a problem that points at the service's `needs` or `depends_on`."""
        part = self.part_defining(service)
        name = part.short_name(service)
        has_needs = "needs" in (part._loaded.config.services[name].get("x-sim") or {})
        keys = ("x-sim", "needs") if has_needs else ("depends_on",)
        return part.problem_at(("services", name, *keys), text)

    def problem_at(self, path: KeyPath, text: str) -> Problem:
        source = self._loaded.source_of(path)
        return Problem(source.file, source.line(path), text, path).without_secrets(source.data)

    def without(self, services: Iterable[str]) -> Stack:
        """Return a copy without the services that have these full names."""
        excluded = set(services)
        rest = copy.copy(self)
        rest.services = tuple(spec for spec in self.services if spec.name not in excluded)
        return rest

    def with_specs(self, change: Callable[[ServiceSpec], ServiceSpec], in_updates: bool = False) -> Stack:
        """Return a copy with `change` applied to the spec of every service, and optionally to what `update` returns."""
        changed = copy.copy(self)
        changed.services = tuple(map(change, self.services))
        changed.others = tuple(other.with_specs(change, in_updates) for other in self.others)
        changed._first_part = self._first_part and self._first_part.with_specs(change, in_updates)
        changed._after_update = change if in_updates else self._after_update
        return changed

    def with_measured(self, times: Mapping[str, Body]) -> Stack:
        """Return the stack with parsed values for `x-sim: {measured: ...}`, given by the services' full names."""
        if self._first_part is not None:
            return self._first_part.with_measured(times).combined_with([o.with_measured(times) for o in self.others])
        own = {
            name: times[full] for name in self._loaded.config.services if (full := self._naming.scope(name)) in times
        }
        return Stack(replace(self._loaded, config=_with_measured(self._loaded.config, own)), self._naming)

    def short_name(self, name: str) -> str:
        """Return a service's name in the file, without the stack prefix. Services of `others` keep their full names."""
        short = name.removeprefix(self._naming.scope(""))
        return short if short in self._loaded.config.services else name

    def update(self, name: str, patch: Mapping[str, Any], earlier: Sequence[Mapping[str, Any]] = ()) -> ServiceSpec:
        """Return the spec of the service `name` with `patch` merged over its original keys, like a second `-c` file.

        Unlike in a second file, a zero, false or empty value replaces the old value, as in `docker service update`.
        `patch` has the merged keys of all updates so far, and `earlier` lists the previous updates separately. If one
        of those emptied a list or mapping, its original items are dropped. Problems have no line number, because only
        the caller knows where the patch is.
        """
        if self._first_part is not None:
            return self.part_defining(name).update(name, patch, earlier)
        original = self._loaded
        first = original.sources[0]
        short_name = self.short_name(name)
        if short_name not in original.config.services:
            message = f"unknown service `{name}`; name a service that the file defines"
            raise ScenarioError([Problem(first.file, 0, message)])
        patch_source = Source.of_sections({"services": {short_name: patch}}, first.file, None, first.base)
        loaded = _load([patch_source], original.env, original.stand_in)
        base = reduce(apply_empty_values, earlier, original.config.services[short_name])
        base = reduce(without_contradicted_constraints, earlier, base)
        base = reduce(without_replaced_files, earlier, base)
        config = replace(original.config, services={**original.config.services, short_name: base})
        loaded.config = _merge_update(config, loaded.config, patch_source.data)
        loaded.sources = [*original.sources, patch_source]
        spec = self._convert_service(loaded, short_name)
        self._warn(*loaded.warnings())
        original.used_variables |= loaded.used_variables
        return self._after_update(spec) if self._after_update else spec

    def with_keys(self, name: str, keys: Mapping[str, Any]) -> Stack:
        """Return a stack with only the service `name`, in which `keys` replace its own. None removes a key."""
        if self._first_part is not None:
            return self.part_defining(name).with_keys(name, keys)
        original, short_name = self._loaded, self.short_name(name)
        given = {key: value for key, value in keys.items() if value is not None}
        first = original.sources[0]
        source = Source.of_sections({"services": {short_name: given}}, first.file, None, first.base)
        decoded = _load([source], original.env, original.stand_in).config.services[short_name]
        own = {key: value for key, value in original.config.services[short_name].items() if key not in keys}
        services = {
            **original.config.services,
            short_name: own | {key: decoded[key] for key in decoded if key in given},
        }
        stack = copy.copy(self)
        stack._loaded = replace(original, config=replace(original.config, services=services))
        stack._loaded.sources, stack.warnings = [*original.sources, source], []
        stack.services = (stack._convert_service(stack._loaded, short_name),)
        return stack

    def _convert_service(self, loaded: LoadedSources, short_name: str) -> ServiceSpec:
        """Return one service's spec, or raise `ScenarioError`. No problem stays in the sources, which are shared."""
        try:
            spec = self._converter(loaded).service(short_name)
            raise_problems(loaded.sources)
        finally:
            for source in loaded.sources:
                source.clear_problems()
        return spec

    def _converter(self, loaded: LoadedSources) -> Converter:
        converter = Converter(loaded.config, self._naming, loaded.stand_in, loaded.report, self._warn)
        converter.depends_on_as_needs = self._depends_on_as_needs
        converter.is_only_in_override = loaded.is_only_in_override
        return converter

    def _warn(self, *texts: str) -> None:
        self.warnings += [text for text in texts if text not in self.warnings]


@dataclass
class LoadedSources:
    """The sources of a stack, and the configuration that results from merging them."""

    sources: list[Source]
    env: Mapping[str, str]
    stand_in: bool  # treat missing env, secret and config files as empty
    config: ComposeConfig = field(default_factory=ComposeConfig)
    service_keys: list[str] = field(default_factory=list)  # the keys that occur in any service
    #: The warnings that Docker's client prints while decoding.
    client_warnings: list[str] = field(default_factory=list)
    own_warnings: list[str] = field(default_factory=list)  # those that Docker's client would not print
    unset: dict[str, str] = field(default_factory=dict)  # each unset variable -> ` (FILE:LINE)` of its first use, or ""
    #: The variables that the sources use: with `$`, without a value in `environment` or an env file, or as `~`.
    used_variables: set[str] = field(default_factory=set)
    missing_env_files: list[str] = field(default_factory=list)

    @property
    def watched_env(self) -> Mapping[str, str]:
        return _WatchedVariables(self.env, self.used_variables)

    def source_of(self, path: KeyPath) -> Source:
        """Return the source in which most leading keys of the path exist. In a tie, the last source wins."""
        return max(reversed(self.sources), key=lambda source: source.depth(path))

    def is_only_in_override(self, service: str) -> bool:
        path = ("services", service)
        return self.sources[0].depth(path) < len(path)

    def report(self, path: KeyPath, text: str) -> None:
        self.source_of(path).report(path, text)

    def warnings(self) -> list[str]:
        """Return the warnings of Docker's client, followed by our own."""
        warnings = list(dict.fromkeys(self.client_warnings))
        unsupported = sorted({*schema.UNSUPPORTED} & {*self.service_keys})
        if unsupported:
            warnings.append(f"Ignoring unsupported options: {', '.join(unsupported)}")
        for key in sorted({*schema.DEPRECATED} & {*self.service_keys}):
            warnings.append(f"Ignoring deprecated options: {key}: {schema.DEPRECATED[key]}")
        if self.unset:
            first, location = next(iter(self.unset.items()))
            subject = f"variable {first} is not set and defaults"
            if len(self.unset) > 1:
                subject = f"variables {', '.join(self.unset)} are not set and default"
            hint = f"use --env-file or --stand-in-env, or in a scenario env: {{{first}: …}}"
            hint = shell_hint(self.unset) + hint
            warnings.append(f"{subject} to an empty string, as in docker stack deploy{location}; {hint}")
        return warnings + list(dict.fromkeys(self.own_warnings))


class _WatchedVariables(Mapping[str, str]):
    """Variables that add each name that is looked up to `names`."""

    def __init__(self, values: Mapping[str, str], names: set[str]) -> None:
        self._values, self._names = values, names

    def __getitem__(self, name: str) -> str:
        self._names.add(name)
        return self._values[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._values)

    def __len__(self) -> int:
        return len(self._values)


# ---- the steps -------------------------------------------------------------------------------------------


def _load(sources: list[Source], env: Mapping[str, str], stand_in: bool) -> LoadedSources:
    """Validate, decode and merge the sources. The caller must raise any problems from decoding."""
    raise_problems(sources)
    loaded = LoadedSources(sources, env, stand_in)
    _check_versions(sources)
    validated = [_validate_source(source, loaded) for source in sources]
    raise_problems(sources)
    times: list[tuple[Source, dict[str, Body]]] = []
    for source, data in zip(sources, validated, strict=True):
        decoder = Decoder(source, loaded.watched_env, stand_in)
        loaded.config = merge(loaded.config, decoder.config(data))
        loaded.client_warnings += decoder.warnings
        loaded.missing_env_files += decoder.missing_files
        if TIMES_SECTION in data:
            times.append((source, decoder.times(data)))
    for source, by_service in times:
        loaded.config = _with_measured(loaded.config, by_service)
        if by_service and by_service.keys().isdisjoint(loaded.config.services):
            loaded.own_warnings.append(f"{Path(source.file).name} has no times for any service of this stack")
        elif (unknown := by_service.keys() - loaded.config.services) and loaded.config.services.keys() - by_service:
            names = join_and(sorted(unknown))  # perhaps the old names of the services that have no times
            loaded.own_warnings.append(f"{Path(source.file).name} has times for {names}, which this stack lacks")
    loaded.own_warnings += [*_drive_letter_warnings(loaded.config), *_label_warnings(loaded.config)]
    return loaded


def _label_warnings(config: ComposeConfig) -> Iterator[str]:
    for name, body in config.services.items():
        for label in [*(body.get("labels") or ()), *((body.get("deploy") or {}).get("labels") or ())]:
            if has_similar_name(label) and label.partition(".")[0] != "x-sim":
                yield f"service {name}: the label `{label}` has no effect; did you mean `x-sim`?"


def _drive_letter_warnings(config: ComposeConfig) -> Iterator[str]:
    """Warn of `a:/data` if the stack declares a volume `a`. Docker takes `a:` for a Windows drive."""
    for name, body in config.services.items():
        for mount in body.get("volumes") or ():
            # With a third part, as in `a:/data:ro`, the drive is in the source of a bind.
            letter, colon, _ = (mount.get("source") or mount.get("target") or "").partition(":")
            if colon and len(letter) == 1 and letter in config.volumes:
                yield (
                    f"service {name} does not mount the volume {letter}, because Docker takes `{letter}:` for a "
                    "Windows drive; give the volume a longer name"
                )


def _with_measured(config: ComposeConfig, times: Mapping[str, Body]) -> ComposeConfig:
    """Add measured times to the services that exist. They win over an earlier measurement."""
    services = dict(config.services)
    for name in (name for name in times if name in services):
        x_sim = services[name].get("x-sim") or {}
        services[name] = {**services[name], "x-sim": {**x_sim, MEASURED: updated(x_sim.get(MEASURED, {}), times[name])}}
    return replace(config, services=services)


def _merge_update(base: ComposeConfig, override: ComposeConfig, data: Mapping[str, Any]) -> ComposeConfig:
    """Merge the Compose keys of an update, including empty values. `data` has the keys before decoding."""
    services = dict(base.services)
    for name, body in override.services.items():
        if name in services:
            # Apply the empty values of both the raw and the decoded keys. The raw keys show an empty `env_file`, and
            # only the decoded keys show that `0s` is zero. A decoded empty `environment` is skipped, because it may
            # have come from an empty `env_file`.
            decoded = {key: value for key, value in body.items() if value or key != "environment"}
            services[name] = apply_empty_values(apply_empty_values(services[name], data["services"][name]), decoded)
            services[name] = without_replaced_files(without_contradicted_constraints(services[name], body), body)
    return merge(replace(base, services=services), override)


def _check_versions(sources: list[Source]) -> None:
    """Check that all files have the same version. Inline sections and files of times always use the newest version."""
    files = [source for source in sources if not (source.inline or is_times_file(source.data))]
    for source in files:
        source.minor = schema.minor_version(source.data, source.report)
        if source.minor != files[0].minor and None not in (source.minor, files[0].minor):
            text = f"version mismatched between two composefiles : 3.{files[0].minor} and 3.{source.minor}"
            source.report(("version",), f'{text}; write version: "3.{files[0].minor}"')


def _key_at(data: Any, path: KeyPath) -> str:
    """Name the key at `path`. In a list of variables or labels, that is the text before `=`."""
    for step in path:
        data = data[step]
    if (
        isinstance(path[-1], int)
        and path[-2] in ("environment", "labels")
        and (match := re.match(r"[\w.-]+(?==)", data))
    ):
        return match[0]
    return next(step for step in reversed(path) if isinstance(step, str))


def _validate_source(source: Source, loaded: LoadedSources) -> Mapping[str, Any]:
    """Return a source's data with variables substituted, after checking it against its version's schema."""
    schema.check_forbidden(source.data, source.report)

    def on_unset(path: KeyPath, name: str) -> None:
        line = source.line(path)
        if not name:
            where = f"{Path(source.file).name}:{line}" if line else Path(source.file).name
            warning = f"{where}: Docker takes each `$` in {_key_at(source.data, path)} for a variable, and deploys"
            loaded.own_warnings.append(f"{warning} a broken value; write `$$` instead")
            return
        loaded.unset.setdefault(name, f" ({Path(source.file).name}:{line})" if line else "")
        source.unset_hints.setdefault(path, f"{name} is not set, write {how_to_set(name)}")

    data = interpolate(source.data, loaded.watched_env, source.report, on_unset)
    reported = {problem.path for problem in source.problems}

    def report(path: KeyPath, text: str) -> None:
        """Report a schema violation, unless the key or one of its parents already has a problem."""
        if path in source.added_extensions:
            return
        if not any(path[:steps] in reported for steps in range(len(path) + 1)):
            source.report(path, text)

    if source.minor is not None:
        schema.check(data, source.minor, report)
    services = data.get("services")
    if not isinstance(services, Mapping):
        return data
    for body in services.values():
        if isinstance(body, Mapping):
            loaded.service_keys += [key for key in body if isinstance(key, str)]
    return data


# ---- entry points ----------------------------------------------------------------------------------------


def load_stack(
    files: Sequence[str],
    *,
    name: str,
    env: Mapping[str, str],
    stand_in: bool = False,
    overlay: Mapping[str, Any] | None = None,
    file: str = "",
    lines: LineLookup | None = None,
    is_redeploy: bool = False,
    edits: Mapping[str, Any] | None = None,
    contents: Sequence[Source] = (),
) -> Stack:
    """Load stack files as `docker stack deploy -c … NAME` would, or raise `ScenarioError`.

    With `stand_in`, missing env, secret and config files are treated as empty. `edits` maps paths to values that
    replace those in the files. With `contents`, these are used instead of the files, and nothing else is read either.

    `overlay` has the Compose sections of the scenario `file`, which are merged like a last `-c` file. `lines` maps
    their paths to line numbers, and file names in them are relative to the scenario. With `is_redeploy`, the overlay
    and edits were written for an earlier version of the stack, so they are skipped for services that are now gone.
    """
    assert files, "a stack has at least one file"
    if not name.strip(" \t\n'\""):
        raise ScenarioError([Problem(files[0], 0, f'invalid stack name: "{name}"; write stack: {{name: shop}}')])
    sources = list(contents) or _read_sources(files)
    if overlay and is_redeploy:
        overlay = _without_dropped_services(overlay, sources)
    if overlay:
        sources.append(Source.of_sections(overlay, file, lines, None if contents else Path(file).parent))
    if edits:
        raise_problems(sources)
        edit_sources(sources, edits, is_redeploy)
    return Stack(_load(sources, env, stand_in), Naming(name))


def _without_dropped_services(overlay: Mapping[str, Any], sources: list[Source]) -> dict[str, Any]:
    """Return the overlay with only the services that a file defines, or that the overlay itself gives an image."""
    sections = [source.data.get("services") for source in sources if isinstance(source.data, Mapping)]
    defined = {name for section in sections if isinstance(section, Mapping) for name in section}
    services = overlay.get("services")
    if not isinstance(services, Mapping):
        return dict(overlay)
    kept = {
        name: body
        for name, body in services.items()
        if name in defined or (isinstance(body, Mapping) and body.get("image"))
    }
    return {**overlay, "services": kept}


def load_inline(
    sections: Mapping[str, Any],
    *,
    file: str,
    base: str | os.PathLike[str],
    env: Mapping[str, str],
    lines: LineLookup | None = None,
    stand_in: bool = False,
) -> Stack:
    """Load the Compose sections that a scenario defines inline. Names get no stack prefix or stack labels."""
    source = Source.of_sections(sections, file, lines, Path(base))
    return Stack(_load([source], env, stand_in), Naming())


def _read_sources(files: Sequence[str]) -> list[Source]:
    """Read all files, and report their YAML errors together. Files that they name are relative to the first."""
    sources, problems = [], []
    for file in files:
        try:
            sources.append(Source.of_file(file, base_folder(files[0])))
        except ScenarioError as error:
            problems += error.problems
    if problems:
        raise ScenarioError(problems)
    return sources
