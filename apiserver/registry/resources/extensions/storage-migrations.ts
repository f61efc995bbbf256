/** StorageVersionMigrations (k8s: storagemigration/validation). */
import { invalidField } from '../../../machinery/field-error';
import { objectsAt, textAt } from '../../../machinery/fields';
import { groupResourceName, type KubernetesObject } from '../../../machinery/object';
import type { BuiltinKind } from '../builtin-kind';
import { column } from '../printers/columns';
import { allChanges, always, immutable, type ChangeCheck } from '../validation/change';
import { fields, present, required, textThat } from '../validation/check';
import { conditions } from '../validation/conditions';
import { dns1035Label, dnsSubdomain } from '../validation/formats';

const OUTCOMES = ['Succeeded', 'Failed'];

const resource = fields({
  resource: required(dns1035Label, 'resource is required to be set'),
  group: present(dnsSubdomain),
});

const resourceVersion = textThat(
  (found) => /^[1-9]\d*$/.test(found),
  'resource version is not well formed',
);

function trueAmong(types: readonly string[], migration: KubernetesObject): readonly string[] {
  return objectsAt(migration, 'status', 'conditions')
    .filter(({ status }) => status === 'True')
    .map((each) => textAt(each, 'type'))
    .filter((type) => types.includes(type));
}

const finalOutcome: ChangeCheck = (migration, old) => {
  const outcomes = new Set(trueAmong(OUTCOMES, migration));
  const undone = trueAmong(OUTCOMES, old).filter((type) => !outcomes.has(type));
  const problems = undone.map((type) => `${type} condition cannot be set to false once it is true`);
  if (outcomes.size > 1)
    problems.push('Both success and failed conditions cannot be true at the same time');
  return problems.map((problem) => invalidField('status.conditions', [...outcomes], problem));
};

const finalVersion: ChangeCheck = (migration, old) =>
  textAt(old, 'status', 'resourceVersion') === ''
    ? []
    : immutable('status.resourceVersion')(migration, old);

/** Describes StorageVersionMigrations. */
export const storageVersionMigrationKind: BuiltinKind = {
  group: 'storagemigration.k8s.io',
  kind: 'StorageVersionMigration',
  allowUnconditionalUpdate: false,
  statusKeepsMetadata: true,
  validate: always(fields({ spec: fields({ resource }) })),
  validateUpdate: immutable('spec'),
  validateStatusUpdate: allChanges(
    always(fields({ status: fields({ resourceVersion, conditions }) })),
    finalVersion,
    finalOutcome,
  ),
  printer: {
    columns: ['Name', 'Resource', 'Status'].map((name) => column(name)),
    cells: (migration) => [
      migration.metadata.name ?? '',
      groupResourceName({
        group: textAt(migration, 'spec', 'resource', 'group'),
        resource: textAt(migration, 'spec', 'resource', 'resource'),
      }),
      trueAmong(['Running', ...OUTCOMES], migration).at(-1) ?? 'Unknown',
    ],
  },
};
