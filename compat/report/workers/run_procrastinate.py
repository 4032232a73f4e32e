"""Usage: run_procrastinate.py setup|work DATABASE_URL

Creates Procrastinate's schema, or runs empty jobs until SIGTERM.
"""

import asyncio
import logging
import sys

import procrastinate

HANDLERS = 32
CONNECTIONS = 8

# Silences the warning about an app in the main module, which matters only if another module imports it.
logging.getLogger("procrastinate.blueprints").setLevel(logging.ERROR)

mode, database = sys.argv[1:]
connector = procrastinate.PsycopgConnector(conninfo=database, min_size=CONNECTIONS, max_size=CONNECTIONS)
app = procrastinate.App(connector=connector)


@app.task(name="empty")
async def handle(text):
    pass


async def main():
    async with app.open_async():
        if mode == "setup":
            await app.schema_manager.apply_schema_async()
        else:
            await app.run_worker_async(concurrency=HANDLERS)


asyncio.run(main())
