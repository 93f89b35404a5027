#!/bin/sh
# Gradescope runs this once, to build the autograder.
set -e
apt-get install -y python3-venv
# The image's own Python is too old for swarmsim, so uv fetches one.
python3 -m venv /opt/uv
/opt/uv/bin/pip install uv
/opt/uv/bin/uv venv --python 3.15 /opt/lab
/opt/uv/bin/uv pip install --python /opt/lab /autograder/source/swarmsim_docker-*.whl
