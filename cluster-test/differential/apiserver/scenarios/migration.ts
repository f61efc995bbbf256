/** A CRD that loses v1 while objects are still stored in it, or have managers in it. */
import { objectsAt } from '../../../../apiserver/machinery/fields';
import { PATCH_HEADERS, type Step, type Suite } from '../cases/case';
import { casesOf, patch, post, thing, THING_CRD, things } from './steps';

const CRD = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/things.$NS.example.com';
const THINGS = things('v2');
const MIGRATED = ['applied', 'cleared', 'patched'];
const UNREADABLE = /^500 .*request to convert CR from an invalid group\/version: \S+\/v1"/;
const NOT_APPLIED = /^500 .*request to convert CR to an invalid group\/version: \S+\/v1"/;
const NO_CACHE = /^429 .*invalid group\/version/;
const UNMANAGED = /^200 (?!.*managedFields)/;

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

/** The last case repairs the CRD, which could not be deleted otherwise. */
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
      apply('v2', 'applied', 'new', NOT_APPLIED),
      apply('v2', 'applied', 'old&force=true', NOT_APPLIED),
      patch(`${THINGS}/patched`, { spec: { part: {} } }, UNMANAGED),
      patch(`${THINGS}/cleared`, { metadata: { managedFields: [{}] } }, UNMANAGED),
      apply('v2', 'cleared', 'new', /^200/),
    ],
    'an object in a removed version': [
      get(`${THINGS}/stale`, UNREADABLE),
      get(`${THINGS}?limit=500`, UNREADABLE),
      patch(`${THINGS}/stale`, {}, UNREADABLE),
      apply('v2', 'stale', 'new', UNREADABLE),
      { method: 'DELETE', path: `${THINGS}/stale`, expect: [UNREADABLE] },
      { method: 'DELETE', path: THINGS, expect: [UNREADABLE] },
      post(THINGS, thing('v2', 'stale'), /^409/),
    ],
    'the other objects of its resource': [
      get(`${THINGS}/applied`, /^200/),
      get(`${THINGS}?limit=1`, /^200/),
      post(THINGS, thing('v2', 'new'), /^201/),
      // Without a resourceVersion these two lists are 429s too, but 500s with an etcd too old for
      // consistent reads from the cache.
      get(`${THINGS}?resourceVersion=0`, NO_CACHE),
      get(`${THINGS}?resourceVersion=0&labelSelector=a&limit=1`, NO_CACHE),
      get(`${THINGS}?watch=1&timeoutSeconds=1`, NO_CACHE),
    ],
    'the version comes back': [
      ...setVersions('Restored', 'v1', 'v2'),
      { ...get(THINGS, /^200 .*"stale"/), until: '^200' },
      apply('v2', 'applied', 'new', /^200/),
    ],
  }),
};
