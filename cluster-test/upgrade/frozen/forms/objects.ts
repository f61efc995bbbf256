/** The Kubernetes objects in a frozen directory of `keelson up`. */
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ProcessCluster } from '../../../launch/process-cluster';
import { commandOf, type Run } from './form';

const WIDGET = '{"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"w"}}';
const FIELDS = '{.kind} {.metadata.uid} {.metadata.generation} {.data} {.binaryData} {.spec.ports}';

/** The folder with the manifests of a frozen directory's objects. */
export function manifestsIn(folder: string): string {
  return join(folder, 'manifests');
}

/** The file with what {@link readObjects} gave when the release served them. */
export function recordedObjectsIn(folder: string): string {
  return join(folder, 'objects.txt');
}

/** A line for each object of the manifests. */
export function readObjects(cluster: ProcessCluster, folder: string): Promise<string> {
  const output = `-ojsonpath={range .items[*]}${FIELDS}{"\\n"}{end}`;
  return cluster.kubectl().ok(['get', '-f', manifestsIn(folder), output]);
}

/** Creates the cluster with the valid objects, and those that only this release accepts. */
export async function storeObjects({ release, build, folder }: Run): Promise<void> {
  for (const name of ['valid.yaml', `invalid-${release}.yaml`]) {
    const source = join(__dirname, 'manifests', name);
    if (existsSync(source)) cpSync(source, join(manifestsIn(folder), name), { dereference: true });
  }
  const options = { dataDir: join(folder, 'data'), command: commandOf(build) };
  const cluster = await ProcessCluster.start([], options);
  try {
    const kubectl = cluster.kubectl();
    await kubectl.ok(['create', '--save-config', '-f', manifestsIn(folder)]);
    await kubectl.ok(['wait', 'crd/widgets.example.com', '--for=condition=Established']);
    await kubectl.ok(['create', '-f', '-'], WIDGET);
    writeFileSync(recordedObjectsIn(folder), await readObjects(cluster, folder));
  } finally {
    await cluster.stop();
  }
}
