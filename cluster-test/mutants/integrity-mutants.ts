/** Bugs in the integrity checks: alarms, state comparison between members, and the scrubber. */
import { test, type Mutant } from './mutant';

/** Each is killed by its module's test. */
export const INTEGRITY_MUTANTS: readonly Mutant[] = [
  {
    name: 'apply does not look at alarms',
    rule: 'S27',
    patches: [
      {
        file: 'store/state/apply/evaluate.ts',
        old: `refusedByAlarms(alarms, command)`,
        new: `refusedByAlarms([], command)`,
      },
    ],
    killers: [test('store/state/tables')],
  },
  {
    name: 'a member goes on with another state than the majority',
    rule: 'S52',
    patches: [
      {
        file: 'store/replica/maintenance/state-comparison.ts',
        old: `    if (other !== undefined) {`,
        new: `    if (other !== undefined && sinceMs < 0) {`,
      },
    ],
    killers: [test('store/replica/maintenance/state-comparison')],
  },
  {
    name: 'LevelDB opens tables that nobody has checked',
    rule: 'S7',
    patches: [
      {
        file: 'store/engine/level/recovery/prepare.ts',
        old: `    await files.checkTable(table, () => Promise.resolve());\n`,
        new: '',
      },
    ],
    killers: [test('store/engine/level/level-files'), test('store/state/integrity/bit-flips')],
  },
  {
    name: 'a restart forgets that the state is damaged',
    rule: 'S7',
    patches: [{ file: 'store/state/open.ts', old: `  refuseDamaged(engine);\n`, new: '' }],
    killers: [test('store/state/integrity/state-hashes')],
  },
];
