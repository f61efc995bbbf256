/** The rule `ignore-missing`: a Pod starts as if the Secrets and ConfigMaps it lacks were empty. */
import type { Pod } from '../../apiserver/controllers';
import type { PodSurroundings, PodStep } from './pod-step';
import { describeNeed, unmetNeeds, type Need, type Referenced } from './references';

/** The reason of the Event from which the finding `missing-reference` is made. */
export const MISSING_REFERENCE = 'MissingReference';

/** Runs `step`, with stand-ins and a warning if the rule applies to the Pod. Pure. */
export function ignoringMissing(
  step: (pod: Pod, around: PodSurroundings) => PodStep | undefined,
  pod: Pod,
  around: PodSurroundings,
): PodStep | undefined {
  const unmet = around.rules.ignoresMissing(pod) ? unmetNeeds(pod, around.objects) : [];
  if (unmet.length === 0) return step(pod, around);
  const result = step(pod, { ...around, objects: withStandIns(pod, around.objects, unmet) });
  if (result?.events.some(({ reason }) => reason === 'Started') !== true) return result;
  const message = `Started without ${unmet.map(describeNeed).join('; ')}`;
  const warning = { type: 'warning', reason: MISSING_REFERENCE, message } as const;
  return { ...result, events: [warning, ...result.events] };
}

function withStandIns(pod: Pod, objects: Referenced, unmet: readonly Need[]): Referenced {
  const completed =
    <Kind extends Need['kind']>(kind: Kind) =>
    (name: string): ReturnType<Referenced[Kind]> => {
      const object = objects[kind](name);
      const need = unmet.find((each) => each.kind === kind && each.name === name);
      const { namespace } = pod.metadata;
      const data = { ...object?.data, ...Object.fromEntries(need?.keys.map((k) => [k, '']) ?? []) };
      const standIn = { apiVersion: 'v1', kind, metadata: { namespace, name }, ...object, data };
      return (need === undefined ? object : standIn) as ReturnType<Referenced[Kind]>;
    };
  return { ...objects, Secret: completed('Secret'), ConfigMap: completed('ConfigMap') };
}
