/**
 * The course of a restore: it finds the versions, shows the plan, asks, applies it, and says what
 * is still missing. It succeeds only if the user then has every key that they asked for.
 */
import { escapeControls } from '../../../base/encoding/escape-controls';
import { quoteForShell } from '../../../base/encoding/shell';
import { describeFailure } from '../../../base/failure';
import { SpillFile } from '../../../base/node/disk/spill-file';
import { applyPlan } from '../../../admin/undelete/apply';
import { flagOf } from '../../../admin/undelete/deletions';
import { unlessForbidden } from '../../../admin/undelete/forbidden';
import { isAcceptedInPlace } from '../../../admin/undelete/judge';
import { isInScope, isReplaceable, registryRange } from '../../../admin/undelete/kubernetes';
import type { LaterDeletes } from '../../../admin/undelete/later-deletes';
import { listMissing, type Missing, type Origin } from '../../../admin/undelete/listing';
import { isParentAbsent, makePlan, type Plan } from '../../../admin/undelete/plan';
import { Outcome } from './outcome';
import type { Parts, UndeleteFlags } from './parts';
import { withProposal, type Proposal } from './proposal';
import { groupLines, keyCount, missingLines, plainGroups, plainRows, type Groups } from './report';
import type { SurveyedStore } from './surveyed-store';
import { conflictText, warningsOf } from './warnings';

/** What `--json` prints of a restore. `result` is absent unless the plan was applied. */
export type Report = Readonly<Record<string, unknown>> & {
  readonly plan: Groups;
  readonly result?: Groups;
  readonly missing: Missing;
  /** Why the command fails. */
  readonly failure?: string;
};

/** What a restore starts with. `deletes` follows the store from its survey on. */
interface Start {
  readonly flags: UndeleteFlags;
  readonly parts: Parts;
  readonly store: SurveyedStore;
  readonly deletes: LaterDeletes;
}

/** One restore, once it has its plan. */
interface Run extends Start {
  readonly proposal: Proposal;
  readonly plan: Plan;
  readonly outcome: Outcome;
  /** The objects of the CRDs that are selected without them. */
  readonly crds: readonly Origin[];
}

const COLLECTOR_ADVICE =
  'If kube-controller-manager runs, restart it: it still remembers these owners as deleted.';
const IN_HISTORY = "Rows without --backup are in the store's history: leave out --backup for them.";
const IN_DOUBT = 'The backups are in doubt. Name one file as --backup.';
const UNWATCHED = 'Deletes by other clients could not be followed meanwhile. Repeat the command.';
const STILL_DELETING = 'Another client is still deleting such keys. Stop it, and look again.';

/** Plans what the flags select, and applies that if the user wants it. */
export async function restore(start: Start): Promise<Report> {
  const { flags, parts, store } = start;
  const { origin, needsParent } = store;
  const { past, found } = origin.source;
  const file = new SpillFile();
  try {
    const outcome = new Outcome(past.scope, flags.show, found);
    const setting = { ...parts, store: origin, flags, obstacleOf: store.obstacleOf };
    const planned = await withProposal(setting, async (proposal) => {
      const plan = await makePlan(proposal.versions, file, {
        kv: parts.kv,
        scope: past.scope,
        needsParent,
        keyTrust: {
          names: flags.encryptionKey ?? [],
          isForeign: proposal.backup?.isForeign === true,
        },
        tuning: parts.tuning,
        judge: store.judge({
          allowsOlder: proposal.revision !== undefined,
          isSince: proposal.search !== undefined,
        }),
        report: outcome.planned.bind(outcome),
      });
      return { proposal, plan };
    });
    sourceLines(planned.proposal).forEach(parts.say);
    const crds = await objectsOf(outcome.crds, store);
    return await decide({ ...start, ...planned, outcome, crds });
  } finally {
    file.close();
  }
}

/** Surveys the objects of these CRDs, as far as the user may read them. */
async function objectsOf(crds: Iterable<string>, store: SurveyedStore): Promise<Origin[]> {
  const { scope } = store.origin.source.past;
  const origins: Origin[] = [];
  for (const crd of crds) {
    const objects = { ...scope, range: registryRange(scope), crd };
    const source = await unlessForbidden(store.surveyOther(objects));
    if (source) origins.push({ source, flags: `--crd ${quoteForShell(crd)} `, known: [] });
  }
  return origins;
}

function sourceLines({ backup, search, revision, deleted }: Proposal): string[] {
  if (search !== undefined) {
    const files = search.files.map((file) => `Also from ${escapeControls(file)}.`);
    return [...files, `The keys that were deleted since revision ${search.from}:`];
  }
  const lines: string[] = [];
  if (backup !== undefined) {
    const time = backup.madeMs > 0 ? `, taken at ${new Date(backup.madeMs).toISOString()}` : '';
    lines.push(`From ${escapeControls(backup.file)}${time}. It lacks all later changes.`);
  }
  if (revision !== undefined) lines.push(`The keys as they were at revision ${revision}:`);
  if (deleted !== undefined) {
    const { from, to } = deleted;
    const revisions = from === to ? `revision ${from}` : `the revisions ${from}-${to}`;
    lines.push(`The keys that ${revisions} deleted:`);
  }
  return lines;
}

/** The flags that apply the same plan later, when a duration or a key's last delete has moved. */
function repeatFlags({ flags, proposal: { search, deleted } }: Run): string {
  if (search !== undefined) return `--since ${search.from} --yes`;
  return deleted === undefined || flags.deleted !== undefined
    ? '--yes'
    : `${flagOf(deleted)} --yes`;
}

/** Shows the plan, and applies it if the user wants that. */
async function decide(run: Run): Promise<Report> {
  const { flags, parts, proposal, plan, outcome } = run;
  const { say, confirm } = parts;
  const isInDoubt = (proposal.search?.doubts.length ?? 0) > 0;
  const warnings = warningsOf(run);
  const allWarnings = [...run.store.warnings, ...warnings];
  const report = {
    ...sourceFields(run),
    ...(allWarnings.length > 0 && { warnings: allWarnings }),
    ...(plan.encryptionKeys.needed.size > 0 && { encryptionKeys: [...plan.encryptionKeys.needed] }),
    plan: plainGroups(outcome.plan),
  };
  if (Object.keys(outcome.plan).length === 0) {
    const missing = sayMissing('Missing', run);
    const advice = missing.deletions.length > 0 ? ['Pass the flags of a listed deletion.'] : [];
    const failure = ['No matching key was found.', ...warnings, ...advice].join(' ');
    return { ...report, missing, failure };
  }
  groupLines(outcome.plan).forEach(say);
  const keyNames = [...plan.encryptionKeys.needed].join(', ');
  if (keyNames !== '') say(`Encryption keys that this plan needs: ${escapeControls(keyNames)}`);
  const writes = flags.yes === true && !isInDoubt;
  const missing = writes ? undefined : sayMissing('Still missing after this plan', run);
  for (const text of warnings) parts.warn(`Warning: ${escapeControls(text)}`);
  const question = `Write ${keyCount(plan.count)}?`;
  if (plan.count > 0 && (writes || (flags.yes !== true && (await confirm?.(question))))) {
    const late = await apply(run);
    const result = plainGroups(outcome.result);
    return {
      ...report,
      result,
      missing: sayMissing('Still missing', run),
      ...failureOf(run, late),
    };
  }
  const unchanged = { ...report, missing: missing ?? sayMissing('Still missing', run) };
  const advice = isInDoubt ? IN_DOUBT : `To apply this plan, add: ${repeatFlags(run)}`;
  say(plan.count > 0 ? `Nothing was changed. ${advice}` : 'Nothing was changed.');
  if (flags.yes !== true && confirm === undefined) return unchanged;
  if (plan.count > 0 && flags.yes !== true) return { ...unchanged, failure: 'Not confirmed.' };
  return { ...unchanged, ...(isInDoubt ? { failure: IN_DOUBT } : failureOf(run, [])) };
}

/** Returns further reasons why the restore may be incomplete. */
async function apply(run: Run): Promise<string[]> {
  const { flags, parts, store, proposal, plan, outcome, deletes } = run;
  const { kv, say, warn } = parts;
  const { past, found } = store.origin.source;
  const { scope } = past;
  const { search } = proposal;
  say(`Writing. If this is interrupted, repeat the command with ${repeatFlags(run)}.`);
  const late = new Set<string>();
  const conflictsShown = plan.services.conflicts.length;
  try {
    const isWatched = await applyPlan(plan, {
      ...parts,
      scope,
      deletes,
      withoutLease: flags.withoutLease,
      timeoutMs: flags.timeout ?? 600_000,
      check: () => isParentAbsent(kv, scope),
      onWait: (error) => warn(`Keeping the plan, and retrying: ${describeFailure(error)}`),
      report: (result, key) => outcome.applied(result, key),
    });
    for (const each of plan.services.conflicts.slice(conflictsShown)) late.add(conflictText(each));
    if (!isWatched) late.add(UNWATCHED);
    for (const id of outcome.overtaken) {
      late.add(`For a later value, pass --deleted ${deletes.ids.get(id)} --overwrite.`);
    }
    for (const id of [...deletes.ids.keys()]) {
      const key = Buffer.from(id, 'latin1');
      if (!outcome.back.has(id) && !isInScope(scope, { key, value: Buffer.of() })) continue;
      const isOlder = (found.present.get(id) ?? Infinity) < (search?.from ?? 0);
      if (isOlder && !isReplaceable(scope, key)) late.add(STILL_DELETING);
      outcome.deleted(id, (await kv.get(key)).keyValue !== undefined);
    }
    const wish = { ...flags, isSince: search !== undefined };
    for (const id of outcome.changed) {
      const { keyValue } = await kv.get(Buffer.from(id, 'latin1'));
      if (keyValue && isAcceptedInPlace(scope, keyValue, wish)) outcome.accepted(id);
    }
  } finally {
    groupLines(outcome.result).forEach(say);
  }
  if (plan.hasOwners) warn(COLLECTOR_ADVICE);
  return [...late];
}

function sayMissing(title: string, run: Run): Missing {
  const { flags, parts, store, proposal, outcome, deletes } = run;
  const { origins } = proposal;
  const live = store.origin.source;
  const records = {
    meanwhile: [...deletes.ids].filter(([id]) => outcome.absent.has(id)),
    origins: [...origins, ...run.crds],
    unlisted: outcome.absent,
    leaseNamed: store.leaseNamed,
  };
  const missing = listMissing(records, (id) => outcome.back.has(id), flags.show);
  const { compacted } = origins.at(-1)?.source ?? live;
  missingLines(title, missing, { oldestRevision: live.found.from, compacted }).forEach(parts.say);
  const isInHistory = missing.deletions.some((row) => !row.flags.startsWith('--backup'));
  if (flags.backup !== undefined && isInHistory) parts.say(IN_HISTORY);
  return { count: missing.count, deletions: plainRows(missing.deletions) };
}

function sourceFields({ store, proposal }: Run): Readonly<Record<string, unknown>> {
  const { revision, deleted, backup, search } = proposal;
  return {
    ...(backup && { backup: backup.file }),
    ...(search && { since: search.from, backups: search.files }),
    ...(revision !== undefined && { revision }),
    ...(deleted && { deleted }),
    ...store.historyFields,
  };
}

function failureOf({ proposal, outcome }: Run, late: readonly string[]): { failure?: string } {
  const { size } = outcome.lost;
  const denied = outcome.result.forbidden ? ' (permission denied)' : '';
  const reasons = [...proposal.gaps, ...late];
  if (Object.keys(outcome.plan).join() === 'lock') reasons.push('Locks never return.');
  const isAllChanged = Object.keys(outcome.plan).every((it) => ['exists', 'updated'].includes(it));
  if (size === 0 && proposal.revision !== undefined && isAllChanged) {
    reasons.push('Every selected key has another value.');
  }
  if (size > 0) reasons.unshift(`${keyCount(size)} did not return as asked${denied}.`);
  return reasons.length > 0 ? { failure: `The restore is incomplete. ${reasons.join(' ')}` } : {};
}
