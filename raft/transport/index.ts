/** The transport between members. */
export { decodeHello } from './codec';
export { CLOSE_CODES } from './hello';
export { PeerTransport, type PeerTransportOptions } from './peer-transport';
export {
  DEFAULT_SNAPSHOT_STREAM,
  type SnapshotOffer,
  type SnapshotReceiver,
  type SnapshotSendResult,
  type SnapshotSink,
  type SnapshotStreamSettings,
  type SnapshotVerdict,
  type StateSnapshot,
} from './snapshot-types';
export type { PeerOptions, PeerStatus, Transport, TransportReceiver } from './transport';
