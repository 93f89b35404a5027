"""A live simulation that runs a student's code, records her prints, and stops at her first mistake."""

import random
from collections.abc import Mapping
from copy import copy
from typing import Any

from swarmsim.analysis.web.recording import Recording
from swarmsim.errors import SwarmsimError
from swarmsim.runner.live import Simulation
from swarmsim.scenario.loader import Scenario
from swarmsim.tools.play.forms import verbs
from swarmsim.tools.play.viewer import MAX_ROWS
from ..submission import LabFailure
from .submission import LiveSubmission


class LabSimulation(Simulation):
    """The base class for both labs. A subclass sets `recording` when it creates the cluster."""

    recording: Recording
    #: The scenario verbs that the page offers, each with the settings in its form.
    offered: Mapping[str, tuple[str, ...]]

    def __init__(self, submission: LiveSubmission, scenario: Scenario, seed: int) -> None:
        random.seed(seed)  # for students who use the module instead of `self.random`
        self.submission = copy(submission)
        self.submission.on_print = self.record_print
        super().__init__(scenario, seed)
        self.env.after_each_microsecond(self.poll)
        self.poll()

    @staticmethod
    def scenario_for(submission: LiveSubmission, servers: int | None, seed: int) -> Scenario:
        raise NotImplementedError

    @property
    def failure(self) -> LabFailure | None:
        raise NotImplementedError

    def setup(self) -> dict[str, Any]:
        """Return the lab's part of the page's `setup`."""
        forms = [form for form in verbs(bool(self.scenario.cluster.only)) if form["verb"] in self.offered]
        for form in forms:
            form["fields"] = [field for field in form["fields"] if field["name"] in self.offered[form["verb"]]]
        return {"verbs": forms, "commands": []}

    def start_action(self, action: Mapping[str, Any]) -> str:
        """Take an action, and return the label of its timeline entry, or "" if it has none."""
        if not any(verb in action for verb in (*self.offered, "drop_message")):
            raise SwarmsimError("this lab has no such action")
        return self.act(action).entry.label

    def record_print(self, node: str, text: str) -> None:
        """Add a `print` row to the recording. Without a node, the text is a note from the playground."""
        self.recording.rows.append(["print", self.env.now, node, text])

    def poll(self) -> None:
        if self.failure:
            self.stopped = "a mistake"
        elif len(self.recording.rows) >= MAX_ROWS:
            self.stopped = "its length"

    def check_running(self) -> None:
        if self.stopped:
            advice = "Go back in time and act there, or start over."
            raise SwarmsimError(f"The run stopped at {self.now / 1e6:.3f} s because of {self.stopped}. {advice}")
