/**
 * A CRD that gains v2, with fields that v1 lacks, while objects have managers in v1. An apply
 * fails. At another write Kubernetes drops the managers, and keelson warns. That write is a dry
 * run, so both keep the same objects.
 */
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, patch, post, thing, things } from './steps';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const OK = /^200/;
const KEPT = /^200 .*has managedFields in \S+\/v1, whose schema does not allow/s;
const UNFIT = /^500 .*has managedFields in \S+\/v1, whose schema does not allow/s;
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
      apply('v2', 'same', 'old&dryRun=All', { port: 'a', added: 'b' }, UNFIT),
      apply('v2', 'same', 'old', { port: 'b' }, OK),
      apply('v2', 'same', 'old', { port: 'b', added: 'b' }, OK),
    ],
    'another manager adds a field': [
      apply('v1', 'other', 'old', { port: 'a' }),
      apply('v2', 'other', 'new&force=true&dryRun=All', { added: 'b' }, UNFIT),
      apply('v2', 'other/status', 'new&dryRun=All', { added: 'b' }, UNFIT),
      apply('v2', 'other', 'new', { port: 'a' }, OK),
      apply('v2', 'other', 'new&dryRun=All', { added: 'b' }, UNFIT),
    ],
    'a default adds a field': [
      apply('v1', 'default', 'old', { part: { name: 'a' } }),
      apply('v2', 'default', 'old&dryRun=All', { part: { name: 'a' } }, UNFIT),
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
      apply('v2', 'type', 'new&dryRun=All', { size: 'large' }, UNFIT),
    ],
    'an update adds a field': [
      apply('v1', 'update', 'old', { port: 'a' }),
      patch(`${things('v2')}/update?dryRun=All`, { spec: { added: 'b' } }, KEPT, /"manager":"old"/),
    ],
    'the old version applies to a new object': [
      apply('v2', 'back', 'new', { added: 'b' }),
      apply('v1', 'back', 'old', { port: 'a' }, OK),
      apply('v2', 'back', 'new&dryRun=All', { added: 'b' }, UNFIT),
    ],
  }),
};
