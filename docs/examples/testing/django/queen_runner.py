"""A Django test runner that starts an empty Queen broker. The queen command must be on PATH."""

import os
import subprocess
from unittest import mock
from urllib.parse import urlsplit

from django.db import connection
from django.test import override_settings
from django.test.runner import DiscoverRunner

try:
    from queen_client.testing import use_broker
except ModuleNotFoundError:  # the project publishes only from SQL, or with Kafka clients
    from contextlib import nullcontext as use_broker

LOGIN = ["USER", "PASSWORD", "PASSWORD_FILE", "TOKEN_FILE", "TLS", "CA", "CLIENT_CERT", "CLIENT_KEY"]
COMMAND = ["queen", "serve", "--ephemeral", "--log-level", "warn"]
COMMAND += ["--kafka-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"]
COMMAND += ["--postgres-addr", "127.0.0.1:0"]


class QueenRunner(DiscoverRunner):
    """Run the tests in the broker's database, which is the only one that has queen.push."""

    def __init__(self, **options):
        super().__init__(**options)
        self.keepdb = True  # The broker creates and deletes the database.
        if self.parallel > 1:
            self.log("Ignoring --parallel, because the broker reads only one database.")
            self.parallel = 1

    def run_tests(self, *args, **kwargs):
        with subprocess.Popen(COMMAND, stdout=subprocess.PIPE, text=True) as broker:
            try:
                ready = broker.stdout.readline().split()
                assert ready, "the broker did not start; see its log on stderr"
                queen = dict(field.split("=", 1) for field in ready[1:])
                use_database(urlsplit(queen["application"]))
                url = f"http://{queen['http']}"
                # No job may go to the developer's own broker. Django has already imported the apps, with their clients.
                with (
                    use_broker(url),
                    override_settings(QUEEN_URL=url, KAFKA_BOOTSTRAP_SERVERS=queen["kafka"]),
                    mock.patch.dict(os.environ, QUEEN_URL=url, DATABASE_URL=queen["application"]),
                ):
                    for name in LOGIN:
                        os.environ.pop("QUEEN_" + name, None)
                    return super().run_tests(*args, **kwargs)
            finally:
                broker.terminate()


def use_database(url):
    """Make the URL both the default database and its test database."""
    connection.close()
    database = connection.settings_dict
    database.update(HOST=url.hostname, PORT=url.port, USER=url.username, PASSWORD=url.password)
    database["NAME"] = database["TEST"]["NAME"] = url.path.lstrip("/")
