/** A cache is filled page by page while the store changes and compacts. */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { SeededRandom } from '../../base/ports/random';
import { storeError } from '../../store/index';
import { createPods, listing, pathsOf, settled } from '../storage/conformance/harness';
import { makeCached, type CachedSubject } from './test-support/cached-subject';

const NAMES = 'a b c d e f g h i j k l'.split(' ');
const keyOf = (name: string): Uint8Array => utf8(`/registry/pods/ns/${name}`);

/** Runs `change` after the store has read each page, and before the cache gets it. */
async function filling(change: (subject: CachedSubject, page: number) => unknown) {
  const subject = await makeCached({ start: false, limits: { listPageSize: 2 } });
  const { storage, kv } = subject;
  await createPods(storage, ...NAMES.map((name) => `ns/${name}`));
  const list = kv.list.bind(kv);
  let pages = 0;
  kv.list = async (range, options) => {
    const page = await list(range, options);
    await change(subject, pages++);
    return page;
  };
  subject.run(storage);
  return subject;
}

async function contents({ storage, kv }: CachedSubject) {
  const { items } = await storage.list(listing());
  const stored = await Promise.all(NAMES.map((name) => kv.get(keyOf(name))));
  return {
    cached: items.map(({ path, resourceVersion }) => `${path}@${resourceVersion}`),
    stored: stored.flatMap(({ keyValue }, i) =>
      keyValue === undefined ? [] : [`ns/${NAMES[i]}@${keyValue.modRevision}`],
    ),
  };
}

t.test('S27: a list that outlasts the history ends with the state of the store', async (t) => {
  for (let seed = 0; seed < 40; seed++) {
    const random = new SeededRandom(`fill ${seed}`);
    const subject = await filling(async ({ kv }, page) => {
      // The watch begins after the first page. A held watch trails the later pages.
      if (page > 0) kv.release();
      if (page > 0) await kv.compact(kv.revision);
      if (random.below(2) === 0) kv.hold();
      for (let change = 0; change < 3; change++) {
        const name = NAMES[random.below(NAMES.length)] ?? '';
        const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'ns', name } };
        const key = keyOf(name);
        const value = utf8(JSON.stringify(pod));
        kv.commit([random.below(2) === 0 ? { key, value } : { key, value: undefined }]);
      }
    });
    for (let turn = 0; turn < 20; turn++) await settled();
    subject.kv.release();
    await settled();
    t.ok(subject.storage.isReady(), `seed ${seed}: the first attempt succeeds`);
    const { cached, stored } = await contents(subject);
    t.strictSame(cached, stored);
    await subject.close();
  }
});

t.test('the cache is not ready until its watch has reached the last page', async (t) => {
  const subject = await filling(({ kv }, page) => {
    if (page !== 1) return;
    kv.hold();
    kv.commit([{ key: keyOf('a'), value: undefined }]);
  });
  const { storage, kv, clock } = subject;
  await settled();
  t.notOk(storage.isReady());
  const pages = kv.calls.list;
  clock.advance(20_000);
  await settled();
  clock.advance(50);
  await storage.whenReady();
  t.equal(kv.calls.list, 2 * pages, 'a stalled watch starts the list again');
  t.notOk(pathsOf(await storage.list(listing({ freshness: { kind: 'any' } }))).includes('ns/a'));
  await subject.close();
});

t.test('a write to another resource does not delay a list', async (t) => {
  const subject = await filling(({ kv }) => kv.commit([{ key: utf8('/x'), value: utf8('x') }]));
  await settled();
  t.ok(subject.storage.isReady());
  await subject.close();
});

t.test('a list starts again if its watch fails', async (t) => {
  const subject = await filling(({ kv }, page) => {
    if (page !== 2) return;
    kv.breakWatches(storeError('STORE_CONNECTION_LOST', 'Cannot read: gone'));
    kv.commit([{ key: keyOf('a'), value: undefined }]);
  });
  await settled();
  t.notOk(subject.storage.isReady());
  subject.clock.advance(50);
  await subject.storage.whenReady();
  const { cached, stored } = await contents(subject);
  t.strictSame(cached, stored);
  await subject.close();
});

t.test('K81: a list does not hide a value that it cannot decode', async (t) => {
  const subject = await makeCached({ start: false });
  t.teardown(subject.close);
  const { storage, kv } = subject;
  await createPods(storage, 'ns/a');
  kv.commit([{ key: keyOf('b'), value: utf8('no object') }]);
  subject.run(storage);
  await storage.whenReady();
  t.same(storage.undecodable().length, 1);
  await t.rejects(storage.list(listing()), { code: 500 });
});
