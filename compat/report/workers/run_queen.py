"""Usage: run_queen.py async|plain QUEUE GROUP URL...

Runs empty jobs until SIGTERM.
"""

import sys

from queen_client import Queen

mode, queue, group, *urls = sys.argv[1:]


async def handle_async(job):
    pass


def handle_plain(job):
    pass


queen = Queen(urls)
register = queen.worker(queue, concurrency=32, group=group, order="none")
register(handle_async if mode == "async" else handle_plain)
queen.run()
