/** Namespaces (k8s: core/validation, registry/core/namespace). */
import { invalidField } from '../../../machinery/field-error';
import { pathField } from '../../../machinery/field-selector';
import { listAt, objectAt, textAt, valueAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import type { Cleanup } from '../../strategy';
import { specFinalizerErrors } from '../../validate-metadata';
import type { BuiltinKind } from '../builtin-kind';
import type { Fill } from '../defaults/fill';
import * as fill from '../defaults/fill';
import { column, printer } from '../printers/columns';
import { always, onCreate } from '../validation/change';
import { eachUnindexed, fields, object } from '../validation/check';

/** The label that lets a selector match a namespace by name (k8s: on every one since 1.21). */
const NAMESPACE_NAME_LABEL = 'kubernetes.io/metadata.name';

/** The finalizer that only the namespace controller removes, through `/finalize`. */
export const NAMESPACE_FINALIZER = 'kubernetes';

/** A namespace's `spec.finalizers`. */
export function namespaceFinalizers(namespace: KubernetesObject): readonly string[] {
  return listAt(namespace, 'spec', 'finalizers').filter((each) => typeof each === 'string');
}

const withNameLabel: Fill = (namespace) => {
  const name = textAt(namespace, 'metadata', 'name');
  if (name === '') return namespace;
  const labelled = fill.ensured('labels', (labels) => ({
    ...labels,
    [NAMESPACE_NAME_LABEL]: name,
  }));
  return fill.inside('metadata', labelled)(namespace);
};

/** A namespace has its finalizer from its first revision, and a plain update keeps it (K87). */
function prepare(namespace: KubernetesObject, old: KubernetesObject | undefined): KubernetesObject {
  const sent = namespaceFinalizers(namespace);
  const initial = sent.includes(NAMESPACE_FINALIZER) ? sent : [...sent, NAMESPACE_FINALIZER];
  const finalizers = old === undefined ? initial : valueAt(old, 'spec', 'finalizers');
  const spec = { ...objectAt(namespace, 'spec'), finalizers };
  return fill.ofObject(withNameLabel)({ ...namespace, spec });
}

const cleanup: Cleanup = {
  specFinalizers: namespaceFinalizers,
  withTerminatingStatus: (namespace) => ({
    ...namespace,
    status: { ...objectAt(namespace, 'status'), phase: 'Terminating' },
  }),
  manualAdvice: (name) =>
    'Delete its contents first, for example: ' +
    `kubectl delete configmaps,secrets,events,pods --all --force --namespace ${name}`,
};

const phaseMatchesDeletion = object((namespace) => {
  const isDeleted = valueAt(namespace, 'metadata', 'deletionTimestamp') !== undefined;
  const [expected, state] = isDeleted ? ['Terminating', 'not empty'] : ['Active', 'empty'];
  const phase = textAt(namespace, 'status', 'phase');
  const detail = `may only be '${expected}' if \`deletionTimestamp\` is ${state}`;
  return phase === expected ? [] : [invalidField('status.Phase', phase, detail)];
});

/** Describes Namespaces. */
export const namespaceKind: BuiltinKind = {
  group: '',
  kind: 'Namespace',
  shortNames: ['ns'],
  nameRule: 'dnsLabel',
  returnsDeletedObject: true,
  defaults: fill.all(fill.ensured('status', fill.emptyText({ phase: 'Active' })), withNameLabel),
  initialStatus: () => ({ phase: 'Active' }),
  prepare,
  validate: onCreate(
    fields({
      spec: fields({
        finalizers: eachUnindexed((name, at) => specFinalizerErrors(textAt(name), at)),
      }),
    }),
  ),
  validateStatusUpdate: always(phaseMatchesDeletion),
  cleanup,
  selectableFields: [pathField('status.phase')],
  printer: printer([column('Status')], (object) => [textAt(object, 'status', 'phase')]),
};
