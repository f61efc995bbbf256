/** `keelson etcd check`: what a move would do to this member, while etcd still runs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { checkMove } from '../../../admin/etcd-check/check-move';
import { findingsOf, type Finding } from '../../../admin/etcd-check/finding';
import type { EtcdMemberOptions } from '../../../runtime/etcd/member/start-member';
import { print } from '../../output/print';
import { withProgress } from '../../output/progress-line';
import { logOptionsOf, memberOptionsOf } from './member-options';
import type { GivenSettings } from './sources';
import { exitOnSignal } from '../exit-on-signal';

/** Prints a line for each finding, and throws if one is a failure. */
export async function runCheck(backup: string, read: () => GivenSettings): Promise<void> {
  let member: EtcdMemberOptions | undefined;
  const levels = new Set<Finding['level']>();
  const report = (topic: string, findings: readonly Finding[]): void => {
    for (const { level, text } of findings) {
      levels.add(level);
      print(`${(level === 'ok' ? level : level.toUpperCase()).padEnd(5)} ${topic}: ${text}`);
    }
  };
  function* checkSettings(): Generator<Finding> {
    const settings = read();
    const { options, unused, warnings } = memberOptionsOf(settings);
    member = options;
    logOptionsOf(settings.flags);
    yield { level: 'ok', text: 'All are accepted' };
    if (unused.length > 0) yield { level: 'warn', text: `Without effect: ${unused.join(', ')}` };
    for (const text of warnings) yield { level: 'warn', text };
  }
  report('settings', await findingsOf(checkSettings));
  await withScratch((scratch) =>
    withProgress(async (onProgress, clear) => {
      const parts = { scratch, clock: new RealClock(), onProgress };
      for await (const [topic, findings] of checkMove(backup, member, parts)) {
        clear();
        report(topic, findings);
      }
    }),
  );
  if (levels.has('fail')) throw new CommandError('The move would fail. Keep etcd running.');
  const condition = levels.has('warn') ? ' if you accept each WARN above' : '';
  print(`This member can move${condition}. Check each of the others too.`);
}

/** The directory holds a copy of the store's secrets, so a signal removes it too. */
async function withScratch(use: (directory: string) => Promise<void>): Promise<void> {
  let directory: string;
  try {
    directory = mkdtempSync(join(tmpdir(), 'keelson-check-'));
  } catch (error) {
    throw new CommandError(
      `Cannot create a temporary directory: ${(error as Error).message}. Set TMPDIR.`,
    );
  }
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  process.once('exit', remove);
  exitOnSignal();
  await use(directory).finally(remove);
}
