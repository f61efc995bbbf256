/** The runner type that the parts of the `TxnKv` conformance suite share. */
import type { Test } from 'tap';
import type { TxnKv } from '../kv';

/** Abilities that a third-party store may lack. */
export type Ability =
  | 'cuts answers by their size'
  | 'names revisions in failures'
  | 'has events at the compact revision';

/** Runs a subtest on a fresh, empty store, or skips it if the store lacks the `needed` ability. */
export type WithKv = (
  name: string,
  run: (t: Test, kv: TxnKv) => Promise<void>,
  needed?: Ability,
) => Promise<unknown>;
