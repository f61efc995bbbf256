/** How a port hands its connections on, and what a fault in their handlers does. */
import { EventEmitter, once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect as connectHttp2 } from 'node:http2';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import t, { type Test } from 'tap';
import { assert, InvariantError } from '../../assert';
import { Http2Connection, wrapSocket } from '../../http';
import { containFaults } from '../../http/contain-faults';
import type { Acceptor } from '../../ports/network';
import { testCertificate } from '../../test-support/ca-hierarchy';
import { RealClock } from '..';
import { closerOf, createUpgradeServer, type WebHandler } from './http-listener';
import { WsNetwork } from './ws-network';

const nothing = (): void => undefined;
const bug = (): never => {
  throw new TypeError('a bug');
};

async function listen(t: Test, web: WebHandler, accept: Acceptor = () => undefined) {
  const faults: unknown[] = [];
  const logger = { error: (_: string, fields?: object) => void faults.push(fields) };
  const network = new WsNetwork({ security: { kind: 'plaintext' }, web, logger });
  const listener = await network.listen('127.0.0.1:0', accept);
  t.teardown(() => listener.close());
  const { address } = listener;
  const open = (): Socket =>
    connect(Number(address.split(':')[1]), '127.0.0.1').on('error', nothing);
  return { address, open, faults, network };
}

t.test('a fault in a handler is logged, and closes only its connection', async (t) => {
  const web: WebHandler = {
    onRequest: (request, response) => {
      if (request.url === '/head') bug();
      else if (request.url === '/body') request.on('data', bug);
      else response.end('served');
    },
    onHttp2: (socket) =>
      new Http2Connection(wrapSocket(socket), {
        clock: new RealClock(),
        onStream: (_stream, headers) =>
          headers[':path'] === '/head'
            ? bug()
            : { onData: nothing, onEnd: bug, onDrain: nothing, onClose: nothing },
        onQueued: nothing,
        onClose: nothing,
      }),
  };
  const { address, open, faults, network } = await listen(t, web, (_link, protocol) =>
    protocol === 'raft' ? bug() : { onFrame: bug, onClose: nothing },
  );
  const bystander = open();
  const closed = (it: EventEmitter) => new Promise((resolve) => it.once('close', resolve));
  for (const path of ['/head', '/body']) {
    const socket = open().resume();
    socket.write(`POST ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx`);
    await closed(socket);
    const session = connectHttp2(`http://${address}`).on('error', nothing);
    const stream = session.request({ ':method': 'POST', ':path': path }).on('error', nothing);
    session.ping(() => stream.end());
    await closed(session);
  }
  for (const protocol of ['raft', 'kv'] as const) {
    await new Promise((onClose) => {
      const onOpen = (): void => [1, 2].forEach((byte) => link.send(Uint8Array.of(byte)));
      const link = network.dial(address, protocol, { onOpen, onFrame: nothing, onClose });
    });
  }
  t.equal(faults.length, 6, 'once each, and not for the frame behind the one that failed');
  for (const fault of faults) t.match(fault, { cause: /^TypeError: a bug\n +at / });
  bystander.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n');
  t.match(await text(bystander), /served$/);
});

t.test("a failed assertion in a connection's handler is not contained (R95)", (t) => {
  const server = new EventEmitter();
  containFaults(server, { error: () => t.fail('logged') });
  const fail = (): void => assert(false, 'the log has no gap');
  const socket = new PassThrough().on('timeout', fail);
  server.on('connection', fail);
  t.throws(() => server.emit('connection', socket), InvariantError);
  t.throws(() => socket.emit('timeout'), InvariantError);
  t.end();
});

t.test('a client that leaves behind a pipelined upgrade ends its open requests', async (t) => {
  const events = new EventEmitter();
  const ends: Promise<unknown>[] = [];
  const { open } = await listen(t, {
    onRequest: (request, response) => {
      request.on('error', nothing);
      if (ends.push(once(response, 'close')) === 2) events.emit('both');
    },
  });
  const get = 'GET / HTTP/1.1\r\nHost: a\r\n';
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Protocol: keelson-';
  const socket = open();
  socket.write(`${get}\r\n${get}\r\n${get}${upgrade}\r\n\r\n`);
  await once(events, 'both');
  t.equal(await text(socket.end()), '', 'the handshake does not overtake them');
  await Promise.all(ends);
});

t.test('the first bytes of either protocol may arrive one by one', async (t) => {
  const { open } = await listen(t, {
    onHttp2: (socket) => socket.resume().end('HTTP/2'),
    onRequest: (_request, response) => response.end('HTTP/1'),
  });
  const drip = async (start: string, rest: string): Promise<string> => {
    const socket = open().setNoDelay();
    const received = text(socket);
    for (const byte of start) await sleep(5, socket.write(byte));
    socket.write(rest);
    return received;
  };
  t.equal(await drip('PRI *', ' HTTP/2.0\r\n\r\nSM\r\n\r\n'), 'HTTP/2');
  t.match(await drip('POST', ' / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n'), /HTTP\/1$/);
  t.equal(await text(open().end('PRI')), '', 'one that ends before that is closed');
});

t.test('after its first bytes, a connection may be quiet for any time', async (t) => {
  const timeouts: (number | undefined)[] = [];
  const note = (socket: Socket): void => void timeouts.push(socket.end().timeout);
  const { open } = await listen(t, { onRequest: ({ socket }) => note(socket), onHttp2: note });
  for (const first of ['GET / HTTP/1.1\r\nHost: a\r\n\r\n', 'PRI * HTTP/2.0\r\n']) {
    const socket = open();
    socket.write(first);
    await text(socket);
  }
  t.strictSame(timeouts, [0, 0]);
});

t.test('the timeouts for TLS and headers spare an idle client and an open body', async (t) => {
  const identity = await testCertificate('CN=member');
  const timeouts: number[] = [];
  const server = createUpgradeServer(
    { identity },
    { onRequest: (request, response) => request.resume().on('end', () => response.end('served')) },
  );
  server.on('secureConnection', (socket: Socket) => timeouts.push(socket.timeout ?? 0));
  t.teardown(closerOf(server));
  Object.assign(server, { connectionsCheckingInterval: 5 });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const send = (first: string): Socket => {
    const socket = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false });
    socket.on('error', nothing).write(first);
    return socket;
  };
  const head = 'POST / HTTP/1.1\r\nHost: a\r\n';
  const last = 'Connection: close\r\n';
  const idle = send(`${head}\r\n`);
  await once(idle, 'data');
  const uploading = send(`${head}${last}Content-Length: 1\r\n\r\n`);
  await once(server, 'request');

  const { headersTimeout } = server;
  t.equal(headersTimeout, 300_000);
  server.headersTimeout = 1;
  t.match(await text(send(head)), / 408 /, 'a younger connection has timed out');
  server.headersTimeout = headersTimeout;
  idle.write(`${head}${last}\r\n`);
  uploading.write('x');
  t.match(await Promise.all([text(idle), text(uploading)]), [/served$/, /served$/]);
  t.strictSame(timeouts, [0, 0, 0], 'no timer outlasts a handshake');
});

t.test('a close waits for an adopted socket, whose client still gets its bytes', async (t) => {
  const http = createHttpServer();
  const close = closerOf(http);
  const port = createServer((socket) => http.emit('connection', socket)).listen(0, '127.0.0.1');
  t.teardown(() => void port.close());
  await once(port, 'listening');
  const client = connect((port.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n');
  const [, socket] = (await once(http, 'upgrade')) as [unknown, Socket];
  socket.resume().end('goodbye');
  const received = client.toArray();
  await close();
  t.ok(socket.closed);
  t.equal(Buffer.concat(await received).toString(), 'goodbye');
});
