/**
 * Routes the connections between a cluster's processes through links. A file in the data directory
 * has the links' ports, and `link-hook.ts`, preloaded into each process, dials those.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { builtPath } from '../../base/node/package-info';
import type { NamedMember } from '../../setup/settings/options';
import type { Links } from './links';

/** By process name and replica address, the local port of the link that leads there. */
type LinkPorts = Record<string, Record<string, number>>;

const FILE_NAME = 'links.json';

/** Arguments that make `node` run the keelson CLI with the hook. */
export function routedNodeArgs(): readonly string[] {
  return ['--require', builtPath('testing/faults/link-hook.ts'), builtPath('bin/keelson.ts')];
}

/** The links that have been opened for one cluster. */
export class Routes {
  readonly #file: string;
  readonly #links: Pick<Links, 'open'>;
  readonly #ports: LinkPorts = {};

  constructor(dataDir: string, links: Pick<Links, 'open'>) {
    this.#file = join(dataDir, FILE_NAME);
    this.#links = links;
  }

  /** Opens a link from each of the processes to each of the replicas. */
  async connect(processes: readonly string[], replicas: readonly NamedMember[]): Promise<void> {
    for (const from of processes) {
      const ports = (this.#ports[from] ??= {});
      for (const { name, address } of replicas) {
        if (name !== from) ports[address] = await this.#links.open(from, name, address);
      }
    }
    // A running process must not read half of the file.
    writeFileSync(`${this.#file}.tmp`, JSON.stringify(this.#ports));
    renameSync(`${this.#file}.tmp`, this.#file);
  }
}

/** The port through which a process reaches an address; undefined if it connects directly. */
export function readLinkPort(dataDir: string, name: string, address: string): number | undefined {
  const ports = JSON.parse(readFileSync(join(dataDir, FILE_NAME), 'utf8')) as LinkPorts;
  return ports[name]?.[address];
}
