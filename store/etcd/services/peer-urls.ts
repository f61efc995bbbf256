/**
 * Turns the peer URLs of `member add` and `member update` into an address for the member table.
 *
 * While all URLs have one scheme, a single URL is stored as `host:port`, which every release can
 * dial. Anything else is stored as URLs (S60). The other members' addresses are then rewritten as
 * URLs first, because a member that changes its own scheme would apply it to them too.
 */
import { ADDRESS_LENGTH_MAX, hostsOf, sharesHost, urlsIn } from '../../../base/peer-address';
import { isStoreError } from '../../errors';
import { GrpcError } from '../grpc';
import { refusal } from '../refusals';
import type { ServedMember } from '../served-member';

/** The URLs that an address of the member table stands for. */
export function peerUrlsOf(member: ServedMember, address: string): readonly string[] {
  return member.peerUrlsOf?.(address) ?? [`${member.scheme}://${address}`];
}

/** The address to store for `memberId`. It may first change how the others are stored. */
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
  if (isUniform && peerUrlsOf(member, host).join() === address) return host;
  // The member itself goes first: only it may be down when the format moves.
  for (const each of [...members.filter((it) => !others.includes(it)), ...others]) {
    if (each.isBare) await storeAsUrls(member, each.memberId, each.urls);
  }
  return address;
}

async function storeAsUrls(
  { membership }: ServedMember,
  memberId: string,
  urls: readonly string[],
): Promise<void> {
  try {
    await membership.memberMove(memberId, urls.join());
  } catch (error) {
    if (!isStoreError(error) || error.code !== 'STORE_MEMBER_REFUSED') throw error;
    // A leader of release 0.5.0 takes URLs for an invalid address.
    const isOld = error.message.includes('must be host:port');
    const advice = 'these peer URLs need storage format 4, but the leader is an older release';
    throw new GrpcError('failedPrecondition', `keelson: ${isOld ? advice : error.message}`);
  }
}

function isPeerUrl(url: string): boolean {
  return /^https?:\/\/[^/?#@,\s]+:\d+$/.test(url) && URL.canParse(url);
}

function schemeOf(url: string): string {
  return url.slice(0, url.indexOf(':'));
}
