/** Replica counts in the status of workloads (k8s: apps/validation). */
import { invalidField } from '../../../../machinery/field-error';
import type { FieldName } from '../../../../machinery/field-names';
import { numberAt } from '../../../../machinery/fields';
import { inside, without } from '../../defaults/fill';
import { gated } from '../../gated-fields';
import type { ChangeCheck } from '../../validation/change';
import { all, collect, object, type Check } from '../../validation/check';
import { counts } from '../counts';

/** The gated field `status.terminatingReplicas` of a Deployment or ReplicaSet. */
export const terminatingReplicas = gated(
  'DeploymentReplicaSetTerminatingReplicas',
  inside('status', without('terminatingReplicas')),
);

/** Checks that no field in `names` exceeds the field `total`, which the message calls `shown`. */
function atMost(total: FieldName, shown: string, ...names: readonly FieldName[]): Check {
  return object((status, at) =>
    collect(names, (name) => {
      const count = numberAt(status, name) ?? 0;
      if (count <= (numberAt(status, total) ?? 0)) return [];
      return [invalidField(`${at}.${name}`, count, `cannot be greater than ${shown}`)];
    }),
  );
}

function replicas(...names: readonly FieldName[]): Check {
  return all(counts('replicas', ...names), atMost('replicas', 'status.replicas', ...names));
}

const availableAreReady = (shown: string): Check =>
  atMost('readyReplicas', shown, 'availableReplicas');

function statusUpdate(...checks: readonly Check[]): ChangeCheck {
  const check = all(
    counts('observedGeneration', 'terminatingReplicas', 'collisionCount'),
    ...checks,
  );
  return ({ status }, old) => {
    const errors = check(status, 'status');
    const collisions = numberAt(status, 'collisionCount');
    const before = numberAt(old, 'status', 'collisionCount');
    if (before === undefined || (collisions !== undefined && collisions >= before)) return errors;
    return [
      ...errors,
      invalidField('status.collisionCount', collisions ?? 0, 'cannot be decremented'),
    ];
  };
}

/** Validates the status of a ReplicaSet or ReplicationController. */
export const replicaSetStatusErrors = statusUpdate(
  replicas('fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'),
  availableAreReady('readyReplicas'),
);

/** Validates the status of a Deployment. */
export const deploymentStatusErrors = statusUpdate(
  counts('unavailableReplicas'),
  replicas('updatedReplicas', 'readyReplicas', 'availableReplicas'),
  availableAreReady('readyReplicas'),
);

/** Validates the status of a StatefulSet. */
export const statefulSetStatusErrors = statusUpdate(
  replicas('readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'),
  availableAreReady('status.readyReplicas'),
);

/** Validates the status of a DaemonSet. */
export const daemonSetStatusErrors = statusUpdate(
  counts(
    'currentNumberScheduled',
    'numberMisscheduled',
    'desiredNumberScheduled',
    'numberReady',
    'updatedNumberScheduled',
    'numberAvailable',
    'numberUnavailable',
  ),
);
