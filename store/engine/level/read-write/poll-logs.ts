/** Follows a flush by the names of LevelDB's logs, since its callback also waits for merges. */
import { isOutOfDescriptors } from '../../../../base/descriptor-shares';
import { delay, type Clock } from '../../../../base/ports/clock';
import type { LevelFiles } from '../level-files';

const POLL_INTERVAL_MS = 25;

/** Resolves once LevelDB's logs meet a condition, and at the latest with `compacted`. */
export async function pollLogs(
  { files, clock }: { readonly files?: LevelFiles | undefined; readonly clock?: Clock },
  compacted: Promise<void>,
  isMet: (logs: readonly string[]) => boolean,
  quickPolls = 0,
): Promise<void> {
  const stop = new AbortController();
  const poll = async (): Promise<void> => {
    for (let polls = 0; files !== undefined; polls++) {
      if (polls >= quickPolls) {
        if (clock === undefined) break;
        await delay(clock, POLL_INTERVAL_MS, stop.signal);
      }
      try {
        if (stop.signal.aborted || isMet(await files.logs())) return;
      } catch (error) {
        if (!isOutOfDescriptors(error)) throw error;
      }
    }
    await compacted;
  };
  await Promise.race([compacted, poll()]).finally(() => stop.abort());
}
