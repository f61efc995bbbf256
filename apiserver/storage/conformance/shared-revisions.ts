/** Conformance tests of a watch over several deletions in one revision (K19). */
import type { Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { createPods, WatchReader, type SubjectFactory } from './harness';

/** The suite of shared revisions. */
export function conformSharedRevisions(t: Test, make: SubjectFactory): void {
  t.test('K19: a watch that resumes within the deletions of one revision skips none', async (t) => {
    const { storage, kv, close } = await make();
    await createPods(storage, 'ns/a', 'ns/b', 'ns/c', 'other/d');
    const scope = { namespace: 'ns', name: undefined };
    const live = await WatchReader.from(storage, '5', { scope });
    const paths = ['ns/a', 'ns/b', 'ns/c', 'other/d'];
    kv.commit(paths.map((path) => ({ key: utf8(`/registry/pods/${path}`), value: undefined })));
    await createPods(storage, 'ns/e');
    const all = ['deleted ns/a 5', 'deleted ns/b 5', 'deleted ns/c 6', 'added ns/e 7'];
    t.same(await live.texts(4), all, 'only the last that it sees shows the revision');
    const within = await WatchReader.from(storage, '5', { scope });
    t.same(await within.texts(4), all);
    const after = await WatchReader.from(storage, '6', { scope });
    t.same(await after.texts(1), ['added ns/e 7']);
    for (const watch of [live, within, after]) await watch.close();
    await close();
  });
}
