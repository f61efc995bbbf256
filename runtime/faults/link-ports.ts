/** The file that tells each process of a `FaultyCluster` the ports of its links. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** For a replica's address, the local port of the link that leads there. */
export type LinkPorts = Record<string, number>;

const FILE_NAME = 'links.json';

/** Writes the ports of all processes, by process name. */
export function writeLinkPorts(dataDir: string, ports: Record<string, LinkPorts>): void {
  writeFileSync(join(dataDir, FILE_NAME), JSON.stringify(ports));
}

/** The ports of one process. A member that was added later has none, and connects directly. */
export function readLinkPorts(dataDir: string, name: string): LinkPorts {
  const text = readFileSync(join(dataDir, FILE_NAME), 'utf8');
  return (JSON.parse(text) as Record<string, LinkPorts>)[name] ?? {};
}
