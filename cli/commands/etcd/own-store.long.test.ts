/** A command that is given a member's directory uses no other store with the same cluster ID. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { seal } from '../../../base/encoding/sealed-json';
import { runToEnd } from '../../../base/node/process/child-process';
import { builtPath } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { pollUntil } from '../../../base/test-support/wait';
import { startFromFlags, type Flags } from './test-support/members';

// The path of a socket is short.
const root = mkdtempSync(join(tmpdir(), 'keelson-'));
t.teardown(() => rmSync(root, { recursive: true, force: true }));

const keelson = (...args: string[]) =>
  runToEnd(process.execPath, [builtPath('bin/keelson.ts'), ...args]);
const freeUrl = async () => `http://${await reserveAddress()}`;

function flagsOf(folder: string, peer: string, client: string): Flags {
  return {
    'data-dir': join(root, folder),
    'initial-cluster': `default=${peer}`,
    'initial-advertise-peer-urls': peer,
    'listen-peer-urls': peer,
    'listen-client-urls': client,
    'advertise-client-urls': client,
  };
}

/** Forwards a port, and keeps the payload of each WebSocket frame that a client sends. */
async function tap(t: Test, from: string, to: string): Promise<() => string> {
  let sent = '';
  const server = createServer((socket) => {
    const onward = connect(Number(new URL(to).port), '127.0.0.1');
    // A frame of up to 125 bytes has its mask in the bytes 2 to 5.
    socket.on('data', (frame: Buffer) => {
      sent += Buffer.from(
        frame.subarray(6).map((byte, i) => byte ^ frame[2 + (i % 4)]!),
      ).toString();
    });
    for (const each of [socket, onward]) each.on('error', () => undefined).unref();
    socket.pipe(onward).pipe(socket);
  });
  await once(server.listen(Number(new URL(from).port), '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  return () => sent;
}

t.test('a twin behind the advertised URLs gets no request and no password', async (t) => {
  const peer = await freeUrl();
  const advertised = await freeUrl();
  const twinClient = await freeUrl();
  const own = await startFromFlags(t, {
    ...flagsOf('own', peer, advertised),
    'listen-peer-urls': await freeUrl(),
    'listen-client-urls': `unix://${root}/socket`,
  });
  const twin = await startFromFlags(t, flagsOf('twin', peer, twinClient));
  for (const member of [own, twin]) await member.logged(/serving clients/);
  const sent = await tap(t, advertised, twinClient);
  const put = await keelson('kv', 'put', 'key', 'of the twin', `--data-dir=${root}/twin`);
  t.equal(put.complaint, undefined, "the twin's own directory leads to it");

  const flags = [`--data-dir=${root}/own`, '--user=root:the-password'];
  for (const words of [['kv', 'get', 'key'], ['du'], ['snapshot', 'save', join(root, 'file')]]) {
    t.match((await keelson(...words, ...flags)).complaint, /it is another store/, words.join(' '));
  }
  t.notMatch(sent(), 'the-password');
  t.match(await keelson('status', flags[0]!), { stdout: /it is another store/ });

  // A member that has recorded no mark can only be found by its cluster ID.
  const path = join(root, 'own/keelson/member-hints.json');
  const { access } = JSON.parse(readFileSync(path, 'utf8')) as { access: object };
  writeFileSync(path, seal({ access: { ...access, logMark: undefined } }));
  t.equal((await keelson('kv', 'get', 'key', ...flags)).stdout, 'of the twin\n');
  t.match(sent(), 'the-password', 'the tap would have shown it');
});

t.test('another member of the same cluster may respond, as behind a load balancer', async (t) => {
  const peerA = await freeUrl();
  const peerB = await freeUrl();
  const client = await freeUrl();
  const cluster = { 'initial-cluster': `a=${peerA},b=${peerB}` };
  const socket = { 'listen-client-urls': `unix://${root}/a.socket` };
  await Promise.all([
    startFromFlags(t, { ...flagsOf('a', peerA, client), ...cluster, ...socket, name: 'a' }),
    startFromFlags(t, { ...flagsOf('b', peerB, client), ...cluster, name: 'b' }),
  ]);
  await pollUntil(async () => {
    const { complaint } = await keelson('kv', 'put', 'key', 'value', `--data-dir=${root}/a`);
    return complaint === undefined;
  });
  t.equal((await keelson('kv', 'get', 'key', `--data-dir=${root}/b`)).stdout, 'value\n');
});
