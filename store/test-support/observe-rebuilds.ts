/** Reveals rebuilds, which would otherwise hide a state that is corrupt without cause (S3, S7). */
import { nullLogger, type Logger } from '../../base/ports/logger';
import { REBUILD_WARNING } from '../replica/recovery/state-rebuild';

/** A replica's logger that reports the start of each rebuild, before any peer is asked. */
export function observeRebuilds(onRebuild: (damage: string) => void): Logger {
  return {
    ...nullLogger,
    warn: (message, fields) => {
      if (message === REBUILD_WARNING) onRebuild(String(fields?.['damage']));
    },
  };
}
