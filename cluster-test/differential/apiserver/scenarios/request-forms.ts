/** The forms of a request on which clients are most likely to depend. `wire/` generates more. */
import type { Step, Suite } from '../cases/case';
import {
  casesOf,
  CONFIG_MAPS,
  labelled,
  NAMESPACE,
  patch,
  post,
  thing,
  THING_CRD,
  things,
} from './steps';

const MAP = `${CONFIG_MAPS}/a`;
const THINGS = things('v1');

const send = (method: string, path: string, ...expect: RegExp[]): Step => ({
  method,
  path,
  expect,
});
const as = (kind: string): Pick<Step, 'headers'> => ({
  headers: { accept: `application/json;as=${kind};v=v1;g=meta.k8s.io, application/json` },
});

/** The suite of request forms. Its cases leave the ConfigMaps as they are. */
export const REQUEST_FORM_SUITE: Suite = {
  name: 'request forms',
  setup: [...['a', 'b', 'c'].map((name) => post(CONFIG_MAPS, labelled(name))), ...THING_CRD],
  cases: casesOf('request forms', {
    'a custom resource is dispatched by verb': [
      post(`${THINGS}/a`, thing('v1', 'a'), /^201/),
      post(`${THINGS}/other`, thing('v1', 'b'), /^201 .*"name":"b"/),
      send('HEAD', `${THINGS}/b`, /^200/),
      patch(THINGS, {}, /^400 .*name must be provided/),
      send('OPTIONS', THINGS, /^405 .*is not supported on resources of kind "things\S+""/),
    ],
    'a built-in resource has routes': [
      post(MAP, labelled('a'), /^405 .*on the requested resource"/),
      send('HEAD', MAP, /^405/),
      send('GET', `${NAMESPACE}/status/more`, /^404/),
      send('GET', '/api/v1/namespaces//limitranges?labelSelector=none', /^200 .*LimitRangeList/),
      send('DELETE', '/api/v1/namespaces//configmaps/a', /^400/),
    ],
    parameters: [
      send('GET', `${MAP}?watch=1&timeoutSeconds=1`, /^200 \{"kind":"ConfigMap"/),
      send('GET', `${CONFIG_MAPS}?limit=`, /^400/),
      send('DELETE', `${MAP}?dryRun=`, /^422/),
      send('DELETE', `${MAP}?uid=other`, /^409/),
      send('DELETE', `${NAMESPACE}?orphanDependents=0&dryRun=All`, /^202 .*foregroundDeletion/),
      send('DELETE', `${MAP}?orphanDependents=1&dryRun=All`, /"finalizers":\["orphan"\]/),
      {
        ...send(
          'DELETE',
          `${CONFIG_MAPS}?fieldSelector=metadata.name=a`,
          /configmaps is forbidden/,
        ),
        headers: { authorization: 'Bearer alice' },
      },
    ],
    credentials: Object.entries({
      'Basic YTpi': /^403 .*system:anonymous/,
      Bearer: /^403 .*system:anonymous/,
      'Bearer\tadmin': /^403 .*system:anonymous/,
      admin: /^403 .*system:anonymous/,
      'Bearer wrong': /^401/,
    }).map(([authorization, expect]) => ({
      ...send('GET', MAP, expect),
      headers: { authorization },
    })),
    'media types': [
      { ...send('GET', CONFIG_MAPS, /^406/), ...as('PartialObjectMetadata') },
      { ...patch(MAP, {}, /^415/), headers: { 'content-type': 'application/Merge-Patch+json' } },
      {
        ...send(
          'GET',
          `${CONFIG_MAPS}?watch=1&resourceVersion=\${0.metadata.resourceVersion}`,
          /"columnDefinitions":\[\{.*\n.*"columnDefinitions":null/,
        ),
        ...as('Table'),
        until: '\\n.*\\n',
      },
    ],
  }),
};
