/** What to do about a member whose log cannot be trusted (R66): one text for all such messages. */
import { quoteForShell } from '../../base/encoding/shell';

const MOUNT_OR_REPLACE =
  'If a volume is missing, mount it. Back up the directory. Restore an intact copy if you have ' +
  'one, or leave this member stopped (the cluster stays available while it has quorum) and ' +
  'replace it: keelson member remove, then keelson member add with a new name. In a ' +
  'single-member cluster,';

/** The operator's recovery options, safest first. */
export const REPLACE_MEMBER = `${MOUNT_OR_REPLACE} keelson repair DIR keeps the readable part`;

/** For a member without any segment, which leaves nothing to repair. */
export const MISSING_LOG_REMEDY =
  `${MOUNT_OR_REPLACE} run keelson snapshot restore with a backup. Or run keelson repair DIR, ` +
  'which goes on with the state. That may lack the last writes';

/** For a state that the log does not continue, which no repair of the log changes. */
export const MISMATCHED_STATE_REMEDY = `${MOUNT_OR_REPLACE} restore a backup, or go on with what is left: keelson repair DIR`;

/** For a single member, whose missing entries no peer has. */
export function acceptLossRemedy(location: string): string {
  return (
    'Restore a backup, or go on with what is readable: ' +
    `\`keelson repair ${quoteForShell(location)}\`, which keeps the old files`
  );
}

/** For a member that waits for entries, in case too many others do. */
export function waitingRemedy(location: string): string {
  return (
    'If no leader is elected while all members run, stop them and run ' +
    `\`keelson wal repair ${quoteForShell(location)} --from OTHER_MEMBER_DIR\``
  );
}
