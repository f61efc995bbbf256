/** Defaults of Jobs and CronJobs (k8s: apis/batch/v1/defaults.go). */
import type { FeatureGates } from '../../../../features';
import {
  absent,
  all,
  each,
  emptyText,
  ensured,
  inside,
  when,
  type Fill,
} from '../../defaults/fill';
import { templateDefaults } from '../pod/defaults';
import { labelsFromTemplate } from '../templates';

const conditionStatus = inside(
  'podFailurePolicy',
  each('rules', each('onPodConditions', emptyText({ status: 'True' }))),
);

/** The defaults of a Job's spec, including its pod template. */
export const jobDefaults = all(
  ensured(
    'spec',
    templateDefaults,
    conditionStatus,
    when(
      ({ parallelism }) => parallelism === undefined,
      absent({ completions: 1, parallelism: 1 }),
    ),
    when(
      ({ backoffLimitPerIndex }) => backoffLimitPerIndex !== undefined,
      absent({ backoffLimit: 2 ** 31 - 1 }),
    ),
    when(
      ({ podFailurePolicy }) => podFailurePolicy !== undefined,
      absent({ podReplacementPolicy: 'Failed' }),
    ),
    absent({
      backoffLimit: 6,
      completionMode: 'NonIndexed',
      manualSelector: false,
      podReplacementPolicy: 'TerminatingOrFailed',
      suspend: false,
    }),
  ),
  labelsFromTemplate,
);

/** The defaults of a CronJob's spec, including the few of its job template. */
export const cronJobDefaults = (gates: FeatureGates): Fill =>
  ensured(
    'spec',
    emptyText({ concurrencyPolicy: 'Allow' }),
    absent({ failedJobsHistoryLimit: 1, successfulJobsHistoryLimit: 3, suspend: false }),
    inside(
      'jobTemplate',
      inside(
        'spec',
        templateDefaults,
        when(() => gates.isEnabled('CronJobConditionDefault'), conditionStatus),
      ),
    ),
  );
