/**
 * The `process_*` metrics of Prometheus' client libraries, read at each scrape. prom-client's own
 * set also starts monitors of the event loop and the garbage collector, which never stop.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import type { MetricsRegistry } from '../../metrics';
import { currentOpenFilesLimit, openFilesLimit } from './open-files-limit';

/** Declares the metrics. One that the system does not report has no sample. */
export function addProcessMetrics(registry: MetricsRegistry): void {
  const gauge = (name: string, help: string, read: () => number | undefined): void =>
    registry.gauge({ name, help }).onExpose((metric) => {
      const value = read();
      if (value !== undefined) metric.set([], value);
    });
  const cpu = registry.counter({
    name: 'process_cpu_seconds_total',
    help: 'User and system CPU time of this process.',
  });
  registry.beforeScrape(() => {
    const { user, system } = process.cpuUsage();
    cpu.increment([], Math.max(0, (user + system) / 1e6 - cpu.value()));
  });
  const startSeconds = Math.round(performance.timeOrigin) / 1_000;
  let fixedLimit: number | undefined;
  const limit = (): number => currentOpenFilesLimit() ?? (fixedLimit ??= openFilesLimit());
  const resident = (): number => process.memoryUsage.rss();
  gauge('process_start_time_seconds', 'When this process started.', () => startSeconds);
  gauge('process_open_fds', 'Open file descriptors.', () => ifReadable(countDescriptors));
  gauge('process_max_fds', 'Limit on open file descriptors.', limit);
  gauge('process_resident_memory_bytes', 'Resident memory.', () => ifReadable(resident));
  gauge('process_virtual_memory_bytes', 'Virtual memory.', () => ifReadable(virtualBytes));
}

/** From Linux 6.2 on, the directory's size is the count. A listing includes its own descriptor. */
function countDescriptors(): number {
  if (process.platform !== 'linux') return readdirSync('/dev/fd').length - 1;
  return statSync('/proc/self/fd').size || readdirSync('/proc/self/fd').length - 1;
}

function virtualBytes(): number {
  return 1024 * Number(/^VmSize:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))?.[1]);
}

/** Undefined if `read` fails: a scrape must work without `/proc` or a free descriptor. */
function ifReadable(read: () => number): number | undefined {
  try {
    return read() || undefined;
  } catch {
    return undefined;
  }
}
