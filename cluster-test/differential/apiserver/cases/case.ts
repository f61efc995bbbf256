/** The requests that both servers get. A line of a cases file is one `Case` as JSON. */
import type { Json } from '../../../../apiserver/machinery/object';
import type { WebhookHandler } from '../../../../apiserver/test-support/webhook-server';
import type { Mutation } from './mutations';

/**
 * One request. `$NS` stands for the suite's namespace and makes other names unique too;
 * `${1.metadata.uid}` stands for that part of the same server's response to step 1.
 */
export interface Step {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** Sent as JSON; a string is sent verbatim. */
  readonly body?: Json;
  /** Sends the body in this encoding, whatever the headers say. */
  readonly encoding?: 'yaml' | 'protobuf';
  /** In place of `body`: the previous step's response, with this mutation. */
  readonly edit?: Mutation;
  /** Only the status code is compared. */
  readonly setup?: boolean;
  /** The request is repeated, or the watch is read, until `CODE BODY` matches this pattern. */
  readonly until?: string;
  /** Compares only this field of the response, or the item with this name in that field. */
  readonly select?: readonly [field: string, name?: string];
  /** Does not compare what webhooks received, where the number or order of calls is open. */
  readonly ignoreCalls?: boolean;
  /** In a scenario: patterns for `CODE BODY WARNINGS CALLS`, checked without a real server. */
  readonly expect?: readonly RegExp[];
}

/** The unit that is counted and reported. */
export interface Case {
  readonly name: string;
  readonly steps: readonly Step[];
  /** The next case may start while this one waits for the end of a watch. */
  readonly overlaps?: boolean;
}

/**
 * Cases that share a namespace and the objects of `setup`, whose steps are numbered first. Where
 * there are several cases they use dry run, so that each is independent of the others.
 */
export interface Suite {
  readonly name: string;
  readonly setup: readonly Step[];
  readonly cases: readonly Case[];
  /**
   * Handlers by path, for an HTTPS server on loopback; what it receives is compared too. Steps name
   * it by `$WEBHOOK` (its origin), `$WEBHOOK_PORT`, `$CA_BUNDLE` and `$LEAF_BUNDLE`. Both API
   * servers use the same handlers at once, so these must keep no state.
   */
  readonly webhooks?: Readonly<Record<string, WebhookHandler>>;
  /** Rewrites a step's list of `{ method, url, body }` before it is compared, to sort it, say. */
  readonly normaliseCalls?: (calls: Json) => Json;
  /** Compares the calls of a whole case at its last step, for servers that call at other times. */
  readonly poolCalls?: boolean;
  /** Whether a difference in an error message fails the run. */
  readonly exactWording?: boolean;
  /** Whether the content type and indentation of responses are compared too. */
  readonly comparesEncoding?: boolean;
}

/** The headers that select a patch type. */
export const PATCH_HEADERS = {
  merge: { 'content-type': 'application/merge-patch+json' },
  strategic: { 'content-type': 'application/strategic-merge-patch+json' },
  json: { 'content-type': 'application/json-patch+json' },
  apply: { 'content-type': 'application/apply-patch+yaml' },
} as const;

/** A case with a namespace of its own. */
export function isolated(one: Case, setup: readonly Step[] = []): Suite {
  return { name: one.name, setup, cases: [one] };
}
