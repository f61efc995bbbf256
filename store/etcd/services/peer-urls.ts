/**
 * Turns the peer URLs of `member add` and `member update` into an address for the member table.
 *
 * While all URLs have one scheme, a single URL is stored as `host:port`.
 * Anything else is stored as URLs (S60), and the leader then stores the others so too.
 */
import { ADDRESS_LENGTH_MAX, hostsOf, sharesHost, urlsIn } from '../../../base/peer-address';
import type { StoreError } from '../../errors';
import { GrpcError } from '../grpc';
import { refusal } from '../refusals';
import type { ServedMember } from '../served-member';

/** The URLs that an address of the member table stands for. */
export function peerUrlsOf(member: ServedMember, address: string): readonly string[] {
  return member.peerUrlsOf?.(address) ?? [`${member.scheme}://${address}`];
}

/** The address to store for `memberId`. */
export async function prepareAddress(
  member: ServedMember,
  memberId: string,
  given: readonly string[],
): Promise<string> {
  const urls = [...new Set(given)].sort();
  const address = urls.join();
  if (urls.length === 0 || !urls.every(isPeerUrl) || address.length > ADDRESS_LENGTH_MAX) {
    throw refusal('badMemberUrls');
  }
  const [host = ''] = hostsOf(address);
  // With one port for peers and clients, all members have one address and the same scheme.
  if (member.peerUrlsOf === undefined) {
    if (urls.length > 1) throw refusal('badMemberUrls');
    return host;
  }
  const members = (await member.membership.memberList()).members.map((each) => ({
    ...each,
    isBare: urlsIn(each.address).length === 0,
    urls: peerUrlsOf(member, each.address),
  }));
  const others = members.filter((each) => each.memberId !== memberId);
  if (others.some((each) => sharesHost(each.urls.join(), address))) throw refusal('peerUrlExists');
  const schemes = new Set([...urls, ...members.flatMap((each) => each.urls)].map(schemeOf));
  const isUniform = schemes.size === 1 && members.every(({ isBare }) => isBare);
  return isUniform && peerUrlsOf(member, host).join() === address ? host : address;
}

/** The error for a leader's rejection, if its cause is that the address consists of URLs. */
export function urlRefusalOf({ message, details }: StoreError): GrpcError | undefined {
  if (details['reason'] !== 'needsUrls') return undefined;
  return new GrpcError('failedPrecondition', `keelson: ${message}`);
}

function isPeerUrl(url: string): boolean {
  return /^https?:\/\/[^/?#@,\s]+:\d+$/.test(url) && URL.canParse(url);
}

function schemeOf(url: string): string {
  return url.slice(0, url.indexOf(':'));
}
