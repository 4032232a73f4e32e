"""Connections that are silent, refused or aborted."""

import contextlib
import os
import socket
import ssl
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
import trustme

from queen_client import BrokerError, Queen, Unreachable
from queen_client._http import Brokers, Request, Transport


@pytest.fixture
def second_address(monkeypatch):
    """Give a server a name whose first address is a listener that never accepts, and return the URL."""
    resolve, listener = socket.getaddrinfo, socket.socket()

    def getaddrinfo(host, *args, **options):
        hosts = ["127.0.0.2", "127.0.0.1"] if host == "brokers.test" else [host]
        return [info for host in hosts for info in resolve(host, *args, **options)]

    def start(url, connects):
        address = ("127.0.0.2", urlsplit(url).port)
        try:
            listener.bind(address)
        except OSError as error:
            pytest.skip(f"this system has no second loopback address: {error}")
        listener.listen(0)
        if not connects:  # a full backlog drops further connection requests
            stack.enter_context(socket.create_connection(address))
        return url.replace("127.0.0.1", "brokers.test")

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    with listener, contextlib.ExitStack() as stack:
        yield start


def test_a_silent_address_does_not_take_the_whole_timeout(broker, queue, second_address):
    with Queen(second_address(broker.url, connects=False), timeout=3600, retry_for=0) as queen:
        assert queen.push(queue, 1).offset == 0


def test_an_address_that_accepts_but_never_responds_is_tried_last(broker, queue, second_address):
    with Queen(second_address(broker.url, connects=True), timeout=0.5) as queen:
        assert queen.push(queue, 1).offset == 0


def test_one_silent_connection_retires_all_kept_ones(proxy, queue):
    kept, silent, together, end = set(), [], threading.Barrier(8), threading.Event()

    def fault(request, forward):
        if request.client_address in kept:
            silent.append(request.client_address)
            end.wait()
            return None
        if len(kept) < together.parties:
            kept.add(request.client_address)
            together.wait()
        return forward()

    transport = Transport([proxy(fault)], None, None, None)
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(lambda _: Brokers(transport).send(Request("timers", None, 120)), range(8)))
    try:
        with pytest.raises(Unreachable, match="timed out") as raised:
            Brokers(transport).send(Request("timers", None, 0.2))
        assert raised.value.sent
        assert Brokers(transport).send(Request("timers", None, 20)) is not None
    finally:
        end.set()
    assert len(silent) <= 1


@pytest.fixture(scope="module")
def secured(tmp_path_factory):
    """A broker with TLS that needs a login. Yields its URL, and a context that trusts it."""
    ca, pem = trustme.CA(), tmp_path_factory.mktemp("tls") / "broker.pem"
    ca.issue_cert("127.0.0.1").private_key_and_cert_chain_pem.write_to_path(pem)
    tls = ssl.create_default_context(cadata=ca.cert_pem.bytes().decode())
    command = ["queen", "serve", "--ephemeral", "--log-level=error", f"--tls-cert={pem}", "--kafka-addr=127.0.0.1:0"]
    command += ["--http-addr=https://127.0.0.1:0"]
    environment = os.environ | {"QUEEN_ADMIN_PASSWORD": "the right password"}
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as process:
        try:
            fields = dict(field.split("=", 1) for field in process.stdout.readline().split()[1:])
            yield "https://" + fields["http"].removeprefix("https://"), tls
        finally:
            process.terminate()


@pytest.mark.slow
def test_a_large_push_reports_a_wrong_password(secured):
    url, tls = secured
    with Queen(url, tls=tls, login=("admin", "wrong"), retry_for=0) as queen, pytest.raises(BrokerError) as refused:
        queen.push("q", bytes(10 << 20))
    assert refused.value.status == 401


@pytest.mark.slow
def test_a_push_far_above_the_limit_reports_it(broker, queue):
    with Queen(broker.url, retry_for=0) as queen:
        with pytest.raises(BrokerError) as refused:
            queen.push(queue, bytes(100 << 20))  # in base64, the broker does not read that much before it responds
        assert refused.value.code == "body_too_large"
        assert queen.push(queue, 1).offset == 0


@pytest.mark.slow
def test_an_untrusted_certificate_fails_at_once(secured):
    url, tls = secured
    with pytest.raises(Unreachable, match="CERTIFICATE_VERIFY_FAILED") as raised:
        Queen(url, retry_for=3600).push("q", 1)
    assert not raised.value.sent
    with Queen(url, tls=tls, login=("admin", "the right password")) as queen:
        assert queen.push("q", 1).offset == 0


def test_the_proxy_of_the_environment_is_ignored(broker, queue, refusing, monkeypatch):
    monkeypatch.setenv("http_proxy", refusing)
    monkeypatch.setenv("no_proxy", "")
    assert Queen(broker.url, retry_for=0).push(queue, 1).offset == 0


ABORTS = """
import socket, threading
from queen_client import Unreachable
from queen_client._http import Brokers, Request, Transport

listener = socket.create_server(("127.0.0.1", 0))

def abort_after(response):
    brokers = Brokers(Transport([f"http://127.0.0.1:{listener.getsockname()[1]}"], None, None, None))
    request = Request("pop", None, 3600)
    def serve():
        connection = listener.accept()[0]
        connections.append(connection)
        connection.recv(65536)
        connection.sendall(response)
        request.abort(True)
    threading.Thread(target=serve).start()
    try:
        return brokers.send(request)
    except Unreachable as error:
        return error.sent

connections = []
print(abort_after(b"HTTP/1.1 200 OK\\r\\nContent-Length: 1\\r\\n\\r\\n7"), abort_after(b""))
"""


@pytest.mark.parametrize("prelude", ["", "from gevent import monkey; monkey.patch_all()"], ids=["threads", "gevent"])
def test_an_abort_ends_a_request_but_delivers_a_response_that_has_arrived(prelude):
    command = [sys.executable, "-c", prelude + ABORTS]
    assert subprocess.check_output(command, stderr=subprocess.STDOUT, text=True, timeout=120) == "7 True\n"
