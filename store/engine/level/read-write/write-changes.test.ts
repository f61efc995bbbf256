import { setImmediate as nextTurn } from 'node:timers/promises';
import { Level } from 'level';
import t from 'tap';
import { DEFAULT_TUNING } from '../../../tuning';
import { writeChanges } from './write-changes';
import { NativeGarbage } from './native-garbage';

t.test('a very large batch is copied over many turns, and written whole', async (t) => {
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' };
  const database = new Level<Uint8Array, Uint8Array>(t.testdir(), encodings);
  await database.put(Uint8Array.of(0), Uint8Array.of(1));
  let copied = 0;
  database.hooks.prewrite.add(() => void (copied += 1));
  const value = new Uint8Array(2 ** 20);
  const changes = Array.from({ length: 11 }, (_, i) => ({
    key: Uint8Array.of(i),
    value: i === 0 ? undefined : value,
  }));
  const options = { sync: true, garbage: new NativeGarbage(), limits: DEFAULT_TUNING.write };
  const written = writeChanges(database, { changes, bytes: 10 * value.length }, options);
  await nextTurn();
  t.equal(copied, 3);
  const keys = async () => (await database.keys().all()).map(([byte]) => byte).join();
  t.equal(await keys(), '0');
  await written;
  t.equal(await keys(), '1,2,3,4,5,6,7,8,9,10');
  await database.close();
});

t.test('a very large batch is synced on request, and lost whole at a close', async (t) => {
  const encodings = { keyEncoding: 'view', valueEncoding: 'view' };
  const database = new Level<Uint8Array, Uint8Array>(t.testdir(), encodings);
  await database.open();
  const batches = Object.getPrototypeOf(database.batch()) as { write: () => Promise<void> };
  const writes = t.capture(batches, 'write', batches.write);
  const value = new Uint8Array(9 * 2 ** 20);
  const write = (key: number, sync: boolean) => {
    const changes = [{ key: Uint8Array.of(key), value }];
    const garbage = new NativeGarbage();
    return writeChanges(
      database,
      { changes, bytes: value.length },
      { sync, garbage, limits: DEFAULT_TUNING.write },
    );
  };
  await write(1, true);
  await write(2, false);
  t.same(writes.args(), [[{ sync: true }], [{ sync: false }]]);
  await Promise.all([t.rejects(write(3, true), { code: /NOT_OPEN/ }), database.close()]);
  await database.open();
  t.equal((await database.keys().all()).map(([byte]) => byte).join(), '1,2');
  await database.close();
});
