/**
 * A CRD that loses v1 while objects are still stored in it, or have managers in it. Kubernetes
 * fails on both, and keelson serves an object that loses nothing. Those writes are dry runs, so
 * both keep the same objects.
 */
import { objectsAt } from '../../../../apiserver/machinery/fields';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, patch, post, thing, THING_CRD, things } from './steps';

const CRD = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.$NS.example.com';
const THINGS = things('v2');
const MIGRATED = ['applied', 'cleared'];
const UNCONVERTED = /^200 .*is stored as \S+\/v1, which its CRD no longer has/s;
const DROPPED = /^200 .*has managedFields in \S+\/v1, which the CRD no longer has/s;
const REJECTED = /^500 .*request to convert CR to an invalid group\/version: \S+\/v1/;

const get = (path: string, ...expect: RegExp[]): Step => ({ method: 'GET', path, expect });

function apply(version: string, name: string, manager: string, ...expect: RegExp[]): Step {
  const path = `${things(version)}/${name}?fieldManager=${manager}`;
  return { ...patch(path, thing(version, name), ...expect), headers: PATCH_HEADERS.apply };
}

/** Stores as v2 from now on. The column shows when the server has taken the change. */
function setVersions(column: string, ...names: readonly string[]): readonly Step[] {
  const [template] = objectsAt(THING_CRD[0]?.body, 'spec', 'versions');
  const additionalPrinterColumns = [{ name: column, type: 'string', jsonPath: '.kind' }];
  const versions = names.map((name) => ({
    ...template,
    name,
    storage: name === 'v2',
    additionalPrinterColumns,
  }));
  const headers = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
  return [
    { ...patch(CRD, { spec: { versions } }), setup: true },
    { ...get(`${THINGS}/applied`), headers, until: column, setup: true },
  ];
}

/** The last case repairs the CRD, which Kubernetes could not delete otherwise. */
export const MIGRATION_SUITE: Suite = {
  name: 'migration',
  setup: [
    ...THING_CRD,
    ...[...MIGRATED, 'stale'].map((name) => apply('v1', name, 'old')),
    ...setVersions('Both', 'v1', 'v2'),
    ...MIGRATED.map((name) => patch(`${THINGS}/${name}`, {})),
    patch(`${CRD}/status`, { status: { storedVersions: ['v2'] } }),
    ...setVersions('Removed', 'v2'),
  ],
  cases: casesOf('migration', {
    'a manager in a removed version': [
      apply('v2', 'applied', 'new&dryRun=All', REJECTED),
      apply('v2', 'applied', 'old&force=true&dryRun=All', REJECTED),
      patch(`${THINGS}/applied?dryRun=All`, { spec: { part: {} } }, DROPPED),
      patch(`${THINGS}/cleared`, { metadata: { managedFields: [{}] } }, /^200 (?!.*"manager")/),
      apply('v2', 'cleared', 'new', /^200/),
    ],
    'an object in a removed version': [
      get(`${THINGS}/stale`, UNCONVERTED),
      get(`${THINGS}?limit=500`, UNCONVERTED),
      patch(`${THINGS}/stale?dryRun=All`, {}, UNCONVERTED),
      apply('v2', 'stale', 'new&dryRun=All', REJECTED),
      { method: 'DELETE', path: `${THINGS}/stale?dryRun=All`, expect: [UNCONVERTED] },
      { method: 'DELETE', path: `${THINGS}?dryRun=All`, expect: [UNCONVERTED] },
      post(THINGS, thing('v2', 'stale'), /^409/),
    ],
    'the other objects of its resource': [
      get(`${THINGS}/applied`, /^200/),
      get(`${THINGS}?limit=1`, /^200/),
      post(THINGS, thing('v2', 'new'), /^201/),
      // Kubernetes cannot start the watch cache, which these three need.
      get(`${THINGS}?resourceVersion=0`, UNCONVERTED),
      get(`${THINGS}?resourceVersion=0&labelSelector=a&limit=1`, UNCONVERTED),
      get(`${THINGS}?watch=1&timeoutSeconds=1`, UNCONVERTED),
    ],
    'the version comes back': [
      ...setVersions('Restored', 'v1', 'v2'),
      { ...get(THINGS, /^200 .*"stale"/), until: '^200' },
      apply('v2', 'applied', 'new', /^200/),
    ],
  }),
};
