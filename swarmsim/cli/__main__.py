"""Runs the command line for `python -m swarmsim.cli`."""

import sys

from .app import main

sys.exit(main())
