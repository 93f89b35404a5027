"""Proposes changes to the managers: more of them, or in more zones."""

from swarmsim.scenario.language.cluster_schema import HostConfig
from swarmsim.scenario.loader import Scenario
from swarmsim.text import join_and
from ..experiment import FixExperiment
from .fix import Candidate


def more_managers(scenario: Scenario, template: str) -> Candidate:
    """Add copies of `template` up to the next odd number of managers. An even number tolerates no more failures."""
    current = len(scenario.managers)
    count = max(3, current + (2 if current % 2 else 1))
    experiment = FixExperiment(more_nodes=((template, "manager"),) * (count - current))
    labels = with_labels_of(next(host for host in scenario.hosts if host.name == template), "the new ones ")
    return Candidate(f"run {count} managers instead of {current}{labels}", None, (), experiment)


def with_labels_of(template: HostConfig, subject: str = "") -> str:
    """Name the labels that a fix copies to its new nodes, or return ""."""
    labels = [f"{key}={value}" for key, value in template.labels.items()]
    return f", {subject}with the label{'s' * (len(labels) > 1)} {join_and(labels, 9)}" if labels else ""


def spread_managers(scenario: Scenario, label: str) -> Candidate:
    values = list(dict.fromkeys(host.labels[label] for host in scenario.hosts if label in host.labels))
    if len(values) < 3:
        values.append("new")
    labels = tuple((name, label, values[i % len(values)]) for i, name in enumerate(scenario.managers))
    return Candidate(
        f"spread the managers over at least three values of {label}", None, (), FixExperiment(labels=labels)
    )
