"""Proposes changes to the managers: more of them, or in more zones."""

from __future__ import annotations

from swarmsim.scenario.loader import Scenario
from ..experiment import FixExperiment
from .fix import Fix


def more_managers(scenario: Scenario, template: str) -> Fix:
    """Add copies of `template` up to the next odd number of managers. An even number tolerates no more failures."""
    current = len(scenario.managers)
    count = max(3, current + (2 if current % 2 else 1))
    experiment = FixExperiment(more_nodes=((template, "manager"),) * (count - current))
    return Fix(f"run {count} managers instead of {current}", None, (), experiment)


def spread_managers(scenario: Scenario, label: str) -> Fix:
    values = list(dict.fromkeys(host.labels[label] for host in scenario.hosts if label in host.labels))
    if len(values) < 3:
        values.append("new")
    labels = tuple((name, label, values[i % len(values)]) for i, name in enumerate(scenario.managers))
    return Fix(f"spread the managers over at least three values of {label}", None, (), FixExperiment(labels=labels))
