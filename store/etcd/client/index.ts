/** The store's contract, implemented on an external etcd. */
export { EtcdCompactor } from './compactor';
export { EtcdKv } from './etcd-kv';
