/** Asks every member for its load. Each responds by itself, so no quorum is needed. */
import { NO_ID } from '../base/encoding/hex-id';
import { CommandError } from '../base/failure';
import { RealClock } from '../base/node';
import type { Clock } from '../base/ports/clock';
import { isStoreError } from '../store/errors';
import { mergeLoad, type ClusterLoad, type MemberLoad } from '../store/load/cluster-load';
import type { LoadReport } from '../store/load/load-monitor';
import type { MemberAddress } from '../store/membership';
import { Questions } from '../store/wire';
import type { StoreAccess } from '../setup/connect/store-access';

const TIMEOUT_MS = 3_000;

interface Response {
  /** Empty if nothing has responded. */
  readonly memberId: string;
  readonly members: readonly MemberAddress[];
  readonly load: MemberLoad<LoadReport>;
}

/** The members at the last sample, which keep a live table going when its only endpoint fails. */
const lastMembers = new WeakMap<StoreAccess, readonly MemberAddress[]>();

/** One sample, at once. Throws a `CommandError` if the caller lacks the root role. */
export async function clusterLoad(
  access: StoreAccess,
  clock: Clock = new RealClock(),
): Promise<ClusterLoad> {
  const first = await Promise.all(access.endpoints.map((address) => ask(access, clock, address)));
  const listed = new Map(first.flatMap((each) => each.members).map((it) => [it.memberId, it]));
  if (listed.size > 0) lastMembers.set(access, [...listed.values()]);
  const members = lastMembers.get(access) ?? access.members;
  const loads = await Promise.all(
    members.map(async ({ memberId, name, address }): Promise<Response['load']> => {
      const missing = (reason: string) =>
        ({ name, address, state: 'unreachable', reason }) as const;
      const known =
        first.find((each) => each.memberId === memberId) ??
        first.find((each) => each.load.address === address);
      if (known === undefined && address === '') return missing('it has announced no client URL');
      const found = known ?? (await ask(access, clock, address));
      if (found.memberId === NO_ID) return missing('it has no data yet');
      const isOther = found.memberId !== '' && found.memberId !== memberId;
      return isOther ? missing('its address leads to another member') : { ...found.load, name };
    }),
  );
  for (const { memberId, load } of first) {
    if (!members.some((it) => it.memberId === memberId || it.address === load.address))
      loads.push(load);
  }
  for (const load of loads) {
    if (load.state === 'denied' && !loads.some(({ state }) => state === 'ok'))
      throw new CommandError(
        `${load.reason}. Showing the load requires --user with the root role.`,
      );
  }
  loads.sort((a, b) => a.name.localeCompare(b.name));
  return mergeLoad(loads, (ms) => new Date(ms).toISOString());
}

async function ask({ network }: StoreAccess, clock: Clock, address: string): Promise<Response> {
  const questions = new Questions({
    network,
    clock,
    address,
    silenceMs: TIMEOUT_MS,
    subject: 'Reading the load',
  });
  try {
    const { members, ...report } = await questions.ask({ kind: 'load' }, 'load');
    return {
      memberId: questions.memberId,
      members,
      load: { ...report, name: '', address, state: 'ok' },
    };
  } catch (error) {
    if (!isStoreError(error)) throw error;
    const state = error.code === 'STORE_AUTH_REFUSED' ? 'denied' : 'unreachable';
    const reason = error.message.replace(/^Reading the load .*? failed: /, '');
    return {
      memberId: questions.memberId,
      members: [],
      load: { name: '', address, state, reason },
    };
  } finally {
    questions.close('done');
  }
}
