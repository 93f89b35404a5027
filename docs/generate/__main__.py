"""`python -m docs.generate [NAME ...]` writes these pages of the reference, or all of them and `Cluster`'s verbs."""

import sys

from . import FOLDER, NAMES, generate, verb_methods

if not sys.argv[1:]:
    verb_methods.FILE.write_text(verb_methods.source(), encoding="utf-8")
for name in sys.argv[1:] or NAMES:
    (FOLDER / f"{name}.md").write_text(generate(name), encoding="utf-8")
