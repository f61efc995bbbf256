/**
 * The steps of the differential test, as data that can be printed and replayed. Revisions are
 * relative to the current one, comparison operands to the current state, and leases have small
 * numbers, so that a list stays meaningful when steps are removed. Keys and values have one
 * character per byte.
 */
import type { Compare, Selection, WatchFilter } from '../../../store';
import type { Auth, Json } from '../../../store/etcd/proto';

/** One key; with `to`, all from `from` up to it; with an empty `to`, all from `from` on. */
export interface KeysStep {
  readonly from: string;
  readonly to?: string;
}

/** A comparison in a transaction. */
export type CompareStep = { readonly keys: KeysStep; readonly operator: Compare['operator'] } & (
  | {
      readonly target: 'version' | 'createRevision' | 'modRevision';
      /** Added to the first key's current value of the target. */
      readonly offset: number;
    }
  | { readonly target: 'value'; readonly value: string }
  | { readonly target: 'leaseId'; readonly lease: number }
);

/** The filter and sort order of a range. */
export interface SelectionStep extends Pick<Selection, 'sortBy' | 'order'> {
  /** Each as a number of revisions before the current one. */
  readonly bounds: Readonly<Partial<Record<BoundName, number>>>;
}

/** The bounds of a {@link Selection}. */
export type BoundName = Exclude<keyof Selection, 'sortBy' | 'order'>;

/** An operation, alone or in a transaction. */
export type OperationStep =
  | {
      readonly do: 'put';
      readonly key: string;
      readonly value: string;
      /** 0 for none. */
      readonly lease: number;
      readonly withPrevious: boolean;
      readonly ignoreValue?: boolean;
      readonly ignoreLease?: boolean;
    }
  | { readonly do: 'deleteRange'; readonly keys: KeysStep; readonly withPrevious: boolean }
  | {
      readonly do: 'range';
      readonly keys: KeysStep;
      /** The number of revisions before the current one; absent for the latest state. */
      readonly back?: number;
      readonly limit: number;
      readonly keysOnly: boolean;
      readonly countOnly: boolean;
      readonly selection?: SelectionStep;
    }
  | TxnStep;

/** Revokes a lease. */
export interface RevokeStep {
  readonly do: 'revokeLease';
  readonly lease: number;
}

/** A transaction. */
export interface TxnStep {
  readonly do: 'txn';
  readonly compare: readonly CompareStep[];
  readonly success: readonly OperationStep[];
  readonly failure: readonly OperationStep[];
}

/** A request to the `Auth` service, in JSON. */
export interface AuthStep {
  readonly do: 'auth';
  readonly method: keyof typeof Auth;
  readonly request: Json;
}

/** One step. A watch stays open during later steps, until one of them has to wait for it. */
export type Step =
  | OperationStep
  | AuthStep
  /** Toggles authentication, creating the users the first time. */
  | { readonly do: 'switchAuth' }
  /** Runs as a limited user while authentication is on; all other steps run as root. */
  | { readonly do: 'as'; readonly user: string; readonly step: OperationStep | RevokeStep }
  | { readonly do: 'grantLease'; readonly lease: number; readonly ttlSeconds: number }
  | RevokeStep
  | { readonly do: 'keepAliveLease'; readonly lease: number }
  | { readonly do: 'leaseTimeToLive'; readonly lease: number; readonly withKeys: boolean }
  | { readonly do: 'leaseList' }
  | { readonly do: 'compact'; readonly back: number }
  /** Without `back`, the watch starts at the compact revision. */
  | {
      readonly do: 'watch';
      readonly keys: KeysStep;
      readonly back?: number;
      readonly filter: WatchFilter;
    };
