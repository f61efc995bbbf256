/**
 * Kubernetes' rules and dashboards select by names, labels and buckets (K65). Both servers get the
 * same requests, and every metric that both have is compared.
 */
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { eventually } from '../../../launch/process-cluster';
import { play } from '../play';
import { startKeelson } from '../servers/keelson';
import { findReference, startReference } from '../servers/reference';
import type { Request, Server } from '../servers/server';
import { scrape, type Family, type Labels } from './scrape';
import { GADGETS, OWN_RESOURCES, POD_PATH, request, REQUESTS, SETUP, SUITES } from './traffic';

t.setTimeout(600_000);

type Scraped = ReadonlyMap<string, Family>;

/** The metrics that count requests, which must agree in number too. */
const COUNTED =
  /^apiserver_(request_(total|(sli_)?duration_seconds)|response_sizes|watch_list_.*)$/;

/** What this traffic leaves without a series on one of the servers. */
const NOT_COMPARED = [
  'apiserver_audit_error_total',
  'apiserver_flowcontrol_rejected_requests_total',
  'apiserver_mutating_admission_policy_check_duration_seconds',
  'apiserver_mutating_admission_policy_check_total',
  'apiserver_terminated_watchers_total',
  'keelson_undecodable_objects',
];

/** The values that only keelson has, as `metric label=value`. */
const OWN_VALUES = [
  // Another program, of the same Kubernetes version.
  /^kubernetes_build_info (?!major=|minor=)/,
  // Calls that belong to no resource.
  /^etcd_request_duration_seconds resource=$/,
  // The watch cache has other indexes.
  /^apiserver_cache_list_\w+ index=/,
  // An older version has the storage of later resources.
  /^apiserver_storage_objects resource=mutatingadmissionpolic/,
  // kube-apiserver makes this check outside admission.
  / name=RbacEscalation$/,
  // An exempt request needs no seat, but waits for its turn on the thread.
  /^apiserver_flowcontrol_(request_wait|current_inqueue)\w+ \w+=exempt$/,
  // kube-apiserver leaves out some evaluations, a policy's exclusions, and a patch of the kind.
  /^apiserver_admission_match_condition_\w+ (name=|kind=policy$)/,
  /^apiserver_admission_webhook_rejection_count name=other-kind\./,
];

/** Each server has requests of its own for other resources, and so other series. */
function isOwn({ resource, subresource }: Labels): boolean {
  if (resource === 'pods') return subresource !== '';
  return resource === '' || OWN_RESOURCES.includes(resource ?? '');
}

/** How far each series of the test's requests has grown. */
function growth(before: Scraped, after: Scraped): readonly string[] {
  const lines = [...after].flatMap(([name, { series }]) =>
    [...series].flatMap(([key, { labels, value }]) => {
      const grown = value - (before.get(name)?.series.get(key)?.value ?? 0);
      // keelson spares each event the count of its bytes here: apiserver_watch_events_sizes has it.
      const isWatchSize = name === 'apiserver_response_sizes' && labels['verb'] === 'WATCH';
      const isCounted = COUNTED.test(name) && isOwn(labels) && !isWatchSize;
      return isCounted && grown > 0 ? `${name}${key} ${grown}` : [];
    }),
  );
  return lines.sort();
}

function shapeOf({ type, buckets, series }: Family): object {
  const names = [...series.values()].map(({ labels }) => Object.keys(labels).join());
  return { type, labels: [...new Set(names)], buckets: [...buckets] };
}

/** The values of labels, apart from the resources that a server uses by itself. */
function valuesOf(name: string, { series }: Family): ReadonlySet<string> {
  const own = [...series.values()].filter(
    ({ labels }) => !('group' in labels) || isOwn(labels) || /terminations/.test(name),
  );
  return new Set(
    own.flatMap(({ labels }) => Object.entries(labels).map((pair) => `${name} ${pair.join('=')}`)),
  );
}

async function repeatUntil(server: Server, sent: Request, code: number): Promise<void> {
  await eventually(sent.path, async () => (await server.send(sent)).code === code);
}

/** Plays the suites. The last scrape precedes the deletion of a CRD, which ends its series. */
async function scrapeAfterSuites(server: Server): Promise<Scraped> {
  let last: Scraped = new Map();
  const send: Server['send'] = async (sent) => {
    if (sent.method === 'DELETE' && sent.path.includes('/customresourcedefinitions/'))
      last = await scrape(server);
    return server.send(sent);
  };
  for (const suite of SUITES) await play({ ...server, send }, suite);
  return last;
}

const { skip, command } = findReference('1.34');

t.test("the metrics are kube-apiserver's", { skip }, async (t) => {
  const keelson = await startKeelson({ kubernetesVersion: '1.34' }, { hasFlowControl: true });
  t.teardown(() => keelson.close());
  const real = await startReference([], command, { hasFlowControl: true, needsProgress: true });
  t.teardown(() => real.close());
  const onBoth = <T>(run: (server: Server) => Promise<T>) => Promise.all([run(keelson), run(real)]);

  await onBoth(async (server) => {
    for (const each of SETUP) await server.send(each);
    for (const path of [GADGETS, POD_PATH]) await repeatUntil(server, request('GET', path), 200);
  });

  await t.test('each request counts under the same labels', async (t) => {
    const before = await onBoth(scrape);
    await onBoth((server) =>
      Promise.all(
        REQUESTS.map(async (list) => {
          for (const each of list) await server.send(each);
        }),
      ),
    );
    let grown: (readonly string[])[] = [];
    const agree = async (): Promise<boolean> => {
      grown = (await onBoth(scrape)).map((after, side) => growth(before[side]!, after));
      return isDeepStrictEqual(grown[0], grown[1]);
    };
    // kube-apiserver counts a request after it has responded. The assertion shows a difference.
    await eventually('equal counts', agree, 5000).catch(() => undefined);
    const ours = new Set(grown[0]);
    const theirs = new Set(grown[1]);
    t.same([...ours.difference(theirs)], [], 'only on keelson');
    t.same([...theirs.difference(ours)], [], 'only on kube-apiserver');
    for (const verb of [
      'GET',
      'LIST',
      'WATCH',
      'POST',
      'PUT',
      'PATCH',
      'APPLY',
      'DELETE',
      'CONNECT',
    ])
      t.match(grown[1]?.join(), `"verb":"${verb}"`);
  });

  await onBoth(async (server) => {
    const roles = '/apis/rbac.authorization.k8s.io/v1/clusterroles';
    await repeatUntil(server, request('GET', `${roles}?timeout=1ns`), 504);
  });
  const [ours, theirs] = await onBoth(scrapeAfterSuites);
  const isShared = (name: string) => [ours, theirs].every((each) => each.get(name)?.series.size);
  const shared = [...ours].filter(([name]) => isShared(name));

  await t.test('types, labels and buckets are the same', (t) => {
    t.same([...ours.keys()].filter((name) => !isShared(name)).sort(), NOT_COMPARED);
    for (const [name, family] of shared) t.same(shapeOf(family), shapeOf(theirs.get(name)!), name);
    t.end();
  });

  await t.test("the values of labels are kube-apiserver's", (t) => {
    const unknown = shared.flatMap(([name, family]) => [
      ...valuesOf(name, family).difference(valuesOf(name, theirs.get(name)!)),
    ]);
    t.same(
      unknown.filter((value) => !OWN_VALUES.some((pattern) => pattern.test(value))),
      [],
    );
    t.end();
  });
});
