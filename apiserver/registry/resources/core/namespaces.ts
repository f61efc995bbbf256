/** Namespaces. Their finalizer and termination are part of the generic verbs. */
import { invalidField } from '../../../machinery/field-error';
import { textAt, valueAt } from '../../../machinery/fields';
import type { KubernetesObject } from '../../../machinery/object';
import { NAMESPACE_NAME_LABEL } from '../../before-create';
import { withMetadata } from '../../object-meta';
import { specFinalizerErrors } from '../../validate-metadata';
import * as fill from '../defaults/fill';
import type { KindRules } from '../kind-rules';
import { eachUnindexed, fields, object } from '../validation/check';

const activeByDefault = fill.ofObject(fill.ensured('status', fill.emptyText({ phase: 'Active' })));

function withNameLabel(namespace: KubernetesObject): KubernetesObject {
  const { name = '', labels } = namespace.metadata;
  if (name === '') return namespace;
  return withMetadata(namespace, { labels: { ...labels, [NAMESPACE_NAME_LABEL]: name } });
}

const phaseMatchesDeletion = object((namespace) => {
  const isDeleted = valueAt(namespace, 'metadata', 'deletionTimestamp') !== undefined;
  const [expected, state] = isDeleted ? ['Terminating', 'not empty'] : ['Active', 'empty'];
  const phase = textAt(namespace, 'status', 'phase');
  const detail = `may only be '${expected}' if \`deletionTimestamp\` is ${state}`;
  return phase === expected ? [] : [invalidField('status.Phase', phase, detail)];
});

/** k8s: core/validation, registry/core/namespace. */
export const namespaceRules: KindRules = {
  initialStatus: () => ({ phase: 'Active' }),
  checkNew: fields({
    spec: fields({
      finalizers: eachUnindexed((name, at) => specFinalizerErrors(textAt(name), at)),
    }),
  }),
  checkStatus: phaseMatchesDeletion,
  overrides: { applyDefaults: (namespace) => withNameLabel(activeByDefault(namespace)) },
};
