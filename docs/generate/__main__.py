"""`python -m docs.generate [NAME ...]` writes these pages of the reference, or all of them."""

import sys

from . import FOLDER, NAMES, generate

for name in sys.argv[1:] or NAMES:
    (FOLDER / f"{name}.md").write_text(generate(name), encoding="utf-8")
