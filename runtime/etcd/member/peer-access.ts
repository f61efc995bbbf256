/**
 * How a member dials its peers, which is among its hints. With that, `keelson status` reaches all
 * members from the data directory alone, whatever their client ports demand.
 */
import { resolve } from 'node:path';
import { assert } from '../../../base/assert';
import { CommandError } from '../../../base/failure';
import { nullLogger } from '../../../base/ports/logger';
import { HINTS } from '../../../raft/identity/hints';
import type { MemberAddress } from '../../../store/membership';
import {
  createKvClient,
  withHelloCheck,
  withLogin,
  type EndpointStatus,
} from '../../../store/wire';
import { mostRecent } from '../../../setup/connect/current-members';
import { namedStatus } from '../../../setup/connect/named-status';
import { ownStoreCheck } from '../../../setup/connect/own-store';
import { readRecordIn } from '../../../setup/data-dir/member-file';
import { loadOnce } from '../../../setup/pki/certificate-reloader';
import type { ClientPorts, PeerPorts } from '../../replica/ports';
import { SeparatePorts } from '../../replica/separate-ports';
import type { ServiceContext } from '../../service';

const PATH_KEYS = ['cert', 'key', 'ca', 'crl'];

export interface PeerAccess {
  readonly peer: PeerPorts;
  /** For the commands that use the store. Releases up to 0.6.0 do not write it. */
  readonly client?: ClientPorts;
  readonly memberId: string;
  /** Stands for the member's log ID. Releases up to 0.8.0 do not write it. */
  readonly logMark?: string | undefined;
  /** As of the member's last start. */
  readonly members: readonly MemberAddress[];
}

/** What is stored. It has the absolute paths of certificates and keys, not their content. */
export function storedAccess(access: PeerAccess): object {
  const members = access.members.map(({ memberId, name, address }) => ({
    memberId,
    name,
    address,
  }));
  const absolute = (key: string, value: unknown): unknown =>
    PATH_KEYS.includes(key) && typeof value === 'string' ? resolve(value) : value;
  return JSON.parse(JSON.stringify({ ...access, members }, absolute)) as object;
}

/** The status of each member of the cluster that the member in `directory` belongs to. */
export async function askPeers(
  directory: string,
  { clock, random }: Pick<ServiceContext, 'clock' | 'random'>,
): Promise<{ responses: readonly EndpointStatus[]; members: readonly MemberAddress[] }> {
  const { peer, memberId, logMark, members: recorded } = readPeerAccess(directory);
  const ownAddress = recorded.find((each) => each.memberId === memberId)?.address;
  // Nothing listens: only its dialler is used.
  const ports = new SeparatePorts(
    { peer, client: { listenUrls: ['http://127.0.0.1:0'] } },
    { certificates: loadOnce, clock, logger: nullLogger, ownAddress },
    { dialsAnyUser: true },
  );
  const ownUrls = ownAddress === undefined ? [] : ports.peerUrlsOf(ownAddress);
  const check = ownStoreCheck(logMark, () => false);
  // A peer of another founding stays in the status, which reports the conflict.
  const checked = withHelloCheck(ports.network, (hello, address) =>
    ownUrls.includes(address) ? check(hello, address) : undefined,
  );
  const network = withLogin(checked, { isMember: true });
  const urlsOf = ({ address }: MemberAddress): readonly string[] => ports.peerUrlsOf(address);
  const ask = async <T>(
    members: readonly MemberAddress[],
    question: (client: ReturnType<typeof createKvClient>, urls: string[]) => Promise<T>,
  ): Promise<T> => {
    const endpoints = members.flatMap(urlsOf);
    const client = createKvClient({ network, clock, random, endpoints });
    return question(client, endpoints).finally(() => client.close());
  };
  const lists = await ask(recorded, (client, urls) =>
    Promise.all(urls.map((url) => client.memberListAt(url))),
  );
  const current = mostRecent(lists)?.members ?? recorded;
  const all = await ask(current, namedStatus);
  const found = current.map((member) => {
    const own = all.filter(({ address }) => urlsOf(member).includes(address));
    const response = own.find(({ reachable }) => reachable) ?? own[0];
    assert(response !== undefined, 'every member has a URL');
    return { response, member: { ...member, address: response.address } };
  });
  return { responses: found.map((it) => it.response), members: found.map((it) => it.member) };
}

/** Throws a `CommandError` if the hints lack it. */
export function readPeerAccess(directory: string): PeerAccess {
  const { access } = readRecordIn(directory, HINTS);
  if (access !== undefined) return access as PeerAccess;
  throw new CommandError(
    `The member in ${directory} has not recorded its URLs, which it does at each start. Pass its ` +
      'client URLs with --endpoints.',
  );
}
