"""Code that runs inside the user's command and puts it on simulated time. It imports nothing from swarmsim.

Read `swarmsim_clock.py` first: it gets the time from `command_clock.py`. `swarmsim_wait.py` and `swarmsim_date.py`
replace `sleep`, `timeout` and `date`. `sitecustomize.py` patches Python programs, and `seconds.bash` patches bash.
`swarmsim_file_times.py` reports a Python program that reads a file's real time, and `swarmsim_sqlite.py` one that
asks SQLite for the time.

`swarmsim_guard.py`, `docker.sh`, `env.sh` and `sudo.sh` keep the command away from other daemons; see `guard.py`.
"""
