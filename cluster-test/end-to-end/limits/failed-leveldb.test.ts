/** LevelDB meets a full disk although space was reported (S66). Needs root for a tmpfs. */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealClock, RealDisk } from '../../../base/node';
import { readAll, type KvEngine } from '../../../store/engine';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import {
  empty,
  fill,
  moveFromSmallDisk,
  moveToSmallDisk,
  smallDiskObstacle,
} from '../../fault-injection/harness/small-disk';

const skip = smallDiskObstacle() ?? false;
const VALUE = randomBytes(100_000);
const ALL = { start: utf8('a'), end: utf8('z') };

class OptimisticDisk extends RealDisk {
  override freeBytes(): Promise<number> {
    return Promise.resolve(Infinity);
  }
}

function put(engine: KvEngine, key: string): Promise<void> {
  const batch = engine.batch();
  batch.put(utf8(key), VALUE);
  return batch.write();
}

async function keysOf(...read: Parameters<typeof readAll>): Promise<string> {
  const whole = (await readAll(...read)).filter(({ value }) => VALUE.equals(value));
  return whole.map(({ key }) => Buffer.from(key).toString()).join('');
}

/** An engine set with the key "a". `failure` resolves with the cause of the first shortage. */
async function openEngines(t: Test) {
  const root = mkdtempSync(join(tmpdir(), 'keelson-failed-'));
  moveToSmallDisk(root);
  const options = { disk: new OptimisticDisk(root), root, clock: new RealClock() };
  const engines = new LevelEngineSet(options);
  const next = new LevelEngineSet(options);
  const stop = new AbortController();
  t.teardown(async () => {
    stop.abort();
    await engines.close();
    await next.close();
    empty(root);
    moveFromSmallDisk(root);
    rmSync(root, { recursive: true });
  });
  const engine = await engines.open();
  const failure = new Promise<string>((resolve) => {
    const begin = (cause: string) => (resolve(cause), () => undefined);
    engines.waitOnShortage({ clock: options.clock, signal: stop.signal, begin });
  });
  await put(engine, 'a');
  const restart = () => engines.close().then(() => next.open());
  return { root, engines, engine, failure, stop, restart };
}

for (const step of ['append', 'flush']) {
  t.test(`after a failed ${step}, reads go on and no write is lost (S66)`, { skip }, async (t) => {
    const { root, engine, failure, restart } = await openEngines(t);
    const before = engine.iterate(ALL);
    await put(engine, 'b');
    fill(root);
    const flushed = step === 'flush' ? engine.flush() : Promise.resolve();
    const written = flushed.then(() => Promise.all([put(engine, 'c'), put(engine, 'd')]));
    t.match(await failure, /No space left on device/);
    t.equal(await keysOf(engine, ALL), 'ab');
    empty(root);
    await written;
    await engine.reclaim(ALL);
    t.equal(await keysOf(engine, ALL), 'abcd');
    t.same(
      (await before.next(9)).map(({ key }) => Buffer.from(key).toString()),
      ['a'],
    );
    await before.close();
    await put(engine, 'e');
    t.equal(await keysOf(await restart(), ALL), 'abcde');
    t.equal(readdirSync(join(root, 'state')).length, 2, 'one generation and the pointer');
  });
}

t.test('a snapshot that was received before the failure still takes over', { skip }, async (t) => {
  const { root, engines, engine, failure, restart } = await openEngines(t);
  const received = await engines.create();
  await put(received, 's');
  await received.flush();
  fill(root);
  const written = put(engine, 'b');
  await failure;
  empty(root);
  await written;
  await engines.switchTo(received);
  await engines.dropOthers();
  t.same(readdirSync(join(root, 'state')).sort(), ['2', 'CURRENT-STATE']);
  t.equal(await keysOf(await restart(), ALL), 's');
});

t.test('a stop fails the write that waits', { skip }, async (t) => {
  const { root, engine, failure, stop, restart } = await openEngines(t);
  fill(root);
  const written = put(engine, 'b');
  await failure;
  stop.abort();
  await t.rejects(written, /No space left on device|ENOSPC/);
  empty(root);
  t.equal(await keysOf(await restart(), ALL), 'a');
});
