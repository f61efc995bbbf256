/** Bugs in the self-healing of a member without data. */
import { test, type Killer, type Mutant } from './mutant';

const SEEDS = test('cluster-test/simulator/self-heal');
const CASES = test('store/replica/healing/self-heal');

function mutant(name: string, file: string, old: string, next: string, killer: Killer): Mutant {
  const patches = [{ file: `store/replica/healing/${file}.ts`, old, new: next }];
  return { name: `self-heal: ${name}`, rule: 'S68', patches, killers: [killer] };
}

/** `--only=self-heal` selects them. */
export const HEAL_MUTANTS: readonly Mutant[] = [
  mutant(
    'a silent peer counts as empty',
    'verdict',
    `=> isBeforeElection(`,
    `=> !status || isBeforeElection(`,
    SEEDS,
  ),
  mutant(
    'a peer with a term counts as new',
    'verdict',
    ` || status.term > 0 || status.appliedIndex > 0`,
    '',
    CASES,
  ),
  mutant('a running member is evicted', 'self-heal', `isActive || `, '', CASES),
  mutant(
    'a process elsewhere takes the name',
    'self-heal',
    `!own.reachable || own.status`,
    `own.reachable && own.status`,
    CASES,
  ),
];
