/** For keelson's own processes. A library must leave the signals of its host alone. */

/**
 * Go programs ignore these, so tools such as logrotate send them freely. In Node.js, SIGUSR1 opens
 * the debugger, which needs no login, and the others end the process. It ignores SIGPIPE and
 * SIGXFSZ already.
 */
export const STRAY_SIGNALS = [
  'SIGUSR1',
  'SIGUSR2',
  'SIGALRM',
  'SIGVTALRM',
  'SIGXCPU',
  'SIGIO',
  'SIGPWR',
];

/**
 * The flags with which a profiler may be running already. A listener for SIGPROF would take its
 * samples away, while one that starts later takes the signal over.
 */
const PROFILER_FLAG = /(^|\s)(--(cpu.)?prof|--inspect(.brk|.wait)?|--require|-r|--import)(=|\s|$)/;

/** Makes this process ignore the signals that mean nothing to it. Other listeners still run. */
export function ignoreStraySignals(): void {
  for (const signal of STRAY_SIGNALS) process.on(signal, () => undefined);
  const flags = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''].join(' ');
  if (!PROFILER_FLAG.test(flags)) process.on('SIGPROF', () => undefined);
}
