/** ServiceAccounts (k8s: registry/core/serviceaccount). */
import type { KubernetesObject } from '../../../machinery/object';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';

const ENFORCE_ANNOTATION = 'kubernetes.io/enforce-mountable-secrets';

function hasEnforceAnnotation(account: KubernetesObject | undefined): boolean {
  return account?.metadata.annotations?.[ENFORCE_ANNOTATION] !== undefined;
}

/** Keeps only the name of each Secret reference. */
export const serviceAccountRules: KindRules = {
  prepare: fill.each('secrets', ({ name }) => (name === undefined ? {} : { name })),
  warnings(account, old) {
    if (!hasEnforceAnnotation(account) || hasEnforceAnnotation(old)) return [];
    const advice = 'prefer separate namespaces to isolate access to mounted secrets';
    return [`metadata.annotations[${ENFORCE_ANNOTATION}]: deprecated in v1.32+; ${advice}`];
  },
};
