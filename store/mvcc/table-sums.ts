/**
 * Sums over the tables that a start loads into memory. `meta.applied` has the expected ones, so a
 * record that is missing or outdated counts as corruption (S7).
 */
import { addHash128, emptyHash128, hash128ToHex, type Hash128 } from '../../base/encoding/hash128';
import { recordCrc, type RecordSink } from './checked-record';
import { NAMESPACE } from './keyspace';
import type { AppliedRecord } from './meta';
import { addToStateHash } from './state-hash';

const HASHED: readonly number[] = [
  NAMESPACE.auth,
  NAMESPACE.user,
  NAMESPACE.role,
  NAMESPACE.session,
];

/** Takes the records of leases, users, roles, members, alarms and sessions. */
export class TableSums implements RecordSink {
  /** The share of the state hash. */
  readonly hash: Hash128 = emptyHash128();
  /** The sum of the checksums of the records that the state hash does not cover. */
  crc = 0;
  /** The size of all records. */
  bytes = 0;

  put(engineKey: Uint8Array, engineValue: Uint8Array): void {
    this.bytes += engineKey.length + engineValue.length;
    if (HASHED.includes(engineKey[0] as number)) {
      addToStateHash(this.hash, { engineKey, engineValue });
    } else this.crc = (this.crc + recordCrc(engineValue)) >>> 0;
  }

  delete(): void {
    // A record that is not there adds nothing.
  }

  /** What differs from `applied`, if anything. The state hash counts only with `keysHash`. */
  mismatch(applied: AppliedRecord, keysHash: Hash128 | undefined): string | undefined {
    if (this.crc !== applied.tablesCrc) return 'a lease, member or alarm is missing or outdated';
    if (keysHash === undefined) return undefined;
    const sum = this.hash.slice();
    addHash128(sum, keysHash);
    const found = hash128ToHex(sum);
    const expected = hash128ToHex(applied.stateHash);
    return found === expected
      ? undefined
      : `state hash mismatch: got ${found}, expected ${expected}`;
  }
}
