"""The figures of `swarmsim.analysis.plots`, under a shorter name."""

from .analysis.plots import *  # noqa: F403
