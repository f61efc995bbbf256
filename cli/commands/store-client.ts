/** A client of the store for one command, and what to do about its failures. */
import { hasCode } from '../../base/error';
import { CommandError, describeFailure } from '../../base/failure';
import { RealClock, systemRandom } from '../../base/node';
import type { StoreOptions } from '../../setup/settings/options';
import { withStoreAccess } from '../../admin/access/command-access';
import type { Need } from '../../admin/access/library-access';
import type { StoreAccess } from '../../setup/connect/store-access';
import { createKvClient, type KvClient } from '../../store/wire';
import { removeCopyOnSignal } from './exit-on-signal';

/** Like {@link withStoreClient}, for a command that stands for a program: faults reach it. */
export const withUsersClient: typeof withStoreClient = (flags, need, run) =>
  withStoreClient({ ...flags, program: 'command' }, need, run);

/** Runs `run` with a client of the store that the flags name. */
export async function withStoreClient(
  flags: StoreOptions & { readonly program?: string },
  need: Need,
  run: (client: KvClient, access: StoreAccess) => Promise<void>,
): Promise<void> {
  if (need === 'read') removeCopyOnSignal(flags);
  await withStoreAccess(flags, need, async (access) => {
    const { network, endpoints } = access;
    const client = createKvClient({
      network,
      clock: new RealClock(),
      random: systemRandom().random,
      endpoints,
    });
    try {
      await run(client, access);
    } catch (error) {
      throw withHint(error);
    } finally {
      client.close();
    }
  });
}

/** Aborts when the user stops the command. */
export function stopSignal(): AbortSignal {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  return stop.signal;
}

/** Adds what to do to a failure of the store. */
function withHint(error: unknown): unknown {
  const hints = [
    ['STORE_UNREACHABLE', 'Is `keelson up` or `keelson serve` running?'],
    ['STORE_AUTH_REFUSED', 'Check --user and its roles.'],
    ['STORE_COMPACTED', 'Omit --revision, or use a later one.'],
    ['STORE_CONNECTION_LOST', 'The write may have been applied: check with `keelson kv get`.'],
    ['STORE_LEASE_NOT_FOUND', 'See `keelson lease list`.'],
    ['STORE_TIMEOUT', 'The cluster may have lost quorum: see `keelson status`.'],
    ['RAFT_NO_LEADER', 'The cluster may have lost quorum: see `keelson status`.'],
  ] as const;
  const hint = hints.find(([code]) => hasCode(error, code));
  return hint === undefined ? error : new CommandError(`${describeFailure(error)}. ${hint[1]}`);
}
