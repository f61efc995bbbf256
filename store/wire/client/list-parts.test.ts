/** Long lists are streamed in parts, and the caller sees one result. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { ListResult, Revision } from '../../kv';
import { double, tap, World } from '../../test-support/wire-world';
import { readServerFrame } from '../codec/server-codec';
import { ListParts } from './list-parts';

const ALL = { start: new Uint8Array(0), end: undefined };

function summary({ keyValues, more, count }: ListResult) {
  return {
    pairs: keyValues.map(({ key, value }) => [key[0], value[0], value.length]),
    more,
    count,
  };
}

t.test('a streamed list equals the local one', async (t) => {
  const world = new World('list parts');
  const { kv } = await world.store();
  for (const key of 'abcdefg') {
    await world.run(kv.optimisticPut(utf8(key), Buffer.alloc(100_000, key), 0 as Revision));
  }
  await world.serve('plain', kv);
  await world.serve(
    'retrying',
    double(kv, {
      list: async (range, options) => {
        await kv.list({ ...ALL, start: utf8('c') }, options);
        return kv.list(range, options);
      },
    }),
  );
  const queries = [
    { withCount: true },
    { limit: 4 },
    { selection: { order: 'descending' } },
  ] as const;
  for (const name of ['plain', 'retrying']) {
    const kinds = new Set<string>();
    const see = (frame: Uint8Array) =>
      readServerFrame(frame).map(({ body }) => kinds.add(body.kind));
    const client = world.client([name], (network) => tap(network, see));
    const remote = await world.run(Promise.all(queries.map((each) => client.list(ALL, each))));
    const local = await world.run(Promise.all(queries.map((each) => kv.list(ALL, each))));
    t.strictSame(remote.map(summary), local.map(summary), name);
    t.ok(kinds.has('listPart'));
  }
});

t.test('a missing part is an error, not a shorter list', (t) => {
  const body = { kind: 'listPart', offset: 2, keyValues: [] } as const;
  t.throws(() => new ListParts().join({ id: 1, body }), RangeError);
  t.end();
});
