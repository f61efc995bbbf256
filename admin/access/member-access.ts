/** How a command reaches a running `keelson etcd` by its data directory: through a client port. */
import { CommandError } from '../../base/failure';
import { RealClock } from '../../base/node';
import { mayBeHeld } from '../../base/node/disk/directory-lock';
import { askEndpoint, withHelloCheck } from '../../store/wire';
import { requireMemberFile } from '../../setup/data-dir/member-file';
import { readPeerAccess } from '../../runtime/etcd/member/peer-access';
import type { StoreOptions } from '../../setup/settings/options';
import { ownStoreCheck } from '../../setup/connect/own-store';
import { openStoreAccess, type StoreAccess } from '../../setup/connect/store-access';

const TIMEOUT_MS = 5_000;

/** The member's own TLS files stand in for missing flags. Users and roles apply as usual. */
export async function openMemberAccess(
  directory: string,
  options: StoreOptions,
): Promise<StoreAccess> {
  // The URLs in a copy of a directory lead to the original.
  if (!(await mayBeHeld(directory))) {
    throw new CommandError(
      `The member in ${directory} is not running. Start it, or pass another's --endpoints.`,
    );
  }
  const { client, logMark } = readPeerAccess(directory);
  const { tls, advertiseUrls = [], listenUrls = [] } = client ?? {};
  const local = listenUrls.map((url) => url.replace(/\/\/(0\.0\.0\.0|\[::])/, '//127.0.0.1'));
  const showsOwn = tls?.ca !== undefined && (options.cert ?? options.key) === undefined;
  const files = tls && {
    ca: options.ca ?? (tls.selfSignedDays === undefined ? tls.ca : undefined) ?? tls.cert,
    ...(showsOwn && { cert: tls.cert, key: tls.key }),
  };
  const { clusterId } = requireMemberFile(directory);
  const problems: string[] = [];
  // An advertised URL comes last, since it may lead to another cluster.
  for (const url of new Set([...local, ...advertiseUrls].filter((it) => it.startsWith('http')))) {
    try {
      const opened = openStoreAccess({ ...options, ...files, endpoints: [url], clusterId });
      const check = ownStoreCheck(logMark, (address) => opened.endpoints.includes(address));
      const access = { ...opened, network: withHelloCheck(opened.network, check) };
      const edges = {
        network: access.network,
        clock: new RealClock(),
        expectedClusterId: clusterId,
      };
      const found = await askEndpoint(edges, access.endpoints[0] ?? '', TIMEOUT_MS);
      // The command itself reports a rejected login.
      if (found.reachable || found.isDenied) return access;
      problems.push(`${url}: ${found.reason}`);
    } catch (error) {
      if (!(error instanceof CommandError)) throw error;
      problems.push(error.message);
    }
  }
  throw new CommandError(
    `Cannot reach the member in ${directory} (${problems.join('; ') || 'it has recorded no TCP client URL'}). ` +
      'Pass --ca, --cert and --key, or --endpoints.',
  );
}
