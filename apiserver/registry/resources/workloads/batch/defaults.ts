/** Defaults of Jobs and CronJobs (k8s: apis/batch/v1/defaults.go). */
import { absent, all, each, emptyText, ensured, inside, when } from '../../defaults/fill';
import { templateDefaults } from '../pod/defaults';
import { labelsFromTemplate } from '../templates';

/** The only defaults that a CronJob's job template gets. */
const nested = all(
  templateDefaults,
  inside('podFailurePolicy', each('rules', each('onPodConditions', emptyText({ status: 'True' })))),
);

/** The defaults of a Job's spec, including its pod template. */
export const jobDefaults = all(
  ensured(
    'spec',
    nested,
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

/** The defaults of a CronJob's spec, including its job template. */
export const cronJobDefaults = ensured(
  'spec',
  emptyText({ concurrencyPolicy: 'Allow' }),
  absent({ failedJobsHistoryLimit: 1, successfulJobsHistoryLimit: 3, suspend: false }),
  inside('jobTemplate', inside('spec', nested)),
);
