/** Keeps the folder for Prometheus current while `keelson up` runs. */
import type { ClusterFile, DataPaths } from '../data-dir/data-directory';
import {
  readShippedFiles,
  writeMonitoringFiles,
  writeScrapeCredentials,
  writeScrapeTargets,
  type ScrapeTarget,
} from './folder';

/** A failure, as on a full disk, is logged once, and the next update tries again. */
export class MonitoringFolderWriter {
  readonly #paths: DataPaths;
  readonly #log: (line: string) => void;
  readonly #shipped: ReturnType<typeof readShippedFiles>;
  #failure = '';

  constructor(paths: DataPaths, log: (line: string) => void) {
    this.#paths = paths;
    this.#log = log;
    this.#shipped = readShippedFiles();
  }

  /** Writes the files that differ. */
  update(cluster: ClusterFile, targets: readonly ScrapeTarget[]): void {
    const paths = this.#paths;
    try {
      writeScrapeTargets(paths, cluster, targets);
      writeScrapeCredentials(paths);
      writeMonitoringFiles(paths, this.#shipped);
      this.#failure = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#failure) this.#log(`failed to update ${paths.monitoring}: ${message}`);
      this.#failure = message;
    }
  }
}
