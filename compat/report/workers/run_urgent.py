"""Usage: run_urgent.py MILLISECONDS URGENT,BULK GROUP URL

Runs bulk jobs of that length, pushes urgent jobs meanwhile, and prints their delays in milliseconds.
"""

import json
import sys
import threading
import time

from queen_client import Queen

milliseconds, queues, group, url = sys.argv[1:]
urgent, bulk = queues.split(",")
queen, delays = Queen(url), []
queen.worker(bulk, group=group)(lambda job: time.sleep(int(milliseconds) / 1000))
queen.worker(urgent, group=group)(lambda job: delays.append(1000 * (time.time() - job.payload)))


def push():
    time.sleep(1)
    for _ in range(100):
        queen.push(urgent, time.time())
        time.sleep(0.025)
    time.sleep(1)
    queen.stop()


threading.Thread(target=push, daemon=True).start()
queen.run(queues=[urgent, bulk], concurrency=16)
print(json.dumps(delays))
