"""Turns the violations of a finished run into its outcome and its final verdicts (docs/checks.md#outcomes).

Every run takes the same three steps. Read the files in this order:

    collect.py    gathers the `Violation`s of all checks, expectations and invariants
    explain.py    applies limitations, waivers and excuses to each; the result is a `Judgement`, which has the outcome
    verdicts.py   derives the verdicts that a report lists, and so the exit code; `harm.py` is one of them

`untested.py` then makes a PASS UNKNOWN if `missed.py` finds that nothing has tested it.

`attribution.py` is the part of the second step that blames a user's component, with the counts of `evidence.py`
and the wording of `decisions.py`.
For a run with a crash point, `same_end.py` compares its `end_state.py` and `effects.py` with those of the undisturbed
run, apart from `generated_text.py`. `commits.py` names the points, and `crash_point.py` explains the differences that
are not the user's. `program_expectations.py` chooses the expectations that judge an interrupted program.
`rhythm.py` compares the runs of a periodic controller. `catalog.py` lists the kinds of verdict and the invariants.

`runner.result.Result.verdicts` is the finished list, and every command gets its `Result` from `tools/judged_run.py`.

A check softens its own verdict only by `checks/consent.py`, a caveat, `nothing_happens` or `violates`. Whatever else
changes a verdict is one of the `STAGES` in `verdicts.py`. `explain.py` changes only the outcome and *invariants*.

Two fields of `Result` serve only a user's program. `verdicts_at_stop` has the verdicts from the time
when a controller stopped, and those to which `program_expectations.py` has added a caveat. `is_in_doubt` means that the
program did not run as it really would. It also applies to the final verdicts, except for the program's own.
"""
