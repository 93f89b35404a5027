"""The version of swarmsim, in a module that every layer may import. pyproject.toml reads it from here."""

__version__ = "0.14.0"
