/** Which native requests a member serves while it knows that its state is incomplete. */
import { storeError, type StoreError } from '../../errors';
import type { ClientBody } from '../messages';

/**
 * - `awaitsAuthentication`: the settings demand authentication, which is not enabled yet.
 * - `joining`: a new member has neither received its first snapshot nor replayed the log.
 * - `missedAuthentication`: the member knows of an `auth enable` that it has yet to apply.
 */
export type Gap = 'awaitsAuthentication' | 'joining' | 'missedAuthentication';

/** What a server asks of its member before each request. */
export interface StateGate {
  gap(): Gap | undefined;
  /** Delays a rejection that a client would react to at once. */
  afterPause(run: () => void): void;
}

/** The requests that describe the member itself, or wait for the leader. */
const WITHOUT_STATE: readonly ClientBody['kind'][] = ['status', 'load', 'currentRevision'];

const RULES: Record<Gap, { readonly reason: string; readonly served: typeof WITHOUT_STATE }> = {
  awaitsAuthentication: { reason: 'authentication is not enabled yet', served: [] },
  joining: { reason: 'the member is joining, and has not caught up', served: WITHOUT_STATE },
  missedAuthentication: {
    reason: 'the member has missed "auth enable", and has not caught up',
    // `ConnectionAccess` hides the log IDs, and gives a snapshot only to a member that rebuilds.
    served: [...WITHOUT_STATE, 'memberList', 'openSnapshot', 'readSnapshot'],
  },
};

/** Why a client must try elsewhere or later. `isTrusted`: it has full access without a login. */
export function gapRefusal(
  gap: Gap,
  { kind }: Pick<ClientBody, 'kind'>,
  isTrusted: boolean,
): StoreError | undefined {
  // Users and roles do not apply to it, so to this client the member merely lags.
  if (isTrusted && gap === 'missedAuthentication') return undefined;
  // `openStore` asks its own member whether it still has to join.
  if (isTrusted && gap === 'joining' && kind === 'memberList') return undefined;
  const { reason, served } = RULES[gap];
  if (served.includes(kind)) return undefined;
  return storeError('RAFT_NO_LEADER', `Request rejected: ${reason}`);
}
