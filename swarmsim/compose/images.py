"""Re-exports the function that normalizes an image reference as Docker's client does."""

from ..api.image_names import sent

__all__ = ["sent"]
