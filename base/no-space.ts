/** Recognizes a full disk. An exhausted quota counts as one. */

/** `EDQUOT` on Linux and on macOS, where the other number is unused. Node.js has no code for it. */
const QUOTA_ERRNOS: readonly unknown[] = [-122, -69];

/** Whether a system call failed with `EDQUOT`. */
export function isOverQuota(error: object): boolean {
  return 'errno' in error && QUOTA_ERRNOS.includes(error.errno);
}

/** Whether a system call failed with `ENOSPC` or `EDQUOT`. */
export function isNoSpace(error: unknown): boolean {
  if (!Error.isError(error)) return false;
  return ('code' in error && error.code === 'ENOSPC') || isOverQuota(error);
}
