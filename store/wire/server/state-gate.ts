/** Which native requests a member serves while it knows that its state is incomplete. */
import { storeError, type StoreError } from '../../errors';
import type { ClientBody } from '../messages';

/**
 * - `awaitsAuthentication`: the settings demand authentication, which is not enabled yet.
 * - `joining`: a new member has neither received its first snapshot nor replayed the log.
 * - `missedAuthentication`: the member knows of an `auth enable` that it has yet to apply.
 * - `unheard`: since its start, too few peers have told the member whether it has missed one.
 */
export type Gap = 'awaitsAuthentication' | 'joining' | 'missedAuthentication' | 'unheard';

/** What a server asks of its member before each request. */
export interface StateGate {
  gap(): Gap | undefined;
  /** Delays a rejection that a client would react to at once. */
  afterPause(run: () => void): void;
}

/** The requests that describe the member itself, or wait for the leader. */
const WITHOUT_STATE: readonly ClientBody['kind'][] = ['status', 'load', 'currentRevision'];

/** `ConnectionAccess` hides the log IDs, and gives a snapshot only to a member that rebuilds. */
const WITHOUT_USERS = [...WITHOUT_STATE, 'memberList', 'openSnapshot', 'readSnapshot'] as const;

const RULES: Record<Gap, { readonly reason: string; readonly served: typeof WITHOUT_STATE }> = {
  awaitsAuthentication: { reason: 'authentication is not enabled yet', served: [] },
  joining: { reason: 'the member is joining, and has not caught up', served: WITHOUT_STATE },
  missedAuthentication: {
    reason: 'the member has missed "auth enable", and has not caught up',
    served: WITHOUT_USERS,
  },
  unheard: {
    reason:
      'the member has reached no majority since its start, so it cannot know whether ' +
      'authentication is on. Start its peers, or stop it and run keelson snapshot salvage',
    served: WITHOUT_USERS,
  },
};

/** Why a client must try elsewhere or later. `isTrusted`: it has full access without a login. */
export function gapRefusal(
  gap: Gap,
  { kind }: Pick<ClientBody, 'kind'>,
  isTrusted: boolean,
): StoreError | undefined {
  // Users and roles do not apply to it, so to this client the member merely lags.
  if (isTrusted && (gap === 'missedAuthentication' || gap === 'unheard')) return undefined;
  // `openStore` asks its own member whether it still has to join.
  if (isTrusted && gap === 'joining' && kind === 'memberList') return undefined;
  return RULES[gap].served.includes(kind) ? undefined : gapError(gap);
}

/** Names the gap as the cause of a rejection. */
export function gapError(gap: Gap): StoreError {
  return storeError('RAFT_NO_LEADER', `Request rejected: ${RULES[gap].reason}`);
}
