/** A client that writes and reads one key throughout a chore, for `check/service-check.ts`. */
import { EventEmitter, once } from 'node:events';
import { utf8 } from '../../../../base/encoding/bytes';
import { NO_ID } from '../../../../base/encoding/hex-id';
import { isStoreError } from '../../../../store';
import type { KvClient } from '../../../../store/wire';
import { checkService, type Round } from '../../check/service-check';
import { pause } from '../../load/notebook';
import type { Scene } from '../fault';

/** What a chore knows of the probe. */
export interface Probing {
  /** Aborts at a violation. The chore must then end soon. */
  readonly signal: AbortSignal;
  /** Resolves when a round has been served that began after this call. */
  readonly served: () => Promise<void>;
}

/** A chore, and the store that must serve meanwhile. */
export interface ProbeOptions {
  readonly kv: KvClient;
  readonly chore: (probing: Probing) => Promise<unknown>;
  /** For `Round.spareBytes`, if space is limited. */
  readonly spareBytes?: () => number;
}

const KEY = utf8('/chores/probe');
const PAUSE_MS = 20;
/** So many rounds follow the chore. The caller keeps up its conditions until then. */
const ROUNDS_AFTER = 10;

/** Resolves when the chore is done and the store still serves. Rejects with a `Violation`. */
export async function probeDuring(scene: Scene, options: ProbeOptions): Promise<void> {
  const { kv, chore, spareBytes } = options;
  const stop = new AbortController();
  const { signal } = stop;
  const rounds: Round[] = [];
  const events = new EventEmitter();
  const served = async (): Promise<void> => {
    await once(events, 'begun', { signal });
    await once(events, 'served', { signal });
  };
  let roundsMax = Infinity;
  const done = chore({ signal, served });
  const settled = Promise.allSettled([done]).then(() => (roundsMax = rounds.length + ROUNDS_AFTER));
  try {
    while (rounds.length < roundsMax || isInDoubt(rounds.at(-1))) {
      events.emit('begun');
      const error = await writeAndRead(kv);
      rounds.push({ error, spareBytes: spareBytes?.() ?? Infinity });
      const violation = checkService(rounds);
      if (violation !== undefined) throw violation;
      if (error === '') events.emit('served');
      await pause(PAUSE_MS);
    }
  } finally {
    stop.abort();
    scene.count('probes during chores', rounds.length);
    await settled;
  }
  await done;
}

/** A failure may be the first of a series. */
function isInDoubt(last: Round | undefined): boolean {
  return last !== undefined && last.error !== '' && last.spareBytes > 0;
}

async function writeAndRead(kv: KvClient): Promise<string> {
  const put = { kind: 'put', key: KEY, value: KEY, leaseId: NO_ID, withPrevious: false } as const;
  try {
    await kv.txn({ compare: [], success: [put], failure: [] });
    await kv.get(KEY);
    return '';
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return error.code;
  }
}
