/** Creates manifests on an in-memory server, through validation and admission. */
import type { ControlParts } from '../../apiserver/control';
import { collectionPath } from '../../apiserver/controllers';
import { objectsAt, textAt, withoutFields } from '../../apiserver/machinery/fields';
import { apiVersionOf, type Json } from '../../apiserver/machinery/object';
import { isApiError, type ApiError } from '../../apiserver/machinery/status';
import type { ResourceDefinition } from '../../apiserver/registry';
import { CERT_MANAGER_ADVICE } from '../../runtime/apiserver/workloads-hint';
import { installRank } from './install-order';
import { manifestError, type Manifest } from './manifest';

interface Server extends Pick<ControlParts, 'loopback' | 'resources'> {
  /** Waits for the controllers, which later manifests may depend on. */
  readonly settle: () => Promise<unknown>;
}

const WRITE_QUERY = { fieldValidation: 'Strict', fieldManager: 'keelson-manifests' };

/** Resolves when all objects exist and all CRDs are served. Rejects with a `CommandError`. */
export async function installManifests(
  server: Server,
  manifests: readonly Manifest[],
): Promise<void> {
  const { signal } = new AbortController();
  for (const manifest of manifests.toSorted((a, b) => installRank(a) - installRank(b))) {
    try {
      await install(server, manifest, signal);
    } catch (error) {
      throw isApiError(error)
        ? manifestError(manifest.locate, fieldOf(error), error.message)
        : error;
    }
  }
}

async function install(server: Server, manifest: Manifest, signal: AbortSignal): Promise<void> {
  const { loopback } = server;
  const { object } = manifest;
  const resource = resourceOf(server, manifest);
  const namespace = encodeURIComponent(textAt(object.metadata, 'namespace') || 'default');
  const collection = collectionPath(resource, resource.isNamespaced ? namespace : '');
  const path = `${collection}/${encodeURIComponent(textAt(object.metadata, 'name'))}`;
  // The output of `kubectl get` has the identity that the object had in another cluster.
  const body = { ...object, metadata: withoutFields(object.metadata, 'resourceVersion', 'uid') };
  try {
    await loopback.send({ method: 'POST', path: collection, query: WRITE_QUERY, body, signal });
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
    await loopback.send({ method: 'PATCH', path, query: WRITE_QUERY, body, signal });
  }
  await server.settle();
  if (object.kind === 'CustomResourceDefinition') {
    checkEstablished(manifest, await loopback.send({ method: 'GET', path, signal }));
  }
}

function resourceOf({ resources }: Server, { object, locate }: Manifest): ResourceDefinition {
  const { apiVersion = '', kind = '' } = object;
  const versions = resources.served().filter((each) => each.kind === kind);
  const found = versions.find((each) => apiVersionOf(each) === apiVersion);
  if (found !== undefined) return found;
  const problem = `no matches for kind "${kind}" in version "${apiVersion}"`;
  if (versions.length === 0) {
    const option = apiVersion.startsWith('cert-manager.io/') ? ` ${CERT_MANAGER_ADVICE}` : '';
    throw manifestError(locate, 'kind', `${problem}: is its CRD missing?${option}`);
  }
  const served = versions.map(apiVersionOf).join(', ');
  throw manifestError(locate, 'apiVersion', `${problem}: it is served in ${served}`);
}

function checkEstablished({ locate }: Manifest, crd: Json): void {
  const conditions = objectsAt(crd, 'status', 'conditions');
  for (const type of ['NamesAccepted', 'Established']) {
    const condition = conditions.find((each) => each['type'] === type);
    if (textAt(condition, 'status') === 'True') continue;
    const why = textAt(condition, 'message') || 'the definition-names controller did not accept it';
    const name = textAt(crd, 'metadata', 'name');
    throw manifestError(locate, 'spec.names', `the CRD ${name} is not established: ${why}`);
  }
}

/** The first field that an error is about. Decoding errors name it only in their message. */
function fieldOf({ status: { details }, message }: ApiError): string {
  if (details?.kind === 'namespaces') return 'metadata.namespace';
  const [, unknown, mistyped] =
    /unknown field "([^"]+)"|struct field \w*\.(\S+)/.exec(message) ?? [];
  return unknown ?? mistyped ?? details?.causes?.[0]?.field ?? '';
}
