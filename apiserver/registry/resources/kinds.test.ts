import t from 'tap';
import type { BuiltinKind } from './builtin-kind';
import { without } from './defaults/fill';
import { dropping, gated } from './feature-gates';
import * as kinds from './kinds';
import { storedResources } from './validation/test-support/judge';

t.test('each stored kind has one description, and each description a served kind', (t) => {
  const idOf = ({ group, kind }: { group: string; kind: string }) => `${group}/${kind}`;
  const stored = storedResources.map(idOf);
  t.strictSame(
    Object.values(kinds).map(idOf).sort(),
    [...new Set(stored), '/ComponentStatus'].sort(),
  );
  t.end();
});

t.test('the selectable fields of built-in kinds, and their values (K24)', (t) => {
  const object = {
    metadata: { name: 'a' },
    spec: { hostNetwork: true, nodeName: 'n' },
    status: { podIPs: [{ ip: '10.0.0.1' }, { ip: 'fd00::1' }] },
    involvedObject: { name: 'p' },
    reportingComponent: 'kubelet',
  };
  const valuesOf = ({ selectableFields = [] }: BuiltinKind) =>
    Object.fromEntries(selectableFields.map((field) => [field.name, field.valueOf(object)]));
  t.has(valuesOf(kinds.podKind), {
    'spec.hostNetwork': 'true',
    'spec.nodeName': 'n',
    'status.podIPs': '10.0.0.1,fd00::1',
    'status.phase': '',
  });
  t.strictSame(valuesOf(kinds.nodeKind), { 'spec.unschedulable': 'false' });
  t.strictSame(valuesOf(kinds.deploymentKind), {});
  t.has(valuesOf(kinds.coreEventKind), { source: 'kubelet', 'involvedObject.name': 'p' });
  t.notOk('regarding.name' in valuesOf(kinds.coreEventKind));
  t.equal(valuesOf(kinds.eventKind)['regarding.name'], 'p');
  t.end();
});

t.test('a gated field is dropped, unless its gate is on or the stored object has it', (t) => {
  const drop = dropping([
    gated('SELinuxMount', without('off')),
    gated('RelaxedServiceNameValidation', without('on')),
  ]);
  const object = { metadata: {}, on: 1, off: 1 };
  t.strictSame(drop(object), { metadata: {}, on: 1 });
  t.strictSame(drop(object, { metadata: {} }), { metadata: {}, on: 1 });
  t.strictSame(drop(object, { metadata: {}, off: 2 }), object);
  t.end();
});
