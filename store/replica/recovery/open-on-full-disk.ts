/** Opens a replica whose disk may be full. LevelDB needs some space to open, even for reads. */
import { backoff } from '../../../base/backoff';
import { isNoSpace } from '../../../base/no-space';
import { delay } from '../../../base/ports/clock';
import { describeWithCauses } from '../../../base/thrown';
import { cutUnusedTail } from '../../../raft/wal/cut-tail';
import { removeRetained } from '../../../raft/wal/retained-log';
import type { EngineSet } from '../../engine';
import { isShortage } from '../../engine/level/errors';
import { Replica } from '../replica';
import { requireOwnLog } from './own-log';

const RETRY_MS = { first: 500, max: 8_000 } as const;
/** The WAL's preallocated segment. If it is deleted, the member rebuilds it once there is space. */
const SPARE_SEGMENT = 'wal/spare';

type Options = Omit<Parameters<typeof Replica.open>[0], 'engines'> & {
  readonly createEngines: () => EngineSet;
  /** Whether to wait for space, if the WAL cannot free enough. */
  readonly waitsForSpace: boolean;
};

/** Like `Replica.open`. Each attempt has an engine set of its own. */
export async function openOnFullDisk(given: Options): Promise<Replica> {
  const { createEngines, waitsForSpace, ...options } = given;
  const checkLog: Options['checkLog'] = (state, logId) => requireOwnLog(options.disk, state, logId);
  for (let retries = 0; ; retries++) {
    const engines = createEngines();
    try {
      return await Replica.open({ ...options, engines, checkLog });
    } catch (error) {
      if (!isShortage(error, 'space')) throw error;
      await engines.close();
      if (retries === 0) {
        await removeRetained(options.disk, 'wal');
        await options.disk.remove(SPARE_SEGMENT);
        continue;
      }
      if (retries === 1) {
        // A segment that has just begun holds the spare's space. Even its rename may lack space.
        await cutUnusedTail(options.disk, 'wal').catch((cause: unknown) => {
          if (!isNoSpace(cause)) throw cause;
        });
        continue;
      }
      if (!waitsForSpace) throw error;
      if (retries === 2) {
        options.logger?.error('waiting for disk space to start', {
          cause: describeWithCauses(error),
        });
      }
      await delay(options.clock, backoff(RETRY_MS, retries - 2));
    }
  }
}
