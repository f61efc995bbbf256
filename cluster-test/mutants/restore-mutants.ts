/** Bugs in the raise of a restored cluster's revision by its first leader. */
import { test, type Mutant, type Patch } from './mutant';

const PROPOSER = 'store/replica/recovery/provisional-revision.ts';

function mutant(name: string, ...patches: readonly Patch[]): Mutant {
  const killers = [test('cluster-test/simulator/admin/admin')];
  return { name: `raise: ${name}`, rule: 'S97', patches, killers };
}

/** `--only=raise:` selects them. */
export const RESTORE_MUTANTS: readonly Mutant[] = [
  mutant('each restore of a file gets the same revision', {
    file: PROPOSER,
    old: `{ restoredAtMs: clock.wallMs() }`,
    new: `{}`,
  }),
  mutant('a member that restarts before the raise forgets it', {
    file: 'store/replica/join-parts.ts',
    old: `provisional === undefined`,
    new: `provisional === undefined || wal.identity.incarnation > 2`,
  }),
];
