/** What the watch cache does when its store goes back to an old copy (S98). */
import t from 'tap';
import { storeError } from '../../store/index';
import { createPods, listing, pathsOf, settled, WatchReader } from '../storage/conformance/harness';
import { makeCached } from './test-support/cached-subject';

const WENT_BACK = storeError('STORE_FUTURE_REVISION', 'Watch failed: the store has gone back');

t.test('the cache reloads at a lower revision, and its watchers must list again', async (t) => {
  const { storage, kv, clock, close } = await makeCached();
  const copy = await makeCached();
  t.teardown(() => Promise.all([close(), copy.close()]));
  await createPods(copy.storage, 'ns/a');
  await createPods(storage, 'ns/a', 'ns/lost1', 'ns/lost2');
  await settled();
  const open = await WatchReader.from(storage, '4');
  open.start();
  kv.list = (...asked) => copy.kv.list(...asked);
  kv.watch = (...asked) => copy.kv.watch(...asked);
  kv.breakWatches(WENT_BACK);
  await t.rejects(open.next(), { code: 410 });
  clock.advance(50);
  await storage.whenReady();

  t.strictSame(pathsOf(await storage.list(listing())), ['ns/a']);
  await t.rejects((await WatchReader.from(storage, '4')).next(), { code: 410 });
  const fresh = await WatchReader.from(storage, '2');
  await createPods(copy.storage, 'ns/new');
  t.strictSame(await fresh.texts(1), ['added ns/new 3']);
});
