/** Pods as their lister keeps them if only built-in controllers run, which never write a Pod. */
import { PODS, type Kind, type Pod } from './framework';

/** Pods with only the fields that those controllers read. Containers are most of a Pod. */
export const POD_SUMMARIES: Kind<Pod> = {
  ...PODS,
  summarize: (pod) => {
    const { apiVersion, kind, metadata, spec, status } = pod as Pod;
    const { nodeName, volumes } = spec;
    const { phase, conditions } = status;
    return {
      apiVersion,
      kind,
      metadata,
      spec: { nodeName, volumes },
      status: { phase, conditions },
    } as Pod;
  },
};
