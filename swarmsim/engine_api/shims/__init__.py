"""Code that runs inside the user's command and puts it on simulated time. It imports nothing of swarmsim.

`swarmsim_clock.py` is `sleep`, `timeout` and `date`, `sitecustomize.py` patches Python programs, and `seconds.bash`
keeps bash's `SECONDS`. The other end of their socket is `command_clock.py`.
"""
