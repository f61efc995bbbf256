/** The address that a member announces to its peers. */
import { ADDRESS_LENGTH_MAX, hostsOf } from '../../../base/peer-address';
import type { ReplicaOptions } from '../replica-options';
import type { ReplicaState } from '../replica-state';

/**
 * Where a member with separate ports tells its peers to dial it (N12). After its address has
 * changed, it still listens at that of its start, unless it missed the change while it was down.
 */
export function announcedAddress(
  { config, peerUrlsOf }: ReplicaOptions,
  state: ReplicaState,
): (() => string) | undefined {
  if (config.announcesAddress === true) return () => config.address;
  if (peerUrlsOf === undefined) return undefined;
  const listed = (): string =>
    state.current.members().members.get(config.memberId)?.address ?? config.address;
  const atStart = listed();
  return () => {
    const address = listed();
    if (address === atStart) return address;
    const both = [...new Set([...hostsOf(atStart), address].flatMap(peerUrlsOf))].join();
    return both.length > ADDRESS_LENGTH_MAX ? address : both;
  };
}
