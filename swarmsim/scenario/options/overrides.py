"""Declares the command-line options that change a run (docs/running.md, docs/stacks.md).

Each option is a field of `Overrides`, which defines it for every command, for `swarmsim.load`, and for the printed
command that repeats a run. `run_spec.py` applies the options. `swarmsim --help` imports this module, so keep it light.
"""

import os
import re
from collections.abc import Collection, Mapping
from dataclasses import Field, field, fields, replace
from typing import TYPE_CHECKING, Any, NamedTuple

from swarmsim.api.records import dataclass
from swarmsim.api.values import plain_value
from swarmsim.errors import SwarmsimError
from swarmsim.text import format_names, shell_quote, suggest
from .arguments import check_switches, read_list
from .class_text import ClassText, with_classes_of

if TYPE_CHECKING:
    from .settings import Setting


def _option(default: Any, metavar: str | None, text: str, *flags: str) -> Any:
    """Declare an option. A default of False makes it a switch, and a default of () makes it repeatable."""
    return field(default=default, metadata={"metavar": metavar, "help": text, "flags": flags})


def _stack_option(default: Any, metavar: str | None, text: str, *flags: str) -> Any:
    """Declare an option that applies only to stack files. A scenario has keys for the same purpose."""
    return field(default=default, metadata={"metavar": metavar, "help": text, "flags": flags, "stack": True})


@dataclass(frozen=True)
class Overrides:
    """The options of a run, in the order in which they are printed. A field that has its default was not given."""

    crash: tuple[str, ...] = _option(
        (), "NODES@AT[+FOR]", "Add a crash, such as w1@10s+30s. Without +FOR, the nodes stay off."
    )
    mtbf: str | None = _option(
        None, "DURATION", "Crash each node at random for a year, with this mean time between failures, such as 30d."
    )
    mttr: str | None = _option(None, "DURATION", "With --mtbf, the mean time to repair a node, such as 1h.")
    request: tuple[str, ...] = _option(
        (), "SERVICE@RATE", "Add a client that sends requests, such as web@50/s or traefik:web@50/s."
    )
    managers: str | None = _stack_option(
        None, "N|NAMES", "Managers for a stack file: a number, or names such as m1,m2,m3."
    )
    workers: str | None = _stack_option(None, "N|NAMES", "Workers for a stack file: a number, or names such as nas,w2.")
    label: tuple[str, ...] = _stack_option(
        (), "NODES:KEY=VALUE", "Label nodes for a stack file, such as w1..w2:zone=a."
    )
    node: tuple[str, ...] = _stack_option(
        (), "NODES:KEY=VALUE", "Set the cpus, memory, platform, plugins or images of nodes, such as w1:memory=32GiB."
    )
    nodes: str | None = _stack_option(
        None, "FILE", "Read the nodes from a file: output of `docker node inspect`, or a `cluster:` section."
    )
    env: tuple[str, ...] = _stack_option(
        (), "NAME[=VALUE]", "Set a variable for a stack file. NAME alone takes the value from the shell."
    )
    env_file: tuple[str, ...] = _stack_option((), "FILE", "Read variables for a stack file from a file such as .env.")
    stand_in: bool = _stack_option(False, None, "Treat missing env, secret and config files as empty.")
    stand_in_env: bool = _stack_option(False, None, "Give unset variables stand-in values; implies --stand-in.")
    over: tuple[str, ...] = _stack_option(
        (), "FILE", "Merge another stack file over the first, and over each file of --deploy.", "-c", "--over"
    )
    stack: str = _stack_option("", "NAME", "Name of the stack; default: the file's name without its extension.")
    deploy: tuple[str, ...] = _stack_option(
        (), "FILE@AT", "Redeploy the stack, such as shop.v2.yml@30s. Not for `explore`."
    )
    prune: bool = _stack_option(False, None, "On redeploy, remove services that are no longer in the file.")
    with_stack: tuple[str, ...] = _stack_option(
        (), "[NAME=]FILE", "Deploy another stack on the same cluster, such as proxy.yml."
    )
    depends_on_as_needs: bool = _stack_option(
        False, None, "Make a service exit while a service that it depends on is down."
    )
    private_image: tuple[str, ...] = _stack_option(
        (), "PREFIX", "Images that need credentials, such as registry.example.com."
    )
    with_registry_auth: bool = _stack_option(False, None, "Send registry credentials to the nodes when deploying.")
    set: tuple[str, ...] = _option(
        (), "PATH=VALUE", "Override a key of the scenario or stack, such as cluster.managers=5."
    )
    failure: tuple[str, ...] = _option((), "NAME", "Apply one of the failures of `survive`, such as gone:w1.")
    missing: tuple[str, ...] = _option(
        (), "IMAGE", "Treat this image as missing from the registry; all other images exist."
    )
    without: tuple[str, ...] = _option((), "RULE", "Disable a rule; `swarmsim list rules` shows them all.")
    with_: tuple[str, ...] = _option((), "RULE", "Re-enable a rule that the file disables.")
    with_component: tuple[str | type, ...] = _option(
        (), "MODULE:CLASS", "Replace a SwarmKit component with your own class, such as mine:BinPack."
    )

    def adding(self, **options: Any) -> Overrides:
        """Return a copy with more options, given as Python values. A repeatable option keeps its earlier values."""
        changed: dict[str, Any] = {}
        for name, value in options.items():
            if name not in OPTIONS:
                hint = suggest(name, OPTIONS, f"there are {format_names(list(OPTIONS))}")
                raise SwarmsimError(f"there is no option `{name}`; {hint}")
            if value is None:
                continue
            value = plain_value(value)
            if OPTIONS[name].default == ():
                changed[name] = (*getattr(self, name), *_repeatable_values(name, value))
            elif OPTIONS[name].default is False:
                check_switches(**{name: value})
                changed[name] = bool(value)
            elif isinstance(value, list | tuple):  # names of nodes; an empty list means 0 nodes
                changed[name] = ",".join(map(str, value)) or "0"
            else:
                changed[name] = str(value)
        return replace(self, **changed)

    def given(self) -> dict[str, Any]:
        return {name: getattr(self, name) for name, option in OPTIONS.items() if getattr(self, name) != option.default}

    def dropping(self, *names: str) -> Overrides:
        return replace(self, **{name: OPTIONS[name].default for name in names})  # type: ignore[arg-type]

    def printable(self, shown: Collection[str] = ()) -> Overrides:
        """Return a copy in which only the variables in `shown` have their values."""
        env = tuple(printable_variable(text, shown) for text in self.env)
        settings = tuple("=".join(setting.printable(shown)) for setting in self.settings())
        return replace(self, env=env, set=settings)

    def arguments(self, shown: Collection[str] = ()) -> list[str]:
        """Return each given option with its value, quoted for a shell. Only the variables in `shown` have values."""
        arguments = []
        for name, value in self.printable(shown).given().items():
            flag = flags(name)[0]
            values = value if isinstance(value, tuple) else [value]
            arguments += [flag] if value is True else [f"{flag} {shell_quote(_format_value(item))}" for item in values]
        return arguments

    def stack_flags(self) -> list[str]:
        """Return the flags of the given options that apply only to stack files."""
        return [flags(name)[0] for name in self.given() if name in STACK_OPTIONS]

    def check_no_stack_options(self) -> None:
        from ..compose.measured import is_times_file
        from ..compose.reader import read_yaml

        for file in filter(os.path.isfile, self.over):
            if is_times_file(read_yaml(file, version="1.1")[0]):
                raise SwarmsimError(
                    f"-c {file}: a scenario or an imported swarm takes no times file; `swarmsim import` measures the "
                    "times itself, so import the swarm again, or copy each service's times to x-sim: {measured: ...}"
                )
        if stack_flags := self.stack_flags():
            subject = f"{', '.join(stack_flags)} {'are' if len(stack_flags) > 1 else 'is'}"
            raise SwarmsimError(f"{subject} for stack files; in a scenario, use the `cluster` and `stack` keys")

    def files(self) -> list[str]:
        """Return the files that these options name."""
        return [*filter(None, [self.nodes]), *self.env_file, *self.stack_files()]

    def stack_files(self) -> list[str]:
        redeployed = [text.rpartition("@")[0] for text in self.deploy]
        # `--with-stack` takes FILE or NAME=FILE, and a file's own name may contain "=".
        others = [text if os.path.exists(text) else text.partition("=")[2] or text for text in self.with_stack]
        return [*self.over, *redeployed, *others]

    def settings(self) -> list[Setting]:
        from .settings import Setting

        return [Setting.parse(text) for text in self.set]

    def entries(self) -> list[dict[str, Any]]:
        """Return the timeline entries for `--mtbf`, `--crash` and `--request`."""
        return [*self._rate_entries(), *map(crash_entry, self.crash), *map(request_entry, self.request)]

    def _rate_entries(self) -> list[dict[str, Any]]:
        from ..language.rates import MAX_MTBF, parse_mean

        means = {name: text for name, text in (("mtbf", self.mtbf), ("mttr", self.mttr)) if text is not None}
        for name, text in means.items():
            try:
                parse_mean(text, MAX_MTBF)  # the scenario checks the shorter limit of `mttr`
            except ValueError as error:
                raise SwarmsimError(f"--{name}: {error}") from None
        if len(means) == 1:
            given, missing = ("--mtbf", "--mttr") if self.mtbf else ("--mttr", "--mtbf")
            raise SwarmsimError(f"{given} needs {missing}; for example, write --mtbf 30d --mttr 1h")
        return [{"crash": "nodes", **means}] if means else []

    def default_keys(self) -> dict[str, Any]:
        """Return the scenario's keys that apply unless the file or `--set` gives them."""
        return {"duration": "365d"} if self.mtbf else {}

    def input_note(self, file: str) -> list[str]:
        """Return a reminder to print below a command if it reads the standard input, and otherwise no lines."""
        is_piped = {"-", "/dev/stdin"} & {file, self.nodes, *self.over, *self.env_file}
        return ["       (pipe the same input into this command)"] if is_piped else []

    def node_keys(self) -> dict[str, Any]:
        """Parse `--label` and `--node` into the keys of `cluster.nodes`."""
        by_selector: dict[str, dict[str, Any]] = {}
        for option, texts in (("label", self.label), ("node", self.node)):
            for text in texts:
                selectors, colon, rest = text.partition(":")
                key, equals, value = rest.partition("=")
                if not (selectors.strip(", ") and colon and key.strip() and equals):
                    example = "w1..w2:zone=a" if option == "label" else "w1:memory=32GiB"
                    raise SwarmsimError(f"--{option}: `{text}` is not NODES:KEY=VALUE; for example, write {example}")
                path = f"labels.{key.strip()}" if option == "label" else key.strip()
                node_key, dot, label = path.partition(".")
                for nodes in filter(None, map(str.strip, selectors.split(","))):
                    keys = by_selector.setdefault(nodes, {})
                    if dot and not isinstance(keys.get(node_key, {}), dict):
                        raise SwarmsimError(f"--{option}: {nodes} is given both `{node_key}` and `{node_key}.{label}`")
                    if dot:
                        _set_label(keys.setdefault(node_key, {}), label, value, f"--{option}: {nodes}")
                    else:
                        keys[node_key] = _parse_node_property(node_key, value)
        return by_selector

    def variable_sources(self) -> dict[str, str]:
        """Return each variable's source: the shell, `--env`, or the `FILE:LINE` of an `--env-file`."""
        return {name: source for name, (_, source) in self._variables().items()}

    def variables(self) -> dict[str, str]:
        """Return the values of `--env-file` and `--env`."""
        return {name: value for name, (value, _) in self._variables().items()}

    def _variables(self) -> dict[str, tuple[str, str]]:
        from ..compose.env_file import shell_variables

        variables = {name: item for file in self.env_file for name, item in shell_variables(file).items()}
        for text in self.env:
            name, equals, value = text.partition("=")
            if not (name.strip() if equals else name.isidentifier()):  # do not repeat the text, which may be a secret
                raise SwarmsimError("--env takes NAME=VALUE or NAME; for example, write TAG=1.4")
            if equals:
                variables[name.strip()] = value, "the shell" if os.environ.get(name) == value else "--env"
        return variables

    def not_in_shell(self) -> list[str]:
        """Return the names from `--env NAME` that have no value in the shell, nor from another option."""
        names = [text for text in dict.fromkeys(self.env) if "=" not in text]
        return [name for name in names if name not in self.variables()]


OPTIONS: dict[str, Field[Any]] = {option.name: option for option in fields(Overrides)}
STACK_OPTIONS = tuple(name for name, option in OPTIONS.items() if "stack" in option.metadata)


class Origin(NamedTuple):
    """The file and options from which a scenario was loaded. If `is_changed`, they no longer reproduce it."""

    file: str  # as the user named it
    overrides: Overrides = Overrides()
    is_changed: bool = False


def flags(name: str) -> tuple[str, ...]:
    """Return the flags of an option. The first flag is used in printed commands."""
    return OPTIONS[name].metadata["flags"] or (f"--{name.rstrip('_').replace('_', '-')}",)


def _repeatable_values(name: str, value: Any) -> list[Any]:
    """Return a repeatable option's values, given a single value, a mapping, or a list of values or `Setting`s."""
    if isinstance(value, Mapping):
        from .settings import Setting

        if name == "set":
            return [_join(Setting.of(str(key), item)) for key, item in value.items()]
        return [f"{key}={plain_text(item)}" for key, item in value.items()]
    values = [_join(item) if isinstance(item, tuple) else item for item in read_list(value)]  # a `Setting` is a tuple
    if name == "env":  # read the shell now, because a worker on another machine has other variables
        values = [f"{item}={os.environ[item]}" if item in os.environ else item for item in map(str, values)]
    return [item if isinstance(item, type | ClassText) else str(item) for item in values]


def _join(pair: tuple[str, ...]) -> str:
    return with_classes_of(pair[-1], "=".join(map(str, pair)))


def printable_variable(text: str, shown: Collection[str] = ()) -> str:
    """Return NAME=VALUE without its value, unless the value is empty or the name is in `shown`."""
    name, _, value = text.partition("=")
    return text if name.strip() in shown or not value else name.strip()


def plain_text(value: Any) -> str:
    """Format a variable's value as text."""
    if value is None:
        return ""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _format_value(value: str | type) -> str:
    if isinstance(value, str):
        return value
    from swarmsim.components.loader import name_of

    return name_of(value)


def request_entry(text: str) -> dict[str, Any]:
    """Parse `[SOURCE:]SERVICE@RATE` into a `request` entry that starts once all nodes know the service's tasks."""
    service, at, rate = text.partition("@")
    if not at:
        raise SwarmsimError(f"--request: `{text}` is not SERVICE@RATE; for example, write web@50/s")
    source, _, service = service.rpartition(":")
    return {"at": "steady + 1s", "request": service, "rate": rate, **({"from": source} if source else {})}


def crash_entry(text: str) -> dict[str, Any]:
    """Parse `NODES@AT[+FOR]` into a `crash` entry. In `w1@steady+5s+30s`, the first plus is part of AT."""
    nodes, at, timing = text.partition("@")
    parts = [part.strip() for part in timing.split("+")]
    start_parts = 1 if timing[:1].isdigit() else 2  # AT is a duration, or an anchor plus a duration
    if not nodes.strip() or not at or not all(parts) or len(parts) > start_parts + 1:
        raise SwarmsimError(f"--crash: `{text}` is not NODES@AT+FOR; for example, write w1@10s+30s")
    entry: dict[str, Any] = {"at": " + ".join(parts[:start_parts]), "crash": _parse_node_list(nodes)}
    if len(parts) > start_parts:
        entry["for"] = parts[start_parts]
    return entry


def _parse_node_list(text: str) -> str | list[str]:
    names = [name.strip() for name in text.split(",")]
    return names[0] if len(names) == 1 else names


def count_or_names(option: str, text: str | None) -> int | list[str] | None:
    if text is None:
        return None
    names = [name.strip() for name in text.split(",")]
    if re.fullmatch(r"\+?\d+", text.strip()):
        return int(text)
    if re.fullmatch(r"[+-]?\d*\.?\d+", text.strip()):
        raise SwarmsimError(f"--{option}: `{text}` is not a number of nodes; write 3, or names such as nas,w2,w3")
    if not all(names):
        raise SwarmsimError(f"--{option}: `{text}` is not a number or a list of names; write 3, or nas,w2,w3")
    return names


def _set_label(labels: dict[str, str], label: str, value: str, where: str) -> None:
    previous = labels.setdefault(label, value)
    if previous != value:
        raise SwarmsimError(f"{where} is given both {label}={previous} and {label}={value}; keep only one")


def _parse_node_property(key: str, text: str) -> Any:
    """Parse the value of a node property that is given with `--node`."""
    from ..language.cluster_schema import NodeConfig

    if key not in NodeConfig.model_fields:
        known = [*NodeConfig.model_fields, "labels.NAME", "engine_labels.NAME"]
        hint = suggest(key, NodeConfig.model_fields, f"a node has {format_names(known)}")
        raise SwarmsimError(f"--node: unknown property `{key}`; {hint}")
    if key in ("generic_resources", "plugins", "images"):
        return [part.strip() for part in text.split(",")]
    if key == "cpus":
        try:
            return float(text)
        except ValueError:
            raise SwarmsimError(f"--node: `{text}` is not a valid number of CPUs; for example, write cpus=8") from None
    return text
