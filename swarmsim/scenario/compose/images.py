"""Re-exports the function that normalizes an image reference as Docker's client does."""

from swarmsim.api.image_names import normalize_reference

__all__ = ["normalize_reference"]
