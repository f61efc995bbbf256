/**
 * Keeps an RBAC policy current by watching the four RBAC resources, so that authorization reads
 * neither the store nor a cache. When a watch ends, it restarts from the current state.
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { GroupResource } from '../machinery/object';
import { followObjects, type ObjectSink, type Storage } from '../storage';
import { RbacAuthorizer } from './rbac';
import { RbacPolicy } from './rbac-policy';
import { RBAC_GROUP } from './rbac-rules';

export interface RbacAuthorizerParts {
  readonly storageOf: (resource: GroupResource) => Storage;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Runs a loop from when the storages are ready until the server closes. */
  readonly runBeside: (loop: (signal: AbortSignal) => Promise<void>) => void;
}

/** An RBAC authorizer that follows the stored roles and bindings. */
export function rbacAuthorizer(parts: RbacAuthorizerParts): RbacAuthorizer {
  const policy = new RbacPolicy();
  const setRole: ObjectSink = (path, object) => policy.setRole(path, object);
  const setBinding: ObjectSink = (path, object) => policy.setBinding(path, object);
  const sinks = {
    clusterroles: setRole,
    roles: setRole,
    clusterrolebindings: setBinding,
    rolebindings: setBinding,
  };
  const filled = Object.entries(sinks).map(
    ([resource, sink]) =>
      new Promise<void>((resolve) => {
        const storage = parts.storageOf({ group: RBAC_GROUP, resource });
        parts.runBeside((signal) =>
          followObjects(parts, { storage, sink, filled: resolve }, signal),
        );
      }),
  );
  return new RbacAuthorizer(
    policy,
    Promise.all(filled).then(() => undefined),
  );
}
