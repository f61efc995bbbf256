/** How a process divides its limit on file descriptors, so that clients cannot take them all. */

/** Each share is a number of descriptors. */
export interface DescriptorShares {
  /** The size of LevelDB's table cache. */
  readonly cachedTables: number;
  /** Connections beyond the clients' share that may yet turn out to be a peer or a health check. */
  readonly undecided: number;
  /** Connections that have turned out to be peers. */
  readonly peers: number;
  /** The rest, which clients share with whatever else is open. */
  readonly clients: number;
}

/** For an API server's outbound connections, or the files of a program that embeds keelson. */
const WORKING_MAX = 4_096;
/** For `undecided`, `peers`, and half for dials and files: the WAL, snapshots, LevelDB's logs. */
const ESSENTIAL_MAX = 160;
/** LevelDB maps this many tables without a descriptor. A snapshot arrives in a second database. */
const MAPPED_TABLES = 1_000;
/** Below this limit, the caches of both databases are kept within what LevelDB maps. */
const FULL_CACHE_LIMIT_MIN = 16_384;

/** The shares of a limit, which may be `Infinity`. A process that is only a member opens little. */
export function descriptorShares(limit: number, { isOnlyMember = false } = {}): DescriptorShares {
  const working = isOnlyMember ? 0 : Math.min(WORKING_MAX, Math.floor(limit / 4));
  const essential = Math.min(ESSENTIAL_MAX, Math.floor(limit / 4));
  const cachedTables = limit < FULL_CACHE_LIMIT_MIN ? MAPPED_TABLES / 2 : MAPPED_TABLES;
  const unmapped = 2 * cachedTables - MAPPED_TABLES;
  return {
    cachedTables,
    undecided: Math.ceil(essential * 0.2),
    peers: Math.ceil(essential * 0.3),
    clients: limit - working - essential - unmapped,
  };
}

/** Whether the process or the system has reached its limit on open files. */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = Error.isError(error) && 'code' in error ? error.code : undefined;
  return code === 'EMFILE' || code === 'ENFILE';
}
