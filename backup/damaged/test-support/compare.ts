/** Compares a salvaged store with its member. */
import { isDeepStrictEqual } from 'node:util';
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { isInRange } from '../../../store/key-range';
import { plainAuth } from '../../../store/state/test-support';
import type { KeyValue } from '../../../store/kv';
import type { Content, MemberCopy } from './salvaged-member';

/** A restored store, with the report of its salvage. */
export type Salvaged = Awaited<ReturnType<MemberCopy['salvage']>>;

/** What differs from the member without being reported. */
export function unreported(member: Content, { keys, state, report }: Salvaged): string[] {
  const said = report.losses.join(' ');
  const show = (pair: KeyValue | undefined): string =>
    pair === undefined
      ? 'none'
      : `${bytesId(pair.value)} ${pair.version} ${pair.leaseId} ` +
        (said.includes('other revisions') ? '' : `${pair.createRevision} ${pair.modRevision}`);
  const wrong = [...new Set([...member.keys.keys(), ...keys.keys()])].filter(
    (key) =>
      show(member.keys.get(key)) !== show(keys.get(key)) &&
      !report.ranges.some((range) => isInRange(utf8(key), range)),
  );
  const leases = (of: Content['state']): string[] =>
    [...of.leases()].map(({ leaseId, ttlSeconds }) => `${leaseId} ${ttlSeconds}`).sort();
  const isSame = isDeepStrictEqual;
  if (!said.includes('Leases may') && !isSame(leases(member.state), leases(state))) {
    wrong.push('leases');
  }
  const hasSameUsers = isSame(plainAuth(member.state.auth()), plainAuth(state.auth()));
  if (!said.includes('Users') && !hasSameUsers) wrong.push('users');
  if (member.state.auth().isEnabled && !state.auth().isEnabled && !said.includes('is OFF')) {
    wrong.push('open');
  }
  if (report.revision < member.state.revision()) wrong.push('revision');
  return wrong;
}
