/** When the log is released, and what a power cut may lose after that (R40). */
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RaftCluster as Cluster } from '../test-support/raft-cluster';
import type { Index } from '../core';
import { releasableIndex, type LogRetention } from './log-retention';

t.test('the log is released by count and by bytes, never beyond what is durable (R40)', (t) => {
  const retention: LogRetention = {
    catchUpEntries: 50,
    releaseEveryEntries: 100,
    releaseEveryBytes: 100_000,
  };
  const released = (last: number, durable: number, dataBytes: number, { first = 1 } = {}) => {
    const log = { firstIndex: () => first as Index, lastIndex: () => last as Index, dataBytes };
    return releasableIndex(log, durable as Index, retention);
  };
  t.equal(released(149, 149, 0), undefined, 'not for a few');
  t.equal(released(150, 150, 0), 100, 'all but the tail');
  t.equal(released(400, 160, 0), 110, 'what is not durable stays');
  t.equal(released(400, 400, 0, { first: 301 }), undefined);
  t.equal(released(400, 400, 0, { first: 251 }), 350);
  t.equal(released(100, 100, 180_000), 67, 'too heavy: some bytes stay, tail or not');
  t.equal(released(100, 40, 180_000), 24, 'but never more than is durable, and a few');
  t.equal(released(100, 10, 180_000), undefined);
  t.equal(released(0, 0, 0), undefined);
  t.end();
});

t.test('one snapshot is enough, however much is written meanwhile (R40, R45)', async (t) => {
  const cluster = new Cluster('written meanwhile', 3);
  // Far less than is written during a snapshot transfer.
  cluster.retention = { catchUpEntries: 10, releaseEveryEntries: 20, releaseEveryBytes: 50_000 };
  await cluster.startAll();
  const { simulator } = cluster;
  const leader = await cluster.untilLeader();
  const away = cluster.ids.find((id) => id !== leader.node.status().id)!;
  const write = (): void => {
    leader.node.propose(utf8('x'.repeat(1_000))).catch(() => undefined);
    leader.process.schedule(10, write);
  };
  cluster.powerCut(away);
  write();
  await simulator.runFor(1_000);
  leader.machine.workMs = 1;
  leader.machine.pieceBytesMax = 200;
  await cluster.start(away);
  await simulator.runFor(5_000);
  t.equal(cluster.list(away).installs, 1);
  const behind = leader.node.status().appliedIndex - cluster.list(away).index;
  t.ok(behind < 10, `${behind} entries behind`);
});

t.test(
  'a power cut right after a release loses nothing that the log cannot replay (R40)',
  async (t) => {
    for (let at = 0; at < 12; at++) {
      const cluster = new Cluster(`release ${at}`, 3);
      cluster.retention = {
        catchUpEntries: 2,
        releaseEveryEntries: 5,
        releaseEveryBytes: 1_000_000,
      };
      cluster.segmentBytes = 16 * 1024;
      for (const id of cluster.ids) cluster.list(id).flushEvery = 7 + at;
      await cluster.startAll();
      const leader = await cluster.untilLeader();
      await cluster.untilEqual();
      const acknowledged: string[] = [];
      for (let i = 0; i < 40 + at; i++) {
        const text = `${i} ${'x'.repeat(400)}`;
        if (await cluster.put(leader, text)) acknowledged.push(text);
      }
      if (leader.node.status().firstIndex === 1) t.fail('nothing was released');
      for (const id of cluster.ids) cluster.powerCut(id);
      await cluster.startAll();
      await cluster.put(await cluster.untilLeader(), 'after');
      const items = await cluster.untilEqual();
      const lost = acknowledged.filter((text) => !items.includes(text));
      if (lost.length > 0 || acknowledged.length < 40) t.fail(`lost ${lost.length} at ${at}`);
      if (cluster.ids.some((id) => cluster.list(id).installs > 0)) t.fail('a snapshot was needed');
    }
  },
);
