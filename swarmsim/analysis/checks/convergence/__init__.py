"""The check *convergence*, and the time that it allows (docs/checks.md#convergence). Read `check.py` first.

    check                      the check itself, and `ConvergenceWatch`, with which the runner follows a live run
    slots, roles, leadership   the state that the check tracks
    problems                   turns that state into violations
    bound, limits              the time allowed for convergence

The other modules each compute one part of the bound.
"""
