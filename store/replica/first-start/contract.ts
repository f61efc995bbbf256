/** What a first start is given, and what it finds. */
import type { EmptyMember } from '../../../raft/identity';
import type { MemberAddress } from '../../membership';
import type { ReplicaConfig, ReplicaOptions } from '../replica-options';

export interface FirstStartOptions extends EmptyMember, Pick<ReplicaConfig, 'joinLogin'> {
  readonly signal?: AbortSignal | undefined;
}

/** What a first start acts on. */
export interface FirstStartPorts extends Pick<
  ReplicaOptions,
  'disk' | 'network' | 'clock' | 'random' | 'logRandom' | 'logger' | 'originOf' | 'faults'
> {
  /** Throws unless the member's path still leads to the same directory, and that has no data. */
  readonly requireEmpty: () => void;
  /** The newest backup of the cluster that the member would found, if it has keys. */
  readonly findBackup?: (() => Promise<string | undefined>) | undefined;
  /** Called after each round that ends in a wait. */
  readonly onWait?: ((wait: FirstStartWait) => void) | undefined;
}

/** Why a first start goes on. */
export interface FirstStartWait {
  readonly reason: string;
  /** Whether a peer is silent, so that the wait may not end by itself. */
  readonly lacksPeer: boolean;
}

/** Who the member is. */
export type FirstIdentity =
  | { readonly kind: 'founder' }
  /** The member has yet to add itself. */
  | { readonly kind: 'joiner'; readonly clusterId: string }
  /** The cluster lists it, and it has never run. */
  | {
      readonly kind: 'added';
      readonly clusterId: string;
      readonly memberId: string;
      readonly name: string;
      readonly members: readonly MemberAddress[];
    };
