/** A CRD that gains v2, with fields that v1 lacks, while objects have managers in v1. */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, patch, post, thing, things } from './steps';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const OK = /^200/;
const TEXT = { type: 'string' };

const objectOf = (properties: JsonObject): JsonObject => ({ type: 'object', properties });

function version(name: string, storage: boolean, spec: JsonObject): JsonObject {
  const openAPIV3Schema = objectOf({ spec: objectOf(spec), status: objectOf(spec) });
  return { name, served: true, storage, subresources: { status: {} }, schema: { openAPIV3Schema } };
}

const OLD = { port: TEXT, size: { type: 'integer' }, part: objectOf({ name: TEXT }) };
const NEW = {
  ...OLD,
  size: TEXT,
  added: TEXT,
  part: objectOf({ name: TEXT, policy: { ...TEXT, default: 'deny' } }),
};

/** `target` is the name, and `query` begins with the manager. */
function apply(
  to: string,
  target: string,
  query: string,
  spec: JsonObject,
  ...expect: RegExp[]
): Step {
  const [name = '', subresource] = target.split('/');
  const body = {
    ...thing(to, name, spec),
    ...(subresource !== undefined && { spec: {}, status: spec }),
  };
  const path = `${things(to)}/${target}?fieldManager=${query}`;
  return { ...patch(path, body, ...expect), headers: PATCH_HEADERS.apply };
}

const undeclared = (prefix: string, field: string): RegExp =>
  new RegExp(`^500 .*"message":"${prefix}\\.${field}: field not declared in schema"`);

export const NEW_VERSION_SUITE: Suite = {
  name: 'new version',
  setup: [
    post(CRDS, {
      metadata: { name: 'things.$NS.example.com' },
      spec: {
        group: '$NS.example.com',
        scope: 'Namespaced',
        names: { plural: 'things', kind: 'Thing' },
        versions: [version('v1', false, OLD), version('v2', true, NEW)],
      },
    }),
    { method: 'GET', path: things('v2'), until: '^200' },
  ],
  cases: casesOf('new version', {
    'the same manager adds a field': [
      apply('v1', 'same', 'old', { port: 'a' }),
      apply(
        'v2',
        'same',
        'old&dryRun=All',
        { port: 'a', added: 'b' },
        undeclared('failed to prune fields: .*last applied version: ', 'spec.added'),
      ),
      apply('v2', 'same', 'old', { port: 'b' }, OK),
      apply('v2', 'same', 'old', { port: 'b', added: 'b' }, OK),
    ],
    'another manager adds a field': [
      apply('v1', 'other', 'old', { port: 'a' }),
      apply(
        'v2',
        'other',
        'new&force=true',
        { added: 'b' },
        undeclared('failed to convert new object: ', 'spec.added'),
      ),
      apply(
        'v2',
        'other/status',
        'new',
        { added: 'b' },
        undeclared('failed to convert new object: ', 'status.added'),
      ),
      apply('v2', 'other', 'new', { port: 'a' }, OK),
      apply(
        'v2',
        'other',
        'new',
        { added: 'b' },
        undeclared('failed to prune fields: failed add back .*/v1: ', 'spec.added'),
      ),
    ],
    'a default adds a field': [
      apply('v1', 'default', 'old', { part: { name: 'a' } }),
      apply('v2', 'default', 'old', { part: { name: 'a' } }, undeclared('', 'spec.part.policy')),
      apply('v1', 'default', 'old', { part: { name: 'a' }, port: 'a' }, OK),
      {
        ...patch(
          `${things('v2')}/default`,
          [
            {
              op: 'replace',
              path: '/metadata/managedFields/0/apiVersion',
              value: '$NS.example.com/v2',
            },
          ],
          OK,
        ),
        headers: PATCH_HEADERS.json,
      },
      apply('v2', 'default', 'old', { part: { name: 'a' } }, OK),
    ],
    'a field changes its type': [
      apply('v1', 'type', 'old', { port: 'a' }),
      apply('v2', 'type', 'new', { size: 'large' }, /^500 .*spec.size: expected numeric/),
    ],
    'an update adds a field': [
      apply('v1', 'update', 'old', { port: 'a' }),
      patch(`${things('v2')}/update`, { spec: { added: 'b' } }, OK),
      apply('v2', 'update', 'old', { port: 'a', added: 'b' }, OK),
    ],
    'the old version applies to a new object': [
      apply('v2', 'back', 'new', { added: 'b' }),
      apply('v1', 'back', 'old', { port: 'a' }, OK),
      apply('v2', 'back', 'new', { added: 'b' }, /^500/),
    ],
  }),
};
