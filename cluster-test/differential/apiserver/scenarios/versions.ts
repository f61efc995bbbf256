/** What changed between versions, and no mutation of a sample reaches. */
import {
  EXPRESSIONS,
  LOOSE_STATUS,
  objectOf,
  SCHEMAS,
  STRICT_STATUS,
  VERSIONED_SPEC,
} from '../../../../apiserver/crd/schema/test-support/version-samples';
import { objectAt } from '../../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, labelled, NAMESPACE, patch, PODS, post, thing, things } from './steps';

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const CRD = `${CRDS}/things.$NS.example.com`;
const THINGS = things('v1');

function definition(spec: JsonObject, status = LOOSE_STATUS): JsonObject {
  const schema = { openAPIV3Schema: objectOf({ spec, status }) };
  return {
    metadata: { name: 'things.$NS.example.com' },
    spec: {
      group: '$NS.example.com',
      scope: 'Namespaced',
      names: { plural: 'things', kind: 'Thing' },
      versions: [{ name: 'v1', served: true, storage: true, subresources: { status: {} }, schema }],
    },
  };
}

const define = (spec: JsonObject): Step => post(`${CRDS}?dryRun=All`, definition(spec));
const create = (spec: JsonObject): Step => post(`${THINGS}?dryRun=All`, thing('v1', 'b', spec));
const setStatus = (status: JsonObject): Step => patch(`${THINGS}/a/status?dryRun=All`, { status });

/** The suite of version differences. Its cases run in order, the first before the CRD exists. */
export const VERSION_SUITE: Suite = {
  name: 'versions',
  setup: [],
  cases: casesOf('versions', {
    libraries: EXPRESSIONS.map(([, rule]) => define(objectOf({}, rule))),
    costs: SCHEMAS.map(([, spec]) => define(spec)),
    formats: ['string', 'integer'].flatMap((type) =>
      ['other', 'k8s-long-name', 'int32'].map((format) => define({ type, format })),
    ),
    values: [
      post(CRDS, definition(VERSIONED_SPEC)),
      { method: 'GET', path: THINGS, until: '^200' },
      ...[{ name: 'A' }, { small: 2 ** 31 }, { text: '' }, { ratio: 2 }, { pair: { n: null } }].map(
        create,
      ),
    ],
    'status ratcheting': [
      post(THINGS, { ...thing('v1', 'a'), metadata: { name: 'a', finalizers: ['a.io/b'] } }),
      patch(`${THINGS}/a/status`, { status: { a: 1, b: 1 } }),
      { ...patch(CRD, definition(VERSIONED_SPEC, STRICT_STATUS)), setup: true },
      { ...setStatus({ a: 2, b: 0 }), until: '^422' },
      setStatus({ b: 0, c: 1 }),
      setStatus({ a: 0, c: 1 }),
    ],
    terminating: [
      { method: 'DELETE', path: CRD, setup: true },
      { ...create({}), until: '^40[35]' },
    ],
  }),
};

const SELECTORS = [...EXPRESSIONS.map(([, text]) => text), 'device.allowMultipleAllocations'];

/** A suite of its own, since not every version serves DeviceClasses. */
export const SELECTOR_SUITE: Suite = {
  name: 'versions of selectors',
  setup: [],
  cases: casesOf('versions', {
    'device selectors': SELECTORS.map((expression) =>
      post('/apis/resource.k8s.io/v1/deviceclasses?dryRun=All', {
        metadata: { name: '$NS' },
        spec: { selectors: [{ cel: { expression } }] },
      }),
    ),
  }),
};

const CLAIMS = `${NAMESPACE}/persistentvolumeclaims`;
const LIMITS = [
  { type: 'PersistentVolumeClaim', max: { storage: '1Gi' } },
  { type: 'Container', max: { cpu: '1' } },
];
const sized = (limits: JsonObject): JsonObject => ({
  spec: { containers: [{ name: 'c', image: 'i', resources: { limits, requests: limits } }] },
});

function withShortName(plural: string, kind: string): Step {
  const names = { plural, kind, shortNames: ['s'] };
  const spec = { ...objectAt(definition(LOOSE_STATUS), 'spec'), names };
  return { ...post(CRDS, { metadata: { name: `${plural}.$NS.example.com` }, spec }), setup: true };
}

const untilCrd = (plural: string, until: string): Step => ({
  method: 'GET',
  path: `${CRDS}/${plural}.$NS.example.com`,
  until,
  setup: true,
});

/** Faults that Kubernetes 1.38 has fixed, and that an earlier version must still have. */
export const FIXED_LATER_SUITE: Suite = {
  name: 'versions before a fix',
  setup: [],
  cases: casesOf('versions', {
    'objects that are older than a LimitRange': [
      post(
        CLAIMS,
        labelled('a', {
          spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '2Gi' } } },
        }),
      ),
      { ...post(PODS, labelled('a', sized({ cpu: '2', memory: '1Gi' }))), setup: true },
      post(`${NAMESPACE}/limitranges`, labelled('a', { spec: { limits: LIMITS } })),
      { ...post(`${PODS}?dryRun=All`, labelled('b', sized({ cpu: '2' }))), until: '^403' },
      patch(`${CLAIMS}/a`, { metadata: { labels: { a: 'b' } } }),
      { ...patch(`${PODS}/a/resize`, sized({ memory: '2Gi' })), headers: PATCH_HEADERS.strategic },
    ],
    'a short name in conflict is removed': [
      withShortName('firsts', 'First'),
      untilCrd('firsts', 'InitialNamesAccepted'),
      withShortName('seconds', 'Second'),
      untilCrd('seconds', 'ShortNamesConflict.*NotAccepted|NotAccepted.*ShortNamesConflict'),
      {
        ...patch(`${CRDS}/seconds.$NS.example.com`, { spec: { names: { shortNames: null } } }),
        setup: true,
      },
      // The controller takes definitions in order, so it is past the change after the next one.
      { ...post(CRDS, definition(LOOSE_STATUS)), setup: true },
      untilCrd('things', 'InitialNamesAccepted'),
      { method: 'GET', path: '/apis/$NS.example.com/v1/namespaces/$NS/seconds' },
    ],
  }),
};
