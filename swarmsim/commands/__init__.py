"""The commands of the command line, one per file and named after it, and what several of them share.

    option_groups.py    gives a command the options that change a run: `--crash`, `--workers`, `--set` and so on
    output.py           prints text and writes files; every output file goes through it
    parsing.py          the headings of `--help`, and the check for a forgotten value
    replaceable.py      recognises the files that an output may replace
    progress.py         progress on a terminal
    where.py            `--jobs` and `--dask`

`swarmsim.cli` registers the commands. Nothing heavy is imported here before a command runs.
"""
