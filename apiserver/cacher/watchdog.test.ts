/** A cache that cannot prove its freshness reloads and fails readiness; a healthy one never does. */
import t from 'tap';
import { storeError } from '../../store/index';
import { createPods, listing, pathsOf, settled } from '../storage/conformance/harness';
import { makeCached, type CachedSubject } from './test-support/cached-subject';

const CACHED = listing({ freshness: { kind: 'any' } });

async function pass({ clock }: CachedSubject, seconds: number) {
  for (let second = 0; second < seconds; second++) {
    clock.advance(1_000);
    await settled();
  }
}

function failProgress({ kv }: CachedSubject, times: number) {
  for (let i = 0; i < times; i++) kv.failNext('progress', storeError('STORE_TIMEOUT', 'timeout'));
}

t.test('a stalled watch reloads the cache and fails readiness until it works', async (t) => {
  const subject = await makeCached();
  const { storage, kv, clock } = subject;
  kv.hold();
  await createPods(storage, 'ns/a');
  await pass(subject, 28);
  t.same(pathsOf(await storage.list(CACHED)), []);
  await pass(subject, 1);
  await t.rejects(storage.list(CACHED), /initializing/);
  await pass(subject, 1);
  t.same(pathsOf(await storage.list(CACHED)), ['ns/a']);
  await createPods(storage, 'ns/b');
  await pass(subject, 15);
  t.equal(storage.problem(), 'the watch of pods has stalled');
  kv.release();
  await pass(subject, 2);
  t.same([storage.isReady(), storage.problem()], [true, undefined]);
  await subject.close();
  t.equal(clock.pending, 0, 'no timer is left');
});

t.test('a cache that cannot get the current revision stops serving', async (t) => {
  const subject = await makeCached();
  t.teardown(subject.close);
  failProgress(subject, 20);
  await pass(subject, 29);
  t.notOk(subject.storage.isReady());
});

const HARMLESS: Record<string, (subject: CachedSubject) => Promise<void> | void> = {
  'an idle store': (subject) => pass(subject, 100),
  'an outage of 19 s': (subject) => failProgress(subject, 19),
  'a process that is suspended during a check': async (subject) => {
    subject.kv.hold();
    await createPods(subject.storage, 'ns/a');
    await pass(subject, 10);
    subject.clock.advance(3_600_000);
    await settled();
    subject.kv.release();
  },
  'a cache that always trails the store': async (subject) => {
    for (let i = 0; i < 10; i++) {
      subject.kv.hold();
      await createPods(subject.storage, `ns/p${i}`);
      await pass(subject, 7);
      subject.kv.release();
    }
  },
};

for (const [name, run] of Object.entries(HARMLESS)) {
  t.test(`no reload for ${name}`, async (t) => {
    const subject = await makeCached();
    t.teardown(subject.close);
    await run(subject);
    await pass(subject, 40);
    t.same([subject.kv.calls.list, subject.storage.problem()], [1, undefined]);
  });
}
