"""Usage: run_procrastinate.py setup|async|plain DATABASE_URL

Creates Procrastinate's schema, or runs empty jobs until SIGTERM.
"""

import asyncio
import logging
import sys
from concurrent.futures import ThreadPoolExecutor

import procrastinate

HANDLERS = 32
CONNECTIONS = 8

# Silences the warning about an app in the main module, which matters only if another module imports it.
logging.getLogger("procrastinate.blueprints").setLevel(logging.ERROR)

mode, database = sys.argv[1:]
connector = procrastinate.PsycopgConnector(conninfo=database, min_size=CONNECTIONS, max_size=CONNECTIONS)
app = procrastinate.App(connector=connector)


async def handle_async(text):
    pass


def handle_plain(text):
    pass


app.task(name="empty")(handle_async if mode == "async" else handle_plain)


async def main():
    # Plain tasks run in the loop's default executor, which would have only six threads on two cores.
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(HANDLERS))
    async with app.open_async():
        if mode == "setup":
            await app.schema_manager.apply_schema_async()
        else:
            await app.run_worker_async(concurrency=HANDLERS)


asyncio.run(main())
