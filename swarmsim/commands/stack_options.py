"""Options for what a stack file lacks. Every command that takes a stack file takes all of them (docs/stacks.md).

`StackOptions` declares them (see `option_groups.py`), loads a stack file with them, and prints them again for the
command that repeats the run.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, fields
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ..errors import SwarmsimError

if TYPE_CHECKING:
    from ..scenario.loader import Scenario
    from ..scenario.settings import Setting


@dataclass(frozen=True)
class StackOptions:
    """The options given for a stack file. An empty field was not given."""

    managers: Annotated[
        str | None,
        typer.Option(metavar="N|NAMES", help="Managers for a stack file: a number, or names such as m1,m2,m3."),
    ] = None
    workers: Annotated[
        str | None, typer.Option(metavar="N|NAMES", help="Workers for a stack file: a number, or names such as nas,w2.")
    ] = None
    label: Annotated[
        tuple[str, ...],
        typer.Option(metavar="NODES:KEY=VALUE", help="Label nodes for a stack file, such as w1..w2:zone=a."),
    ] = ()
    node: Annotated[
        tuple[str, ...],
        typer.Option(metavar="NODES:KEY=VALUE", help="Describe nodes for a stack file, such as w1:memory=32GiB."),
    ] = ()
    nodes: Annotated[
        str | None,
        typer.Option(
            metavar="FILE", help="Read the nodes from a file: output of `docker node inspect`, or a `cluster:` section."
        ),
    ] = None
    env: Annotated[
        tuple[str, ...],
        typer.Option(
            metavar="NAME=VALUE", help="Set a variable for a stack file; the shell's environment is never used."
        ),
    ] = ()
    env_file: Annotated[
        tuple[str, ...], typer.Option(metavar="FILE", help="Read variables for a stack file from a file such as .env.")
    ] = ()
    stand_in: Annotated[
        bool, typer.Option("--stand-in", help="Treat missing env, secret and config files as empty.")
    ] = False
    over: Annotated[
        tuple[str, ...], typer.Option("-c", "--over", metavar="FILE", help="Merge another stack file over the first.")
    ] = ()
    stack: Annotated[
        str, typer.Option(metavar="NAME", help="Name of the stack; default: the file's name without its extension.")
    ] = ""
    deploy: Annotated[
        tuple[str, ...], typer.Option(metavar="FILE@AT", help="Redeploy the stack, such as shop.v2.yml@30s.")
    ] = ()
    prune: Annotated[
        bool, typer.Option("--prune", help="On redeploy, remove services that are no longer in the file.")
    ] = False
    with_stack: Annotated[
        tuple[str, ...],
        typer.Option(metavar="[NAME=]FILE", help="Deploy another stack on the same cluster, such as proxy.yml."),
    ] = ()
    depends_on_as_needs: Annotated[
        bool,
        typer.Option("--depends-on-as-needs", help="Make a service exit while a service that it depends on is down."),
    ] = False
    private_image: Annotated[
        tuple[str, ...],
        typer.Option(metavar="PREFIX", help="Images that need credentials, such as registry.example.com."),
    ] = ()
    with_registry_auth: Annotated[
        bool, typer.Option("--with-registry-auth", help="Send registry credentials to the nodes when deploying.")
    ] = False
    set: Annotated[
        tuple[str, ...],
        typer.Option(metavar="PATH=VALUE", help="Override a key of the scenario or stack, such as cluster.managers=5."),
    ] = ()

    def settings(self) -> list[Setting]:
        from ..scenario.settings import Setting

        return [Setting.parse(text) for text in self.set]

    def for_stacks(self) -> list[str]:
        """The given options that only a stack file takes, which are all but `--set`."""
        given = [field.name for field in fields(self) if getattr(self, field.name) != field.default]
        return [_flag(name) for name in given if name != "set"]

    def check_unused(self) -> None:
        """For a scenario, which says all of it itself."""
        if self.for_stacks():
            given = ", ".join(self.for_stacks())
            verb = "are" if "," in given else "is"
            raise SwarmsimError(f"{given} {verb} for stack files; in a scenario, use the `cluster` and `stack` keys")

    def files(self) -> list[str]:
        """The files that these options name."""
        later = [text.rpartition("@")[0] for text in self.deploy]
        return [*filter(None, [self.nodes]), *self.env_file, *self.over, *later]

    # -- as a scenario --
    def read(self, file: str) -> Scenario:
        """A scenario as it is, or a stack file with these options; one that is shipped goes by its name."""
        from ..scenario.finding import is_stack_file
        from ..scenario.loader import load
        from ..scenario.shipped import found

        file = found(file, stack=bool(self.for_stacks()))
        if not is_stack_file(file):
            scenario = load(file, settings=self.settings())
            scenario.options = " ".join(map(str, self.settings()))
            return scenario
        scenario = self.load(file, [])
        scenario.options = " ".join(self.again())
        return scenario

    def load(self, file: str, timeline: list[dict[str, Any]]) -> Scenario:
        """The stack file, on the cluster that was described or that suits it."""
        from ..scenario.loader import load_stack_file
        from ..scenario.real_nodes import down_warnings

        scenario = load_stack_file(
            file,
            count_or_names("managers", self.managers),
            count_or_names("workers", self.workers),
            nodes=self.node_keys(),
            cluster=self._cluster(),
            env=self._env(),
            stand_in=self.stand_in,
            over=self.over,
            stack=self.stack,
            settings=self.settings(),
            private_images=self.private_image,
            with_registry_auth=self.with_registry_auth,
            timeline=[*timeline, *self._deploys(file)],
            **({"stacks": [self._other_stack(text, file) for text in self.with_stack]} if self.with_stack else {}),
            **({"depends_on": "needs"} if self.depends_on_as_needs else {}),
        )
        if self.nodes is not None:
            scenario.warnings[:0] = down_warnings(self.nodes)
        return scenario

    def _other_stack(self, text: str, first: str) -> dict[str, Any]:
        """`proxy.yml` or `edge=proxy.yml`, as an item of `stacks:`."""
        from ..scenario.loader import beside

        name, equals, file = ("", "", text) if Path(text).exists() or "=" not in text else text.partition("=")
        if not file or (equals and not name):
            raise SwarmsimError(f"--with-stack: `{text}` is not FILE or NAME=FILE; for example, write edge=proxy.yml")
        if not Path(file).exists():
            raise SwarmsimError(f"--with-stack: {file}: no such file")
        flags = {"name": name, "stand_in": self.stand_in, "with_registry_auth": self.with_registry_auth}
        return {"file": beside(file, first), **{key: value for key, value in flags.items() if value}}

    def _cluster(self) -> Mapping[str, Any] | None:
        from ..scenario.real_nodes import read_nodes

        if self.nodes is None:
            return None
        if self.managers is not None or self.workers is not None:
            raise SwarmsimError("--nodes cannot be used with --managers or --workers")
        return read_nodes(self.nodes)

    def node_keys(self) -> dict[str, Any]:
        """`--label` and `--node`, by the nodes that they name."""
        found: dict[str, dict[str, Any]] = {}
        for option, texts in (("label", self.label), ("node", self.node)):
            for text in texts:
                where, colon, rest = text.partition(":")
                key, equals, value = rest.partition("=")
                if not (where.strip() and colon and key.strip() and equals):
                    example = "w1..w2:zone=a" if option == "label" else "w1:memory=32GiB"
                    raise SwarmsimError(f"--{option}: `{text}` is not NODES:KEY=VALUE; for example, write {example}")
                words = found.setdefault(where.strip(), {})
                part, dot, label = ("labels", ".", key.strip()) if option == "label" else key.strip().partition(".")
                if dot and not isinstance(words.get(part, {}), dict):
                    raise SwarmsimError(f"--{option}: {where.strip()} is given both `{part}` and `{part}.{label}`")
                if dot:
                    _label(words.setdefault(part, {}), label, value, f"--{option}: {where.strip()}")
                else:
                    words[part] = _value(part, value)
        return found

    def _env(self) -> dict[str, str]:
        from ..compose.env_file import shell_variables

        found: dict[str, str] = {}
        for file in self.env_file:
            found |= shell_variables(file)
        for text in self.env:
            name, equals, value = text.partition("=")
            if not name.strip() or not equals:
                raise SwarmsimError(f"--env: `{text}` is not NAME=VALUE; for example, write TAG=1.4")
            found[name.strip()] = value
        return found

    def _deploys(self, first: str) -> list[dict[str, Any]]:
        """Later versions of the stack; the files of `-c` lie over each of them, too."""
        from ..scenario.loader import beside

        if self.prune and not self.deploy:
            raise SwarmsimError("--prune needs --deploy; for example, write --deploy shop.v2.yml@30s --prune")
        found = []
        for n, text in enumerate(self.deploy, 1):
            file, at, moment = text.rpartition("@")
            if not file or not at or not moment.strip():
                raise SwarmsimError(f"--deploy: `{text}` is not FILE@AT; for example, write shop.v2.yml@30s")
            flags = {flag: True for flag in ("prune", "with_registry_auth") if getattr(self, flag)}
            files = [beside(one, first) for one in (file, *self.over)]
            found.append({"at": moment.strip(), "name": f"deploy-{n}", "deploy": files, **flags})
        return found

    # -- as options --
    def again(self) -> list[str]:
        """The options that repeat the run."""
        out = []
        for field in fields(self):
            value = getattr(self, field.name)
            if value == field.default:
                continue
            if isinstance(value, bool):
                out.append(_flag(field.name))
            else:
                values = [value] if isinstance(value, str) else value
                out += [f"{_flag(field.name)} {shlex.quote(one)}" for one in values]
        return out


def _flag(name: str) -> str:
    return "-c" if name == "over" else f"--{name.replace('_', '-')}"


def count_or_names(option: str, text: str | None) -> int | list[str] | None:
    if text is None:
        return None
    names = [name.strip() for name in text.split(",")]
    if re.fullmatch(r"[+-]?\d+", text.strip()):
        return int(text)
    if not all(names):
        raise SwarmsimError(f"--{option}: `{text}` is not a number or a list of names; write 3, or nas,w2,w3")
    return names


def _label(labels: dict[str, str], label: str, value: str, where: str) -> None:
    before = labels.setdefault(label, value)
    if before != value:
        raise SwarmsimError(f"{where} is given both {label}={before} and {label}={value}; keep only one")


def _value(key: str, text: str) -> Any:
    """A property of a node, as a scenario has it."""
    from ..scenario.schema import NodeWords
    from ..scenario.words import did_you_mean, listed

    if key not in NodeWords.model_fields:
        known = [*NodeWords.model_fields, "labels.NAME", "engine_labels.NAME"]
        close = did_you_mean(key, NodeWords.model_fields)
        instead = f"did you mean `{close}`?" if close else f"a node has {listed(known)}"
        raise SwarmsimError(f"--node: unknown property `{key}`; {instead}")
    if key in ("generic_resources", "plugins", "images"):
        return [part.strip() for part in text.split(",")]
    if key == "cpus":
        try:
            return float(text)
        except ValueError:
            raise SwarmsimError(f"--node: `{text}` is not a valid number of CPUs; for example, write cpus=8") from None
    return text


__all__ = ["StackOptions"]
