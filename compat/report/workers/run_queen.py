"""Usage: run_queen.py async|plain QUEUE,... GROUP URL...

Runs empty jobs until SIGTERM.
"""

import sys

from queen_client import Queen

mode, queues, group, *urls = sys.argv[1:]


async def handle_async(job):
    pass


def handle_plain(job):
    pass


queen = Queen(urls)
for queue in queues.split(","):
    queen.worker(queue, group=group, order="none")(handle_async if mode == "async" else handle_plain)
queen.run(concurrency=32)
