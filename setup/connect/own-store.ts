/**
 * Tells the store of a member's directory from another with the same cluster ID, as two members
 * with default settings have. Only the member's log ID is random (S69). Pure.
 */
import { markIn, memberOfMark } from '../../store/founding';
import type { HelloCheck } from '../../store/wire';

const OTHER_STORE = 'it is another store, which knows this member by another log ID';
const UNPROVEN = "it does not show this member's log ID, so it may be another store";

/**
 * `logMark` is that of the member, if it has recorded one yet. A replica that `mustProve` has to
 * show the mark. Any other may be new to the cluster.
 */
export function ownStoreCheck(
  logMark: string | undefined,
  mustProve: (address: string) => boolean,
): HelloCheck {
  return ({ logMarks = [] }, address) => {
    if (logMark === undefined) return undefined;
    const shown = markIn(logMarks, memberOfMark(logMark));
    if (shown !== undefined) return shown === logMark ? undefined : OTHER_STORE;
    return mustProve(address) ? UNPROVEN : undefined;
  };
}
