/**
 * The memory of a stream's chunks. Pooled chunks of a response are reused once they are sent, and
 * no earlier. Waiting chunks of a request retain no read buffer.
 */
import { once } from 'node:events';
import { connect, type ClientHttp2Session } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { CHUNK_BYTES, FREE_CHUNKS_MAX, reuseChunk, takeChunk } from '../encoding/chunk-pool';
import { RealClock } from '../node';
import { Http2Connection, wrapSocket } from '.';
import type { Http2ConnectionOptions } from './connection';
import type { Http2Stream } from './stream';

const take = (count: number): Uint8Array[] => Array.from({ length: count }, takeChunk);

const ignore = (): void => undefined;

/** Starts a server, and connects to it. */
async function serve(
  t: Test,
  onStream: Http2ConnectionOptions['onStream'],
): Promise<ClientHttp2Session> {
  const server = createServer((socket) => {
    const options = { clock: new RealClock(), onClose: ignore, onQueued: ignore, onStream };
    new Http2Connection(wrapSocket(socket), options);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.teardown(async () => {
    session.destroy();
    await new Promise((resolve) => server.close(resolve));
  });
  return session;
}

/** Requests `chunks`, without reading them yet. `closed` resolves when the server is done. */
async function request(t: Test, chunks: readonly Uint8Array[]) {
  const { promise: closed, resolve: onClose }: PromiseWithResolvers<void> = Promise.withResolvers();
  const session = await serve(t, (stream) => {
    stream.respond({ ':status': '200' });
    for (const chunk of chunks) stream.write(chunk);
    stream.end();
    return { onData: ignore, onEnd: ignore, onDrain: ignore, onClose };
  });
  const response = session.request({ ':path': '/' });
  await once(response, 'readable');
  return { response, closed };
}

t.test('a client that reads slowly gets its chunks unchanged', async (t) => {
  const chunks = take(32).map((chunk, i) => chunk.fill(i));
  const expected = Buffer.concat(chunks);
  const { response } = await request(t, chunks);
  const received: Buffer[] = [];
  const reused = new Set<Uint8Array>();
  for await (const data of response) {
    received.push(data as Buffer);
    for (const chunk of take(4)) reused.add(chunk.fill(0xff));
  }
  t.ok(Buffer.concat(received).equals(expected));
  t.ok(chunks.some((chunk) => reused.has(chunk)));
});

t.test('the chunks of a cancelled response are not reused', async (t) => {
  const chunks = take(8);
  const { response, closed } = await request(t, chunks);
  response.destroy();
  await closed;
  // Node cancels the pending write a few turns later.
  for (let i = 0; i < 5; i++) await new Promise(setImmediate);
  t.notOk(take(FREE_CHUNKS_MAX).some((chunk) => chunks.includes(chunk)));
});

t.test('the last chunk of a response to a request with a body is reused', async (t) => {
  const chunk = takeChunk();
  const { promise: closed, resolve: onClose }: PromiseWithResolvers<void> = Promise.withResolvers();
  const session = await serve(t, (stream) => {
    const onEnd = (): void => {
      stream.respond({ ':status': '200' });
      stream.end([chunk]);
    };
    return { onData: ignore, onEnd, onDrain: ignore, onClose };
  });
  await session.request({ ':method': 'POST', ':path': '/' }).end('a').toArray();
  await closed;
  t.ok(take(FREE_CHUNKS_MAX).includes(chunk));
});

t.test('a chunk of a request that waits for its reader retains only itself', async (t) => {
  const first = Buffer.alloc(64 * 1024);
  const paused = Promise.withResolvers<Http2Stream>();
  const late = Promise.withResolvers<Uint8Array>();
  let receivedBytes = 0;
  const session = await serve(t, (stream) => {
    const onData = (chunk: Uint8Array): void => {
      receivedBytes += chunk.length;
      if (receivedBytes === first.length) paused.resolve(stream);
      if (receivedBytes > first.length) late.resolve(chunk);
    };
    return { onData, onEnd: ignore, onDrain: ignore, onClose: ignore };
  });
  const upload = session.request({ ':method': 'POST', ':path': '/' });
  upload.write(first);
  const stream = await paused.promise;
  await new Promise((resolve) => upload.write('a', resolve));
  // The server has the byte once it has acknowledged a later PING.
  await new Promise((resolve) => session.ping(resolve));
  stream.grant();
  t.equal((await late.promise).buffer.byteLength, 1);
});

t.test('the pool is bounded, and takes back only its own chunks, once', (t) => {
  const chunks = take(FREE_CHUNKS_MAX + 1);
  const others = [new Uint8Array(CHUNK_BYTES), takeChunk().subarray()];
  for (const chunk of [...others, ...chunks.slice(0, 1), ...chunks]) reuseChunk(chunk);
  const again = new Set(take(FREE_CHUNKS_MAX + 3));
  t.equal(again.size, FREE_CHUNKS_MAX + 3);
  t.equal(chunks.filter((chunk) => again.has(chunk)).length, FREE_CHUNKS_MAX);
  t.notOk(others.some((chunk) => again.has(chunk)));
  t.end();
});
