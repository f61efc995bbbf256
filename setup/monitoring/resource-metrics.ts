/** Metrics of what a process can run out of: the time of its certificates, and its disk. */
import { basename, dirname, join } from 'node:path';
import type { MetricsRegistry } from '../../base/metrics';
import type { DiskSpace } from '../../base/node/disk/free-bytes';
import { certificatesIn, validityOf } from '../../base/tls';

/** A PEM file, as a process has loaded it. */
export interface LoadedPem {
  readonly path: string;
  readonly text: string;
}

/** Shows what is in use, since a new file on the disk may have been rejected. */
export function addCertificateMetrics(
  registry: MetricsRegistry,
  loaded: () => readonly LoadedPem[],
): void {
  // A CA file may have hundreds of certificates, too many to parse at each scrape.
  let parsed = new Map<string, number>();
  registry
    .gauge({
      name: 'keelson_certificate_expiration_timestamp_seconds',
      help: 'When the first certificate expires in a file that this process has loaded.',
      labelNames: ['file'],
    })
    .onExpose((gauge) => {
      const files = loaded();
      parsed = new Map(files.map(({ text }) => [text, parsed.get(text) ?? firstEndMs(text)]));
      for (const [label, sharing] of Map.groupBy(files, labelOf)) {
        const endMs = Math.min(...sharing.map(({ text }) => parsed.get(text) ?? Infinity));
        if (endMs !== Infinity) gauge.set([label], endMs / 1_000);
      }
    });
}

/** A replica's metrics need no login, so they show no whole path. */
function labelOf({ path }: LoadedPem): string {
  return join(basename(dirname(path)), basename(path));
}

/** Infinite without a certificate. One beside its renewal, with the same key, is ignored. */
function firstEndMs(pem: string): number {
  const byKey = Map.groupBy(certificatesIn(pem), ({ publicKey }) =>
    publicKey.export({ type: 'spki', format: 'pem' }),
  );
  const ends = byKey
    .values()
    .map((copies) => Math.max(...copies.map((each) => validityOf(each).notAfterMs)));
  return Math.min(...ends);
}

/** A disk without a size has no sample, and one that cannot be read keeps its last. */
export function addDiskMetrics(registry: MetricsRegistry, read: () => DiskSpace): void {
  const free = registry.gauge({
    name: 'keelson_disk_free_bytes',
    help: "Space that this member may still use on its directory's file system.",
  });
  const size = registry.gauge({
    name: 'keelson_disk_size_bytes',
    help: "Size of the file system of this member's directory.",
  });
  registry.beforeScrape(() => {
    try {
      const { freeBytes, sizeBytes } = read();
      if (freeBytes === Infinity) return;
      free.set([], freeBytes);
      size.set([], sizeBytes);
    } catch {
      // The other metrics matter most when the disk fails.
    }
  });
}

/** That volume may hang, so a scrape shows the reading that the one before it has begun. */
export function addAuditDiskMetrics(
  registry: MetricsRegistry,
  read: (() => Promise<DiskSpace>) | undefined,
): void {
  const free = registry.gauge({
    name: 'keelson_audit_disk_free_bytes',
    help: "Space that this server may still use on its audit log's file system.",
  });
  const size = registry.gauge({
    name: 'keelson_audit_disk_size_bytes',
    help: "Size of the file system of this server's audit log.",
  });
  if (read === undefined) return;
  let reading: Promise<void> | undefined;
  const show = ({ freeBytes, sizeBytes }: DiskSpace): void => {
    if (freeBytes === Infinity) return;
    free.set([], freeBytes);
    size.set([], sizeBytes);
  };
  const refresh = (): void => {
    // One that fails keeps the last values.
    reading ??= read()
      .then(show, () => undefined)
      .finally(() => (reading = undefined));
  };
  registry.beforeScrape(refresh);
  refresh();
}
