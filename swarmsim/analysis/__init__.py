"""Judges and reports a simulation run. Read `history/` first: the other packages are built on it.

history/      the state of nodes, services and tasks over time, computed once from the run's trace
checks/       the standard checks and the scenario's expectations, judged from the trace alone
invariants/   rules that must hold in any scenario, and the known limitations of SwarmKit
judging/      explains each violation, and derives the run's outcome and final verdicts
report/       the terminal report
plots/        figures
web/          the HTML report and the viewer
"""
