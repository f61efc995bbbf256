/** The kinds of messages that a connection serves, by what serves them. */
import type { LeaseBody } from '../lease-calls';
import type { ClientBody } from '../messages';
import type { MemberBody } from './member-calls';
import type { RetainedBody } from './read-calls';
import type { WriteBody } from './write-calls';

/** Opens a watch. */
export type WatchBody = Extract<ClientBody, { readonly kind: 'watch' }>;

type ReadBody = Extract<
  ClientBody,
  {
    readonly kind:
      | ('get' | 'list' | 'count' | 'currentRevision' | 'status' | 'transferLeadership')
      | ('openSnapshot' | 'readSnapshot' | 'sizes' | 'load');
  }
>;

/** A message that gets exactly one response. */
export type RequestBody = ReadBody | RetainedBody | MemberBody | LeaseBody | WriteBody;
