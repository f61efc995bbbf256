/** The disk and memory of the member that uses most, in MiB. */
import { execFile } from 'node:child_process';
import type { EtcdProcess } from '../../cluster-test/launch/etcd-process';
import { processUsage } from '../harness/process-usage';

/** Samples members, and keeps the peaks. */
export class Footprint {
  disk = 0;
  diskPeak = 0;
  memoryPeak = 0;
  readonly #members: readonly EtcdProcess[];

  constructor(members: readonly EtcdProcess[]) {
    this.#members = members;
  }

  async sample(): Promise<void> {
    this.disk = Math.max(...(await Promise.all(this.#members.map(diskMib))));
    this.diskPeak = Math.max(this.diskPeak, this.disk);
    const bytes = this.#members.map(({ process }) => processUsage(process.pid).anonymousBytes);
    this.memoryPeak = Math.max(this.memoryPeak, Math.max(...bytes) / 2 ** 20);
  }
}

/**
 * Includes open files that were removed, which still take their space. du fails if a file is
 * removed while it counts, but still prints the sum.
 */
function diskMib({ dataDir, process }: EtcdProcess): Promise<number> {
  const script = 'du -scmD "$0" $(find "/proc/$1/fd" -lname "*(deleted)") | tail -1';
  return new Promise((resolve) => {
    const args = ['-c', script, dataDir, String(process.pid)];
    execFile('sh', args, (_, stdout) => resolve(parseInt(stdout, 10)));
  });
}
