/** Reveals rebuilds, which would otherwise hide a state that is corrupt without cause (S3, S7). */
import { nullLogger, type Logger } from '../../base/ports/logger';
import { SPLIT_HISTORY_ERROR } from '../../raft/transport/peer-runs';
import { REBUILD_WARNING } from '../replica/recovery/state-rebuild';

/**
 * A replica's logger that reports the start of each rebuild, before any peer is asked. It ends a
 * replica that finds a split history, since that would hide a lost write as well (R72).
 */
export function observeRebuilds(onRebuild: (damage: string) => void): Logger {
  return {
    ...nullLogger,
    error: (message, fields) => {
      if (message === SPLIT_HISTORY_ERROR) throw new Error(`${String(fields?.['reason'])} (R24)`);
    },
    warn: (message, fields) => {
      if (message === REBUILD_WARNING) onRebuild(String(fields?.['damage']));
    },
  };
}
