/** ServiceAccounts (k8s: registry/core/serviceaccount). */
import { listAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { ageOnly, column, printer } from '../printers/columns';

const ENFORCE_ANNOTATION = 'kubernetes.io/enforce-mountable-secrets';

function hasEnforceAnnotation(account: KubernetesObject | undefined): boolean {
  return account?.metadata.annotations?.[ENFORCE_ANNOTATION] !== undefined;
}

/** Keeps only the name of each Secret reference. */
export const serviceAccountKind: GatedKind = (gates) => ({
  group: '',
  kind: 'ServiceAccount',
  shortNames: ['sa'],
  returnsDeletedObject: true,
  prepare: fill.ofObject(fill.each('secrets', ({ name }) => (name === undefined ? {} : { name }))),
  warnings(account, old) {
    if (!hasEnforceAnnotation(account) || hasEnforceAnnotation(old)) return [];
    const advice = 'prefer separate namespaces to isolate access to mounted secrets';
    return [`metadata.annotations[${ENFORCE_ANNOTATION}]: deprecated in v1.32+; ${advice}`];
  },
  printer: gates.isEnabled('ServiceAccountsWithoutSecretsColumn')
    ? ageOnly
    : printer([column('Secrets')], (account) => [listAt(account, 'secrets').length]),
});
