"""A worker for all queues of a backend. A new priority makes a new queue, so it keeps looking for them."""

import logging
import os
import re
import socket
import threading
from collections.abc import Callable, Collection
from dataclasses import replace
from functools import partial

from .._errors import QueenError
from .._queen import Queen
from .._run import Run
from ._backend import QueenBackend
from ._broker import Reader
from ._execute import handle
from ._lookup import declared
from ._names import segment

log = logging.getLogger("queen")

DISCOVERY_INTERVAL = 1.0

# A task is often enqueued before any worker has declared its queue, so this warning of the broker is no news.
_CONVERTED = re.compile(r"\n?.* existed, but nobody had configured it.*")


class Work:
    def __init__(self, backend: QueenBackend, selected: Collection[str], lease: float, shutdown_timeout: float):
        """Prepare to work on the selected queues of Django, or without any on all."""
        self._names, self._selected = backend._names, selected
        self._client = client = Queen(**backend._client_options)
        self._reader = Reader(client, retry_for=0)  # the next round of discovery is the retry
        worker = re.sub(r"\s", "", f"{socket.gethostname()}:{os.getpid()}")
        handler = partial(handle, sender=type(backend), alias=backend.alias, worker=worker)
        # The order is stated, so that it also holds in a queue that has been deleted and then created by a push.
        client.worker(self._names.prefix, order="none", lease=lease, shutdown_timeout=shutdown_timeout)(handler)
        self._topics: dict[str, str | None] = {}  # the ids of the declared queues, by name; None until one is listed
        places = {(task.queue_name, task.priority) for task in declared.values() if task.backend == backend.alias}
        self.unused = sorted(set(selected) - {name for name, _ in places})  # by the tasks known so far
        places |= {(name, 0) for name in selected or backend.queues or ["default"]}
        places = {place for place in places if not selected or place[0] in selected}
        self.queue_names = sorted({name for name, _ in places})
        self._expected = {self._names.queue(*place) for place in places}

    def run(self, concurrency: int, started: Callable[[], None]) -> None:
        """Work until a signal, also if no broker is available yet."""
        ended = threading.Event()
        with self._client, self._client._blocking_run([], concurrency, True) as run:
            started()
            threading.Thread(target=self._watch, args=[run, ended], name="queen-discovery", daemon=True).start()
            try:
                run.work()
            finally:
                ended.set()

    def _discover(self, run: Run) -> None:
        """Declare the backend's new queues, which a push may have created. The run gets each at once, by priority."""
        segments, new = {segment(name) for name in self._selected}, []
        topics: dict[str, str | None] = dict.fromkeys(self._expected - self._topics.keys())
        topics.update(self._reader.queues(self._names.prefix))
        for queue, topic in topics.items():
            place = self._names.parse_queue(queue)
            if place and self._topics.get(queue, "") != topic and (not segments or place[0] in segments):
                new.append((-place[1], queue))
        for level, queue in sorted(new):
            if warning := _CONVERTED.sub("", self._reader.remote.configure(queue, None)[1]).strip():
                log.warning("%s", warning)
            if queue not in self._topics:
                run.add([(replace(self._client._workers[0], queue=queue), level)])
            self._topics[queue] = topics[queue]

    def _watch(self, run: Run, ended: threading.Event) -> None:
        while not ended.is_set():
            try:
                self._discover(run)
            except Exception as error:  # noqa: BLE001
                if not isinstance(error, QueenError) or not self._reader.brokers.retriable(error):
                    run.fail(error)  # otherwise the tasks of a new queue would wait unnoticed
                    return
                log.warning("cannot look for new queues; retrying: %s", error)
            ended.wait(DISCOVERY_INTERVAL)
