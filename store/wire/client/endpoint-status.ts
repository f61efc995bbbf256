/** Asks one endpoint about itself or its cluster, on a connection of its own. */
import { onAbort } from '../../../base/async/abortable';
import type { Clock } from '../../../base/ports/clock';
import type { Network } from '../../../base/ports/network';
import type { MemberStatus } from '../../member-status';
import type { MemberList } from '../../membership';
import { ClientConnection } from './client-connection';
import type { ClientBody, ServerBody } from '../messages';
import { timeOut } from './running-time';

/** One endpoint's status, or why it is unreachable. */
export type EndpointStatus = { readonly address: string } & (
  | {
      readonly reachable: true;
      readonly status: MemberStatus;
      /** @internal The member's release number. Absent for etcd. */
      readonly release?: number | undefined;
    }
  | {
      readonly reachable: false;
      readonly reason: string;
      /** The endpoint responded, but requires a login that it did not get. */
      readonly isDenied?: true;
    }
);

/** Fetches the status of `address` on a new connection. A failure is returned, not thrown. */
export async function askEndpoint(
  edges: AskEdges,
  address: string,
  timeoutMs: number,
): Promise<EndpointStatus> {
  const answer = await ask(edges, address, { kind: 'status' }, timeoutMs);
  const { expectedClusterId = answer.clusterId } = edges;
  if (answer.clusterId !== '' && answer.clusterId !== expectedClusterId) {
    return { address, reachable: false, reason: 'another cluster' };
  }
  if (answer.body?.kind === 'status') {
    return { address, reachable: true, status: answer.body.status, release: answer.release };
  }
  const { body, reason } = answer;
  const isDenied = body?.kind === 'failure' && body.failure.code === 'STORE_AUTH_REFUSED';
  return { address, reachable: false, reason, ...(isDenied && { isDenied }) };
}

/** The members as the replica at `address` has them; undefined if it cannot be asked. */
export async function askMembers(
  edges: AskEdges,
  address: string,
  timeoutMs: number,
): Promise<MemberList | undefined> {
  const { body } = await ask(edges, address, { kind: 'memberList' }, timeoutMs);
  return body?.kind === 'members' ? body.list : undefined;
}

/** The ticket that admits the member `memberId`, or why it is denied. Neither: ask again. */
export async function askTicket(
  edges: AskEdges,
  address: string,
  memberId: string,
  timeoutMs: number,
): Promise<{ readonly ticket?: string | undefined; readonly denial?: string }> {
  const { body } = await ask(
    edges,
    address,
    { kind: 'memberList', ticketFor: memberId },
    timeoutMs,
  );
  if (body?.kind === 'members') return { ticket: body.ticket };
  const isDenied = body?.kind === 'failure' && body.failure.code === 'STORE_AUTH_REFUSED';
  return isDenied ? { denial: body.failure.message } : {};
}

/** The I/O dependencies of a one-off request. */
interface AskEdges {
  readonly network: Network;
  readonly clock: Clock;
  /** For an advertised address, which may lead elsewhere: only this cluster is asked. */
  readonly expectedClusterId?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

interface Answer extends Pick<ClientConnection, 'clusterId' | 'release'> {
  readonly body: ServerBody | undefined;
  readonly reason: string;
}

function ask(
  { network, clock, expectedClusterId, signal }: AskEdges,
  address: string,
  question: ClientBody,
  timeoutMs: number,
): Promise<Answer> {
  return new Promise((resolve) => {
    let answer: ServerBody | undefined;
    let stopListening = (): void => undefined;
    const connection = new ClientConnection(network, address, {
      expectedClusterId,
      onReady: (ready) => void ready.write(1, question),
      onMessage: (from, { id, body }) => {
        if (id !== 1) return;
        answer = body;
        from.close(body.kind === 'failure' ? body.failure.message : 'done');
      },
      onHealth: () => undefined,
      onGoodbye: () => undefined,
      beforeFlush: () => undefined,
      onGone: ({ clusterId, release }, reason) => {
        cancel();
        stopListening();
        resolve({ body: answer, reason, clusterId, release });
      },
    });
    const cancel = timeOut(clock, timeoutMs, () =>
      connection.close(`no response within ${timeoutMs} ms`),
    );
    stopListening = onAbort(signal, () => connection.close('aborted'));
  });
}
