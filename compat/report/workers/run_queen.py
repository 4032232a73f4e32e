"""Usage: run_queen.py QUEUE GROUP URL

Runs empty jobs until SIGTERM.
"""

import sys

from queen_client import Queen

queue, group, url = sys.argv[1:]
queen = Queen([url])


@queen.worker(queue, group=group, order="none")
async def handle(job):
    pass


queen.run(concurrency=32)
