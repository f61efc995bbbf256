/** When the kubelet pulls, and what a Pod shows meanwhile. The test plays the registry. */
import t, { type Test } from 'tap';
import { PODS, type Container, type PodSpec } from '../../../apiserver/controllers';
import type { ImageStore } from '../../pod-runtime';
import { startPodSimulation } from '../../test-support/pods';
import { FakeRuntime } from '../../test-support/processes';

async function setUp(t: Test, store: Partial<ImageStore> = {}) {
  const loaded = new Set<string>();
  const asked: { image: string; signal: AbortSignal; end: (failure?: string) => void }[] = [];
  let onLoad: () => void;
  const load = (image: string) => {
    loaded.add(image);
    onLoad();
  };
  const images: ImageStore = {
    failsUnknown: true,
    inspect: (image) =>
      loaded.has(image) ? { id: 'id', user: '', pulledAs: 'repo@digest' } : undefined,
    loaded: (image) => (loaded.has(image) ? {} : undefined),
    onLoad: (listener) => (onLoad = listener),
    noteSimulated: () => undefined,
    pull: (image, signal) =>
      new Promise((resolve, reject) => {
        const end = (failure?: string) => {
          if (failure === undefined) {
            load(image);
            resolve(7);
          } else reject(new Error(failure));
        };
        signal.addEventListener('abort', () => end('cancelled'));
        asked.push({ image, signal, end });
      }),
    ...store,
  };
  const runs = (image: string) => loaded.has(image) || image.startsWith('local/');
  const runtime = Object.assign(new FakeRuntime('isolated'), { images, runs });
  const sim = await startPodSimulation(t, { workloads: { runtime } });
  const status = async (name = 'a') => (await sim.pod(name)).status.containerStatuses![0]!;
  const state = async (name = 'a') => {
    const { state } = await status(name);
    return state?.waiting?.reason ?? Object.keys(state ?? {}).join();
  };
  const answer = async (failure?: string) => {
    asked.at(-1)!.end(failure);
    await new Promise(setImmediate);
    await sim.idle();
  };
  const run = (name: string, container: Partial<Container>, spec?: Partial<PodSpec>) =>
    sim.run(name, {
      automountServiceAccountToken: false,
      containers: [{ name: 'c', image: 'app:1', ...container }],
      ...spec,
    });
  const setImage = async (image: string) => {
    const pod = await sim.pod('a');
    const containers = [{ ...pod.spec.containers[0]!, image }];
    await sim.client.update(PODS, { ...pod, spec: { ...pod.spec, containers } });
    await sim.idle();
  };
  const story = async (name = 'a') =>
    (await sim.story(name)).filter((each) => /^(Pull|Failed|BackOff|ErrImage)/.test(each)).sort();
  return { sim, runtime, asked, load, status, state, answer, run, setImage, story };
}

void t.test('a missing image is pulled once, and Always asks before each run', async (t) => {
  const { runtime, asked, status, state, answer, run, story } = await setUp(t);
  await run('a', {});
  t.same([await state(), runtime.started.length], ['ContainerCreating', 0]);
  await answer();
  t.match(await status(), { imageID: 'repo@digest', ready: true });
  t.same(await story(), [
    'Pulled: Successfully pulled image "app:1" in 0ms (0ms including waiting). Image size: 7 bytes.',
    'Pulling: Pulling image "app:1"',
  ]);
  await run('b', {});
  await run('mapped', { image: 'local/a', imagePullPolicy: 'Always' });
  t.same(await story('b'), ['Pulled: Container image "app:1" already present on machine']);
  t.same([asked.length, await state('mapped')], [1, 'running']);
  await run('c', { imagePullPolicy: 'Always' });
  await answer();
  runtime.last.exit(1);
  t.same([await state('c'), asked.length], ['terminated', 3]);
  await answer('gone');
  t.equal(await state('c'), 'ErrImagePull', 'the image that is present does not help');
});

void t.test('a failed pull is repeated after 10 s, doubling up to 5 min', async (t) => {
  const { sim, asked, status, state, answer, run, story } = await setUp(t);
  await run('a', {});
  for (const [index, seconds] of [10, 20, 40, 80, 160, 300, 300].entries()) {
    await answer('denied');
    t.same((await status()).state?.waiting, { reason: 'ErrImagePull', message: 'denied' });
    await sim.advance(seconds * 1000 - 1);
    t.same([await state(), asked.length], ['ImagePullBackOff', index + 1]);
    await sim.advance(1);
  }
  t.match(await status(), { state: { waiting: { message: /"app:1": ErrImagePull: denied$/ } } });
  t.same(
    (await story()).filter((each) => !each.includes('combined')),
    [
      'BackOff: Back-off pulling image "app:1"',
      'Failed: Error: ErrImagePull',
      'Failed: Error: ImagePullBackOff',
      'Failed: Failed to pull image "app:1": denied',
      'Pulling: Pulling image "app:1"',
    ],
  );
  await answer();
  t.match(await status(), { ready: true, restartCount: 0 });
});

void t.test('a new image, a load or a deletion ends the wait', async (t) => {
  const { sim, runtime, asked, load, status, state, answer, run, setImage } = await setUp(t);
  await run('a', {}, { restartPolicy: 'Never' });
  await setImage('app:2');
  t.same([asked[0]!.signal.aborted, asked[1]!.image], [true, 'app:2']);
  await answer('denied');
  load('app:2');
  t.equal(await state(), 'running');
  await setImage('app:3');
  runtime.last.exit(0);
  t.equal(await state(), 'ContainerCreating', 'the Pod does not end during the pull');
  await answer();
  t.match(await status(), { image: 'app:3', ready: true, restartCount: 1 });
  await sim.client.delete(PODS, await run('b', {}));
  t.same([await sim.exists('b'), asked.at(-1)!.signal.aborted], [false, true]);
});

void t.test("a volume's image comes first, and a later container waits its turn", async (t) => {
  const { asked, state, answer, run } = await setUp(t);
  const volumeMounts = [{ name: 'v', mountPath: '/v' }];
  await run('a', { volumeMounts }, { volumes: [{ name: 'v', image: { reference: 'data:1' } }] });
  await answer();
  t.equal(await state(), 'ContainerCreating');
  await answer();
  await run('b', { image: 'app:2' }, { initContainers: [{ name: 'i', image: 'init:1' }] });
  await answer();
  t.same(
    [await state(), ...asked.map(({ image }) => image)],
    ['running', 'data:1', 'app:1', 'init:1'],
  );
});

void t.test('Never, a bad name and a rule fail without a pull', async (t) => {
  const { sim, asked, state, run } = await setUp(t);
  await sim.rule({ action: 'pull-error', match: { name: 'c' } });
  await run('a', { imagePullPolicy: 'Never' });
  await run('b', { image: 'app:' });
  await run('c', {});
  t.same(
    [await state('a'), await state('b'), await state('c'), asked.length],
    ['ErrImageNeverPull', 'InvalidImageName', 'ImagePullBackOff', 0],
  );
  const simulating = await setUp(t, { pull: undefined, failsUnknown: false, failsForgotten: true });
  await simulating.run('a', { imagePullPolicy: 'Never' });
  await simulating.run('b', {});
  t.same(
    [await simulating.state('a'), await simulating.state('b')],
    ['ErrImageNeverPull', 'running'],
  );
});
