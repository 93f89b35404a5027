"""Implements `swarmsim plan`: predicts what `docker stack deploy` will do to a running stack."""
