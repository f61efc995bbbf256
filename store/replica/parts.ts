/** What a replica is joined from, and what it then consists of. */
import type { Clock } from '../../base/ports/clock';
import type { Network } from '../../base/ports/network';
import type { PeerTransport, RaftNode, Wal } from '../../raft';
import type { MemberPeers } from '../../raft/service';
import type { LogMarks } from '../founding';
import type { Revision } from '../kv';
import type { LoadMonitor } from '../load/load-monitor';
import type { KvServer, MemberKeys } from '../wire';
import type { Applier } from './applier';
import type { AssembledStore } from './assemble-store';
import type { Completeness } from './completeness';
import type { ProposerHealth } from './leader-health';
import type { LeaderLink } from './leader-link';
import type { AuthEvidence } from './membership/auth-evidence';
import type { AuthHearing } from './membership/auth-hearing';
import type { AuthSpread } from './membership/auth-spread';
import type { ClientMemory } from '../client-memory';
import type { ClientUrls } from './membership/client-urls';
import type { FoundingCheck } from './membership/founding-check';
import type { MemberRecords } from './records/member-records';
import type { RaisingProposer } from './recovery/provisional-revision';
import type { ReplicaFigures } from './replica-figures';
import type { ReplicaState } from './replica-state';
import type { Withdrawals } from './withdrawal/withdrawals';

/** What a running replica holds. */
export interface Parts {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  readonly node: RaftNode;
  readonly transport: PeerTransport;
  readonly state: ReplicaState;
  readonly applier: Applier;
  readonly assembled: AssembledStore;
  readonly server: KvServer;
  readonly clientMemory: ClientMemory;
  readonly completeness: Completeness;
  readonly spread: AuthSpread;
  readonly hearing: AuthHearing;
  readonly network: Network;
  readonly withdrawals: Withdrawals | undefined;
  readonly load: LoadMonitor;
  readonly health: ProposerHealth;
  readonly link: LeaderLink;
  readonly memberPeers: MemberPeers;
  readonly keys: MemberKeys | undefined;
  readonly foundings: FoundingCheck;
  /** Call it once the transport is closed. */
  readonly notePeerRuns: () => void;
  readonly records: MemberRecords;
  readonly figures: () => ReplicaFigures;
  readonly raising: RaisingProposer | undefined;
  readonly failed: Promise<never>;
  readonly fail: (error: unknown) => void;
  /** Resolves when a peer reports that this member was removed from the cluster. */
  readonly removed: Promise<void>;
}

/** The storage that was opened for a replica. */
export interface Opened {
  readonly state: ReplicaState;
  readonly wal: Wal;
  /** See `MemberStatus.rebuiltMs`. */
  readonly rebuiltMs: number;
  /** The members' logs as they were at this one's first start, if it recorded them. */
  readonly agreedLogs: LogMarks;
  readonly records: MemberRecords;
  /** The revision of a restored state that awaits its raise. */
  readonly provisional: Revision | undefined;
  readonly clientUrls: ClientUrls;
  readonly keys: MemberKeys | undefined;
  readonly evidence: AuthEvidence;
}
