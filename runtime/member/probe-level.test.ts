import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { HeldDirectory, RealDisk } from '../../base/node';
import { levelChecksum } from '../../store/engine/level/formats/checksum';
import { LevelEngineSet } from '../../store/engine/level/level-engine-set';
import { probeLevel } from './probe-level';

// With two tables a scan compares keys and aborts. With one, only a point read does.
for (const [keys, message] of [
  ['ab', /with SIG/],
  ['a', /with a corruption error/],
] as const) {
  t.test(`a suspect state is corrupt only if LevelDB fails on it: keys ${keys} (S7)`, async (t) => {
    const root = t.testdir();
    const held = HeldDirectory.hold(root);
    t.teardown(() => held.close());
    const open = () =>
      new LevelEngineSet({ disk: RealDisk.on(held), root, probe: probeLevel }).open({
        isSuspect: true,
      });
    const engine = await open();
    for (const key of keys) {
      const batch = engine.batch();
      batch.put(utf8(key), utf8('1'));
      await batch.write();
      await engine.flush();
    }
    const directory = engine.location;
    t.equal(await probeLevel(directory), undefined, 'an error, here of the lock, is no crash');
    await engine.close();
    await (await open()).close();

    // A key shorter than LevelDB's suffix, under a valid checksum, fails one of its assertions.
    const path = join(
      directory,
      readdirSync(directory).find((name) => name.endsWith('.ldb'))!,
    );
    const table = readFileSync(path);
    const end = table.findIndex(
      (_, at) => at > 0 && levelChecksum(table.subarray(0, at)) === table.readUInt32LE(at),
    );
    table.set([1, 9], table.indexOf(Buffer.of(9, 1, ...utf8('a'))));
    table.writeUInt32LE(levelChecksum(table.subarray(0, end)), end);
    writeFileSync(path, table);
    await t.rejects(open(), { code: 'STORE_CORRUPT', message });
  });
}
