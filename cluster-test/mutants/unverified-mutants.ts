/** Bugs in serving before the tables are verified. */
import { test, type Mutant } from './mutant';

function mutant(name: string, file: string, old: string, replacement: string): Mutant {
  const patches = [{ file: `store/engine/level/${file}.ts`, old, new: replacement }];
  return {
    name,
    rule: 'S72',
    patches,
    killers: [test('store/engine/level/verification/unverified-tables')],
  };
}

/** Each is killed by the test of unverified tables. */
export const UNVERIFIED_MUTANTS: readonly Mutant[] = [
  mutant(
    'a read on this thread does not wait for its table',
    'verification/admitted-reads',
    '  tables.admitSync([spanAt(key)]);\n',
    '',
  ),
  mutant(
    'a read of several keys does not wait for their tables',
    'verification/admitted-reads',
    '  await tables.admit(keys.map(spanAt));\n',
    '',
  ),
  mutant(
    'a scan does not wait for the tables that it has crossed',
    'verification/admitted-reads',
    '      await tables.admit([span]);\n',
    '',
  ),
  mutant(
    'a scan trusts the next key of a level',
    'verification/read-spans',
    'from, to + 1)',
    'from, to)',
  ),
  mutant(
    'reads do not wait for tables that were merged',
    'verification/unverified-tables',
    'new Set(this.#displaced)',
    'new Set<LevelTable>()',
  ),
  mutant(
    'a start forgets the tables that were merged before a crash',
    'verification/unverified-links',
    'Number.isNaN(number) || live.has(number)',
    'number !== 0',
  ),
  mutant(
    'a close removes the evidence of a damaged merge',
    'verification/unverified-tables',
    'if (isSound && ',
    'if (',
  ),
  mutant(
    'a start after damage serves again',
    'verification/unverified-links',
    '${UNFINISHED_STARTS_MAX}',
    '0',
  ),
];
