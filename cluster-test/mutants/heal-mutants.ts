/** Bugs in the first start of a member without data, and in telling foundings apart. */
import { test, type Killer, type Mutant } from './mutant';

const SEEDS = test('cluster-test/simulator/self-heal');
const CASES = test('store/replica/first-start/first-start');
const DECISIONS = test('store/replica/first-start/decide');
const FOUNDINGS = test('store/replica/membership/founding-check');

function mutant(name: string, file: string, old: string, next: string, killer: Killer): Mutant {
  const patches = [{ file: `store/replica/${file}.ts`, old, new: next }];
  const rule = killer === FOUNDINGS ? 'S69' : 'S68';
  return { name: `self-heal: ${name}`, rule, patches, killers: [killer] };
}

/** `--only=self-heal` selects them. */
export const HEAL_MUTANTS: readonly Mutant[] = [
  mutant(
    'a silent peer counts as empty',
    'first-start/founders',
    `const { reports, backups } = view;`,
    `const { backups } = view; const reports = view.reports.filter((it) => it.status);`,
    SEEDS,
  ),
  mutant(
    'a peer with a term counts as new',
    'first-start/founders',
    ` || status.term > 0 || status.appliedIndex > 0`,
    '',
    CASES,
  ),
  mutant(
    'a founder does not wait for the agreement',
    'first-start/founders',
    `[view.shownLogs, ...agreeing.map(logsOf)]`,
    `[view.shownLogs]`,
    DECISIONS,
  ),
  mutant(
    'a running member is evicted',
    'first-start/replacement',
    `if (former.isActive)`,
    'if (false)',
    CASES,
  ),
  mutant(
    'a process elsewhere takes the name',
    'first-start/decide',
    `misdirection !== undefined`,
    `false`,
    CASES,
  ),
  mutant(
    'a second log gets the ID of the first',
    'first-start/first-start-files',
    `{ ...record, unusedLogId: undefined }`,
    `record`,
    CASES,
  ),
  mutant(
    'a founder accepts any log',
    'membership/founding-check',
    `agreed === undefined || agreed === logMark(hello)`,
    `true`,
    FOUNDINGS,
  ),
  mutant(
    'members of two foundings are peers',
    'membership/founding-check',
    `relation === 'other'`,
    `false`,
    FOUNDINGS,
  ),
];
