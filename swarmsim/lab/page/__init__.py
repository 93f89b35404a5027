"""The labs' page, lab.html, in the static site and in `swarmsim learn` (docs/labs.md).

Read `worker.py` first. The page calls its functions in two workers: one checks, and one runs the playground. A worker
is a web worker in the site, and a child process in `learn`, so the page can always stop a student's code.

worker.py      runs the student's code, in short steps
files.py       builds the page, and the files that the site needs for it
codemirror.py  fetches the editor
routes.py      serves the page in `learn`; `processes.py` has its workers, and `versions.py` keeps the code on disk
static/        the browser's code; start with `lab.js`

Check shows the first failure at once and marks its line. Its final result is that of `lab check` with the same seeds.
The verdicts are stored too, with their code, but not their animations.
Each visit, tab, upload and reset saves its own version of the code. A link to the page holds no code and runs nothing.
"""
