import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { client, newQueue, url } from "./broker.js";

const brokerPort = Number(new URL(url).port);

/** Starts a TCP server, and returns its port. */
async function listen(t, accept, port = 0, host = "127.0.0.1") {
  const server = net.createServer((socket) => {
    t.after(() => socket.destroy());
    accept(socket.on("error", () => {}));
  });
  await once(server.listen(port, host), "listening");
  t.after(() => server.close());
  return server.address().port;
}

function relay(socket) {
  const broker = net.connect(brokerPort, "127.0.0.1").on("error", () => socket.destroy());
  socket
    .on("close", () => broker.destroy())
    .pipe(broker)
    .pipe(socket);
}

/** Returns a URL whose name has 127.0.0.2 before the broker's address. */
function twoAddresses(t, port) {
  const addresses = () => ["127.0.0.2", "127.0.0.1"].map((address) => ({ address, family: 4 }));
  const lookup = dns.lookup;
  t.mock.method(dns, "lookup", (name, options, done) => {
    if (name !== "broker.test") lookup(name, options, done);
    else if (options.all) done(null, addresses());
    else done(null, "127.0.0.2", 4);
  });
  return `http://broker.test:${port}`;
}

test("after one kept connection was silent, a retry takes a new one", async (t) => {
  const [queue, sockets] = [await newQueue(), []];
  const port = await listen(t, (socket) => sockets.push(socket) && relay(socket));
  const queen = client({ urls: `http://127.0.0.1:${port}`, timeoutMs: 1000 });
  await Promise.all(Array.from({ length: 8 }, () => queen.push(queue, 1)));
  const tried = new Set();
  for (const socket of sockets)
    socket
      .unpipe()
      .on("data", () => tried.add(socket))
      .resume();
  await queen.push(queue, 2);
  assert.equal(tried.size, 1);
});

const onLinux = { skip: process.platform !== "linux" && "only Linux has the address 127.0.0.2" };

test("a name's second address is used if the first does not accept connections", onLinux, async (t) => {
  const [queue, port] = [await newQueue(), await listen(t, relay)];
  // A listener whose thread is blocked drops the connections beyond its backlog.
  const blocked = new Worker(
    `require("net").createServer().listen({ host: "127.0.0.2", port: ${port}, backlog: 1 }, () => {
      require("worker_threads").parentPort.postMessage("listening");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
    })`,
    { eval: true },
  );
  await once(blocked, "message");
  const backlog = [0, 1].map(() => net.connect(port, "127.0.0.2").on("error", () => {}));
  t.after(() => blocked.terminate(backlog.forEach((socket) => socket.destroy())));
  await Promise.all(backlog.map((socket) => once(socket, "connect")));
  await client({ urls: twoAddresses(t, port), retryForMs: 0 }).push(queue, 1);
});

test("a name's second address is used if the first accepts and then is silent", onLinux, async (t) => {
  const [queue, port] = [await newQueue(), await listen(t, relay)];
  await listen(t, () => {}, port, "127.0.0.2");
  await client({ urls: twoAddresses(t, port), timeoutMs: 500, retryForMs: 30_000 }).push(queue, 1);
});

test("a large push gets the refusal of a broker that does not read it", async (t) => {
  const body = '{"code":"unauthorized","error":"wrong password"}';
  const refusal = `HTTP/1.1 401 Unauthorized\r\nConnection: close\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const port = await listen(t, (socket) => socket.once("data", () => socket.pause().write(refusal)));
  const push = client({ urls: `http://127.0.0.1:${port}` }).push("q", Buffer.alloc(10 << 20));
  await assert.rejects(push, { name: "BrokerError", status: 401 });
});
