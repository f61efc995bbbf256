/** Writes and lists the directories of `startRaftNode`. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { inspect } from 'node:util';
import type * as Library from '../../../../runtime/raft-entry';
import { isAtLeast, type Opening, type Run } from '../forms/form';
import { foundingOptions } from './founding';

type Command = { readonly kind: 'add' | 'reject' | 'enrich'; readonly slot: number } | Uint8Array;

interface State {
  /** Starts as one object three times, which 0.3.0 stored as three. */
  readonly slots: { count: number }[];
  readonly applied: string[];
  /** What JSON cannot hold, so that the snapshot has format 2. */
  rich?: unknown;
}

interface Member {
  readonly node: Library.RaftMember<Command, undefined>;
  readonly state: () => State;
}

/** A directory stores its peers' addresses, so these ports are fixed. No other test uses them. */
const MEMBERS = { a: '127.0.0.1:17341', b: '127.0.0.1:17342', c: '127.0.0.1:17343' };

/** More than a killed run writes, and fewer than one that is stopped. */
const SNAPSHOT_EVERY_ENTRIES = 28;

/**
 * A run that is stopped leaves a snapshot, and commands after it. A killed one leaves only the
 * initial state and the log.
 */
export async function writeRaft(run: Run): Promise<void> {
  const members = await startAll(run, true);
  if (isAtLeast(run.release, '0.4.0')) await members[0]?.node.propose({ kind: 'enrich', slot: 0 });
  await proposeThroughEach(members);
  if (run.ending !== 'stopped') process.kill(process.pid, 'SIGKILL');
  await proposeThroughEach(members);
  await proposeThroughEach(members);
  await Promise.all(members.map(({ node }) => node.stop()));
}

/** Lists each member's state. Then each proposes commands. */
export async function listRaft(opening: Opening): Promise<readonly unknown[]> {
  const members = await startAll(opening, false);
  const listings: unknown[] = [];
  for (const { node, state } of members) listings.push(await node.read(() => describe(state())));
  await proposeThroughEach(members);
  await Promise.all(members.map(({ node }) => node.stop()));
  return listings;
}

async function proposeThroughEach(members: readonly Member[]): Promise<void> {
  for (const [slot, { node }] of members.entries()) {
    await node.propose(Uint8Array.of(slot, 0, 0xff));
    await node.propose({ kind: 'reject', slot }).catch(() => 'apply throws on every member');
    for (let times = 0; times <= slot; times++) await node.propose({ kind: 'add', slot });
  }
}

function describe({ slots, applied, rich }: State): unknown {
  const isShared = slots[0] === slots[1];
  return structuredClone({
    slots,
    isShared,
    applied,
    rich: inspect(rich, { breakLength: Infinity }),
  });
}

function startAll(opening: Opening, bootstrap: boolean): Promise<Member[]> {
  const entry = join(opening.build, 'dist', 'runtime', 'raft-entry.js');
  const { startRaftNode } = createRequire(__filename)(entry) as typeof Library;
  const founding = foundingOptions(opening, bootstrap);
  return Promise.all(
    Object.keys(MEMBERS).map(async (id) => {
      let state: State = { slots: Array<{ count: number }>(3).fill({ count: 0 }), applied: [] };
      const node = await startRaftNode<Command, undefined, State>({
        id,
        members: MEMBERS,
        directory: join(opening.folder, 'data', id),
        ...founding,
        snapshotEveryEntries: SNAPSHOT_EVERY_ENTRIES,
        apply: (command) => apply(state, command),
        snapshot: () => state,
        restore: (saved) => void (state = saved),
      });
      return { node, state: () => state };
    }),
  );
}

function apply(state: State, command: Command): undefined {
  if (command instanceof Uint8Array) {
    state.applied.push(Buffer.from(command).toString('hex'));
    return;
  }
  if (command.kind === 'reject') throw new Error('Rejected');
  state.applied.push(`${command.kind} ${command.slot}`);
  if (command.kind === 'add') (state.slots[command.slot] as { count: number }).count++;
  else state.rich = new Map<unknown, unknown>([[1n, new Set([new Date(0), undefined])]]);
}
