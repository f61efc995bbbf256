/** Etcd's public API, v3, generated from `etcd.proto`: services, methods and messages. */
export type { Given, MessageType, Method, MethodKind, Of } from '../../../base/protobuf';
export {
  AlarmAction as ALARM_ACTIONS,
  AlarmType as ALARM_TYPES,
  Auth,
  Cluster,
  Compare,
  CompareResult as COMPARE_RESULTS,
  CompareTarget as COMPARE_TARGETS,
  DeleteRangeRequest,
  DowngradeAction as DOWNGRADE_ACTIONS,
  Election,
  Event,
  EventType as EVENT_TYPES,
  FilterType as WATCH_FILTERS,
  Health,
  KeyValue,
  KV,
  LeaderKey,
  Lease,
  Lock,
  Maintenance,
  Permission,
  PutRequest,
  RangeRequest,
  RequestOp,
  ResponseHeader,
  ResponseOp,
  ServingStatus as SERVING_STATUSES,
  SortOrder as SORT_ORDERS,
  SortTarget as SORT_TARGETS,
  TxnRequest,
  TxnResponse,
  Type as PERMISSION_TYPES,
  Watch,
  WatchCreateRequest,
} from './generated/etcd';
export { EncodedPairs } from './encoded-pairs';
export { fromJson, toJson, type Json } from './json';
export { encodePieces, withEncodedPairs } from './pieces';
export { inParts } from './parts';
export { recordPairBytes, writeRecordPair } from './record-pair';
