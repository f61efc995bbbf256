/** Reads the running store's history once, for a list as for a restore. */
import { escapeControls } from '../../../base/encoding/escape-controls';
import { splitAtPauses, type Removal } from '../../../admin/undelete/deletions';
import { History } from '../../../admin/undelete/history';
import { judgeWith, type JudgeOptions } from '../../../admin/undelete/judge';
import type { Scope } from '../../../admin/undelete/kubernetes';
import { compactedDeletes, type KnownDelete } from '../../../admin/undelete/large-deletes';
import { leaseObstacles, notingNamed, type LeaseObstacle } from '../../../admin/undelete/leases';
import type { Origin } from '../../../admin/undelete/listing';
import { isParentAbsent } from '../../../admin/undelete/plan';
import type { Source } from '../../../admin/undelete/selection';
import { survey } from '../../../admin/undelete/survey';
import type { Parts, UndeleteFlags } from './parts';

/** The running store as the command began. */
export interface SurveyedStore {
  readonly origin: Origin;
  /** The scope's Namespace or CRD does not exist. */
  readonly needsParent: boolean;
  /** For further surveys, which add to `leaseNamed`. */
  readonly obstacleOf: LeaseObstacle;
  /** The keys that return only with `--lease-named`. */
  readonly leaseNamed: ReadonlySet<string>;
  /** Why the history may reach further than it seems. These have been shown. */
  readonly warnings: readonly string[];
  /** Where the history begins, for JSON. */
  readonly historyFields: {
    readonly oldestRevision: number;
    readonly compactedDeletes?: readonly KnownDelete[];
  };
  judge(options: Pick<JudgeOptions, 'allowsOlder' | 'isSince'>): ReturnType<typeof judgeWith>;
  /** Surveys another scope, up to the same revision. */
  surveyOther(scope: Scope): Promise<Source>;
}

/** Surveys the scope up to revision `to`. Throws if its Namespace or CRD is terminating. */
export async function surveyStore(
  scope: Scope,
  to: number,
  flags: UndeleteFlags,
  parts: Parts,
): Promise<SurveyedStore> {
  const { kv, pastKv, tuning } = parts;
  const needsParent = await isParentAbsent(kv, scope);
  const history = new History(pastKv, scope, tuning);
  const obstacleOf = leaseObstacles(parts.grantOf, flags.leaseNamed === true);
  const leaseNamed = new Set<string>();
  const noting = notingNamed(obstacleOf, leaseNamed);
  const [surveyed, known] = await Promise.all([
    sourceOf(history, to, noting, parts),
    parts.largeDeletes(),
  ]);
  const { found } = surveyed;
  const compacted = compactedDeletes(known, scope, found.from);
  const warnings = absentWarnings(found.from, parts.absent);
  // The command may end with an error that the history is compacted, so these come first.
  for (const text of warnings) parts.warn(`Warning: ${escapeControls(text)}`);
  return {
    origin: { source: { ...surveyed, compacted }, flags: '', known },
    needsParent,
    obstacleOf: noting,
    leaseNamed,
    warnings,
    historyFields: {
      oldestRevision: found.from,
      ...(compacted.length > 0 && { compactedDeletes: compacted }),
    },
    judge: (options) => judgeWith({ ...flags, ...options, kv, history, found, obstacleOf }),
    surveyOther: (other) => sourceOf(new History(pastKv, other, tuning), to, noting, parts),
  };
}

async function sourceOf(
  past: History,
  to: number,
  obstacleOf: LeaseObstacle,
  { timeOf, eventsRevision, clock }: Parts,
): Promise<Source> {
  const surveyed = await survey(past, { from: 1, to }, obstacleOf);
  const deletions = splitAtPauses(surveyed.deletions, timeOf, clock.wallMs());
  const found = { ...surveyed, deletions };
  const exists = (id: string): boolean => found.present.has(id);
  const isMissing = (it: Removal): boolean => found.last.get(it.id) === it && !exists(it.id);
  return { past, found, exists, isMissing, timeOf, eventsRevision, compacted: [] };
}

function absentWarnings(oldestRevision: number, absent: readonly string[]): string[] {
  if (oldestRevision <= 1) return [];
  return absent.map(
    (name) =>
      `Member ${name} did not respond or has no leader, and may have history before revision ` +
      `${oldestRevision}. Start or reconnect it, and repeat the command.`,
  );
}
