/** The client on a real etcd whose watch stalls or whose revision goes back. */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { http2Client } from '../../../base/node';
import type { Http2Client } from '../../../base/ports/http2-client';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { whyUnusable } from '../../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd } from '../../../cluster-test/launch/etcd-process';
import type { Revision } from '../../kv';
import { EtcdKv } from '.';

const skip = whyUnusable('etcd') ?? false;
const ALL = { start: new Uint8Array(0), end: undefined };
const FLAGS = ['--heartbeat-interval=10', '--election-timeout=100'];

/** A client whose current connection can be left, or can lose the data of its watches. */
function connect(t: Test, url: string) {
  const link = { url, leave: () => {}, stallWatch: () => {} };
  const http2: Http2Client = {
    connect: async (_, timeoutMs, onGone) => {
      const real = await http2Client(() => ({})).connect(link.url, timeoutMs, onGone);
      let isStalled = false;
      link.leave = onGone;
      link.stallWatch = () => (isStalled = true);
      return {
        close: () => real.close(),
        request: (headers, response) =>
          real.request(headers, {
            onEnd: (end) => response.onEnd(end),
            onData: (data) => {
              if (!(isStalled && headers[':path']!.endsWith('/Watch'))) response.onData(data);
            },
          }),
      };
    },
  };
  const clock = new ManualClock();
  const failures: unknown[] = [];
  const kv = new EtcdKv({
    http2,
    clock,
    random: new SeededRandom('failover'),
    logger: nullLogger,
    endpoints: [url],
    fail: (error) => failures.push(error),
  });
  t.teardown(() => kv.close());
  /** Runs the client's clock at ten times real speed until `promise` settles. */
  const hurry = <T>(promise: Promise<T>) => {
    const timer = setInterval(() => clock.advance(100), 10);
    return promise.finally(() => clearInterval(timer));
  };
  const put = (key: string) => kv.optimisticPut(utf8(key), utf8(''), 0 as Revision);
  return { kv, link, failures, hurry, put };
}

t.test('etcd faults', { skip }, async (t) => {
  const [etcd, older] = await Promise.all([startEtcd('etcd', FLAGS), startEtcd('etcd', FLAGS)]);
  t.teardown(() => Promise.all([etcd.close(), older.close()]));

  for (const cause of ['its member is left', 'progress times out']) {
    await t.test(`a stalled watch resumes when ${cause}`, async (t) => {
      const { kv, link, failures, hurry, put } = connect(t, etcd.url);
      const watch = kv.watch(ALL);
      const batches = watch[Symbol.asyncIterator]();
      await put(`before ${cause}`);
      await batches.next();
      link.stallWatch();
      const { revision } = await hurry(put(cause));
      if (cause === 'its member is left') link.leave();
      else await t.rejects(hurry(watch.requestProgress()), { code: 'STORE_TIMEOUT' });
      t.match((await hurry(batches.next())).value, { kind: 'events', revision });
      t.same(failures, []);
    });
  }

  for (const first of ['read', 'write']) {
    await t.test(`a revision that goes back is fatal at the first ${first}`, async (t) => {
      const { kv, link, failures, put } = connect(t, etcd.url);
      await put(`${first} 1`);
      await put(`${first} 2`);
      link.url = older.url;
      link.leave();
      if (first === 'write') await put('first');
      else await t.rejects(kv.currentRevision(), { code: 'STORE_CORRUPT' });
      await t.rejects(put('later'), { code: 'STORE_CORRUPT' });
      await t.rejects(kv.list(ALL), { code: 'STORE_CORRUPT' });
      t.equal(failures.length, 1);
      t.match(failures[0], { message: /revision went back from \d+ to [12],/ });
    });
  }
});
