/** Finds the members of the etcd cluster whose move is checked. */
import { closeSync, openSync, statSync } from 'node:fs';
import { json } from 'node:stream/consumers';
import { sendRequest } from '../../base/node/network/http-request';
import type { Clock } from '../../base/ports/clock';
import { loadOnce } from '../../setup/pki/certificate-reloader';
import { ReloadedTls } from '../../runtime/replica/port-tls';
import type { PeerPorts } from '../../runtime/replica/ports';
import { Bbolt } from '../../backup/etcd/bbolt';
import { fileOf } from '../../backup/etcd/convert';

/** A member's name and one of its peer URLs. */
export type Entry = readonly [name: string, url: string];

/** A member, as etcd stores and serves it. */
interface Member {
  readonly id: number;
  /** Absent until its first start. */
  readonly name?: string;
  readonly peerURLs: readonly string[];
}

const TIMEOUT_MS = 5_000;

/**
 * The members in `backup`. A restored etcd 3.4 keeps its former members in its backups, and nothing
 * there marks them, so the member at `ownUrls` decides which are current, if it runs.
 */
export async function etcdMembers(
  backup: string,
  ownUrls: readonly string[],
  ports: PeerPorts,
  clock: Clock,
): Promise<readonly Entry[]> {
  const saved = membersIn(backup);
  const savedAs = ({ id }: Member): Member | undefined => saved.find((each) => each.id === id);
  for (const url of ownUrls) {
    if (!saved.some(({ peerURLs }) => peerURLs.includes(url))) continue;
    const running = await askMembers(url, ports, clock).catch(() => []);
    // Otherwise the backup is that of another cluster.
    if (running.some(savedAs)) return entriesOf(running.map((each) => savedAs(each) ?? each));
  }
  return entriesOf(saved);
}

/** A restore with the same names and URLs lists each of them twice. */
function entriesOf(members: readonly Member[]): readonly Entry[] {
  const all = members.flatMap(({ name = '', peerURLs }) =>
    peerURLs.map((url): Entry => [name, url]),
  );
  return [...new Map(all.map((each) => [each.join('='), each])).values()];
}

/** A peer port lists the members without a login. */
async function askMembers(url: string, { tls }: PeerPorts, clock: Clock): Promise<Member[]> {
  const hasFiles = tls !== undefined && tls.selfSignedDays === undefined;
  const own = hasFiles
    ? new ReloadedTls('peer', tls, { certificates: loadOnce, clock }, {}).dialIdentity
    : undefined;
  const response = await sendRequest({
    url: new URL('/members', url),
    // As in etcd, peers with --peer-auto-tls do not verify each other.
    rejectUnauthorized: tls?.selfSignedDays === undefined,
    ...(own && { ca: own.authority, cert: own.certificate, key: own.key }),
    agent: false,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  });
  return ((await json(response)) as Member[]).filter(({ peerURLs }) => Array.isArray(peerURLs));
}

/** The members that a backup lists. One that keelson wrote has none. */
function membersIn(backup: string): readonly Member[] {
  const descriptor = openSync(backup, 'r');
  try {
    const database = new Bbolt(fileOf(descriptor, statSync(backup).size));
    return [...database.entries('members')].map(
      ({ value }) => JSON.parse(value.toString()) as Member,
    );
  } catch (error) {
    // The trial conversion reports corruption.
    if (error instanceof RangeError || error instanceof SyntaxError) return [];
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
