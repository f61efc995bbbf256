/** A cluster under measurement whose members are killed, started again and asked to hand over. */
import type { SupervisedChild } from '../../runtime/cluster/supervisor/supervised-child';

/** The process of a keelson or etcd member. */
export type MemberProcess = Pick<SupervisedChild, 'pid' | 'kill' | 'start'>;

/** One member: a process and a client that talks to it alone. */
export interface FaultMember {
  readonly name: string;
  readonly process: MemberProcess;
  /** A put through this member, leader or not. */
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
}

/** A running cluster of three. */
export interface FaultCluster {
  /** Product, version and the settings that matter here. */
  readonly name: string;
  readonly members: readonly FaultMember[];
  /** A put through any member, as a client with all addresses makes it: it may move on. */
  put(key: Uint8Array, value: Uint8Array): Promise<void>;
  /** The member that leads, and its term. */
  leader(): Promise<{ readonly member: FaultMember; readonly term: number }>;
  /** How far a member has applied the log; rejects while it cannot be asked. */
  appliedIndex(member: FaultMember): Promise<number>;
  /** Planned hand-over to any other member; resolves when it is done. */
  transfer(): Promise<void>;
  close(): Promise<void>;
}

/** The ids of the processes that are running. */
export function pidsOf(members: readonly MemberProcess[]): readonly number[] {
  return members.flatMap(({ pid }) => pid ?? []);
}

/** Kills all at once and starts them again. */
export async function restartAll(members: readonly MemberProcess[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  for (const member of members) member.start();
}
