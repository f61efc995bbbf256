/** Defaults of the apps group and of ReplicationControllers (k8s: apis/apps/v1/defaults.go). */
import { valueAt } from '../../../../machinery/fields';
import type { JsonObject } from '../../../../machinery/object';
import {
  absent,
  all,
  each,
  emptyText,
  ensured,
  inside,
  roundedAmounts,
  when,
  type Fill,
} from '../../defaults/fill';
import { templateDefaults, volumeClaimDefaults } from '../pod/defaults';
import { labelsFromTemplate } from '../templates';

/** Counts the changes of a DaemonSet's template; its controller labels pods with the count. */
export const TEMPLATE_GENERATION = 'deprecated.daemonset.template.generation';

function rollingByDefault(limits: JsonObject): Fill {
  return all(
    emptyText({ type: 'RollingUpdate' }),
    when(({ type }) => type === 'RollingUpdate', ensured('rollingUpdate', absent(limits))),
    // Under another type, Kubernetes stores the limits that are left out as zeros.
    inside('rollingUpdate', absent({ maxSurge: 0, maxUnavailable: 0 })),
  );
}

/** Defaults a Deployment's replicas, limits, strategy and template. */
export const deploymentDefaults = ensured(
  'spec',
  templateDefaults,
  absent({ replicas: 1, revisionHistoryLimit: 10, progressDeadlineSeconds: 600 }),
  ensured('strategy', rollingByDefault({ maxSurge: '25%', maxUnavailable: '25%' })),
);

/** The defaults of a DaemonSet. The annotation is set here, so that the writer owns it. */
export const daemonSetDefaults = all(
  inside('metadata', ensured('annotations', absent<string>({ [TEMPLATE_GENERATION]: '0' }))),
  ensured(
    'spec',
    templateDefaults,
    absent({ revisionHistoryLimit: 10 }),
    ensured('updateStrategy', rollingByDefault({ maxSurge: 0, maxUnavailable: 1 })),
  ),
);

const claimTemplate = all(
  (claim) => ({ ...claim, apiVersion: 'v1', kind: 'PersistentVolumeClaim' }),
  volumeClaimDefaults,
  ensured(
    'status',
    emptyText({ phase: 'Pending' }),
    inside('capacity', roundedAmounts),
    inside('allocatedResources', roundedAmounts),
  ),
);

/** Defaults a StatefulSet's replicas, policies, update strategy and templates. */
export const statefulSetDefaults = ensured(
  'spec',
  templateDefaults,
  absent({ replicas: 1, revisionHistoryLimit: 10 }),
  emptyText({ podManagementPolicy: 'OrderedReady' }),
  ensured(
    'updateStrategy',
    when(({ type }) => type === undefined, absent({ type: 'RollingUpdate', rollingUpdate: {} })),
    inside('rollingUpdate', absent({ partition: 0 })),
  ),
  ensured(
    'persistentVolumeClaimRetentionPolicy',
    emptyText({ whenDeleted: 'Retain', whenScaled: 'Retain' }),
  ),
  each('volumeClaimTemplates', claimTemplate),
);

export const replicaSetDefaults = ensured('spec', templateDefaults, absent({ replicas: 1 }));

/** The defaults of a ReplicaSet, plus labels and a selector taken from the template. */
export const replicationControllerDefaults = all(
  replicaSetDefaults,
  labelsFromTemplate,
  inside('spec', (spec) => {
    const selector = valueAt(spec, 'template', 'metadata', 'labels');
    return selector === undefined ? spec : absent({ selector })(spec);
  }),
);
