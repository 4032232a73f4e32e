"""The project of the tests. conftest.py sets the variables."""

import os

from psycopg.conninfo import conninfo_to_dict

_options = conninfo_to_dict(os.environ["DATABASE_URL"])
_database = {"ENGINE": "django.db.backends.postgresql", "NAME": _options.pop("dbname"), "OPTIONS": _options}
_other = {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}
DATABASES = {"default": _other if os.environ.get("SQLITE") else _database, "other": _other}
INSTALLED_APPS = ["queen_client.django", "shop"]
USE_TZ = not os.environ.get("NAIVE")
TIME_ZONE = "Asia/Tokyo"


def _backend(queues=(), **options):
    return {"BACKEND": "queen_client.django.QueenBackend", "QUEUES": list(queues), "OPTIONS": options}


TASKS = {
    "default": _backend(),
    "http": _backend(["default"], PUSH="http", PROJECT="shop", DATABASE="other"),
    "schemaless": _backend(CLIENT={"schema": "absent"}),
    "sqlite": _backend(DATABASE="other"),
}
