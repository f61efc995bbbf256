/** Transfers leadership to another replica (Raft §3.10, R12). */
import { CommandError } from '../base/failure';
import { RealClock, systemRandom } from '../base/node';
import type { Network } from '../base/ports/network';
import type { MemberStatus, TransferReason, TransferResult } from '../store';
import { createKvClient, type EndpointStatus } from '../store/wire';
import type { StoreOptions } from '../setup/settings/options';
import { openStoreAccess } from '../setup/connect/store-access';
import { namedStatus, unnamed } from '../setup/connect/named-status';
import { rejectDenied } from './status';

export interface TransferOptions extends StoreOptions {
  /** The name of the member that is to lead; by default the leader chooses. */
  readonly to?: string;
}

/** What `-o json` prints. */
export interface TransferReport {
  readonly from: string;
  readonly to: string;
  readonly term: number;
  /** False: the member wanted led already. */
  readonly isMoved: boolean;
  readonly ms: number;
}

/** Longer than a transfer and an election after it may take with the default profile. */
const REQUEST_TIMEOUT_MS = 5_000;

/** Asks the leader to hand over, and reports the new leader, which may differ from the target. */
export async function transferLeadership(options: TransferOptions): Promise<TransferReport> {
  const access = openStoreAccess(options);
  const answers = await askAll(access.network, access.endpoints);
  const names = new Map(access.members.map(({ address, name }) => [address, name]));
  const choice = chooseTransfer(answers, options.to, (address) => names.get(address));
  if (choice.kind === 'leadsAlready') {
    const { name, term } = choice.leader;
    return { from: name, to: name, term, isMoved: false, ms: 0 };
  }
  const { leader, target, address } = choice;
  const clock = new RealClock();
  const client = makeClient(access.network, [address]);
  const startMs = clock.monotonicMs();
  const result = await client.transferLeadership(target?.memberId).finally(() => client.close());
  const ms = Math.round(clock.monotonicMs() - startMs);
  const to = nameOf(answers, result);
  if (result.reason !== undefined) {
    throw new CommandError(describeRefusal(result.reason, leader.name, target?.name));
  }
  return { from: leader.name, to, term: result.term, isMoved: true, ms };
}

/** The request, and the members to send it to. */
export type TransferChoice =
  | { readonly kind: 'leadsAlready'; readonly leader: MemberStatus }
  | {
      readonly kind: 'ask';
      readonly leader: MemberStatus;
      readonly address: string;
      /** Undefined: the leader chooses. */
      readonly target: MemberStatus | undefined;
    };

/** Finds the leader and the target among what the members said; throws what a user can act on. */
export function chooseTransfer(
  answers: readonly EndpointStatus[],
  to: string | undefined,
  nameAt: (address: string) => string | undefined,
): TransferChoice {
  const reachable = answers.flatMap((answer) => (answer.reachable ? [answer] : []));
  const leaders = reachable
    .filter(({ status }) => status.role === 'leader')
    .sort((a, b) => b.status.term - a.status.term);
  const leader = leaders[0];
  if (leader === undefined) {
    const lost = answers.length - reachable.length;
    throw new CommandError(
      `Leadership transfer failed: no leader among ${reachable.length} reachable members` +
        (lost === 0 ? '; try again shortly.' : `; ${lost} unreachable. See \`keelson status\`.`),
    );
  }
  const target = to === undefined ? undefined : findTarget(answers, to, nameAt);
  if (target !== undefined && target.memberId === leader.status.memberId) {
    return { kind: 'leadsAlready', leader: leader.status };
  }
  return { kind: 'ask', leader: leader.status, address: leader.address, target };
}

function findTarget(
  answers: readonly EndpointStatus[],
  to: string,
  nameAt: (address: string) => string | undefined,
): MemberStatus {
  const names: string[] = [];
  for (const answer of answers) {
    const name = answer.reachable ? answer.status.name : nameAt(answer.address);
    names.push(name ?? answer.address);
    const isMeant = name === to || (answer.reachable && unnamed(answer.status) === to);
    if (!isMeant) continue;
    if (answer.reachable) return answer.status;
    throw new CommandError(`Leadership transfer failed: ${to} is unreachable: ${answer.reason}`);
  }
  throw new CommandError(`Member ${to} not found. Members: ${names.join(', ')}.`);
}

/** The sentence for a transfer that did not happen. */
export function describeRefusal(
  reason: TransferReason,
  leader: string,
  target = 'the target',
): string {
  const still = `${leader} is still the leader and accepts writes again`;
  switch (reason) {
    case 'notLeader':
      return `Leadership transfer failed: ${leader} is no longer the leader. See \`keelson status\`.`;
    case 'alreadyLeader':
      return `${leader} is already the leader.`;
    case 'notVoter':
      return `Leadership transfer failed: ${target} is not a voter.`;
    case 'noTarget':
      return `Leadership transfer failed: ${leader} is the only voter.`;
    case 'busy':
      return `Leadership transfer to ${target} failed: another transfer is in progress.`;
    case 'timeout':
      return (
        `Leadership transfer failed: ${target} did not take over within an election timeout. ` +
        `${still}.`
      );
    case 'noLeader':
      return `${leader} stepped down, but no new leader is known yet. See \`keelson status\`.`;
    case 'stopped':
      return `Leadership transfer failed: ${leader} is shutting down.`;
  }
}

function nameOf(answers: readonly EndpointStatus[], { leaderId }: TransferResult): string {
  for (const answer of answers) {
    if (answer.reachable && answer.status.memberId === leaderId) return answer.status.name;
  }
  return leaderId ?? 'nobody';
}

async function askAll(
  network: Network,
  endpoints: readonly string[],
): Promise<readonly EndpointStatus[]> {
  const client = makeClient(network, endpoints);
  const answers = await namedStatus(client);
  client.close();
  rejectDenied(answers);
  return answers;
}

function makeClient(
  network: Network,
  endpoints: readonly string[],
): ReturnType<typeof createKvClient> {
  return createKvClient({
    network,
    clock: new RealClock(),
    random: systemRandom().random,
    endpoints,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
  });
}
