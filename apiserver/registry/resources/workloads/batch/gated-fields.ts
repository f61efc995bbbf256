/** The fields of a Job's spec that are behind feature gates. */
import { each, inside, without } from '../../defaults/fill';
import { gated, type GatedFields } from '../../gated-fields';

/** The fields of a Job, or of a CronJob's template. */
export const gatedJobFields: readonly GatedFields[] = [
  gated(
    'PodFailurePolicyName',
    inside('spec', inside('podFailurePolicy', each('rules', without('name')))),
  ),
  gated('WorkloadWithJob', inside('spec', without('scheduling'))),
];
