#!/bin/sh
# Gradescope runs this once, to build the autograder.
apt-get install -y python3-venv
python3 -m venv /opt/lab && /opt/lab/bin/pip install /autograder/source/swarmsim_docker-*.whl
