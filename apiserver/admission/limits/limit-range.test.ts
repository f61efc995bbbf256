/** How LimitRanges default and bound pods and claims (K74). */
import t from 'tap';
import { objectAt, objectsAt } from '../../machinery/fields';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { claimFaults, podFaults, withDefaults } from '.';

const range = (...limits: readonly JsonObject[]): KubernetesObject => ({
  metadata: {},
  spec: { limits },
});
const pod = (...containers: readonly JsonObject[]): KubernetesObject => ({
  metadata: { name: 'p' },
  spec: { containers: containers.map((resources, i) => ({ name: `c${String(i)}`, resources })) },
});

t.test('K74: requests and limits that a container omits are defaulted', (t) => {
  const limits = range({
    type: 'Container',
    default: { cpu: '1', memory: '1Gi' },
    defaultRequest: { cpu: '500m' },
  });
  const given = pod({}, { requests: { cpu: '2' }, limits: { cpu: '3', memory: '1Mi' } });
  const completed = withDefaults(given, limits);
  t.same(
    objectsAt(completed, 'spec', 'containers').map((each) => objectAt(each, 'resources')),
    [
      { requests: { cpu: '500m' }, limits: { cpu: '1', memory: '1Gi' } },
      { requests: { cpu: '2' }, limits: { cpu: '3', memory: '1Mi' } },
    ],
  );
  t.same(completed.metadata.annotations, {
    'kubernetes.io/limit-ranger':
      'LimitRanger plugin set: cpu request for container c0; cpu, memory limit for container c0',
  });
  t.equal(withDefaults(given, range({ type: 'Pod', default: { cpu: '1' } })), given);
  t.end();
});

t.test('K74: amounts outside the bounds are rejected with the messages of Kubernetes', (t) => {
  const asking = (requests: JsonObject, limits: JsonObject = {}): JsonObject => ({
    requests,
    limits,
  });
  const cases: readonly (readonly [JsonObject, readonly JsonObject[], readonly string[]])[] = [
    [{ min: { cpu: '1' } }, [asking({ cpu: '1' })], []],
    [
      { min: { cpu: '1' } },
      [{}],
      ['minimum cpu usage per Container is 1.  No request is specified'],
    ],
    [
      { min: { cpu: '1' } },
      [asking({ cpu: '500m' }), asking({ cpu: '1' }, { cpu: '900m' })],
      [
        'minimum cpu usage per Container is 1, but request is 500m',
        'minimum cpu usage per Container is 1, but limit is 900m',
      ],
    ],
    [
      { max: { memory: '1Gi' } },
      [{}, asking({}, { memory: '1536Mi' })],
      [
        'maximum memory usage per Container is 1Gi.  No limit is specified',
        'maximum memory usage per Container is 1Gi, but limit is 1536Mi',
      ],
    ],
    [
      { maxLimitRequestRatio: { cpu: '2' } },
      [asking({ cpu: '1' }, { cpu: '2' }), asking({ cpu: '1' }, { cpu: '3' }), {}],
      [
        'cpu max limit to request ratio per Container is 2, but provided ratio is 3.000000',
        'cpu max limit to request ratio per Container is 2, but no request is specified or ' +
          'request is 0',
      ],
    ],
    [
      { type: 'Pod', max: { cpu: '2' } },
      [asking({}, { cpu: '1500m' }), asking({}, { cpu: '1' })],
      ['maximum cpu usage per Pod is 2, but limit is 2500m'],
    ],
  ];
  for (const [limit, containers, faults] of cases) {
    const limits = range({ type: 'Container', ...limit });
    t.same(podFaults(pod(...containers), limits), faults, JSON.stringify(limit));
    t.same(
      podFaults(pod(...containers), limits, pod(...containers)),
      [],
      'what it had, it may keep',
    );
  }
  t.end();
});

t.test("K74: a claim's storage request must be within the bounds", (t) => {
  const claim = (storage: string): KubernetesObject => ({
    metadata: {},
    spec: { resources: { requests: { storage } } },
  });
  const limits = range({
    type: 'PersistentVolumeClaim',
    min: { storage: '1Gi' },
    max: { storage: '2Gi' },
  });
  const about = 'storage usage per PersistentVolumeClaim is';
  t.same(claimFaults(claim('1Gi'), limits), []);
  t.same(claimFaults(claim('1Mi'), limits), [`minimum ${about} 1Gi, but request is 1Mi`]);
  t.same(claimFaults(claim('3Gi'), limits), [`maximum ${about} 2Gi, but request is 3Gi`]);
  t.same(claimFaults(claim('3Gi'), limits, claim('3Gi')), []);
  t.end();
});
