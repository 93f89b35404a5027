"""The timeline of the terminal report and of the viewer. Read `collect.py` first.

A row has one time, one actor and one event, which may have happened to many tasks or nodes. `collect` and `task_notes`
select the facts to report (`notes`), and `lines` groups them into rows. `wording` takes a row's actor and sentence from
`report.sentences`, and the `text_` modules add what only the history knows. `table` adds the columns. Without `--all`,
details are left out, and `folding` leaves out some rows of a long timeline.

Equal events share a row, which has the time of the first one. The three services that were affected most get a column
of available replicas.
"""
