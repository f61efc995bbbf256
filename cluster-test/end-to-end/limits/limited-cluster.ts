/** `keelson replica` processes with few descriptors, or on a small disk. */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Test } from 'tap';
import { RealClock, systemRandom, WsNetwork } from '../../../base/node';
import { builtPath } from '../../../base/node/package-info';
import { CLUSTER_ID, planMembers } from '../../../runtime/replica/test-support/real-members';
import { StoreClient } from '../../../store/client';
import { createKvClient } from '../../../store/wire';
import {
  empty,
  moveFromSmallDisk,
  moveToSmallDisk,
} from '../../fault-injection/harness/small-disk';
import { Workspace, type Program } from '../../launch/workspace';

/** A member with one plaintext port. */
export interface LimitedMember {
  readonly address: string;
  readonly directory: string;
  readonly program: Program;
  /** Connected to this member alone. */
  readonly client: StoreClient;
  /** How it ended by itself, if it has. */
  readonly exits: readonly string[];
  log(): string;
}

/** Starts the members, and resolves once each has served a write. */
export async function startLimited(
  t: Test,
  {
    count,
    openFiles = 1024,
    hasSmallDisks = false,
  }: { count: number; openFiles?: number; hasSmallDisks?: boolean },
): Promise<readonly LimitedMember[]> {
  const workspace = new Workspace('limits');
  const planned = await planMembers(count);
  const list = planned.map(({ name, address }) => `${name}=${address}`).join();
  const members = planned.map(({ name, address }, index): LimitedMember => {
    const directory = join(workspace.directory, name);
    mkdirSync(directory);
    if (hasSmallDisks) moveToSmallDisk(directory);
    const command = [process.execPath, builtPath('bin/keelson.ts'), 'replica', '--name', name];
    const flags = ['--members', list, '--cluster-id', CLUSTER_ID, '--member-dir', directory];
    const script = ['-c', `ulimit -n ${openFiles} && exec "$@"`, 'sh'];
    const exits: string[] = [];
    const program = workspace.run('sh', [...script, ...command, ...flags, '--insecure-plaintext'], {
      onExit: (log) => exits.push(log),
    });
    const client = clientOf(address);
    const log = (): string => readFileSync(join(workspace.directory, `sh-${index}.log`), 'utf8');
    return { address, directory, program, client, exits, log };
  });
  t.teardown(async () => {
    for (const { client, program, directory } of members) {
      client.close();
      await program.kill();
      if (!hasSmallDisks) continue;
      empty(directory);
      moveFromSmallDisk(directory);
    }
    await workspace.close();
  });
  for (const { program, client } of members) await program.ready(() => client.put('first', '1'));
  return members;
}

/** Unlike that of `connectStore`, it does not move to another member. */
function clientOf(address: string): StoreClient {
  const clock = new RealClock();
  const network = new WsNetwork({ security: { kind: 'plaintext' } });
  const options = { network, clock, random: systemRandom().random, requestTimeoutMs: 3_000 };
  return new StoreClient(createKvClient({ ...options, endpoints: [address] }), clock);
}

/** A page of a member's port, on a new connection. */
export async function page(
  { address }: LimitedMember,
  path: string,
): Promise<{ status: number; text: string }> {
  const response = await fetch(`http://${address}${path}`, { headers: { connection: 'close' } });
  return { status: response.status, text: await response.text() };
}
