/** A sample's life from create to delete, through every verb, as a watch sees it too. */
import { objectAt } from '../../../../apiserver/machinery/fields';
import { isolated, PATCH_HEADERS, type Step, type Suite } from './case';
import type { Sample } from './samples';

const TABLE = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };

/** The suite with the sample's one lifecycle case. */
export function lifecycleOf(sample: Sample): Suite {
  const create = { method: 'POST', path: sample.collectionPath, body: sample.object };
  const steps = sample.isDryRunOnly
    ? [{ ...create, path: `${create.path}?dryRun=All` }]
    : [create, ...updates(sample), ...reads(sample), ...deletion(sample)];
  return isolated({ name: `${sample.name}: lifecycle`, steps }, sample.prerequisites);
}

function updates({ objectPath: path, object, status }: Sample): readonly Step[] {
  const metadata = {
    labels: { ...objectAt(object, 'metadata', 'labels'), via: 'status' },
    annotations: { via: 'status' },
  };
  const statusUpdates: readonly Step[] = [
    { method: 'GET', path, headers: TABLE },
    { method: 'PATCH', path: `${path}/status`, body: { status } },
    { method: 'PATCH', path: `${path}/status?dryRun=All`, body: { metadata, spec: null } },
    { method: 'PATCH', path: `${path}?dryRun=All`, body: { status: null } },
  ];
  return [
    { method: 'PUT', path, edit: { path: ['metadata', 'annotations', 'note'], value: 'x' } },
    { method: 'PUT', path: `${path}?dryRun=All`, body: object },
    { method: 'PATCH', path, body: { metadata: { labels: { suite: '$NS' } } } },
    { method: 'PATCH', path: `${path}?dryRun=All`, body: { metadata: { finalizers: ['plain'] } } },
    { method: 'PATCH', path: `${path}?fieldManager=a`, headers: PATCH_HEADERS.apply, body: object },
    ...(status === undefined ? [] : statusUpdates),
  ];
}

function reads({ collectionPath, objectPath, fieldSelectors }: Sample): readonly Step[] {
  const list = `${collectionPath}?labelSelector=suite%3D$NS`;
  return [
    { method: 'GET', path: objectPath },
    { method: 'GET', path: list, headers: TABLE },
    ...['', 'spec.unknown=x', ...fieldSelectors].map((selector) => ({
      method: 'GET',
      path: `${list}&fieldSelector=${selector}`,
    })),
  ];
}

function deletion(sample: Sample): readonly Step[] {
  const { collectionPath, objectPath: path, object, status, prerequisites } = sample;
  const since = `resourceVersion=\${${prerequisites.length}.metadata.resourceVersion}`;
  const watch = `${collectionPath}?watch=true&timeoutSeconds=2&labelSelector=suite%3D$NS&${since}`;
  return [
    { method: 'DELETE', path: `${path}?dryRun=All` },
    { method: 'DELETE', path: `${path}?dryRun=All&propagationPolicy=Foreground` },
    { method: 'PATCH', path, body: { metadata: { finalizers: ['example.com/hold'] } } },
    { method: 'DELETE', path: `${path}?gracePeriodSeconds=0` },
    { method: 'PATCH', path, body: { metadata: { finalizers: null } } },
    { method: 'GET', path: watch, until: '"type":"DELETED".*\\n' },
    { method: 'PUT', path: `${path}?dryRun=All`, body: object },
    { method: 'POST', path: `${collectionPath}?dryRun=All`, body: { ...object, status } },
  ];
}
