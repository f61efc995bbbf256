/** The routes of the JSON gateway, from the `http_path` options of the `.proto` files. */
import {
  Auth,
  Cluster,
  Election,
  KV,
  Lease,
  Lock,
  Maintenance,
  Watch,
  type Method,
  type MethodKind,
} from '../proto';

type AnyMethod = Method<MethodKind, object, object>;

/** The gRPC method for each gateway path. */
export const METHODS_BY_URL: ReadonlyMap<string, AnyMethod> = new Map(
  [Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch]
    .flatMap((service) => Object.values<AnyMethod>(service))
    .flatMap((method) => method.httpPaths.map((path) => [path, method] as const)),
);
