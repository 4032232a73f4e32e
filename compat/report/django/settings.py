"""The project of measure.py. SIDE is queen, db or celery."""

import os

from psycopg.conninfo import conninfo_to_dict

SIDE = os.environ["SIDE"]
SECRET_KEY = "none"
USE_TZ = True
_options = conninfo_to_dict(os.environ["DATABASE_URL"])
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": _options.pop("dbname"),
        "CONN_MAX_AGE": 60,
        "OPTIONS": _options,
    }
}
if SIDE == "queen":
    INSTALLED_APPS = ["queen_client.django", "jobs"]
    TASKS = {"default": {"BACKEND": "queen_client.django.QueenBackend"}}
elif SIDE == "db":
    INSTALLED_APPS = ["django_tasks_db"]
    TASKS = {"default": {"BACKEND": "django_tasks_db.DatabaseBackend"}}
