/** What to do about a member whose log cannot be trusted (R66): one text for all such messages. */

/** The operator's recovery options, safest first. */
export const REPLACE_MEMBER =
  'Back up the directory. Restore an intact copy if you have one, or leave this member stopped ' +
  '(the cluster stays available while it has quorum) and replace it: keelson member remove, ' +
  'then keelson member add with a new name. In a single-member cluster, keelson wal repair ' +
  '--accept-loss keeps the readable part';
