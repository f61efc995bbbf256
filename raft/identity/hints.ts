/** `member-hints.json`: what helps a member at its next start. It starts without them too. */
import { bytesId } from '../../base/encoding/bytes';
import { parsePlain } from '../../base/encoding/sealed-json';
import { areLogMarks, type LogMarks } from '../../base/log-marks';
import type { PeerAddress } from '../service/member-table';
import type { PeerRun } from '../transport/peer-runs';
import {
  OpenRecord,
  readRecord,
  type FileBytes,
  type RecordFormat,
  type RecordSite,
} from './record';

/** A damaged file counts as one without any. */
export interface Hints {
  /**
   * How far it had seen its peers' logs at its last stop (R71). If this were written while members
   * run, copies of them that were taken a moment apart would reject each other.
   */
  readonly peerRuns?: readonly PeerRun[] | undefined;
  /** For `startRaftNode`: the logs of its founding. From an election on, its table has them too. */
  readonly founders?: LogMarks | undefined;
  /** The members, once they differ from its settings. A corrupt state is rebuilt from them (S7). */
  readonly peers?: readonly PeerAddress[] | undefined;
  /** What peers have announced: the URLs under a member's ID, and the name under `ID.name`. */
  readonly clientUrls?: object | undefined;
  /** When its state was last rebuilt, in milliseconds since 1970, and what was wrong (S7). */
  readonly rebuilt?: { readonly atMs: number; readonly damage: string } | undefined;
  /** Consecutive starts that have ended before one full read of the state (S7). */
  readonly unprovenStarts?: number | undefined;
  /** For `keelson etcd`: how commands reach the member and its peers. */
  readonly access?: object | undefined;
}

export const HINTS: RecordFormat<Hints> = {
  file: 'member-hints.json',
  olderFiles: [
    'client-urls.json',
    'peer-access.json',
    'peer-runs.json',
    'peers.json',
    'rebuilt.json',
    'unproven.json',
  ],
  fromOlder,
  ifDamaged: {},
};

/** For `startRaftNode`. Beside a store, a file named `founders` is a user's. */
export const RAFT_HINTS: RecordFormat<Hints> = {
  ...HINTS,
  olderFiles: ['founders', 'peer-runs.json'],
  fromOlder: (read) => {
    const marks = read('founders');
    const founders = marks && bytesId(marks).trimEnd().split('\n');
    return areLogMarks(founders) ? { founders } : {};
  },
};

/** The caller holds the directory's lock. */
export async function openHints(
  format: RecordFormat<Hints>,
  site: RecordSite,
): Promise<OpenRecord<Hints>> {
  const hints = new OpenRecord(format, await readRecord(format, site.disk), site);
  await hints.convert();
  return hints;
}

/** Whether parsed JSON names a member. */
export function isPeerAddress(value: unknown): value is PeerAddress {
  const { memberId, name, address } = (value ?? {}) as Record<string, unknown>;
  return [memberId, name, address].every((each) => typeof each === 'string');
}

/** `peer-runs.json` is left out: a flipped bit in it would stop an intact peer. */
function fromOlder(read: FileBytes): Hints {
  const peers = parsePlain(read('peers.json'));
  const rebuilt = parsePlain(read('rebuilt.json')) as Hints['rebuilt'];
  return {
    peers: Array.isArray(peers) ? peers.filter(isPeerAddress) : undefined,
    clientUrls: parsePlain(read('client-urls.json')),
    rebuilt: Number.isSafeInteger(rebuilt?.atMs) ? rebuilt : undefined,
    access: parsePlain(read('peer-access.json')),
  };
}
