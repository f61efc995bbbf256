/** How connections share the time for reading, with handlers that take a set time per chunk. */
import { PassThrough } from 'node:stream';
import t from 'tap';
import { ManualClock } from '../test-support/manual-clock';
import { ReadPacer } from './read-pacer';
import { wrapSocket } from './wrap-socket';

const settle = () => new Promise(setImmediate);

function server() {
  const clock = new ManualClock(0);
  const pacer = new ReadPacer(clock);
  const read: string[] = [];
  const connect = (chunkMs: number) => {
    const socket = new PassThrough();
    const gate = pacer.gate();
    const onData = (chunk: Buffer) => {
      read.push(String(chunk));
      clock.stall(chunkMs);
    };
    wrapSocket(socket, { gate }).on('data', onData).resume();
    const send = async (text: string) => {
      socket.write(text);
      await settle();
    };
    return { gate, send };
  };
  const runNext = async () => {
    const ms = clock.runNext();
    await settle();
    return ms;
  };
  return { clock, read, connect, runNext };
}

t.test('after a slice, connections wait for the next turn, in order', async (t) => {
  const { clock, read, connect, runNext } = server();
  for (const name of 'abcde') await connect(3).send(name);
  t.strictSame(read, ['a', 'b']);
  for (let i = 0; i < 4; i++) await runNext();
  t.strictSame(read, ['a', 'b', 'c', 'd']);
  while (clock.pending > 0) t.equal(await runNext(), 0);
  t.strictSame(read, ['a', 'b', 'c', 'd', 'e']);
});

t.test('only a connection with recent rejections pauses, and it loses no byte', async (t) => {
  const { clock, read, connect, runNext } = server();
  const flood = connect(1);
  const other = connect(0);
  flood.gate.rejected(false);
  for (const text of ['1', '2', '3']) await flood.send(text);
  await other.send('x');
  t.strictSame(read, ['1', 'x']);
  t.equal(await runNext(), 7);
  t.equal(read.join(''), '1x23');
  clock.advance(1_000);
  for (const text of ['4', '5']) await flood.send(text);
  t.equal(read.join(''), '1x2345');
  flood.gate.rejected(false);
  flood.gate.rejected(true);
  clock.advance(0);
  for (const text of ['6', '7']) await flood.send(text);
  t.equal(read.join(''), '1x234567', 'a backlog of old requests is read at full speed');
});
