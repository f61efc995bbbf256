/** Starts kube-apiserver, a test server and a durable one, fills them alike, and runs the cases. */
import { featureGatesOf } from '../../../../apiserver/features';
import { startCluster, startKeelson as startTestServer } from '../../../../testing';
import { loadSamples } from '../cases/samples';
import { startReference, type ReferenceBinary } from '../servers/reference';
import { discoverCollections, pathOf, probeFields } from './collections';
import { withValues } from './field-selectors';
import { historyWrites, MAIN_RESOURCES, sampleWrites, setUpWrites, type Write } from './fixtures';
import { generateReads, type ReadCase, type World } from './generator';
import { onEach, runReads, type ReadResult, type Subjects } from './run';
import { Subject } from './subject';

/** Which cases to run. */
export interface ReadsOptions {
  readonly seed: string;
  readonly count: number;
  readonly isWanted?: (read: ReadCase) => boolean;
}

/** The results, and what the real server offered. */
export interface ReadsComparison {
  readonly world: World;
  readonly results: readonly ReadResult[];
}

/** The controllers that kube-apiserver itself runs, and that serving needs. */
const CONTROLLERS = ['api-services', 'definition-names'];

const CUSTOM_PATHS = ['v1/widgets', 'v2/widgets', 'v1/gadgets'].map(
  (path) => `/apis/example.com/${path}`,
);

async function populate(subjects: Subjects, samples: readonly Write[]): Promise<World> {
  const setUp = setUpWrites();
  const history = historyWrites();
  const real = subjects.real.connection;
  await onEach(subjects, async (subject) => {
    await subject.write(setUp);
    // kube-apiserver starts the cache of a custom resource at its first request.
    await subject.catchUp(CUSTOM_PATHS);
    await subject.markStart();
  });
  // A sample adds an APIService, which is discovered but serves nothing.
  const listed = await discoverCollections(real);
  await onEach(subjects, (subject) => subject.write([...history, ...samples]));
  const main = listed.filter(({ resource }) => MAIN_RESOURCES.includes(resource));
  await onEach(subjects, (subject) => subject.catchUp(main.map((each) => pathOf(each))));
  const writes = [...setUp, ...history, ...samples];
  return {
    collections: (await probeFields(real, listed)).map((each) => withValues(each, writes)),
    history: { first: setUp.length, last: setUp.length + history.length - 1 },
  };
}

/** Both of keelson's servers serve the version of `binary`, over HTTP/2 as it does. */
export async function compareReads(
  { command, version }: ReferenceBinary,
  { seed, count, isWanted = () => true }: ReadsOptions,
): Promise<ReadsComparison> {
  const options = { kubernetesVersion: version, controllers: CONTROLLERS };
  const starting = [
    startReference([], command, { needsProgress: true }),
    startTestServer(options),
    startCluster({ ...options, replicas: 1 }),
  ] as const;
  let subjects: Subjects | undefined;
  try {
    const [reference, test, durable] = await Promise.all(starting);
    subjects = {
      real: new Subject(reference.endpoint),
      test: new Subject(test),
      durable: new Subject(durable),
    };
    const samples = await loadSamples(reference, featureGatesOf(options));
    const world = await populate(subjects, sampleWrites(samples));
    const reads = generateReads(seed, count, world).filter(isWanted);
    return { world, results: await runReads(subjects, reads) };
  } finally {
    for (const each of [subjects?.real, subjects?.test, subjects?.durable])
      each?.connection.close();
    await Promise.allSettled(
      starting.map(async (each) => {
        const server = await each;
        await ('stop' in server ? server.stop() : server.close());
      }),
    );
  }
}
