/** Opens a replica whose disk may be full. LevelDB needs some space to open, even for reads. */
import { backoff } from '../../base/backoff';
import { delay } from '../../base/ports/clock';
import { describeWithCauses } from '../../base/thrown';
import { removeRetained } from '../../raft/wal/retained-log';
import type { EngineSet } from '../../store/engine';
import { isShortage } from '../../store/engine/level-errors';
import { Replica } from '../../store/replica';

const RETRY_MS = { first: 500, max: 8_000 } as const;
/** The WAL's preallocated segment. If it is deleted, the member rebuilds it once there is space. */
const SPARE_SEGMENT = 'wal/spare';

type Options = Omit<Parameters<typeof Replica.open>[0], 'engines'> & {
  readonly createEngines: () => EngineSet;
  /** Whether to wait for space, if the WAL's spare and retained segments do not free enough. */
  readonly waitsForSpace: boolean;
};

/** Like `Replica.open`. Each attempt has an engine set of its own. */
export async function openOnFullDisk(given: Options): Promise<Replica> {
  const { createEngines, waitsForSpace, ...options } = given;
  for (let retries = 0; ; retries++) {
    const engines = createEngines();
    try {
      return await Replica.open({ ...options, engines });
    } catch (error) {
      if (!isShortage(error, 'space')) throw error;
      await engines.close();
      if (retries === 0) {
        await removeRetained(options.disk, 'wal');
        await options.disk.remove(SPARE_SEGMENT);
        continue;
      }
      if (!waitsForSpace) throw error;
      if (retries === 1) {
        options.logger?.error('waiting for disk space to start', {
          cause: describeWithCauses(error),
        });
      }
      await delay(options.clock, backoff(RETRY_MS, retries - 1));
    }
  }
}
