/** A member whose start takes long is alive, says what it does, and then serves on its ports. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { deferred } from '../../base/async/deferred';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import type { Network } from '../../base/ports/network';
import { reserveAddress } from '../../base/test-support/free-ports';
import { Simulator } from '../../base/test-support/simulator';
import { waitFor } from '../../cluster-test/fault-injection/harness/processes';
import { SlowStart } from './slow-start';
import { planMembers, startMember } from './test-support/real-members';

const dataDir = t.testdir();

async function statusOf(address: string, path: string): Promise<number> {
  const response = await fetch(`http://${address}${path}`);
  await response.arrayBuffer();
  return response.status;
}

t.test('a slow start holds the ports only while the replica does not', async (t) => {
  const simulator = new Simulator(t.name);
  const events: string[] = [];
  const network = {
    listen: (address: string) => {
      events.push(`listen ${address}`);
      return Promise.resolve({ address, close: () => Promise.resolve(void events.push('close')) });
    },
  } as unknown as Network;
  const info = (_: string, fields?: LogFields) => void events.push(Object.values(fields!).join());
  const slow = new SlowStart({
    network,
    address: 'stand-in',
    clock: simulator.process('a').clock,
    logger: { ...nullLogger, info },
    onSlow: () => void events.push('slow'),
  });
  const after = async (ms: number): Promise<string[]> => {
    await simulator.runFor(ms);
    return events.splice(0);
  };
  t.same(await after(2_900), []);
  t.same(await after(200), ['opening the state,3', 'slow', 'listen stand-in']);
  slow.onStep('rebuilding');
  const listener = await slow.network.listen('rebuild', () => undefined);
  t.same(await after(5_000), ['close', 'listen rebuild', 'rebuilding,8']);
  await listener.close();
  t.same(await after(5_000), ['close', 'rebuilding,13', 'listen stand-in']);
  await slow.end();
  t.same(await after(60_000), ['close']);
});

t.test('a member that waits for a peer to rebuild from passes only /livez', async (t) => {
  const members = await planMembers(2);
  const common = { dataDir, members, insecurePlaintext: true };
  const both = await Promise.all(members.map(({ name }) => startMember(t, { ...common, name })));
  for (const { replica } of both) await replica.kv.currentRevision();
  for (const member of both) await member.close();
  writeFileSync(join(dataDir, 'm0/state/CURRENT-STATE'), 'damaged');

  const step = deferred<unknown>();
  const info = (message: string, fields?: LogFields): void => {
    if (message === 'still starting') step.resolve(fields?.['step']);
  };
  const metricsListen = await reserveAddress();
  const options = { ...common, name: 'm0', metricsListen };
  const starting = startMember(t, options, { ...nullLogger, info });
  t.equal(await step.promise, 'rebuilding the state');
  await waitFor('the metrics port listens', () => statusOf(metricsListen, '/livez'));
  const paths = ['/livez', '/livez?exclude=NOSPACE', '/readyz', '/health', '/metrics'];
  for (const address of [members[0]!.address, metricsListen]) {
    const statuses = await Promise.all(paths.map((path) => statusOf(address, path)));
    t.same(statuses, [200, 200, 503, 503, 503]);
  }
  await startMember(t, { ...common, name: 'm1' });
  await (await starting).replica.kv.currentRevision();
  t.equal(await statusOf(metricsListen, '/metrics'), 200);
});
