"""A pytest fixture that starts an empty Queen broker. The queen command must be on PATH."""

import subprocess
from collections.abc import Iterator

import pytest

try:
    from queen_client.testing import use_broker
except ModuleNotFoundError:  # the project has only Kafka or plain HTTP clients
    from contextlib import nullcontext as use_broker

LOGIN = ["USER", "PASSWORD", "PASSWORD_FILE", "TOKEN_FILE", "TLS", "CA", "CLIENT_CERT", "CLIENT_KEY"]


@pytest.fixture
def queen() -> Iterator[dict[str, str]]:
    """Yield the fields of the ready line: kafka, http and application."""
    command = ["queen", "serve", "--ephemeral", "--topic", "customers:6"]
    command += ["--kafka-addr", "127.0.0.1:0", "--http-addr", "127.0.0.1:0"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as broker:
        try:
            assert broker.stdout
            ready = broker.stdout.readline().split()
            assert ready, "the broker did not start; see its log on stderr"
            fields = dict(field.split("=", 1) for field in ready[1:])
            # No job may go to the developer's own broker, also from a client that already exists, or a child process.
            with use_broker(url := f"http://{fields['http']}"), pytest.MonkeyPatch.context() as environment:
                environment.setenv("QUEEN_URL", url)
                environment.setenv("DATABASE_URL", fields["application"])
                for name in LOGIN:
                    environment.delenv("QUEEN_" + name, raising=False)
                yield fields
        finally:
            broker.terminate()
