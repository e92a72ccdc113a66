"""The web UI in a real browser."""

from scenarios import play

__all__ = ["play"]
