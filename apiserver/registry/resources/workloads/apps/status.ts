/** Replica counts in the status of workloads. */
import { invalidField } from '../../../../machinery/field-error';
import type { KubernetesObject } from '../../../../machinery/object';
import { numberAt } from '../../fields';
import { type FieldErrors } from '../../validation/check';

type StatusCheck = (object: KubernetesObject) => FieldErrors;

/** None of these is negative. */
function counts(...names: readonly string[]): StatusCheck {
  return ({ status }) =>
    names
      .filter((name) => (numberAt(status, name) ?? 0) < 0)
      .map((name) => {
        const detail = 'must be greater than or equal to 0';
        return invalidField(`status.${name}`, numberAt(status, name), detail);
      });
}

/** None of these is more than there are in all. */
function atMost(all: string, shown: string, ...names: readonly string[]): StatusCheck {
  return ({ status }) =>
    names
      .filter((name) => (numberAt(status, name) ?? 0) > (numberAt(status, all) ?? 0))
      .map((name) => {
        const detail = `cannot be greater than ${shown}`;
        return invalidField(`status.${name}`, numberAt(status, name), detail);
      });
}

function together(...checks: readonly StatusCheck[]): StatusCheck {
  return (object) => checks.flatMap((check) => check(object));
}

function replicas(...names: readonly string[]): StatusCheck {
  return together(
    counts('observedGeneration', 'replicas', ...names),
    atMost('replicas', 'status.replicas', ...names),
    atMost('readyReplicas', 'readyReplicas', 'availableReplicas'),
  );
}

const replicaSets = replicas('fullyLabeledReplicas', 'readyReplicas', 'availableReplicas');

/** By resource. */
export const workloadStatusValidations: Readonly<Record<string, StatusCheck>> = {
  daemonsets: counts(
    ...['currentNumberScheduled', 'numberMisscheduled', 'desiredNumberScheduled', 'numberReady'],
    ...['observedGeneration', 'updatedNumberScheduled', 'numberAvailable', 'numberUnavailable'],
  ),
  deployments: together(
    replicas('updatedReplicas', 'readyReplicas', 'availableReplicas'),
    counts('unavailableReplicas'),
  ),
  replicasets: replicaSets,
  replicationcontrollers: replicaSets,
  statefulsets: together(
    counts('replicas', 'readyReplicas', 'currentReplicas', 'updatedReplicas', 'availableReplicas'),
    atMost('replicas', 'status.replicas', 'readyReplicas', 'currentReplicas', 'updatedReplicas'),
    atMost('replicas', 'status.replicas', 'availableReplicas'),
    atMost('readyReplicas', 'status.readyReplicas', 'availableReplicas'),
  ),
};
