/** `keelson undelete`: connects the restore to the store, the terminal and the exit code. */
import { createInterface } from 'node:readline';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { withBackupVersions } from '../../../backup/read/backup-versions';
import { clusterLoad } from '../../../admin/top';
import type { StoreAccess } from '../../../setup/connect/store-access';
import { fitYoungToHeap } from '../../../runtime/process-tuning';
import { readingBoth } from '../../../admin/undelete/past-kv';
import { openRetained } from '../../../admin/undelete/retained';
import { print, printError, printJson, printPrompt } from '../../output/print';
import { exitOnSignal } from '../exit-on-signal';
import { withStoreClient } from '../store-client';
import type { Parts, UndeleteFlags } from './parts';
import { undelete } from './run';
import { readTarget } from './target';

export async function runUndelete(words: readonly string[], flags: UndeleteFlags): Promise<void> {
  const findScope = readTarget(words, flags);
  fitYoungToHeap();
  exitOnSignal();
  await withStoreClient(flags, 'live', async (kv, access) => {
    const clock = new RealClock();
    const retained = await openRetained(access, kv, clock);
    const parts: Parts = {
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
    };
    const report = await findScope(parts)
      .then((scope) => undelete(scope, flags, parts))
      .finally(retained.close);
    if (flags.json === true) printJson(report);
    if (report.failure !== undefined) throw new CommandError(report.failure);
  });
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
