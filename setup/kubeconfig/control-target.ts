/** What a client needs to reach an API server. */
import type { AgentOptions } from 'node:https';

/** An API server and the credentials for it. */
export interface ControlTarget {
  readonly url: string;
  readonly tls: Pick<
    AgentOptions,
    'ca' | 'cert' | 'key' | 'servername' | 'checkServerIdentity' | 'rejectUnauthorized'
  >;
  readonly token?: string | undefined;
  /** Sent with every request, to impersonate a user. */
  readonly headers?: Readonly<Record<string, string[]>>;
  /** What to try if the server is unreachable, as a sentence. */
  readonly unreachableHint?: string | undefined;
}
