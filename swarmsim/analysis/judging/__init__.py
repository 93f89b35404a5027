"""Turns the violations of a finished run into its outcome and its final verdicts (docs/checks.md#outcomes).

Every run takes the same three steps. Read the files in this order:

    collect.py    gathers the `Violation`s of all checks, expectations and invariants
    explain.py    applies limitations, waivers and excuses to each; the result is a `Judgement`, which has the outcome
    verdicts.py   derives the verdicts that a report lists, and so the exit code

`attribution.py` is the part of the second step that blames a user's component, with the counts of `evidence.py`
and the wording of `decisions.py`.
For a run with a crash point, `same_end.py` compares its `end_state.py` with that of the undisturbed run, and
`crash_point.py` explains the differences that are not the user's.
`catalog.py` lists the kinds of verdict and the invariants.
"""
