# Each target creates .venv if it is missing, and reinstalls when the dependencies change.
# macOS has GNU make 3.81, so use no newer syntax.

IS_SUPPORTED := -c 'import sys; sys.exit(sys.version_info < (3, 15))' >/dev/null 2>&1
PYTHONS := python3 python3.15 python3.16 python
PYTHON ?= $(shell for name in $(PYTHONS); do $$name $(IS_SUPPORTED) && echo $$name && exit; done; echo python3)
PYTEST_ARGS ?= -n $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)

# Without cached bytecode, every process of the tests would compile swarmsim again.
unexport PYTHONDONTWRITEBYTECODE

VENV := .venv
BIN := $(VENV)/bin
# Most of the installed modules are never imported, so compiling them all would double the time of the set-up.
INSTALL := $(BIN)/python -m pip install --quiet --disable-pip-version-check --no-compile --constraint constraints.txt
SOURCES := $(filter-out notebooks/_%.py,$(wildcard notebooks/*.py))

# The simulator, the main path of every command, and the project's guards.
QUICK_FOLDERS := api swarm world trace scenario runner everyday analysis/checks analysis/history analysis/judging \
	smoke project

TIMINGS := --durations=50 --junitxml=build/junit.xml
# The days since 1970 in UTC, times SEEDS_PER_NIGHT of tests/support/nightly.py.
FIRST_CASE = $(or $(SWARMSIM_FIRST_CASE),$(shell echo $$(($$(date +%s) / 86400 * 1000))))

ifdef ALL
SELECTION := -m 'not heavy and not nightly' $(TESTS) $(TIMINGS)
LEFT_OUT := heavy and nightly tests (make nightly)
else
SELECTION := -m 'not slow and not heavy and not nightly' $(addprefix tests/,$(QUICK_FOLDERS))
LEFT_OUT := slow tests and folders outside QUICK_FOLDERS (make test ALL=1), and heavy and nightly ones (make nightly)
endif

.PHONY: help demo test lint test-fast heavy nightly search same frontend lowest windows bench bench-largest real docs \
	notebooks docs/images/page.png clean check-python new-venv
.DELETE_ON_ERROR:

help:
	@echo 'make demo       run a scenario; its report is in out/'
	@echo 'make test       lint, types, import contracts, and the quick tests'
	@echo 'make test ALL=1 the same with all the tests of CI (needs Node, chromium and the docker CLI)'
	@echo 'make lint       only lint, types and import contracts'
	@echo 'make test-fast  only the quick tests'
	@echo 'make heavy TESTS=FOLDER  the tests of a folder that are too slow for CI'
	@echo 'make nightly    what CI leaves out, with a fixed tenth of each long list; TESTS=FOLDER runs only those'
	@echo 'make nightly SWARMSIM_FULL_LISTS=1  the same with the whole lists, for a release'
	@echo 'make search     try the seeds of today, and list those that fail; SWARMSIM_FIRST_CASE=N chooses others'
	@echo 'make same BASE=commit  compare the outputs of the working tree with those of a commit'
	@echo 'make frontend   lint and type-check the JavaScript (needs Node)'
	@echo 'make lowest     run a scenario with the lowest versions that pyproject.toml allows'
	@echo 'make windows    install the wheel under Wine, and run the portable tests (needs wine and micromamba)'
	@echo 'make bench      time the simulator'
	@echo 'make bench-largest  time 100,000 tasks on 10,000 nodes (needs 2.5 GB)'
	@echo 'make real FILE=scenario.yaml  run it on real Docker daemons and in the simulator (needs root)'
	@echo 'make real FILE=new.yml FROM=old.yml  deploy both on real Docker daemons, and compare with plan'
	@echo 'make docs       generate docs/reference, and build the manual as a site in build/docs'
	@echo 'make notebooks  build and execute notebooks/*.ipynb from their sources'
	@echo 'make docs/images/page.png  take the screenshots of the viewer again (needs chromium)'
	@echo 'make clean      remove what the above made'
	@echo 'PYTHON=python3.15 chooses the interpreter of a new .venv'

demo: $(VENV)/.installed
	$(BIN)/swarmsim run scenarios/worker-crash.yaml --out out --html out/worker-crash.html

# mypy uses one core, so it runs beside the tests.
test: $(VENV)/.installed-test
	@$(MAKE) --no-print-directory --jobs 2 lint test-fast
	@echo 'Left out: $(LEFT_OUT)'

lint: $(VENV)/.installed-test
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy
	$(BIN)/mypy --package tests.real --package docs.generate
	$(BIN)/lint-imports --no-logo

# The browser tests use axe-core from node_modules.
test-fast: $(VENV)/.installed-test $(if $(ALL),node_modules/.package-lock.json)
	$(BIN)/python -m pytest $(SELECTION) --dist worksteal $(PYTEST_ARGS)

heavy: $(VENV)/.installed-test node_modules/.package-lock.json
	$(BIN)/python -m pytest -m 'heavy and not nightly' $(TESTS) --dist worksteal $(PYTEST_ARGS)

nightly: $(VENV)/.installed-test node_modules/.package-lock.json
	SWARMSIM_NIGHTLY=1 SWARMSIM_FIRST_CASE=0 \
		$(BIN)/python -m pytest -m 'heavy or nightly or enlarged' $(TESTS) $(TIMINGS) --dist worksteal $(PYTEST_ARGS)

# make prints this command, and with it the number that repeats the search.
search: $(VENV)/.installed-test node_modules/.package-lock.json
	SWARMSIM_NIGHTLY=1 SWARMSIM_FIRST_CASE=$(FIRST_CASE) \
		$(BIN)/python -m pytest -m search $(TESTS) $(TIMINGS) --dist worksteal $(PYTEST_ARGS)

same: $(VENV)/.installed-test
	@test -n "$(BASE)" || { echo 'usage: make same BASE=commit'; exit 2; }
	$(BIN)/python -m tests.same "$(BASE)"

frontend: node_modules/.package-lock.json
	node_modules/.bin/biome ci --error-on-warnings
	node_modules/.bin/tsc

node_modules/.package-lock.json: package-lock.json
	npm ci --no-audit --no-fund
	@touch $@

define LOWEST
import tomllib
with open('pyproject.toml', 'rb') as file:
    print(*tomllib.load(file)['project']['dependencies'], sep='\n')
endef
export LOWEST

lowest: check-python
	$(PYTHON) -m venv --clear build/lowest
	$(PYTHON) -c "$$LOWEST" | sed 's/>=/==/' >build/lowest/requirements.txt
	build/lowest/bin/python -m pip install --quiet --disable-pip-version-check --no-compile \
		--requirement build/lowest/requirements.txt
	build/lowest/bin/python -m swarmsim run --help
	build/lowest/bin/python -m swarmsim run scenarios/worker-crash.yaml --out build/lowest

windows: $(VENV)/.installed
	.ci/windows

bench: $(VENV)/.installed-test
	$(BIN)/python tests/benchmarks/bench.py

bench-largest: $(VENV)/.installed-test
	$(BIN)/python tests/benchmarks/bench.py --only 'The largest swarm'

real: $(VENV)/.installed
	@test -n "$$FILE" || { echo 'usage: make real FILE=file [FROM=old.yml] [RECORD=path] [LOGS=folder] [DOCKERD=path]'; exit 2; }
	@exec $(BIN)/python -m tests.real "$$FILE" $(if $(RECORD),--record "$$RECORD") $(if $(LOGS),--logs "$$LOGS") \
		$(if $(DOCKERD),--dockerd "$$DOCKERD") $(if $(FROM),--from "$$FROM")

docs: $(VENV)/.installed-docs
	$(BIN)/python -m docs.generate
	$(BIN)/sphinx-build --quiet --jobs auto --fresh-env --fail-on-warning --conf-dir docs --doctree-dir build/doctrees \
		. build/docs
	@echo 'open build/docs/index.html'

notebooks: $(SOURCES:.py=.ipynb)

# Keep the diff of a rebuild small: --update keeps the ids of unchanged cells, and no timings are recorded.
define EXECUTE
import sys, nbclient, nbformat
path = sys.argv[1]
notebook = nbformat.read(path, as_version=4)
resources = {'metadata': {'path': 'notebooks'}}
settings = dict(timeout=600, record_timing=False, coalesce_streams=True, resources=resources)
nbclient.NotebookClient(notebook, **settings).execute()
notebook.metadata.language_info.pop('version', None)
nbformat.write(notebook, path)
endef
export EXECUTE

notebooks/%.ipynb: notebooks/%.py | $(VENV)/.installed-test
	$(BIN)/jupytext --quiet --to ipynb --update --output $@ $<
	$(BIN)/python -c "$$EXECUTE" $@

docs/images/page.png: $(VENV)/.installed-test
	$(BIN)/python -m tests.analysis.web.screenshots

clean:
	rm -rf $(VENV) node_modules out build dist .pytest_cache .mypy_cache .ruff_cache .import_linter_cache .hypothesis
	find . -name __pycache__ -type d -prune -exec rm -rf {} +

check-python:
	@$(PYTHON) $(IS_SUPPORTED) || { \
		echo swarmsim needs Python 3.15 or newer, but $(PYTHON) is "$$($(PYTHON) -c \
			'import platform; print(platform.python_version())' 2>/dev/null || echo not available)."; \
		echo 'Install a newer one, or give its path: make $(MAKECMDGOALS) PYTHON=/path/to/python3'; \
		exit 2; } >&2

# An existing environment is replaced if its Python is too old, or has been removed.
NEW_VENV := $(shell $(BIN)/python $(IS_SUPPORTED) || echo new-venv)

# Without Debian's python3-venv, this fails after it has made an environment that has no pip.
new-venv: check-python
	$(PYTHON) -m venv --clear $(VENV) || { rm -rf $(VENV); exit 1; }

# Install the build backend first and build without isolation, so that its version is pinned like all the others.
$(VENV)/.installed: pyproject.toml constraints.txt $(NEW_VENV)
	$(INSTALL) hatchling editables
	$(INSTALL) --no-build-isolation --editable .
	@touch $@

$(VENV)/.installed-test: $(VENV)/.installed
	$(INSTALL) --no-build-isolation --editable '.[test]'
	@touch $@

$(VENV)/.installed-docs: $(VENV)/.installed
	$(INSTALL) --no-build-isolation --editable '.[docs]'
	@touch $@
