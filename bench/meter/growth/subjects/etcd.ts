/** One member of `keelson etcd`, called through etcd's API or by the commands. */
import { RealClock, systemRandom } from '../../../../base/node';
import { nullLogger } from '../../../../base/ports/logger';
import { startEtcdCluster, type EtcdProcess } from '../../../../cluster-test/launch/etcd-process';
import { openEtcd } from '../../../../setup/connect/etcd-client';
import { Lock } from '../../../../store/etcd/proto';
import { EtcdClient } from '../../../clients/etcd-client';
import { Cost } from '../costs';
import { runCommand } from './command';
import { TTL_SECONDS, type Store } from './store';

/** A store behind etcd's API. */
export interface Etcd extends Store {
  readonly client: EtcdClient;
  readonly member: EtcdProcess;
  /** Runs a command. */
  keelson(...args: string[]): Promise<string>;
}

/** Starts a member with its data in memory, where syncs cost nothing. */
export async function startMember(
  command: string,
  flags: readonly string[] = [],
): Promise<EtcdProcess> {
  const options = { leadingArgs: [...process.execArgv, command, 'etcd'], flags };
  return (await startEtcdCluster(process.execPath, 1, options))[0] as EtcdProcess;
}

/** Stops a member, and resolves when it responds to `check` again. */
export async function restartMember(
  { process: program }: EtcdProcess,
  check: () => Promise<unknown>,
): Promise<number> {
  await program.kill('SIGTERM');
  program.start();
  await program.ready(check);
  return program.pid;
}

/** Only the member counts, since users bring their own clients. */
export async function startEtcd(command: string, flags?: readonly string[]): Promise<Etcd> {
  const member = await startMember(command, flags);
  const cost = new Cost([member.process.pid]);
  const client = new EtcdClient([member.url], { connections: 4 });
  const parts = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const kv = openEtcd({ etcdServers: [member.url] }, parts);
  return {
    cost,
    kv,
    client,
    member,
    keelson: (...args) => runCommand(command, args, cost),
    // `kv` would serve all its watches from one.
    watch: (target, onEvents, startRevision) => {
      const [key, rangeEnd] = 'key' in target ? [target.key] : [target.start, target.end];
      const options = { rangeEnd, ...(startRevision && { startRevision }) };
      return client.watch(key, 1, ({ length }) => onEvents(length), options);
    },
    lock: async (name) => {
      const leaseId = await client.grant(TTL_SECONDS);
      await client.ask(Lock.lock, { name: Buffer.from(name), leaseId });
      return () => kv.revokeLease(leaseId);
    },
    restart: () => cost.across(async () => [await restartMember(member, () => client.revision())]),
    close: () => member.close(),
  };
}
