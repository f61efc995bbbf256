/** The etcd stand-in: a placeholder by default, or a one-member store that serves etcd's API. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import type { RunningService, ServiceContext } from '../../runtime/service';
import { PERSISTENT_HINT, startPlaceholder } from './placeholder';

export interface EtcdStandInOptions {
  /** `host:port`, served without TLS. A store admits only this user and root. */
  readonly listen: string;
  readonly dataDir: string;
  readonly isPersistent: boolean;
}

const CLUSTER_ID = '0000000000000001';

/** Fails if `dataDir` was used before and its data cannot be served. */
export async function startEtcdStandIn(
  { listen, dataDir, isPersistent }: EtcdStandInOptions,
  context: ServiceContext,
): Promise<RunningService> {
  const memberDir = join(dataDir, 'keelson');
  const usedMarker = join(dataDir, 'keelson-in-memory');
  if (existsSync(join(dataDir, 'member'))) {
    throw new CommandError(
      `${dataDir} holds the data of a real etcd, which the stand-in cannot read. ` +
        'Set TEST_ASSET_ETCD to the real binary.',
    );
  }
  if (existsSync(usedMarker)) {
    throw new CommandError(
      `The previous run on ${dataDir} kept its data in memory, so that data is gone. ` +
        `Delete the directory to start empty. ${PERSISTENT_HINT}`,
    );
  }
  if (!isPersistent && !existsSync(memberDir)) {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    return startPlaceholder(listen, usedMarker);
  }
  const { startReplica } =
    require('../../runtime/replica/start-replica') as typeof import('../../runtime/replica/start-replica');
  return startReplica(
    {
      name: 'default',
      members: [{ name: 'default', address: listen }],
      clusterId: CLUSTER_ID,
      dataDir,
      memberDir,
      insecurePlaintext: true,
      sameUser: { remedy: 'set TEST_ASSET_ETCD to a real etcd', logger: context.logger },
      profile: 'up',
    },
    context,
  );
}
