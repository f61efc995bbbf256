/** The receiver of a snapshot logs how far it has come, in an installation and in a rebuild. */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { LogFields } from '../../../base/ports/logger';
import type { Revision } from '../../kv';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';

const KEYS = 50;
const VALUE_BYTES = 500_000;

function recordProgress(member: SimMember): readonly LogFields[] {
  const lines: LogFields[] = [];
  member.onInfo = (message, fields = {}) => {
    if (message === 'still receiving a snapshot') lines.push(fields);
  };
  return lines;
}

function checkProgress(t: Test, lines: readonly LogFields[]): void {
  const first = lines[0]!;
  const last = lines.at(-1)!;
  t.same(Object.keys(first), ['bytes', 'bytesPerSecond', 'estimatedBytes', 'secondsLeft']);
  t.ok(lines.length < 10, 'not for each chunk');
  t.ok(Number(last['bytes']) > Number(first['bytes']));
  t.ok(Math.abs(Number(last['estimatedBytes']) / (KEYS * VALUE_BYTES) - 1) < 0.05);
  t.ok(Number(last['secondsLeft']) <= 6);
}

t.test('a member logs the bytes that it has received, with an estimate', async (t) => {
  const snapshotStream = { chunkBytesMax: 512 * 1024, chunksInFlight: 1 };
  const config = { snapshotStream, tuning: { filesBytesMin: Infinity } };
  const cluster = new SimReplicas('progress', 2, config, { initial: 1 });
  const { simulator, network } = cluster;
  const [founder, member] = cluster.members as [SimMember, SimMember];
  await cluster.start(founder);
  const { kv } = cluster.client([founder.address]);
  for (let i = 0; i < KEYS; i++) {
    const put = kv.optimisticPut(utf8(`key ${i}`), new Uint8Array(VALUE_BYTES), 0 as Revision);
    await simulator.runUntilSettled(put);
  }

  const installation = recordProgress(member);
  const { memberId, name, address } = member;
  await simulator.runUntilSettled(kv.memberAdd({ memberId, name, address }));
  // One value in each round trip makes 20 seconds.
  Object.assign(network.conditions, { delayMinMs: 200, delayMaxMs: 200 });
  await cluster.start(member);
  await simulator.runFor(10_000);
  t.equal(member.replica!.figures().isReceivingSnapshot, true);
  await simulator.runFor(20_000);
  t.match(member.replica!.figures(), { hasState: true, isReceivingSnapshot: false });
  checkProgress(t, installation);

  const rebuild = recordProgress(member);
  await cluster.stop(member);
  for (let i = 0; i < 200; i++) member.engines.current.flip(i / 200, i % 8);
  cluster.mayRebuild = true;
  await cluster.start(member);
  checkProgress(t, rebuild);
});
