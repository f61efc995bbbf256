/** Pooled chunks of a response are reused once they are sent, and no earlier. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { CHUNK_BYTES, FREE_CHUNKS_MAX, reuseChunk, takeChunk } from '../encoding/chunk-pool';
import { RealClock } from '../node';
import { Http2Connection, wrapSocket } from '.';

const take = (count: number): Uint8Array[] => Array.from({ length: count }, takeChunk);

/** Requests `chunks`, without reading them yet. `closed` resolves when the server is done. */
async function request(t: Test, chunks: readonly Uint8Array[]) {
  let onClose = (): void => undefined;
  const closed = new Promise<void>((resolve) => (onClose = resolve));
  const ignore = (): void => undefined;
  const server = createServer((socket) => {
    new Http2Connection(wrapSocket(socket), {
      clock: new RealClock(),
      onClose: ignore,
      onQueued: ignore,
      onStream: (stream) => {
        stream.respond({ ':status': '200' });
        for (const chunk of chunks) stream.write(chunk);
        stream.end();
        return { onData: ignore, onEnd: ignore, onDrain: ignore, onClose };
      },
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.teardown(async () => {
    session.destroy();
    await new Promise((resolve) => server.close(resolve));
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
