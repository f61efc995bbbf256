/** The Kubernetes objects in a frozen directory of `keelson up` or `serve`. */
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Kubectl } from '../../../launch/kubectl';
import type { Run } from './form';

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
export function readObjects(kubectl: Kubectl, folder: string): Promise<string> {
  const output = `-ojsonpath={range .items[*]}${FIELDS}{"\\n"}{end}`;
  return kubectl.ok(['get', '-f', manifestsIn(folder), output]);
}

/** Creates the valid objects, and those that only this release accepts. */
export async function storeObjects(kubectl: Kubectl, { release, folder }: Run): Promise<void> {
  for (const name of ['valid.yaml', `invalid-${release}.yaml`]) {
    const source = join(__dirname, 'manifests', name);
    if (existsSync(source)) cpSync(source, join(manifestsIn(folder), name), { dereference: true });
  }
  await kubectl.ok(['create', '--save-config', '-f', manifestsIn(folder)]);
  await kubectl.ok(['wait', 'crd/widgets.example.com', '--for=condition=Established']);
  await kubectl.ok(['create', '-f', '-'], WIDGET);
  writeFileSync(recordedObjectsIn(folder), await readObjects(kubectl, folder));
}
