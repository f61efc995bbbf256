/** Etcd's API, v3: a replica serves it to everybody who has a client of etcd. */
export { EtcdServer } from './etcd-server';
export { HeldMemory } from './held-memory';
export type { WebPages } from './gateway/gateway';
export type { ServedMember } from './served-member';
