"""The commands of the command line, each in a file of its name. Read `run.py` first.

These files are used by several commands:

    option_groups.py    adds the options that change a run: `--crash`, `--workers`, `--set` and so on
    output.py           prints text and writes files; every output file goes through it
    parsing.py          adds headings to `--help`, and checks for missing and repeated values
    checksums.py        marks reports, so that a failed command removes only its own unedited ones
    replaceable.py      recognizes the files that an output may replace
    progress.py         shows progress on a terminal
    parallelism.py      defines `--jobs` and `--dask`

`swarmsim.cli.app` registers the commands. To keep startup fast, slow imports are inside the command functions.
"""
