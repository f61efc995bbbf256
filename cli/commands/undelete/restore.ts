/**
 * The course of an undelete: it finds the versions, shows the plan, asks, applies it, and says what
 * is still missing. It succeeds only if the user then has every key that they asked for.
 */
import { tmpdir } from 'node:os';
import { escapeControls } from '../../../base/encoding/escape-controls';
import { quoteForShell } from '../../../base/encoding/shell';
import { hasCode } from '../../../base/error';
import { CommandError, describeFailure } from '../../../base/failure';
import { RealDisk } from '../../../base/node';
import { EntrySorter } from '../../../runtime/etcd/snapshot/entry-sorter';
import { NoScratchSpace } from '../../../runtime/etcd/snapshot/scratch-file';
import { applyPlan } from '../../../runtime/undelete/apply';
import { splitAtPauses } from '../../../runtime/undelete/choice';
import type { Removal } from '../../../runtime/undelete/deletions';
import { unlessForbidden } from '../../../runtime/undelete/forbidden';
import { History } from '../../../runtime/undelete/history';
import { isAcceptedInPlace, judgeWith } from '../../../runtime/undelete/judge';
import {
  isInScope,
  isReplaceable,
  registryRange,
  type Scope,
} from '../../../runtime/undelete/kubernetes';
import { compactedDeletes } from '../../../runtime/undelete/large-deletes';
import { LaterDeletes } from '../../../runtime/undelete/later-deletes';
import { leaseObstacles, notingNamed, type LeaseObstacle } from '../../../runtime/undelete/leases';
import { listMissing, type Missing, type Origin } from '../../../runtime/undelete/listing';
import type { Span } from '../../../runtime/undelete/past';
import { isParentAbsent, makePlan, type Plan } from '../../../runtime/undelete/plan';
import type { Source } from '../../../runtime/undelete/selection';
import { survey } from '../../../runtime/undelete/survey';
import { Outcome } from './outcome';
import type { Parts, UndeleteFlags } from './parts';
import { withProposal, type Proposal } from './proposal';
import {
  groupLines,
  keyCount,
  missingLines,
  plainGroups,
  plainRows,
  rowLines,
  type Groups,
} from './report';

/** What `--json` prints. `result` is absent unless the plan was applied. */
export type Report = Readonly<Record<string, unknown>> & {
  readonly plan: Groups;
  readonly result?: Groups;
  readonly missing: Missing;
  /** Why the command fails. */
  readonly failure?: string;
};

/** One run, once it has its plan. */
interface Run {
  readonly flags: UndeleteFlags;
  readonly parts: Parts;
  readonly store: Source;
  readonly proposal: Proposal;
  readonly plan: Plan;
  readonly outcome: Outcome;
  readonly deletes: LaterDeletes;
  readonly leaseNamed: ReadonlySet<string>;
  /** The objects of the CRDs that are selected without them. */
  readonly crds: readonly Origin[];
}

const COLLECTOR_ADVICE =
  'If kube-controller-manager runs, restart it: it still remembers these owners as deleted.';
const SERVICE_WARNING =
  'A restored Service keeps its cluster IP and node ports, which another Service may have taken. ' +
  'kube-apiserver reserves them again only at its next repair, within 3 minutes: create no ' +
  'Service until then, and check `kubectl get services -A` for duplicates.';
const IN_HISTORY =
  "Rows without --backup are in the store's history: leave out --backup and --file for them.";
const SINCE_ADVICE = '--since restores a step and all later ones, and --deleted only that step.';
const UNWATCHED = 'Deletes by other clients could not be followed meanwhile. Repeat the command.';
const STILL_DELETING = 'Another client is still deleting such keys. Stop it, and look again.';

/** The whole command, on a given store and terminal. */
export async function undelete(scope: Scope, flags: UndeleteFlags, parts: Parts): Promise<Report> {
  const { kv, tuning } = parts;
  const needsParent = await isParentAbsent(kv, scope);
  const to = await kv.currentRevision();
  const deletes = new LaterDeletes(kv, scope.range, to);
  const sorter = new EntrySorter(new RealDisk(tmpdir()));
  try {
    const history = new History(parts.pastKv, scope, tuning);
    const obstacleOf = leaseObstacles(parts.grantOf, flags.leaseNamed === true);
    const leaseNamed = new Set<string>();
    const noting = notingNamed(obstacleOf, leaseNamed);
    const [surveyed, known] = await Promise.all([
      sourceOf(history, to, noting, parts),
      parts.largeDeletes(),
    ]);
    const { found } = surveyed;
    // The search may end with an error that the history is compacted, so this comes first.
    for (const text of absentWarnings(found, parts)) parts.warn(`Warning: ${escapeControls(text)}`);
    const compacted = known && compactedDeletes(known, scope, found.from);
    const store = { ...surveyed, needsParent, compacted };
    const origin = { source: store, flags: '', known: known ?? [] };
    const setting = { ...parts, store: origin, flags, obstacleOf: noting };
    const outcome = new Outcome(scope, flags.show, found);
    const planned = await withProposal(setting, async (proposal) => {
      showSource(proposal, parts);
      const { allowsOlder, versions } = proposal;
      const isSince = flags.since !== undefined;
      const judge = judgeWith({ ...flags, kv, history, found, obstacleOf, allowsOlder, isSince });
      const report = outcome.planned.bind(outcome);
      const plan = await makePlan(versions, sorter, {
        kv,
        scope,
        needsParent,
        tuning,
        judge,
        report,
      });
      return { proposal: withSince(proposal, parts), plan };
    });
    const crds: Origin[] = [];
    for (const crd of outcome.crds) {
      const objects = new History(
        parts.pastKv,
        { ...scope, range: registryRange(scope), crd },
        tuning,
      );
      const source = await unlessForbidden(sourceOf(objects, to, noting, parts));
      if (source) crds.push({ source, flags: `--crd ${quoteForShell(crd)} `, known: [] });
    }
    return await decide({ ...planned, flags, parts, store, outcome, deletes, leaseNamed, crds });
  } catch (error) {
    if (error instanceof NoScratchSpace) {
      throw new CommandError(`Cannot keep the plan in ${tmpdir()}. Free space, or set TMPDIR.`);
    }
    if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    throw new CommandError(`${error.message}. Nothing was changed. Restore from a --backup.`);
  } finally {
    deletes.close();
    await sorter.close();
  }
}

/** Surveys the running store up to revision `to`. */
async function sourceOf(
  past: History,
  to: number,
  obstacleOf: LeaseObstacle,
  { timeOf, start, clock }: Parts,
): Promise<Source> {
  const surveyed = await survey(past, { from: 1, to }, obstacleOf);
  const deletions = splitAtPauses(surveyed.deletions, timeOf, clock.wallMs());
  const found = { ...surveyed, deletions };
  const exists = (id: string): boolean => found.present.has(id);
  const isMissing = (it: Removal): boolean => found.last.get(it.id) === it && !exists(it.id);
  return {
    past,
    found,
    exists,
    isMissing,
    timeOf,
    start,
    needsParent: false,
    compacted: undefined,
  };
}

/** Says where a search has started. A repeat needs that revision, since a duration moves on. */
function withSince(proposal: Proposal, { say }: Parts): Proposal {
  const { search } = proposal;
  if (search === undefined) return proposal;
  for (const file of search.files) say(`Also from ${escapeControls(file)}.`);
  say(`The keys that were deleted since revision ${search.from}:`);
  return { ...proposal, pin: `--since ${search.from}` };
}

function absentWarnings({ from }: Span, { absent }: Parts): string[] {
  if (from <= 1) return [];
  return absent.map(
    (name) =>
      `Member ${name} did not respond or has no leader, and may have history before revision ` +
      `${from}. Start or reconnect it, and repeat the command.`,
  );
}

function showSource({ menu, backup, revision }: Proposal, { say }: Parts): void {
  if (menu !== undefined) {
    [`${menu.title}:`, ...rowLines(menu.rows, menu.chosen)].forEach(say);
    const hasSince = menu.rows.some(({ since }) => since !== undefined);
    say(
      `${hasSince ? SINCE_ADVICE : 'To choose otherwise, pass --since or the flags of a row.'}\n`,
    );
  }
  if (backup !== undefined) {
    const time = backup.madeMs > 0 ? `, taken at ${new Date(backup.madeMs).toISOString()}` : '';
    say(`From ${escapeControls(backup.file)}${time}. It lacks all later changes.`);
  }
  if (revision !== undefined) say(`The keys as they were at revision ${revision}:`);
}

/** Shows the plan, and applies it if the user wants that and the choice is theirs or plain. */
async function decide(run: Run): Promise<Report> {
  const { flags, parts, proposal, plan, outcome } = run;
  const { say, confirm } = parts;
  const { doubts, gaps, pin } = proposal;
  if (Object.keys(outcome.plan).length === 0) {
    sayMissing('Missing', run);
    throw new CommandError(['No matching key was found.', ...doubts, ...gaps].join(' '));
  }
  groupLines(outcome.plan).forEach(say);
  const writes = flags.yes === true && doubts.length === 0;
  const missing = writes ? undefined : sayMissing('Still missing after this plan', run);
  const warnings = [...new Set([...proposal.warnings, ...doubts, ...gaps])];
  for (const crd of outcome.crds) {
    warnings.push(`This plan has none of the objects of ${crd}. For those, pass --crd ${crd}.`);
  }
  if (outcome.plan.service !== undefined) warnings.push(SERVICE_WARNING);
  for (const text of warnings) parts.warn(`Warning: ${escapeControls(text)}`);
  warnings.unshift(...absentWarnings(run.store.found, parts));
  const report = {
    ...sourceFields(run),
    ...(warnings.length > 0 && { warnings }),
    plan: plainGroups(outcome.plan),
  };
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
  const isOpen = doubts.length > 0 || (proposal.menu !== undefined && gaps.length > 0);
  const advice = isOpen
    ? ' Check the warnings, and add the flags of what you mean, and --yes.'
    : ` To apply this plan, add: ${`${pin} --yes`.trim()}`;
  say(`Nothing was changed.${plan.count > 0 || isOpen ? advice : ''}`);
  if (flags.yes !== true && confirm === undefined) return unchanged;
  if (plan.count > 0 && flags.yes !== true) return { ...unchanged, failure: 'Not confirmed.' };
  if (doubts.length === 0) return { ...unchanged, ...failureOf(run, []) };
  return { ...unchanged, failure: refusalOf(run) };
}

/** What to pass in place of a choice that is in doubt. */
function refusalOf({ flags, proposal: { search, choice } }: Run): string {
  if (search !== undefined) return 'The backups are in doubt. Name one file as --backup.';
  const since = choice
    ? `--since ${choice.since} if the accident began at that revision, or else `
    : '';
  const other = flags.backup === undefined ? '' : ', or the flags of a row';
  return `Several deletions could be meant. Pass ${since}--since with the time when it began${other}.`;
}

/** Returns further reasons why the restore may be incomplete. */
async function apply({
  flags,
  parts,
  store,
  proposal,
  plan,
  outcome,
  deletes,
}: Run): Promise<string[]> {
  const { kv, say, warn } = parts;
  const { scope } = store.past;
  const { pin, choice, search } = proposal;
  const isLoop = choice?.chosen.kind === 'run' && choice.chosen.removals.length > 1;
  const loopFrom = isLoop ? choice.chosen.from : (search?.from ?? 0);
  say(`Writing. If this is interrupted, repeat the command${pin && ` with ${pin} --yes`}.`);
  const late = new Set<string>();
  try {
    const isWatched = await applyPlan(plan, {
      ...parts,
      deletes,
      withoutLease: flags.withoutLease,
      timeoutMs: flags.timeout ?? 600_000,
      check: () => isParentAbsent(kv, scope),
      onWait: (error) => warn(`Keeping the plan, and retrying: ${describeFailure(error)}`),
      report: (result, key) => outcome.applied(result, key),
    });
    if (!isWatched) late.add(UNWATCHED);
    for (const id of outcome.overtaken) {
      late.add(`For a later value, pass --deleted ${deletes.ids.get(id)} --overwrite.`);
    }
    for (const id of [...deletes.ids.keys()]) {
      const key = Buffer.from(id, 'latin1');
      if (!outcome.back.has(id) && !isInScope(scope, { key, value: Buffer.of() })) continue;
      const isOlder = (store.found.present.get(id) ?? Infinity) < loopFrom;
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
  const { origins, losses } = proposal;
  const records = {
    meanwhile: [...deletes.ids].filter(([id]) => outcome.absent.has(id)),
    // A directory's losses cover the history of the chosen file, and know the newer files.
    origins: [...(losses === undefined ? origins : origins.slice(0, 1)), ...run.crds],
    losses: losses ?? [],
    unlisted: outcome.absent,
    leaseNamed: run.leaseNamed,
  };
  const missing = listMissing(records, (id) => outcome.back.has(id), flags.show);
  const { compacted = [] } = origins.at(-1)?.source ?? store;
  missingLines(title, missing, { oldestRevision: store.found.from, compacted }).forEach(parts.say);
  const isInHistory = missing.deletions.some((row) => !row.flags.startsWith('--backup'));
  if (flags.backup !== undefined && isInHistory) parts.say(IN_HISTORY);
  return { count: missing.count, deletions: plainRows(missing.deletions) };
}

function sourceFields({ store, proposal }: Run): Readonly<Record<string, unknown>> {
  const { revision, deleted, backup, menu, search } = proposal;
  const rows = menu && plainRows(menu.rows);
  return {
    ...(backup && { backup: backup.file }),
    ...(search && { since: search.from, backups: search.files }),
    ...(revision !== undefined && { revision }),
    ...(deleted && { deleted: { ...rows?.find((it) => it.flags === menu?.chosen), ...deleted } }),
    ...(rows && { deletions: rows }),
    oldestRevision: store.found.from,
    ...(store.compacted?.length && { compactedDeletes: store.compacted }),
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
