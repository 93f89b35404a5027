"""Implements the session of the playground, which is the same in `play`, in `learn` and on the static site.

It adds these operations to `session.Session`:

    playground  example                 play the default scenario for `raft` or `swarm`; returns the file as `text`
    playground  text, file, variables,  play a scenario that has only data, or a stack file on these or default nodes;
                name, nodes             returns `text` and `notes`
    inspect     text, file              return `is_stack`, `is_new_version`, the default `name`, the `services`, and the
                                        `variables` with their stand-ins
    deploy      text, file, variables,  deploy a stack file to the running swarm, at the time `at`
                prune
    nodes       nodes                   simulate again with these nodes (see `nodes.Row`); `setup` has the present ones
    share       keep                    return the run as a `file` without secrets or other files, and the variables
                                        whose values its text has (`kept`) or lacks (`replaced`); with `keep`, the
                                        `optional` ones are kept too
    save_test   copy, stepwise          return a regression test: its `file`, `name` and `command`, a `remark`, and the
                                        files that it `reads`; with `copy`, it carries the `own_files` instead
    continue_test                       after `stepwise`, do one run, and return the `runs_left` or else the test

The Raft example is textbook Raft, like the Raft lessons, so the first term and index are 1. m1 is its first leader,
whereas `swarmsim play --raft` starts before the first election.
"""

import re
from collections.abc import Generator
from importlib.resources import files
from typing import TYPE_CHECKING, Any

from swarmsim.analysis.web.html import Extension
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.deployment.placement_check import unmet_constraint_warnings
from swarmsim.scenario.files.stamp import SESSION, Stamp
from swarmsim.scenario.files.writer import ScenarioData, as_file
from swarmsim.scenario.loader import Scenario
from swarmsim.scenario.portable import latest_contents, values_left, variable_owners, with_contents, without_secrets
from swarmsim.text import join_and
from .links import with_stand_ins, without_copied_secrets
from .nodes import node_settings, read_rows, row_of, with_nodes, with_shared_defaults
from .own_stack import OwnStack, empty_file_notes, read_own_stack
from .pasted import scenario_of_text
from .session import EXAMPLE, Session, with_heartbeats
from .viewer import Answer, Request, required

if TYPE_CHECKING:
    from .saved_test import SavedTest

#: Begins the comment in which a link tells its receiver which variables have other values.
_REPLACED = "Replaced variables: "
MODULES = ("storage.js", "runs.js", "links.js", "nodes.js", "opening.js", "saving.js", "playground.js")
_CLUSTER = {"managers": 5, "probes": "exact"}
#: The Raft example, which starts and changes its members as the lessons do.
PAPER_RAFT = {"cluster": {**_CLUSTER, "raft": {"rules": "textbook"}}}
#: `swarmsim play --raft`, which starts as the first lesson does.
UNELECTED_RAFT = {"cluster": {**_CLUSTER, "raft": {"rules": "textbook", "elected": False}}}


class Playground(Session):
    """A session whose scenario the page can replace, reshape, share and save as a test."""

    guarded = (*Session.guarded, "deploy", "nodes")
    #: The test that is being written, one run for each request. To cancel it, the page just stops asking.
    _test: Generator[int, None, SavedTest] | None = None

    def load(self, scenario: Scenario, seed: int | None = None) -> None:
        super().load(with_shared_defaults(scenario) if scenario.assumed else scenario, seed)

    def setup(self) -> Answer:
        nodes = [row_of(host).model_dump() for host in self.scenario.hosts]
        return super().setup() | {"nodes": nodes}

    def op_playground(self, request: Request) -> Answer:
        if "example" in request:
            text, stack = as_file(PAPER_RAFT if request["example"] == "raft" else EXAMPLE, []), None
        else:
            text, stack = required(request, "text", str), _own_stack(request, _optional(request, "name").strip())
        if stack is None:
            self.load(with_heartbeats(scenario_of_text(text)))
            replaced = re.findall(f"(?m)^# {_REPLACED}(.+)", text)
            notes = [f"The sender had other values for {names}." for names in replaced[:1]]
            return {"text": text, "notes": [*notes, *empty_file_notes(latest_contents(self.scenario.data).values())]}
        rows = read_rows(request["nodes"]) if request.get("nodes") else None
        scenario = stack.scenario(rows)
        self.load(with_heartbeats(with_shared_defaults(scenario)))
        notes = stack.notes(scenario)
        if rows:
            notes.append("It runs on the nodes that you set under “Nodes…”.")
        own, nodes = node_settings(rows or ()), scenario.data["cluster"].get("nodes", {})
        assumed = {key for node, keys in nodes.items() for key in keys if keys[key] != own.get(node, {}).get(key)}
        if assumed:
            properties = join_and(sorted(assumed), len(assumed)).replace("_", " ").replace("cpus", "CPUs")
            notes.append(f"The nodes got the {properties} that its services need; see “Nodes…”.")
        return {"text": text, "notes": notes}

    def op_inspect(self, request: Request) -> Answer:
        stack = _own_stack(request)
        if stack is None:
            return {"variables": [], "is_stack": False, "is_new_version": False}
        variables = [[name, stack.stand_ins.get(name, "")] for name in stack.variables]
        answer = {"variables": variables, "name": stack.stack.name, "services": stack.services}
        return answer | {"is_stack": True, "is_new_version": stack.is_new_version_of(self.scenario)}

    def op_deploy(self, request: Request) -> Answer:
        stack = _own_stack(request, self.scenario.stack.name)
        if stack is None:
            raise SwarmsimError("Only a stack file can be deployed. To run a scenario, start a new swarm.")
        prune = {"prune": True} if request.get("prune") else {}
        self.op_act({**request, "action": stack.deploy_action() | prune})
        return {"notes": stack.notes(self.scenario)}

    def op_nodes(self, request: Request) -> Answer:
        had_actions = bool(self.user_actions)
        self.change_scenario(with_nodes(self.scenario, read_rows(request.get("nodes"))))
        notes = unmet_constraint_warnings(self.scenario.stack.services, self.scenario.hosts, options=False)
        if had_actions and not self.user_actions:
            notes.append("Your actions do not fit these nodes, so the run starts over.")
        return {"notes": notes}

    def op_share(self, request: Request) -> Answer:
        scenario = self._result().scenario
        played = with_contents(scenario.data, scenario.file)
        kept = without_secrets(played)
        try:
            scenario_of_text(as_file(kept, []))
        except SwarmsimError as error:
            raise SwarmsimError(f"This run does not fit into a link.\n{error}") from None
        kept = without_copied_secrets(kept, played)
        reduced = with_stand_ins(kept)
        data = kept if request.get("keep") else reduced
        changed = _differing_variables(played, data)
        comments = [f"Question: {self.question}", "Played by hand."]
        text = as_file(data, [*comments, _REPLACED + ", ".join(changed)] if changed else comments, Stamp(SESSION))
        # Only the sender learns what is left: it would tell the receiver that a password is a word of the text.
        left = {value.variable for value in values_left(text, played) if not value.is_name}
        replaced = [name for name in changed if name not in left]
        others = [name for name in dict(_variables(played)) if name not in replaced]
        names = {"replaced": replaced, "kept": others, "optional": _differing_variables(kept, reduced)}
        return {"file": text, "has_variables": bool(_variables(data)), **names}

    def op_save_test(self, request: Request) -> Answer:
        from .saved_test import make_test, own_files

        question, files = self.scenario.question or "does the swarm still recover as it did?", own_files(self.scenario)
        self._test = make_test(self._result(), question, [] if request.get("copy") else files)
        answer = self.op_continue_test(request)
        while "runs_left" in answer and not request.get("stepwise"):
            answer = self.op_continue_test(request)
        return answer | {"own_files": files}

    def op_continue_test(self, request: Request) -> Answer:
        from .saved_test import TEST_NAME

        test, self._test = self._test, None
        if test is None:
            raise SwarmsimError("No test is being saved; start again.")
        try:
            runs_left = next(test)
        except StopIteration as finished:
            return {**finished.value._asdict(), "name": TEST_NAME}
        self._test = test
        return {"runs_left": runs_left}


def _optional(request: Request, key: str) -> str:
    return required(request, key, str) if key in request else ""


def _variables(data: ScenarioData) -> list[tuple[str, Any]]:
    return [pair for owner in variable_owners(data) for pair in owner["env"].items()]


def _differing_variables(data: ScenarioData, other: ScenarioData) -> list[str]:
    pairs = zip(_variables(data), _variables(other), strict=True)
    return list(dict.fromkeys(name for (name, value), (_, changed) in pairs if value != changed))


def _own_stack(request: Request, name: str = "") -> OwnStack | None:
    file = _optional(request, "file")
    given = required(request, "variables", dict) if "variables" in request else {}
    return read_own_stack(required(request, "text", str), file, {key: required(given, key, str) for key in given}, name)


def static(name: str) -> str:
    return files(__package__).joinpath("static", name).read_text(encoding="utf-8")


def extension(start: str = 'openPlayground(httpTransport("api"));') -> Extension:
    """Return the page extension for the playground. `start` is the code that opens the page."""
    return Extension("\n".join([*map(static, MODULES), start]), static("playground.css"))
