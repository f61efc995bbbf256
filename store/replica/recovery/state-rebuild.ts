/**
 * A member whose state is damaged takes a new one from another member (S7), without an operator:
 *
 *   log whole? · a healthy peer's snapshot, into an engine beside the damaged one · switched to ·
 *   damaged one put aside · opened like any installed snapshot, with the mark in the log (R43, R44)
 *
 * Until then it tells how it is, and nothing else: it neither serves nor votes. Its log was never
 * in doubt, so all that it promised stands: what its snapshot lacks is in the log, or comes from
 * the leader. A crash on the way leaves the damaged state in use, and the next start begins anew.
 */
import { delay } from '../../../base/ports/clock';
import { hasCode } from '../../../base/error';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { mark } from '../../../base/mark';
import { readLogExtent, type LogExtent } from '../../../raft';
import type { KvEngine } from '../../engine';
import { isStoreError, storeError, type StoreError } from '../../errors';
import type { MemberStatus } from '../../kv';
import { StateImport } from '../../state';
import { openRemoteSnapshot, serveStatusOnly, type SnapshotReading } from '../../wire';
import { noteRebuilt } from './rebuild-note';
import type { ReplicaConfig, ReplicaOptions, ReplicaPeer } from '../replica-options';

/** How long a peer may take for an answer, and between two rounds of all peers. */
const SILENCE_MS = 10_000;
const RETRY_MS = 1_000;

/** Whether `error` says that the state is damaged, and there is somebody to take another from. */
export function isRebuildable(error: unknown, config: ReplicaConfig): error is StoreError {
  return hasCode(error, 'STORE_CORRUPT') && config.peers.length > 1;
}

/** The log of a member as it lies on its disk. */
export function logOf(options: ReplicaOptions): Promise<LogExtent | undefined> {
  const { config, disk, logger = nullLogger } = options;
  const { clusterId, memberId } = config;
  return readLogExtent({ disk, directory: 'wal', clusterId, memberId, logger });
}

/** A state that took the place of a damaged one. */
export interface RebuiltState {
  /** In use, and whole. */
  readonly engine: KvEngine;
  /** This member's own log, in which all is that it had applied before. */
  readonly log: LogExtent;
}

/**
 * Takes a state from another member. Fails with `damage` if the log is
 * not whole either: then the member has to be replaced; and if nobody has a state to give within
 * `patienceMs`.
 */
export async function rebuildState(
  options: ReplicaOptions,
  damage: StoreError,
  patienceMs: number,
): Promise<RebuiltState> {
  const { config, clock, network, disk, engines, logger = nullLogger } = options;
  const log = await logOf(options);
  // Its votes are gone with its log (R66).
  if (log === undefined) throw damage;
  mark('state rebuilt from a peer');
  logger.warn('the state is corrupt: rebuilding it from a peer', {
    damage: damage.message,
  });
  const status = statusOf(config, log);
  const listener = await network.listen(config.address, (link, protocol) =>
    protocol === 'kv' ? serveStatusOnly(link, clock, status) : undefined,
  );
  try {
    const engine = await receiveFromAny(options, log, logger, patienceMs);
    if (engine === undefined) throw damage;
    await engines.switchTo(engine);
    await options.faults?.('rebuildAfterSwitch');
    await engines.putAside();
    await noteRebuilt(disk, { atMs: Math.trunc(clock.wallMs()), damage: damage.message });
    logger.info('state rebuild complete');
    return { engine, log };
  } finally {
    await listener.close();
  }
}

/** Asks one peer after the other, again and again; undefined when `patienceMs` are over. */
async function receiveFromAny(
  options: ReplicaOptions,
  log: LogExtent,
  logger: Logger,
  patienceMs: number,
): Promise<KvEngine | undefined> {
  const { config, clock } = options;
  const peers = config.peers.filter(({ memberId }) => memberId !== config.memberId);
  const endMs = clock.monotonicMs() + patienceMs;
  let said = '';
  while (clock.monotonicMs() < endMs) {
    const reasons: string[] = [];
    for (const peer of peers) {
      try {
        return await receiveFrom(options, log, peer);
      } catch (error) {
        // Anything else is of this member, and ends it.
        if (!isStoreError(error)) throw error;
        reasons.push(`${peer.name}: ${error.message}`);
      }
    }
    const reason = reasons.join('; ');
    if (reason !== said)
      logger.warn('waiting for a healthy peer to rebuild the state from', { reason });
    said = reason;
    await delay(clock, RETRY_MS);
  }
  return undefined;
}

async function receiveFrom(
  options: ReplicaOptions,
  log: LogExtent,
  { address }: ReplicaPeer,
): Promise<KvEngine> {
  const { network, clock, config, engines } = options;
  const { clusterId } = config;
  // The peer's own state will do: without this member there may be no majority to confirm more.
  const source = { network, clock, address, serializable: true, silenceMs: SILENCE_MS };
  const reading = await openRemoteSnapshot({ ...source, withSessions: true });
  try {
    const engine = await engines.replaceDamaged();
    try {
      const sink = new StateImport({ engine, clusterId, header: reading.header });
      checkPosition(sink, log);
      await receive(reading, sink);
      return engine;
    } catch (error) {
      await engines.discard(engine);
      throw error;
    }
  } finally {
    reading.close();
  }
}

async function receive(reading: SnapshotReading, sink: StateImport): Promise<void> {
  for (;;) {
    const piece = await reading.next();
    if (piece === undefined) break;
    await sink.write(piece);
  }
  await sink.finish();
}

/** What is neither in the state nor in the log would be missing for ever. */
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
    ...{ name, memberId, clusterId, address, term, commitIndex },
    role: 'rebuilding',
    leaderId: undefined,
    appliedIndex: 0,
    revision: 0,
    databaseBytes: 0,
    rebuiltMs: 0,
    alarms: [],
  };
}
