/** Bugs in the history that is retained below the compact revision. */
import { test, type Mutant } from './mutant';

const HISTORY = 'store/state/retained/retainer.ts';
const RELEASE = 'store/replica/maintenance/release-job.ts';

type Row = readonly [name: string, file: string, old: string, changed: string];

const OF_STATE: readonly Row[] = [
  [
    'history that a run without retention has removed is offered',
    'store/state/retained/open-retained.ts',
    `Math.max(stored.releasedRevision, compactDone - 1)`,
    `stored.releasedRevision`,
  ],
  [
    'the history of a received snapshot is offered',
    'store/state/retained/open-retained.ts',
    `{ releasedRevision: revision,`,
    `{ releasedRevision: 0,`,
  ],
  [
    'the oldest retained change is removed',
    HISTORY,
    `retainedRevision: this.retainedRevision }`,
    `retainedRevision: this.retainedRevision + 1 }`,
  ],
  ['an erasure is not synced', HISTORY, `revision, { sync: true })`, `revision)`],
  [
    'a backup has the retained history',
    'store/state/snapshot/open-exports.ts',
    `content === 'retained' ? 'retained' : 'compact'`,
    `'retained'`,
  ],
];

const OF_MEMBER: readonly Row[] = [
  ['retained history is never released', RELEASE, `clock.wallMs() - undeleteKeptMs)`, `-1)`],
  ['retained history takes any share of the quota', RELEASE, `QUOTA_SHARE * quotaBytes, `, ``],
  ['retained history does not give way to data', RELEASE, `, room,`, `,`],
  ['retained history does not give way to the disk', RELEASE, `, diskRoom)`, `)`],
  [
    'undelete asks the member that reaches least far',
    'runtime/undelete/retained.ts',
    `a.reach.retainedRevision - b.reach.retainedRevision`,
    `b.reach.retainedRevision - a.reach.retainedRevision`,
  ],
];

const OF_GRANTS: readonly Row[] = [
  [
    'a later user reads compacted history',
    'store/state/retained/retained-reader.ts',
    `(since + lead) as Revision`,
    `Math.min(since, lead) as Revision`,
  ],
  [
    'the grants are trusted after an older release has changed users',
    'store/state/retained/open-retained.ts',
    `grants?.authRevision === auth.revision`,
    `grants !== undefined`,
  ],
];

function mutantsOf(rows: readonly Row[], killer: string): Mutant[] {
  return rows.map(([name, file, old, changed]) => ({
    name,
    rule: 'S71',
    patches: [{ file, old, new: changed }],
    killers: [test(killer)],
  }));
}

/** Bugs in retained history. */
export const RETAINED_MUTANTS: readonly Mutant[] = [
  ...mutantsOf(OF_STATE, 'store/state/retained/retainer'),
  ...mutantsOf(OF_GRANTS, 'store/state/retained/grant-revisions'),
  ...mutantsOf(OF_MEMBER, 'runtime/undelete/retained'),
];
