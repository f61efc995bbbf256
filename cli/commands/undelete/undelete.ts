/** `keelson undelete`: finds the versions, shows the plan, asks, and applies it. */
import { tmpdir } from 'node:os';
import { posix } from 'node:path';
import { createInterface } from 'node:readline';
import { keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { escapeControls } from '../../../base/encoding/escape-controls';
import { hasCode } from '../../../base/error';
import { CommandError, describeFailure } from '../../../base/failure';
import { RealClock, RealDisk } from '../../../base/node';
import type { Clock } from '../../../base/ports/clock';
import { withBackupVersions, type BackupVersions } from '../../../runtime/admin/backup-versions';
import { EntrySorter, NoScratchSpace } from '../../../runtime/etcd/snapshot/entry-sorter';
import type { StoreOptions } from '../../../runtime/options';
import { collectBuffersYoung } from '../../../runtime/process-tuning';
import { applyPlan } from '../../../runtime/undelete/apply';
import { keysInBackup } from '../../../runtime/undelete/backup';
import { mayBeCutOff, type Span } from '../../../runtime/undelete/deletions';
import { History } from '../../../runtime/undelete/history';
import type { Scope } from '../../../runtime/undelete/kubernetes';
import { isNamespaceAbsent, makePlan } from '../../../runtime/undelete/plan';
import type { TxnKv } from '../../../store';
import { print, printJson } from '../../output/print';
import { exitOnSignal } from '../exit-on-signal';
import { withStoreClient } from '../store-client';
import { choiceLines, flagOf, groupLines, keyCount, tally, type Groups } from './report';

export interface UndeleteFlags extends StoreOptions {
  readonly prefix?: string | true;
  readonly namespace?: string;
  readonly etcdPrefix: string;
  readonly deleted?: Span;
  readonly revision?: number;
  readonly backup?: string;
  readonly skipHashCheck?: boolean;
  readonly overwrite?: boolean;
  readonly withoutLease?: boolean;
  readonly yes?: boolean;
  readonly show: number;
  readonly timeout?: number;
  readonly json?: boolean;
}

interface Parts {
  readonly kv: TxnKv;
  readonly backup?: BackupVersions | undefined;
  readonly clock: Clock;
  readonly say: (line: string) => void;
  readonly warn: (line: string) => void;
  readonly confirm: (question: string) => Promise<boolean>;
}

/** What `--json` prints. `result` is absent unless the plan was applied. */
type Report = Readonly<Record<string, unknown> & { plan: Groups; result?: Groups }>;

const COLLECTOR_ADVICE =
  'If kube-controller-manager runs, restart it: it still remembers these owners as deleted.';

export async function runUndelete(key: string | undefined, flags: UndeleteFlags): Promise<void> {
  const scope = scopeOf(key, flags);
  collectBuffersYoung();
  exitOnSignal();
  const clock = new RealClock();
  const say = flags.json === true ? () => undefined : print;
  const warn = (line: string): boolean => process.stderr.write(`${line}\n`);
  const confirm: Parts['confirm'] = async (text) => !flags.json && process.stdin.isTTY && ask(text);
  await withStoreClient(flags, 'live', async (kv) => {
    const run = (backup?: BackupVersions): Promise<Report> =>
      undelete(scope, flags, { kv, backup, clock, say, warn, confirm });
    const { backup: file } = flags;
    const report = await (file === undefined ? run() : withBackupVersions(file, flags, run));
    if (flags.json === true) printJson(report);
    if (report.result?.tooLarge !== undefined) process.exitCode = 1;
  });
}

export function scopeOf(key: string | undefined, flags: UndeleteFlags): Scope {
  const { prefix, namespace } = flags;
  const [name, ...others] = [key, prefix, namespace].filter((each) => typeof each === 'string');
  if (name === undefined || others.length > 0 || (name === '' && prefix === undefined)) {
    throw new CommandError('Specify one of a key, --prefix and --namespace.');
  }
  const registry = posix.join('/', flags.etcdPrefix, '/');
  const start = utf8(namespace === undefined ? name : registry);
  const end = (prefix ?? namespace) === undefined ? keyAfter(start) : prefixRangeEnd(start);
  return { range: { start, end }, registry, namespace };
}

/** The whole command, on a given store and terminal. */
export async function undelete(scope: Scope, flags: UndeleteFlags, parts: Parts): Promise<Report> {
  const { say, warn } = parts;
  const history = new History(parts.kv, scope);
  const sorter = new EntrySorter(new RealDisk(tmpdir()));
  const planned: Groups = {};
  const result: Groups = {};
  try {
    const needsNamespace = await isNamespaceAbsent(history);
    const { versions, pin = '', ...source } = await sourceOf(history, flags, parts);
    const options = { ...flags, needsNamespace, report: tally(planned, flags.show) };
    const plan = await makePlan(history, versions, sorter, options);
    if (Object.keys(planned).length === 0) throw new CommandError('No matching key was found.');
    if (source.revision) say(`The keys as they were at revision ${source.revision}:`);
    groupLines(planned).forEach(say);
    const warnings = [...(parts.backup?.warnings ?? []), ...history.warnings];
    for (const text of warnings) warn(`Warning: ${escapeControls(text)}`);
    const report = { ...source, ...(warnings.length > 0 && { warnings }), plan: planned };
    const question = `Write ${keyCount(plan.count)}?`;
    if (plan.count === 0 || !(flags.yes ?? (await parts.confirm(question)))) {
      say(`Nothing was changed.${plan.count > 0 ? ` To apply this plan, add: ${pin}--yes` : ''}`);
      return report;
    }
    say(`Writing. If this is interrupted, repeat the command${pin && ` with ${pin}--yes`}.`);
    await applyPlan(plan, {
      ...parts,
      withoutLease: flags.withoutLease,
      timeoutMs: flags.timeout ?? 600_000,
      check: () => isNamespaceAbsent(history),
      onWait: (error) => warn(`Keeping the plan, and retrying: ${describeFailure(error)}`),
      report: tally(result, flags.show),
    }).finally(() => groupLines(result).forEach(say));
    if (plan.hasOwners) warn(COLLECTOR_ADVICE);
    return { ...report, result };
  } catch (error) {
    if (error instanceof NoScratchSpace) {
      throw new CommandError(`Cannot keep the plan in ${tmpdir()}. Free space, or set TMPDIR.`);
    }
    if (!hasCode(error, 'STORE_COMPACTED')) throw error;
    throw new CommandError(`${error.message}. Nothing was changed. Restore from a --backup.`);
  } finally {
    await sorter.close();
  }
}

/** `pin` is the flag that makes a later command choose the same. */
async function sourceOf(history: History, flags: UndeleteFlags, { backup, say }: Parts) {
  const { revision = backup?.revision, deleted } = flags;
  if (backup) return { revision, versions: keysInBackup(backup, history.scope, revision) };
  if (revision) return { revision, versions: history.at(revision) };
  if (deleted) return { deleted, versions: history.deletedIn(deleted) };
  const { oldestRevision, ...choice } = await history.search();
  const { chosen, deletions } = choice;
  if (chosen === undefined) {
    const compacted = ` History before revision ${oldestRevision} is compacted: try a --backup.`;
    throw new CommandError(
      `No deletion of such a key was found.${oldestRevision > 1 ? compacted : ''}`,
    );
  }
  choiceLines(choice, oldestRevision).forEach(say);
  if ((flags.prefix ?? flags.namespace) !== undefined && mayBeCutOff(chosen, oldestRevision)) {
    history.warnings.add('This deletion may have begun in compacted history. Check a --backup.');
  }
  const pin = `${flagOf(chosen)} `;
  if (choice.isAmbiguous && flags.yes === true) {
    throw new CommandError(
      `Several deletions could be meant. For the chosen one, pass ${pin}--yes.`,
    );
  }
  return { deleted: chosen, deletions, oldestRevision, pin, versions: history.deletedIn(chosen) };
}

async function ask(question: string): Promise<boolean> {
  process.stderr.write(`${question} [y/N] `);
  const lines = createInterface({ input: process.stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^\s*y(es)?\s*$/i.test(String(answer.value));
}
