/** etcd's v3 API, which a replica serves to any etcd client. */
export { EtcdServer } from './etcd-server';
export type { ServedMember } from './served-member';
export type { MeterCall, MeteredMethod } from './grpc';
