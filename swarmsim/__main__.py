"""`python -m swarmsim` is `swarmsim`."""

import sys

from .cli.app import main

sys.exit(main())
