/** `keelson undelete`: connects the restore to the store, the terminal and the exit code. */
import { posix } from 'node:path';
import { createInterface } from 'node:readline';
import { keyAfter, prefixRangeEnd, utf8 } from '../../../base/encoding/bytes';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { withBackupVersions } from '../../../backup/read/backup-versions';
import { clusterLoad } from '../../../admin/top';
import type { StoreAccess } from '../../../setup/connect/store-access';
import { fitYoungToHeap } from '../../../runtime/process-tuning';
import type { Scope } from '../../../admin/undelete/kubernetes';
import { readingBoth } from '../../../admin/undelete/past-kv';
import { openRetained } from '../../../admin/undelete/retained';
import { print, printError, printJson, printPrompt } from '../../output/print';
import { exitOnSignal } from '../exit-on-signal';
import { withStoreClient } from '../store-client';
import type { Parts, UndeleteFlags } from './parts';
import { undelete } from './run';

export async function runUndelete(key: string | undefined, flags: UndeleteFlags): Promise<void> {
  const scope = scopeOf(key, flags);
  fitYoungToHeap();
  exitOnSignal();
  await withStoreClient(flags, 'live', async (kv, access) => {
    const clock = new RealClock();
    const retained = await openRetained(access, kv, clock);
    const report = await undelete(scope, flags, {
      ...retained,
      kv,
      pastKv: readingBoth(kv, retained.kv),
      enteredMs: clock.wallMs() - 1_000 * process.uptime(),
      largeDeletes: () => largeDeletes(access),
      openBackup: (path, use) => withBackupVersions(path, flags, use),
      clock,
      say: flags.json === true ? () => undefined : print,
      warn: printError,
      confirm: flags.json !== true && process.stdin.isTTY ? ask : undefined,
    }).finally(retained.close);
    if (flags.json === true) printJson(report);
    if (report.failure !== undefined) throw new CommandError(report.failure);
  });
}

export function scopeOf(key: string | undefined, flags: UndeleteFlags): Scope {
  const { prefix, namespace, crd } = flags;
  const [name, ...others] = [key, prefix, namespace, crd].filter(
    (each) => typeof each === 'string',
  );
  if (name === undefined || others.length > 0 || (name === '' && prefix === undefined)) {
    throw new CommandError('Specify one of a key, --prefix, --namespace and --crd.');
  }
  if (crd?.includes('.') === false) {
    throw new CommandError('--crd needs the full name, such as widgets.example.com.');
  }
  const registry = posix.join('/', flags.etcdPrefix, '/');
  const start = utf8((namespace ?? crd) === undefined ? name : registry);
  const end = (prefix ?? namespace ?? crd) === undefined ? keyAfter(start) : prefixRangeEnd(start);
  return { range: { start, end }, registry, namespace, crd };
}

async function largeDeletes(access: StoreAccess): ReturnType<Parts['largeDeletes']> {
  const load = await clusterLoad(access).catch((error: unknown) => {
    // The user lacks the root role.
    if (error instanceof CommandError) return undefined;
    throw error;
  });
  return load?.deletes ?? [];
}

async function ask(question: string): Promise<boolean> {
  printPrompt(`${question} [y/N]`);
  const lines = createInterface({ input: process.stdin });
  const answer = await lines[Symbol.asyncIterator]().next();
  lines.close();
  return /^\s*y(es)?\s*$/i.test(String(answer.value));
}
