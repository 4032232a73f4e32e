"""A backend for Django's tasks. As an installed app, it adds the command `queen_work`."""

from ._backend import QueenBackend

__all__ = ["QueenBackend"]
