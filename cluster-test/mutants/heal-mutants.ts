/** Bugs in the first start of a member without data, and in telling foundings apart. */
import { test, type Killer, type Mutant, type Patch } from './mutant';

const SEEDS = test('cluster-test/simulator/self-heal');
const ADMIN = test('cluster-test/simulator/admin/admin');
const CASES = test('store/replica/first-start/first-start');
const DECISIONS = test('store/replica/first-start/decide');
const FOUNDINGS = test('store/replica/membership/founding-check');

function mutant(name: string, file: string, old: string, next: string, killer: Killer): Mutant {
  const patches = [{ file: `store/replica/${file}.ts`, old, new: next }];
  const rule = killer === FOUNDINGS ? 'S69' : 'S68';
  return { name: `self-heal: ${name}`, rule, patches, killers: [killer] };
}

/** A mutant that the administrator's seeds must notice. */
function adminMutant(name: string, rule: string, ...patches: readonly Patch[]): Mutant {
  return { name: `self-heal: ${name}`, rule, patches, killers: [ADMIN] };
}

/** `--only=self-heal` selects them. */
export const HEAL_MUTANTS: readonly Mutant[] = [
  mutant(
    'a silent peer counts as empty',
    'first-start/founders',
    `const { reports, backups, ownLog: log, shownLogs } = view;`,
    `const { backups, ownLog: log, shownLogs } = view; const reports = view.reports.filter((it) => it.status);`,
    SEEDS,
  ),
  mutant(
    'a peer with a term counts as new',
    'first-start/founders',
    `status.term > 0 || status.appliedIndex > 0`,
    'false',
    CASES,
  ),
  {
    name: 'self-heal: a founder does not wait for the agreement',
    rule: 'S68',
    patches: [
      {
        file: 'raft/service/founders.ts',
        old: `[own.shownLogs, ...agreeing.map((each) => each.logs)]`,
        new: `[own.shownLogs]`,
      },
    ],
    killers: [DECISIONS],
  },
  mutant(
    'only a self-healing member waits for the other founders',
    'first-start/decide',
    `decideFounding(own, view) ?? decideLateStart(own, view)`,
    `{ kind: 'found', logs: [view.ownLog] }`,
    ADMIN,
  ),
  {
    name: 'self-heal: a founder of the Raft library votes before the agreement',
    rule: 'S68',
    patches: [
      {
        file: 'raft/embedded/founding-gate.ts',
        old: `kind === 'appendEntries' || kind === 'heartbeat'`,
        new: `kind !== undefined`,
      },
    ],
    killers: [test('raft/embedded/founding')],
  },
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
  mutant(
    'foundings without a common log pass in silence',
    'membership/founding-check',
    `!this.#options.table().members.has(memberId)`,
    `this.#options.table().removed.has(memberId)`,
    FOUNDINGS,
  ),
  adminMutant('a member joins any cluster at a listed address', 'S68', {
    file: 'store/replica/first-start/own-cluster.ts',
    old: `status.clusterId === (own.knownClusterId ?? own.clusterId)`,
    new: `true`,
  }),
  {
    ...adminMutant('members found a cluster beside its backups', 'S68', {
      file: 'store/replica/first-start/first-start.ts',
      old: `new BackupSearch(ports.findBackup)`,
      new: `new BackupSearch(undefined)`,
    }),
    killers: [test('runtime/etcd/member/empty-start'), ADMIN],
  },
  adminMutant('a healing goes on after a volume has appeared', 'S68', {
    file: 'store/replica/first-start/first-start.ts',
    old: `const { disk, random, logger, faults, requireEmpty } = this.#ports;`,
    new: `const { disk, random, logger, faults } = this.#ports; const requireEmpty = () => {};`,
  }),
  adminMutant(
    'founders do not agree on their logs',
    'S68',
    {
      file: 'raft/service/founders.ts',
      old: `shown.every((each) => each.join() === logs.join())`,
      new: `true`,
    },
    {
      file: 'store/replica/first-start/first-start.ts',
      old: `await this.#storeFounder(logs);`,
      new: `await this.#storeFounder([]);`,
    },
  ),
  adminMutant('backups are pruned by their revisions alone', 'S69', {
    file: 'runtime/cluster/backups/own-backups.ts',
    old: `ofFounding(newest.logs, older)`,
    new: `older`,
  }),
  adminMutant('a member of another founding passes for a wiped one', 'S69', {
    file: 'store/replica/membership/founding-check.ts',
    old: `if (founding === undefined) return undefined;`,
    new: `return undefined;`,
  }),
  adminMutant('the status passes with two foundings', 'S69', {
    file: 'runtime/admin/status.ts',
    old: `each.reachable && each.status.role !== 'empty' ? each.status : []`,
    new: `[]`,
  }),
];
