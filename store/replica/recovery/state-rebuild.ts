/**
 * Rebuilds a corrupt state from another member, without an operator (S7):
 *
 * 1. Check that the log is intact.
 * 2. Receive a healthy peer's snapshot into a new engine, unless its log has diverged (R72).
 * 3. Switch to that engine, and put the corrupt one aside.
 * 4. Open it like any installed snapshot, with the mark in the log (R43, R44).
 *
 * Until then the member only reports its status, and neither serves nor votes. Its log is intact,
 * so its votes and acknowledgements still hold, and entries that the snapshot lacks come from the
 * log or the leader. After a crash the corrupt state is still active, and the rebuild restarts.
 *
 * The member needs no quorum, and waits if no peer is healthy. Afterwards it votes at once, but
 * serves clients only when it has applied its whole log, since they may have seen those entries.
 */
import { abortable, onAbort } from '../../../base/async/abortable';
import { delay } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import { logSnapshotProgress, type SnapshotProgress } from '../../../base/snapshot-progress';
import { readLogExtent, type LogExtent } from '../../../raft';
import type { KvEngine } from '../../engine';
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { MemberStatus } from '../../member-status';
import { StateImport } from '../../state';
import {
  MEMBER_LOGIN,
  openRemoteSnapshot,
  serveStatusOnly,
  withLogin,
  type SnapshotReading,
} from '../../wire';
import type { MemberRecords } from '../records/member-records';
import { requireSameHistory } from './same-history';
import type { ReplicaConfig, ReplicaOptions, ReplicaPeer } from '../replica-options';

/** The timeout for a peer's response, and the pause between two rounds of all peers. */
const SILENCE_MS = 10_000;
const RETRY_MS = 1_000;

/** Logged when a rebuild starts. */
export const REBUILD_WARNING = 'the state is corrupt: rebuilding it from a peer';

/** Whether `error` reports a corrupt state, and there is a peer to rebuild from. */
export function isRebuildable(error: unknown, config: ReplicaConfig): error is StoreError {
  return hasCode(error, 'STORE_CORRUPT') && hasPeers(config);
}

/** Whether it knows of another member without reading its state. */
export function hasPeers(config: ReplicaConfig): boolean {
  return sourcesOf(config).length > 0;
}

/** The peers to rebuild from. Remembered ones come first: the settings may be the first start's. */
function sourcesOf({ memberId, peers, rememberedPeers = [] }: ReplicaConfig): ReplicaPeer[] {
  const configured = peers.filter(
    (peer) => !rememberedPeers.some(({ address }) => address === peer.address),
  );
  return [...rememberedPeers, ...configured].filter((peer) => peer.memberId !== memberId);
}

/** Reads the extent of the member's log from disk; undefined if it has none. */
export function logOf(options: ReplicaOptions): Promise<LogExtent | undefined> {
  const { config, disk, logger = nullLogger } = options;
  const { clusterId, memberId } = config;
  return readLogExtent({ disk, directory: 'wal', clusterId, memberId, logger });
}

/** A state that has replaced a corrupt one. */
export interface RebuiltState {
  /** Complete and active. */
  readonly engine: KvEngine;
  /** This member's own log, which covers everything that it had applied before. */
  readonly log: LogExtent;
}

/**
 * Fetches a state from another member. Fails with `damage` if the log is missing too, in which case
 * the member must be replaced.
 */
export async function rebuildState(
  options: ReplicaOptions,
  damage: StoreError,
  { hints }: MemberRecords,
): Promise<RebuiltState> {
  const { config, clock, network, engines, credentials, logger = nullLogger } = options;
  const log = await logOf(options);
  // Its votes are gone with its log (R66).
  if (log === undefined) throw damage;
  mark('state rebuilt from a peer');
  logger.warn(REBUILD_WARNING, { damage: damage.message });
  const status = statusOf(config, log);
  const secret = credentials?.makeSecret() ?? '';
  const login = { isMember: true, password: credentials?.sign(MEMBER_LOGIN, secret) ?? '' };
  const isOwn = (password: string): boolean =>
    credentials?.isSigned(MEMBER_LOGIN, secret, password) ?? true;
  const listener = await network.listen(config.address, (link, protocol) =>
    protocol === 'kv' ? serveStatusOnly(link, clock, () => status, isOwn) : undefined,
  );
  try {
    const loggedIn = { ...options, network: withLogin(network, login, config.clusterId) };
    const engine = await receiveFromAny(loggedIn, log, logger);
    await engines.switchTo(engine);
    await options.faults?.('rebuildAfterSwitch');
    await engines.putAside();
    const rebuilt = { atMs: Math.trunc(clock.wallMs()), damage: damage.message };
    await hints.updateIfRoom({ rebuilt });
    logger.info('state rebuild complete');
    return { engine, log };
  } finally {
    await listener.close();
  }
}

/**
 * Tries the peers in turn, until one provides its state. The first round is for the leader, which
 * keeps the entries after the state that it sends (R113).
 */
async function receiveFromAny(
  options: ReplicaOptions,
  log: LogExtent,
  logger: Logger,
): Promise<KvEngine> {
  const { config, clock, signal } = options;
  const peers = sourcesOf(config);
  let said = '';
  for (let requiresLeader = true; ; requiresLeader = false) {
    const reasons: string[] = [];
    for (const peer of peers) {
      try {
        return await receiveFrom(options, log, { address: peer.address, requiresLeader });
      } catch (error) {
        signal?.throwIfAborted();
        // Any other error is a local fault, and fatal.
        if (!isStoreError(error)) throw error;
        reasons.push(`${peer.name}: ${error.message}`);
      }
    }
    if (requiresLeader) continue;
    const reason = reasons.join('; ');
    if (reason !== said)
      logger.warn('waiting for a healthy peer to rebuild the state from', { reason });
    said = reason;
    await delay(clock, RETRY_MS, signal);
  }
}

async function receiveFrom(
  options: ReplicaOptions,
  log: LogExtent,
  peer: { readonly address: string; readonly requiresLeader: boolean },
): Promise<KvEngine> {
  const { network, clock, config, engines, signal, logger = nullLogger } = options;
  const { clusterId } = config;
  // A serializable snapshot suffices: without this member there may be no quorum to confirm one.
  const opening = openRemoteSnapshot({
    network,
    clock,
    ...peer,
    serializable: true,
    silenceMs: SILENCE_MS,
    withSessions: true,
  });
  const reading = await abortable(opening, signal).catch((error: unknown) => {
    opening.then((late) => late.close()).catch(() => undefined);
    throw error;
  });
  const stopListening = onAbort(signal, () => reading.close());
  try {
    await requireSameHistory(options, log, { address: peer.address, history: reading.history });
    const engine = await engines.replaceDamaged();
    try {
      const sink = new StateImport({ engine, clusterId, header: reading.header });
      checkPosition(sink, log);
      await receive(reading, sink, logSnapshotProgress(clock, logger)).finally(() => sink.idle());
      return engine;
    } catch (error) {
      await engines.discard(engine);
      throw error;
    }
  } finally {
    stopListening();
    reading.close();
  }
}

async function receive(
  reading: SnapshotReading,
  sink: StateImport,
  progress: SnapshotProgress,
): Promise<void> {
  for (let bytes = 0; ;) {
    const piece = await reading.next();
    if (piece === undefined) break;
    await sink.write(piece);
    bytes += piece.length;
    progress(bytes, reading.estimatedBytes ?? 0);
  }
  await sink.finish();
}

/** A gap between the snapshot and the start of the log could never be filled. */
function checkPosition({ header }: StateImport, { firstIndex }: LogExtent): void {
  const { index, configuration } = header.applied;
  if (index >= firstIndex - 1 && configuration.voters.length > 0) return;
  throw storeError(
    'STORE_MEMBER_BUSY',
    `The peer is too far behind: it has applied index ${index}, and the local log begins at ` +
      `${firstIndex}`,
  );
}

function statusOf(config: ReplicaConfig, { term, commitIndex }: LogExtent): MemberStatus {
  const { name, memberId, clusterId, address } = config;
  return {
    name,
    memberId,
    clusterId,
    address,
    term,
    commitIndex,
    role: 'rebuilding',
    leaderId: undefined,
    appliedIndex: 0,
    revision: 0,
    databaseBytes: 0,
    rebuiltMs: 0,
    alarms: [],
  };
}
