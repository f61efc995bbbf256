/** Whether a Job is finished. */
import type { Job, JobCondition } from '../../apiserver/controllers';

/** The condition Complete or Failed, if one is true. */
export function finalCondition({ status }: Job): JobCondition | undefined {
  return status.conditions?.find(
    (each) => (each.type === 'Complete' || each.type === 'Failed') && each.status === 'True',
  );
}
