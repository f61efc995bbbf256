/**
 * Goal: a client and a replica whose releases do not work together say so at once (S80).
 * Method: the other end is a script, which sends frames that were recorded from built releases.
 */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { MessageBuffer } from '../../base/protobuf';
import { RELEASE_NUMBER } from '../../base/releases';
import type { Revision } from '../kv';
import { World } from '../test-support/wire-world';
import { askEndpoint } from './client/endpoint-status';
import { readClientFrame, writeClientMessage } from './codec/client-codec';
import { readServerFrame, writeServerMessage } from './codec/server-codec';
import type { ClientMessage, ServerBody } from './messages';

/** The hello of 0.9.0. */
const UNNUMBERED_HELLO =
  '0a391237080111a43db7fa521b282d19adc5f7f7a7fdfff32001280130f4033a0b080111adc5f7f7a7fdfff3' +
  '400148015001d00501f80501a00601';
/** Requests of a client that names no release. */
const TURN = '0a110807f2010c0a042f762f6e12042f762f6e';
const GET = '0a0a080812060a042f762f6e';

const KEY = utf8('k');
const UPGRADE_CLUSTER = /To upgrade the cluster, stop all members, and start the new release/;
const UPGRADE_CLIENT = /Upgrade the client's keelson package/;
/** Far less than the timeout of a request. */
const PROMPTLY_MS = 1_000;

function serverFrame(id: number, body: ServerBody): Uint8Array {
  const frame = new MessageBuffer();
  writeServerMessage(frame, id, body);
  return frame.take();
}

function helloOf(release: number): Uint8Array {
  const [hello] = readServerFrame(Buffer.from(UNNUMBERED_HELLO, 'hex'));
  return serverFrame(0, { ...hello!.body, release } as ServerBody);
}

/** A replica that sends `hello`. Returns the messages that it gets. */
async function scriptedReplica(world: World, name: string, hello: Uint8Array) {
  const received: ClientMessage[] = [];
  const process = world.simulator.process(name);
  await world.network.of(process).listen(`${name}:1`, (link) => {
    link.send(hello);
    const respond = ({ id, body }: ClientMessage): void => {
      if (body.kind === 'ping') link.send(serverFrame(id, { kind: 'pong' }));
      if (body.kind === 'currentRevision') {
        link.send(serverFrame(id, { kind: 'revision', revision: 7 as Revision }));
      }
    };
    return {
      onFrame: (frame) => {
        const messages = readClientFrame(frame);
        received.push(...messages);
        messages.forEach(respond);
      },
      onClose: () => undefined,
    };
  });
  return { received, process };
}

/** Sends frames to the current server, and returns its response to each. */
async function responsesTo(frames: readonly (string | Uint8Array)[]): Promise<ServerBody[]> {
  const world = new World('script');
  await world.serve('a', (await world.store()).kv);
  const bodies: ServerBody[] = [];
  const link = world.network.of(world.simulator.process('script')).dial('a:1', 'kv', {
    onOpen: () => {
      for (const each of frames)
        link.send(typeof each === 'string' ? Buffer.from(each, 'hex') : each);
    },
    onFrame: (frame) => bodies.push(...readServerFrame(frame).map(({ body }) => body)),
    onClose: () => undefined,
  });
  await world.simulator.runUntil('all have a response', () => bodies.length > frames.length);
  return bodies.slice(1);
}

function getOf(release: number): Uint8Array {
  const [get] = readClientFrame(Buffer.from(GET, 'hex'));
  const frame = new MessageBuffer();
  writeClientMessage(frame, 1, get!.body, { release });
  return frame.take();
}

const failure = (message: RegExp) => ({ failure: { code: 'STORE_INVALID', message } });

t.test('a replica that is too old or too new fails reads, writes and watches', async (t) => {
  for (const [hello, message] of [
    [Buffer.from(UNNUMBERED_HELLO, 'hex'), UPGRADE_CLUSTER],
    [helloOf(RELEASE_NUMBER - 2), UPGRADE_CLUSTER],
    [helloOf(RELEASE_NUMBER + 2), UPGRADE_CLIENT],
  ] as const) {
    const world = new World('incompatible');
    const { received } = await scriptedReplica(world, 'a', hello);
    await scriptedReplica(world, 'b', hello);
    const client = world.client(['a', 'b']);
    const expected = { code: 'STORE_INVALID', retriable: false, outcome: 'none', message };
    const watch = client.watch({ start: KEY, end: undefined })[Symbol.asyncIterator]();
    await t.rejects(world.run(watch.next(), PROMPTLY_MS), expected);
    await t.rejects(world.run(client.get(KEY), PROMPTLY_MS), expected);
    const put = client.optimisticPut(KEY, KEY, 0 as Revision);
    await t.rejects(world.run(put, PROMPTLY_MS), expected);
    const asker = world.simulator.process('status');
    const edges = { network: world.network.of(asker), clock: asker.clock };
    t.match(await world.run(askEndpoint(edges, 'a:1', PROMPTLY_MS)), { reason: message });
    t.strictSame(received, [], 'it gets no request');
  }
});

t.test('a client uses a replica of a neighbouring release, and names its own once', async (t) => {
  for (const neighbour of [RELEASE_NUMBER - 1, RELEASE_NUMBER + 1]) {
    const world = new World('neighbour');
    const { received } = await scriptedReplica(world, 'a', helloOf(neighbour));
    const client = world.client(['a']);
    for (let i = 0; i < 2; i++) t.equal(await world.run(client.currentRevision()), 7);
    t.strictSame(
      received.map(({ release }) => release),
      [RELEASE_NUMBER, undefined],
    );
  }
});

t.test(
  'a client waits while an endpoint may be usable, and recovers after an upgrade',
  async (t) => {
    const world = new World('mixed');
    const { kv } = await world.store();
    const old = await scriptedReplica(world, 'a', Buffer.from(UNNUMBERED_HELLO, 'hex'));
    const sole = world.client(['a']);
    await t.rejects(world.run(sole.currentRevision()), { code: 'STORE_INVALID' });

    const waiting = world.client(['a', 'b']).currentRevision();
    await world.simulator.runFor(PROMPTLY_MS);
    await world.serve('b', kv);
    t.equal(await world.run(waiting), 1);

    old.process.kill();
    const afterUpgrade = sole.currentRevision();
    await world.simulator.runFor(PROMPTLY_MS);
    await world.serve('a', kv);
    t.equal(await world.run(afterUpgrade), 1);
  },
);

t.test('a replica rejects every request of a client that names no release', async (t) => {
  const message = /keelson is 0\.9 or older, which does not work .* Upgrade the client's/;
  t.match(await responsesTo([GET, GET]), [failure(message), failure(message)]);
  const [turn, get] = await responsesTo([TURN, GET]);
  t.match(turn, { kind: 'turn', isGranted: false }, 'that client would wait for ever otherwise');
  t.match(get, failure(UPGRADE_CLIENT));
});

t.test('a replica serves only the neighbours of its release (S80)', async (t) => {
  t.match(await responsesTo([getOf(RELEASE_NUMBER - 2)]), [failure(UPGRADE_CLIENT)]);
  t.match(await responsesTo([getOf(RELEASE_NUMBER + 2)]), [failure(UPGRADE_CLUSTER)]);
  for (const neighbour of [RELEASE_NUMBER - 1, RELEASE_NUMBER + 1]) {
    t.match(await responsesTo([getOf(neighbour), GET]), [{ kind: 'get' }, { kind: 'get' }]);
  }
});
