/** SelfSubjectRulesReview: the caller's permissions in a namespace (K70). */
import type { JsonObject } from '../../machinery/object';
import { badRequest } from '../../machinery/status';
import { heldRules } from '../authorize';
import type { Authorizer, PolicyRule } from '../authorizer';
import { textAt } from '../../machinery/fields';
import type { Review } from './review';

/** Lists the caller's rules, and marks the result incomplete if some cannot be listed. */
export function selfSubjectRulesReview(authorizer: Authorizer): Review {
  return async ({ object, user }) => {
    const namespace = textAt(object, 'spec', 'namespace');
    if (namespace === '') throw badRequest('no namespace on request');
    const { rules, problems } = await heldRules(authorizer, user, namespace);
    const status = {
      incomplete: problems.length > 0,
      nonResourceRules: rules.filter(isAboutPaths).map(nonResourceRule),
      resourceRules: rules.filter((rule) => !isAboutPaths(rule)).map(resourceRule),
      ...(problems.length === 0 ? {} : { evaluationError: problems.join(', ') }),
    };
    return { ...object, metadata: {}, spec: {}, status };
  };
}

function isAboutPaths({ nonResourceURLs }: PolicyRule): boolean {
  return nonResourceURLs.length > 0;
}

function nonResourceRule({ verbs, nonResourceURLs }: PolicyRule): JsonObject {
  return { verbs, nonResourceURLs };
}

function resourceRule({ verbs, apiGroups, resources, resourceNames }: PolicyRule): JsonObject {
  const names = resourceNames.length === 0 ? {} : { resourceNames };
  return { verbs, apiGroups, resources, ...names };
}
