/** Compares the small tables, which a member holds in memory and reads only at a start. */
import { MEMBER_ID } from '../model/plain';
import type { Member } from '../subject/member';
import { expect, expectSame } from './violation';

const LEASE_RECORD_BYTES_MIN = 16;

/** The leases, alarms, users, members and sessions must be those of the applied entries. */
export function checkTables({ state, position, log }: Member): void {
  const { leases, alarms, users, address } = position;
  const found = {
    leases: [...state.leases()].map(({ leaseId }) => leaseId).sort(),
    alarms: state
      .alarms()
      .map(({ kind }) => kind)
      .sort(),
    users: Object.fromEntries(
      [...state.auth().users].map(([name, user]) => [name, user.passwordHash]),
    ),
    address: state.members().members.get(MEMBER_ID)?.address,
  };
  const wanted = { leases: [...leases].sort(), alarms: alarms.toSorted(), users, address };
  expectSame('A table', found, wanted);
  const { leases: leaseCount, recordBytes, sessionBytes } = state.tableSizes();
  expectSame('The count of leases', leaseCount, leases.size);
  expect(recordBytes - sessionBytes >= LEASE_RECORD_BYTES_MIN * leaseCount, 'Leases do not count');
  for (const { index, writeId } of log.entriesAfter(log.baseIndex)) {
    if (writeId === undefined || index > state.applied().index) continue;
    expect(state.isDecided(writeId), `The session has no outcome of entry ${index}`);
  }
}
