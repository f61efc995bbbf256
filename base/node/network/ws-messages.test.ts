/** What a client that does not read can make a WebSocket hold. */
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import t from 'tap';
import { acceptWebSocket } from './ws-messages';

t.test('pongs do not pile up, and the last ping gets one', async (t) => {
  const written: Buffer[] = [];
  const socket = new Duplex({
    read: () => undefined,
    write: (bytes: Buffer, _encoding, done) => {
      written.push(bytes);
      done();
    },
  });
  const headers = {
    upgrade: 'websocket',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
    'sec-websocket-version': '13',
  };
  const request = Object.assign(new IncomingMessage(new Socket()), { method: 'GET', headers });
  const terms = { protocol: '', headerLines: [], isBinary: true, incomingBytesMax: 100 };
  await acceptWebSocket({ request, socket, head: Buffer.of() }, terms);
  written.length = 0;
  socket.cork();
  for (let i = 1; i <= 200; i++) socket.push(Buffer.of(0x89, 0x81, 0, 0, 0, 0, i));
  await turn();
  socket.uncork();
  await turn();
  t.same([...Buffer.concat(written)], [0x8a, 1, 1, 0x8a, 1, 200]);
});
