"""Image references, as the client sends them."""

from ..api.image_names import sent

__all__ = ["sent"]
