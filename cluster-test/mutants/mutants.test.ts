/** Checks that every patch still applies, so that a stale mutant does not go unnoticed. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { patched } from './mutant';
import { MUTANTS } from './mutants';

const root = packageRoot();

t.test('every patch applies, once', (t) => {
  for (const { name, patches, killers } of MUTANTS) {
    t.doesNotThrow(() => {
      const texts = new Map<string, string>();
      for (const patch of patches) {
        const before = texts.get(patch.file) ?? readFileSync(join(root, patch.file), 'utf8');
        texts.set(patch.file, patched(before, patch));
      }
    }, name);
    t.ok(patches.length > 0 && killers.length > 0, `${name}: changes something, for somebody`);
  }
  t.equal(new Set(MUTANTS.map(({ name }) => name)).size, MUTANTS.length, 'names are unique');
  t.end();
});

t.test('every killer exists, since a missing file would fail and so count as a kill', (t) => {
  const killers = MUTANTS.flatMap((mutant) => mutant.killers);
  t.strictSame(
    killers.filter((killer) => killer.kind === 'test' && !existsSync(join(root, killer.file))),
    [],
  );
  t.end();
});

t.test('a patch that is not there, or there twice, is refused', (t) => {
  const patch = { file: 'some.ts', old: 'a', new: 'b' };
  t.throws(() => patched('nothing', patch), /received 0 times/);
  t.throws(() => patched('a, a', patch), /received 2 times/);
  t.equal(patched('an a', { ...patch, old: ' a' }), 'anb');
  t.end();
});
