/** The parts of fault injection that need no process: checks of requests, and faults that add up. */
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import type { SupervisedChild } from '../../supervisor/children/supervised-child';
import { combined, SOUND } from './conditions';
import { bothWays, Cuts } from './cuts';
import { Holds } from './holds';
import type { InjectOptions } from './injection';
import { Layers } from './layers';
import { checkRequest } from './table/check-request';
import type { Scene } from './table/fault';
import { lineUp, oneOf } from './table/victims';

function membersOf(replicas: number, apiServers: number): Parameters<typeof checkRequest>[2] {
  const named = (kind: string, length: number): string[] =>
    Array.from({ length }, (_, i) => `${kind}-${i + 1}`);
  return {
    replicas: named('replica', replicas),
    apiServers: named('apiserver', apiServers),
    disks: undefined,
    checkName: () => undefined,
  };
}

/** Why a request is rejected, or `ok`. */
function verdict(name: string, options: InjectOptions = {}, cluster = membersOf(3, 1)): string {
  try {
    checkRequest(name, options, cluster);
    return 'ok';
  } catch (error) {
    return (error as Error).message;
  }
}

t.test('a request names a fault, and only options and members that suit it', (t) => {
  const replica = { member: 'replica-1' };
  const apiserver = { member: 'apiserver-1' };
  t.match(verdict('slow-dsk'), `unknown fault 'slow-dsk'. Did you mean "slow-disk"?`);
  t.match(verdict('meteor'), "unknown fault 'meteor'. injectable() lists all.");
  t.match(verdict('kill-leader', replica), 'To choose the member, inject "kill".');
  t.match(verdict('delay', { offsetMs: 1 }), 'not take "offsetMs". It takes: member, ms, seed.');
  t.match(verdict('slow-disk', apiserver), 'acts on a replica, and apiserver-1 is not one');
  t.match(verdict('kill-apiserver', replica), 'acts on an API server, and replica-1 is not one');
  t.equal(verdict('slow-disk', { ...replica, ms: 1, seed: 1 }), 'ok');
  t.equal(verdict('kill-apiserver', apiserver), 'ok');
  t.same([verdict('kill', replica), verdict('kill', apiserver)], ['ok', 'ok']);
  t.end();
});

t.test('a fault says what the cluster or the machine lacks', (t) => {
  t.match(verdict('isolate-apiserver', {}, membersOf(3, 0)), 'it needs an API server');
  t.equal(verdict('isolate', {}, membersOf(2, 0)), 'ok');
  t.match(verdict('isolate', {}, membersOf(1, 1)), 'it needs at least 2 replicas');
  t.equal(verdict('isolate', { member: 'apiserver-1' }, membersOf(1, 1)), 'ok');
  t.match(verdict('bridge', {}, membersOf(2, 0)), 'it needs at least 3 replicas');
  t.equal(verdict('bridge'), 'ok');
  t.intercept(process, 'env', { value: { PATH: t.testdir() } });
  t.match(verdict('full-disk'), /Cannot inject "full-disk": it needs (a C compiler|Linux)/);
  t.equal(verdict('slow-disk'), 'ok');
  t.end();
});

t.test('a given member comes before those that the seed draws', (t) => {
  const scene = (given: InjectOptions, seed: number): Scene =>
    ({ cluster: membersOf(5, 1), given, random: new SeededRandom(`${seed}`) }) as unknown as Scene;
  const seeds = [1, 2, 3, 4, 5, 6];
  t.ok(new Set(seeds.map((seed) => oneOf(scene({}, seed)))).size > 1);
  for (const seed of seeds) {
    t.equal(oneOf(scene({ member: 'replica-4' }, seed)), 'replica-4');
    const line = lineUp(scene({ member: 'replica-4' }, seed));
    t.same([line[0], line.length, new Set(line).size], ['replica-4', 5, 5]);
  }
  t.end();
});

t.test('conditions add up, and each is lifted by itself', (t) => {
  const layers = new Layers<Partial<typeof SOUND>>();
  const change = { syncDelayMs: 10, clockOffsetMs: -5 };
  const first = layers.add(['a', 'b'], change);
  const second = layers.add(['a'], change);
  const failing = layers.add(['a'], { isSyncFailing: true });
  t.has(combined(layers.of('a')), { syncDelayMs: 20, clockOffsetMs: -10, isSyncFailing: true });
  for (const lift of [first, first, failing]) lift();
  t.same(combined(layers.of('a')), { ...SOUND, ...change });
  second();
  t.same([combined(layers.of('a')), combined(layers.of('b'))], [SOUND, SOUND]);
  t.end();
});

t.test('two processes are connected only while no cut holds either direction', (t) => {
  const cuts = new Cuts({ impose: () => () => undefined });
  const both = cuts.add(bothWays(['a'], ['b', 'c']));
  const one = cuts.add([{ from: 'b', to: 'a' }]);
  t.same([cuts.areConnected('a', 'c'), cuts.areConnected('b', 'c')], [false, true]);
  both();
  t.same([cuts.areConnected('a', 'b'), cuts.areConnected('b', 'a')], [false, false]);
  t.ok(cuts.areConnected('a', 'c'));
  one();
  t.ok(cuts.areConnected('a', 'b'));
  t.end();
});

t.test('a process runs again only when its last hold is lifted', async (t) => {
  const calls: string[] = [];
  const methods = ['kill', 'start', 'pause', 'resume'].map((name) => [
    name,
    () => calls.push(name),
  ]);
  const child = Object.fromEntries(methods) as SupervisedChild;
  const holds = new Holds((name) => (name === 'a' ? child : undefined));
  const first = holds.pause('a');
  const second = holds.pause('a');
  first();
  const killed = await holds.takeDown(['a', 'removed'], 'SIGKILL');
  t.same(calls.splice(0), ['pause', 'pause', 'kill']);
  const stopped = await holds.takeDown(['a'], 'SIGTERM');
  t.same(calls.splice(0), ['kill', 'resume'], 'a paused process may shut down');
  holds.pause('a')();
  killed();
  t.same(calls.splice(0), []);
  stopped();
  t.same(calls.splice(0), ['start', 'pause']);
  second();
  t.same([calls, holds.isHeld('a')], [['resume'], false]);
});
