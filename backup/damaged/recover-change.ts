/**
 * Recovers a single lost change from the state hash. The hash lacks the share of the version that
 * the change has written, less that of the one that it has ended. So a guess can be confirmed: the
 * delete of each live key, and each put that the WAL still has.
 */
import {
  addHash128,
  hash128ToHex,
  subtractHash128,
  type Hash128,
} from '../../base/encoding/hash128';
import type { Entry } from '../../raft';
import { recordsOf, type KvEngine } from '../../store/engine';
import type { Revision } from '../../store/kv';
import {
  changeBounds,
  changeKey,
  decodeChange,
  hashPair,
  type StoredChange,
} from '../../store/mvcc';
import { decodeEntry } from '../../store/replica';
import { stepsOf } from './doubts';
import type { Rebuilt } from './rebuild-index';

/** The change that gives the keys the hash `expected`, if there is one gap and one such change. */
export async function recoverChange(
  engine: KvEngine,
  { index, gaps: [gap, ...others] }: Rebuilt,
  expected: Hash128,
  wal: readonly Entry[],
): Promise<StoredChange | undefined> {
  if (gap?.countMin !== 1 || others.length > 0) return undefined;
  const main = gap.firstRevision as Revision;
  const position = { main, sub: gap.firstSub, isLast: true };
  const fits = (ended: StoredChange | undefined, written?: Hash128): boolean => {
    const sum = index.hash.slice();
    if (written !== undefined) addHash128(sum, written);
    if (ended?.kind === 'put') subtractHash128(sum, hashPair(ended.keyValue, ended.sub));
    return hash128ToHex(sum) === hash128ToHex(expected);
  };
  for (const entry of wal) {
    const { command } = decodeEntry(entry);
    if (command?.kind !== 'put' && command?.kind !== 'txn') continue;
    for (const step of stepsOf(command)) {
      if ('target' in step || step.kind !== 'put') continue;
      const { key, value, leaseId } = step;
      const old = index.find(key, Infinity);
      const { createRevision = main, version = 0 } = old?.pair ?? {};
      const keyValue = {
        key,
        value,
        leaseId,
        createRevision,
        modRevision: main,
        version: version + 1,
      };
      const oldKey = old && changeKey(old.main, old.sub);
      const record = oldKey && engine.getSync(oldKey);
      const ended = record && decodeChange(engine.location, oldKey, record);
      if (fits(ended, hashPair(keyValue, position.sub)))
        return { kind: 'put', ...position, keyValue };
    }
  }
  for await (const { key, value } of recordsOf(engine, changeBounds(0, main))) {
    const old = decodeChange(engine.location, key, value);
    if (old.kind === 'put' && fits(old))
      return { kind: 'delete', ...position, key: old.keyValue.key };
  }
  return undefined;
}
