/** Sends a sequence over a real connection. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, createSecureContext, type SecureContext } from 'node:tls';
import type { Sequence } from './sequence';
import type { Port } from './servers/port';

/** A server owes a broken request no response, so the client goes on after this time. */
const PATIENCE_MS = 250;
/** For the rest of the last response. */
const SETTLE_MS = 50;
const HANDSHAKE_MS = 5_000;
/** Longer than most timeouts of the servers, so that a long run reaches them. */
const ABANDONED_MS = 100_000;
const KEPT_BYTES_MAX = 1024 * 1024;

const contexts = new Map<string, SecureContext>();
const ignore = (): void => undefined;

/** Resolves with the start of what the server has sent. Never rejects. */
export async function play(port: Port, sequence: Sequence): Promise<Buffer> {
  const { tcp, socket } = await open(port, sequence.tls);
  const chunks: Buffer[] = [];
  let keptBytes = 0;
  await eventOf(socket, sequence.tls === undefined ? 'connect' : 'secureConnect', HANDSHAKE_MS);
  socket.on('data', (chunk: Buffer) => {
    keptBytes += chunk.length;
    if (keptBytes <= KEPT_BYTES_MAX) chunks.push(chunk);
  });
  if (!sequence.isReading) socket.pause();
  for (const { bytes, then } of sequence.writes) {
    if (!socket.writable) break;
    socket.write(bytes);
    if (then === 'turn') await sleep(1);
    if (then === 'response') await eventOf(socket, 'data', PATIENCE_MS);
  }
  if (sequence.writes.at(-1)?.then === 'response') await sleep(SETTLE_MS);
  // The last write passes through the pair of sockets in later turns.
  await sleep(1);
  await nextTurn();
  await end(sequence.ending, tcp, socket);
  return Buffer.concat(chunks);
}

/** `socket` is the TLS socket on top of `tcp`, or else the same. */
export async function open(
  port: Port,
  tls: Sequence['tls'],
): Promise<{ tcp: Socket; socket: Socket }> {
  const pair = tls && (await socketPair());
  const { address } = port;
  const target =
    typeof address === 'number' ? { host: '127.0.0.1', port: address } : { path: address };
  const tcp = connect({ ...target, noDelay: true, allowHalfOpen: true }).on('error', ignore);
  if (tls === undefined || pair === undefined) return { tcp, socket: tcp };
  const identity = tls.hasCertificate ? port.identity : undefined;
  const secureContext = contexts.getOrInsertComputed(`${tls.version} ${identity?.cert ?? ''}`, () =>
    createSecureContext({ ...identity, maxVersion: tls.version }),
  );
  const options = { secureContext, ALPNProtocols: [...tls.protocols], rejectUnauthorized: false };
  // Given the socket itself, TLS would take its handle, and nothing could be written below it.
  const [inner, outer] = pair;
  tcp.pipe(outer).pipe(tcp);
  const socket = connectTls({ ...options, socket: inner }).on('error', ignore);
  outer.on('error', ignore);
  tcp.on('close', (hadError) => hadError && socket.destroy());
  socket.on('close', () => [tcp, outer].forEach((each) => each.destroy()));
  return { tcp, socket };
}

/** Real sockets, because TLS on a JavaScript stream can fail an assertion of Node.js. */
async function socketPair(): Promise<readonly [Socket, Socket]> {
  const server = createServer({ noDelay: true, allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const near = connect({ host: '127.0.0.1', port, noDelay: true, allowHalfOpen: true });
  const [[far]] = (await Promise.all([once(server, 'connection'), once(near, 'connect')])) as [
    [Socket],
    unknown,
  ];
  server.close();
  return [near.unref(), far.unref()];
}

async function end(ending: Sequence['ending'], tcp: Socket, socket: Socket): Promise<void> {
  switch (ending) {
    case 'abandon':
      tcp.unref();
      setTimeout(() => socket.destroy(), ABANDONED_MS).unref();
      return;
    case 'halfClose':
      socket.end();
      await eventOf(socket, 'end', PATIENCE_MS);
      break;
    case 'corrupt':
      tcp.write(Buffer.from('1703030001ff', 'hex'));
      await eventOf(socket, 'end', PATIENCE_MS);
      break;
    case 'reset':
      // A Unix socket has no reset.
      if (tcp.remotePort !== undefined && socket.writable) tcp.resetAndDestroy();
      break;
    case 'close':
      break;
  }
  socket.destroy();
}

/** Waits for the event, the end of the connection, or the time. */
function eventOf(socket: Socket, event: string, ms: number): Promise<void> {
  if (socket.destroyed || socket.readableEnded) return Promise.resolve();
  const events = new Set([event, 'end', 'close']);
  return new Promise((resolve) => {
    const done = (): void => {
      clearTimeout(timer);
      for (const each of events) socket.off(each, done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    for (const each of events) socket.on(each, done);
  });
}
