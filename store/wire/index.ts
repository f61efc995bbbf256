/** The wire between API servers and replicas: `TxnKv` over a `Network`. */
export {
  BY_COMMON_NAME,
  byCertificate,
  type CertificateRule,
  type Identified,
} from './access/identity';
export { MEMBER_LOGIN, MemberKeys } from './access/member-keys';
export { Passwords } from './access/passwords';
export type { Tap, TapClient, TappedWatch, Taps } from './access/tap';
export { UserStore } from './access/user-store';
export { withLogin } from './client/with-login';
export {
  createKvClient,
  type AbortableKvClient,
  type KvClient,
  type KvClientOptions,
} from './client/kv-client';
export { EndpointLine } from './client/endpoint-line';
export { askEndpoint, askMembers, askTicket, type EndpointStatus } from './client/endpoint-status';
export { hasProxyResponded, unadvertised } from './client/member-following';
export { KvServer, type LeaderHealth } from './server/kv-server';
export { ANY_ORIGIN, sharedTlsOrigin, type LinkOrigin, type OriginOf } from './server/link-origin';
export type { ServedMembership } from './server/member-calls';
export { notAdded, type KnownMembers, type Outsiders } from './server/peer-access';
export { Questions } from './client/questions';
export { openRemoteSnapshot } from './client/remote-snapshot';
export { RequestCounts, type RequestCount } from './server/request-counts';
export type { SnapshotReading, SnapshotRequest } from './server/served-snapshot';
export { serveStatusOnly } from './server/status-only';
export type {
  LeasedAttempt,
  TxnAttempt,
  LeaseKeysOptions,
  RenewalOptions,
  ServedLeases,
  ServedStore,
  WatchHandle,
  WatchSink,
  WatchSource,
} from './server/watch-source';
export { HOLD_MS_MAX, LAPSE_MS } from './claims';
export type { MemberTurn } from './client/client-connection';
export type { MemberTurns } from './server/member-turns';
export { Turns } from './turns';
export type { Gap, StateGate } from './server/state-gate';
export { withHelloCheck, type HelloCheck } from './client/with-hello-check';
