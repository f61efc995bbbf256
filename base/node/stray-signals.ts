/** For keelson's own processes. A library must leave the signals of its host alone. */

/**
 * Go programs ignore these, so tools such as logrotate send them freely. In Node.js, SIGUSR1 opens
 * the debugger, which needs no login, and the others end the process. It ignores SIGPIPE and
 * SIGXFSZ already. SIGPROF belongs to V8's profiler.
 */
const STRAY_SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGIO', 'SIGPWR'];

/** Makes this process ignore the signals that mean nothing to it. Other listeners still run. */
export function ignoreStraySignals(): void {
  for (const signal of STRAY_SIGNALS) process.on(signal, () => undefined);
}
