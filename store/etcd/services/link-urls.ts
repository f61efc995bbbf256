/**
 * A test's link names its loopback ports in its certificate. Its client gets those as the members'
 * URLs, because one that follows the member list would otherwise go around the link.
 */

const LINK_NAME = /^([0-9a-f]{16})\.(https?)-(\d+)\.keelson-link\.invalid$/;

/** The DNS name which says that the holder reaches a member at this loopback port. */
export function linkName(memberId: string, scheme: 'http' | 'https', port: number): string {
  return `${memberId}.${scheme}-${port}.keelson-link.invalid`;
}

interface Listed {
  readonly memberId: string;
  readonly clientUrls: readonly string[];
}

/** The members for the holder of a certificate. A later member has the ports of removed ones. */
export function withLinkUrls<Member extends Listed>(
  members: readonly Member[],
  dnsNames: readonly string[] = [],
): readonly Member[] {
  const ports = dnsNames.flatMap((name) => {
    const [, memberId, scheme, port] = LINK_NAME.exec(name) ?? [];
    return memberId === undefined ? [] : { memberId, url: `${scheme}://127.0.0.1:${port}` };
  });
  if (ports.length === 0) return members;
  const spare = ports.filter((port) => !members.some((each) => each.memberId === port.memberId));
  return members.map((member) => {
    if (member.clientUrls.length === 0) return member;
    const own = ports.filter(({ memberId }) => memberId === member.memberId);
    return { ...member, clientUrls: (own.length > 0 ? own : spare).map(({ url }) => url) };
  });
}
