"""The names of queues and the ids of tasks. They are stored, so their form must not change."""

import re
from hashlib import sha256
from secrets import token_hex

_PLAIN = r"[A-Za-z0-9_-]{1,25}"
_PLACE = rf"({_PLAIN}|[A-Za-z0-9_-]{{0,12}}~[0-9a-f]{{12}})\.(0|-?[1-9][0-9]?|-?100)"


class Names:
    """A backend has one queue for each of Django's queues and each priority, such as django.default.mail.10."""

    def __init__(self, project: str | None, alias: str):
        self.prefix = "".join(f"{segment(name)}." for name in ("django", project, alias) if name is not None)

    def queue(self, queue_name: str, priority: int) -> str:
        return f"{self.prefix}{segment(queue_name)}.{int(priority)}"

    def parse_queue(self, queue: str) -> tuple[str, int] | None:
        """Return the segment of Django's queue and the priority, or None if the queue is not this backend's."""
        match = re.fullmatch(re.escape(self.prefix) + _PLACE, queue)
        return (match[1], int(match[2])) if match else None

    def new_id(self, queue: str, path: str) -> str:
        """Return an id of under 64 characters. It names its queue and task, because `get_result` gets nothing else."""
        return f"{queue.removeprefix(self.prefix)}.{_fingerprint(path)}{token_hex(12)}"

    def queue_of(self, id: str) -> str | None:
        return self.prefix + id[:-33] if re.fullmatch(_PLACE + r"\.[0-9a-f]{32}", id) else None


def is_id_of(path: str, id: str) -> bool:
    return id[-32:].startswith(_fingerprint(path))


def _fingerprint(path: str) -> str:
    return sha256(path.encode()).hexdigest()[:8]


def segment(name: str) -> str:
    """Return a short form of a name without dots. No two names have the same."""
    if re.fullmatch(_PLAIN, name):
        return name
    return re.sub(r"[^A-Za-z0-9_-]", "", name)[:12] + "~" + sha256(name.encode()).hexdigest()[:12]
