/** Runs the `TxnKv` conformance suite on a real etcd, with a fresh one for each subtest. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { fromUtf8, utf8 } from '../../../base/encoding/bytes';
import type { Http2Client } from '../../../base/ports/http2-client';
import { nullLogger } from '../../../base/ports/logger';
import { createAuthority, http2Client, issueCertificate, RealClock } from '../../../base/node';
import { SeededRandom } from '../../../base/ports/random';
import { whyUnusable } from '../../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd, startEtcdCluster } from '../../../cluster-test/launch/etcd-process';
import { MemoryEngine } from '../../engine';
import type { Revision } from '../../kv';
import { kvConformance, type KvUnderTest } from '../../kv-conformance';
import { openLocalStore } from '../../replica';
import { readWatch } from '../../test-support/watch-reader';
import { EtcdCompactor, EtcdKv } from '.';

t.setTimeout(600_000);

const skip = whyUnusable('etcd') ?? false;
const ALL = { start: new Uint8Array(0), end: undefined };
const NONE = 0 as Revision;
const KEY = utf8('k');

/**
 * etcd's size limit counts more than keys and values. A short election timeout speeds up startup.
 */
const FLAGS = [
  '--max-request-bytes',
  '2000000',
  '--heartbeat-interval',
  '10',
  '--election-timeout',
  '100',
];

function clientOf(
  endpoints: readonly string[],
  http2: Http2Client = http2Client(() => ({})),
): EtcdKv {
  return new EtcdKv({
    http2,
    clock: new RealClock(),
    random: new SeededRandom('etcd'),
    logger: nullLogger,
    endpoints,
    fail: (error) => {
      throw error;
    },
  });
}

/** The next one starts while one is in use. */
let next = skip === false ? startEtcd('etcd', FLAGS) : undefined;

async function open(): Promise<KvUnderTest> {
  const etcd = await (next ?? startEtcd('etcd', FLAGS));
  next = startEtcd('etcd', FLAGS);
  const kv = clientOf([etcd.url]);
  return {
    kv,
    close: async () => {
      kv.close();
      await etcd.close();
    },
  };
}

t.test('the client passes the conformance suite on etcd', { skip }, async (t) => {
  await kvConformance(t, open, [
    'cuts answers by their size',
    'names revisions in failures',
    'has events at the compact revision',
  ]);
});

t.teardown(async () => (await next)?.close());

t.test('behavior specific to etcd and etcd clusters', { skip }, async (t) => {
  await t.test('history that etcd has only in part counts as compacted (S31)', async (t) => {
    const { kv, close } = await open();
    t.teardown(close);
    await kv.optimisticPut(KEY, utf8('1'), NONE);
    await kv.optimisticPut(KEY, utf8('2'), 2 as Revision);
    await kv.optimisticDelete(KEY, 3 as Revision);
    await kv.optimisticPut(KEY, utf8('3'), NONE);
    for (const at of [3, 4] as Revision[]) {
      await kv.compact(at);
      const watch = readWatch(kv.watch(ALL, { startRevision: at }));
      await t.rejects(watch.next(), { code: 'STORE_COMPACTED' }, `without what was at ${at}`);
    }
    const watch = readWatch(kv.watch(ALL, { startRevision: 5 as Revision }));
    t.same(await watch.next(), { revision: 5, events: ['put k=3 was undefined'] });
    await watch.close();
  });

  await t.test('a member failure under load loses no acknowledged write', async (t) => {
    const members = await startEtcdCluster('etcd', 3);
    t.teardown(() => Promise.all(members.map((member) => member.close())));
    const dialled: string[] = [];
    const real = http2Client(() => ({}));
    const http2: Http2Client = {
      connect: (url, ...rest) => {
        dialled.push(url);
        return real.connect(url, ...rest);
      },
    };
    const kv = clientOf(
      members.map(({ url }) => url),
      http2,
    );
    t.teardown(() => kv.close());
    const open = () => readWatch(kv.watch(ALL, { startRevision: 2 as Revision }));
    const watches = [open()];
    const written = new Set<string>();
    let isHurt = false;
    const write = async (writer: number): Promise<void> => {
      for (let i = 0; i < 100; i++) {
        const key = `${writer}/${i}`;
        if (written.size % 100 === 50) watches.push(open());
        if (written.size >= 200 && !isHurt) {
          // Only once: failed writes leave the count unchanged, and two members must survive.
          isHurt = true;
          await members.find(({ url }) => url === dialled.at(-1))?.close();
        }
        try {
          const { succeeded } = await kv.optimisticPut(utf8(key), utf8(''), NONE);
          if (succeeded) written.add(key);
        } catch (error) {
          t.match(error, { outcome: 'unknown' }, 'what was on its way may have happened');
        }
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, writer) => write(writer)));
    t.ok(written.size > 400, `${written.size} of 800 writes: it went on`);
    t.ok(new Set(dialled).size > 1, 'another member was asked');
    const { keyValues, revision } = await kv.list(ALL);
    t.equal(revision, keyValues.length + 1, 'none happened twice');
    for (const watch of watches) {
      const seen = new Set<string>();
      for (let at = 2; at <= revision; at++) {
        const { events } = await watch.next();
        for (const event of events) seen.add(/put (.*)=/.exec(event)?.[1] ?? '');
      }
      t.equal(seen.size, keyValues.length, 'each watch missed nothing');
      const missed = [...written].filter((key) => !seen.has(key));
      t.same(missed, []);
      await watch.close();
    }
  });

  await t.test('the client presents its certificate, and fails without one', async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'keelson-etcd-tls-'));
    t.teardown(() => rmSync(directory, { recursive: true }));
    const authority = await createAuthority({
      commonName: 'test',
      validDays: 1,
      nowMs: Date.now(),
    });
    const { certificate, key } = await issueCertificate(authority, {
      commonName: 'both',
      organizations: [],
      dnsNames: [],
      ipAddresses: ['127.0.0.1'],
      usages: ['client', 'server'],
      validDays: 1,
      nowMs: Date.now(),
    });
    const files = { ca: authority.certificate, crt: certificate, key };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const etcd = await startEtcd('etcd', [
      ...FLAGS,
      '--client-cert-auth',
      '--trusted-ca-file',
      join(directory, 'ca'),
      '--cert-file',
      join(directory, 'crt'),
      '--key-file',
      join(directory, 'key'),
    ]);
    t.teardown(() => etcd.close());
    const tls = { authority: authority.certificate };
    const kv = clientOf(
      [etcd.url],
      http2Client(() => ({ ...tls, certificate, key })),
    );
    t.equal(await kv.currentRevision(), 1);
    kv.close();
    const unreachable = clientOf(
      [etcd.url],
      http2Client(() => tls),
    );
    // It redials until its deadline, so the error depends on how the last attempt ended.
    await t.rejects(unreachable.currentRevision(), { code: /UNREACHABLE|CONNECTION_LOST|TIMEOUT/ });
    unreachable.close();
  });
});

t.test('only one compactor acts per period, coordinated by the Kubernetes key', async (t) => {
  const clock = new ManualClock();
  const random = new SeededRandom('compactor');
  const store = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  const { kv } = store;
  const parts = { kv, clock, logger: nullLogger };
  const compactors = [new EtcdCompactor(parts), new EtcdCompactor(parts)];
  t.teardown(() => {
    for (const compactor of compactors) compactor.stop();
    return store.close();
  });
  /** The value and version of the key, after one more period of writes. */
  const period = async (): Promise<string> => {
    const { keyValue } = await kv.get(KEY);
    await kv.optimisticPut(KEY, utf8(''), keyValue?.modRevision ?? NONE);
    clock.advance(5 * 60_000);
    for (let turn = 0; turn < 100; turn++) await new Promise(setImmediate);
    const { keyValue: found } = await kv.get(utf8('compact_rev_key'));
    return `${fromUtf8(found!.value)} v${found!.version}`;
  };
  t.equal(await period(), '0 v1', 'the first look forgets nothing');
  t.equal(await period(), '3 v2');
  await t.rejects(kv.get(KEY, { revision: 2 as Revision }), { code: 'STORE_COMPACTED' });
  compactors[0]?.stop();
  t.equal(await period(), '5 v3', 'another one takes over');
});
