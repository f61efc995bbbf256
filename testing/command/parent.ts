/** Notices the exit of a parent process in any language, which need not cooperate. */

const POLL_MS = 200;

/** The parent's pid, read as early as possible, since an orphan cannot find its parent. */
const FIRST_PARENT = process.ppid;

/** Calls `run` once this process has been given to another parent. Returns the cancellation. */
export function onParentExit(run: () => void): () => void {
  const timer = setInterval(() => {
    if (process.ppid === FIRST_PARENT) return;
    clearInterval(timer);
    run();
  }, POLL_MS).unref();
  return () => clearInterval(timer);
}
