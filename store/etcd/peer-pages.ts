/** What etcd's peer port shows to probes and to clients that discover members, without a login. */
import {
  errorPage,
  ONLY_GET,
  PLAIN_TEXT,
  type HttpAnswer,
  type WebPages,
} from '../../base/pages/pages';
import { ETCD_VERSION, type ServedMember } from './served-member';
import { etcdMemberOf } from './services/cluster-calls';

/** The paths by which etcd's members talk to each other. */
const PEER_PATHS = [
  'raft(/snapshot|/stream/.*)?',
  'leases(/internal)?',
  'members/(hashkv|promote/.*)',
  'downgrade/enabled',
];
const PEER_PROTOCOL = new RegExp(`^/(${PEER_PATHS.join('|')})$`);

const NOT_ETCD = errorPage(
  426,
  "This is a keelson member, which does not speak etcd's peer protocol.",
  { connection: 'close' },
);

/** `/version`, on the client and peer ports. */
export function versionPage(method: string): HttpAnswer {
  const body = JSON.stringify({ etcdserver: ETCD_VERSION, etcdcluster: ETCD_VERSION });
  return method === 'GET' ? { status: 200, contentType: 'application/json', body } : ONLY_GET;
}

/** The pages of a member's peer port. */
export function peerPages(member: ServedMember): WebPages {
  return async (path, _query, method) => {
    if (path === '/version') return versionPage(method);
    if (path === '/members') return method === 'GET' ? membersPage(member) : ONLY_GET;
    if (path === '/raft/probing') {
      // eslint-disable-next-line no-restricted-globals -- it only formats the clock's time
      const now = new Date(member.clock.wallMs()).toISOString();
      const body = `${JSON.stringify({ OK: true, Now: now })}\n`;
      return { status: 200, contentType: PLAIN_TEXT, body };
    }
    return PEER_PROTOCOL.test(path) ? NOT_ETCD : undefined;
  };
}

async function membersPage(member: ServedMember): Promise<HttpAnswer> {
  const { members } = await member.membership.memberList();
  const sorted = members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1));
  const entries = sorted.map((info) => {
    const { memberId, name, peerUrls, clientUrls, isLearner } = etcdMemberOf(member, info);
    const rest = JSON.stringify({
      peerURLs: peerUrls,
      ...(isLearner && { isLearner }),
      ...(name !== '' && { name, clientURLs: clientUrls }),
    });
    // The ID is a JSON number of 64 bits, which `JSON.stringify` cannot write.
    return `{"id":${BigInt(`0x${memberId}`)},${rest.slice(1)}`;
  });
  return {
    status: 200,
    contentType: 'application/json',
    body: `[${entries.join()}]\n`,
    headers: { 'x-etcd-cluster-id': BigInt(`0x${member.clusterId}`).toString(16) },
  };
}
