"""Implements the session of the playground, which is the same in `play`, in `learn` and on the static site.

It adds these operations to `session.Session`:

    playground  example                 play the default scenario for `raft` or `swarm`; returns the file as `text`
    playground  text, file, variables,  play a scenario that has only data, or a stack file on these or default nodes;
                nodes                   returns `text` and `notes`
    inspect     text, file              return `is_stack`, `is_new_version`, and the `variables` with their stand-ins
    deploy      text, file, variables,  deploy a stack file to the running swarm, at the time `at`
                prune
    nodes       nodes                   simulate again with these nodes (see `nodes.Row`); `setup` has the present ones
    share                               return the run as a `file` without secrets, variables or other files
    save_test                           return a regression test: its `file`, `name` and `command`, and a `remark`

The Raft example sets `start: empty`, like the Raft lessons, so the first term and index are 1. It also sets
`membership: appended`, so a configuration applies once it is in the log. In `swarmsim play --raft`, m1 instead starts
as the leader of term 2, with its first entry in a snapshot.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib.resources import files
from typing import Any

from swarmsim.analysis.web.html import Extension
from swarmsim.errors import SwarmsimError
from swarmsim.scenario.deployment.placement_check import unmet_constraint_warnings
from swarmsim.scenario.files.stamp import SESSION, Stamp
from swarmsim.scenario.files.writer import as_file
from swarmsim.scenario.portable import with_contents, without_secrets
from .nodes import read_rows, row_of, with_nodes
from .own_stack import OwnStack, read_own_stack
from .pasted import scenario_of_text
from .session import EXAMPLE, RAFT, Session, with_heartbeats
from .viewer import Answer, Request, required

MODULES = ("storage.js", "progress.js", "links.js", "nodes.js", "opening.js", "playground.js")
_CLUSTER: Mapping[str, Any] = RAFT["cluster"]
#: The Raft example, which starts and changes its members as the lessons do.
PAPER_RAFT = {"cluster": {**_CLUSTER, "raft": _CLUSTER["raft"] | {"start": "empty", "membership": "appended"}}}


class Playground(Session):
    """A session whose scenario the page can replace, reshape, share and save as a test."""

    guarded = (*Session.guarded, "deploy", "nodes")

    def setup(self) -> Answer:
        nodes = [row_of(host).model_dump() for host in self.scenario.hosts]
        return super().setup() | {"nodes": nodes}

    def op_playground(self, request: Request) -> Answer:
        if "example" in request:
            text, stack = as_file(PAPER_RAFT if request["example"] == "raft" else EXAMPLE, []), None
        else:
            text, stack = required(request, "text", str), _own_stack(request)
        if stack is None:
            self.load(with_heartbeats(scenario_of_text(text)))
            return {"text": text, "notes": []}
        scenario = stack.scenario(read_rows(request["nodes"]) if request.get("nodes") else None)
        self.load(with_heartbeats(scenario))
        notes = stack.notes(scenario)
        if request.get("nodes"):
            notes.append("It runs on the nodes that you set under “Nodes…”.")
        if any(option.startswith("--label") for option in scenario.assumed):
            notes.append("The nodes got the labels that its constraints ask for; see “Nodes…”.")
        return {"text": text, "notes": notes}

    def op_inspect(self, request: Request) -> Answer:
        stack = _own_stack(request)
        if stack is None:
            return {"variables": [], "is_stack": False, "is_new_version": False}
        variables = [[name, stack.stand_ins.get(name, "")] for name in stack.variables]
        return {"variables": variables, "is_stack": True, "is_new_version": stack.is_new_version_of(self.scenario)}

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
        data = without_secrets(with_contents(scenario.data, scenario.file), keeps_variables=False)
        text = as_file(data, [f"Question: {self.question}", "Played by hand."], Stamp(SESSION))
        try:
            scenario_of_text(text)
        except SwarmsimError as error:
            raise SwarmsimError(f"This run does not fit into a link.\n{error}") from None
        return {"file": text, "has_variables": any("env" in owner for owner in (data, *data.get("timeline", ())))}

    def op_save_test(self, request: Request) -> Answer:
        from .saved_test import TEST_NAME, make_test

        question = self.scenario.question or "does the swarm still recover as it did?"
        return make_test(self._result(), question)._asdict() | {"name": TEST_NAME}


def _own_stack(request: Request, name: str = "") -> OwnStack | None:
    file = required(request, "file", str) if "file" in request else ""
    given = required(request, "variables", dict) if "variables" in request else {}
    return read_own_stack(required(request, "text", str), file, {key: required(given, key, str) for key in given}, name)


def static(name: str) -> str:
    return files(__package__).joinpath("static", name).read_text(encoding="utf-8")


def extension(start: str = 'openPlayground(httpTransport("api"));') -> Extension:
    """Return the page extension for the playground. `start` is the code that opens the page."""
    return Extension("\n".join([*map(static, MODULES), start]), static("playground.css"))
