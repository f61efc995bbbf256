/** Builds the schemas and objects with which tests approach the limits of a request. */
import { CONTROLLER_NAMES } from '../controllers';
import { startTestApi, type TestApi } from './test-api';
import { V1, widgets } from './widgets';

/** The path of CRDs. */
export const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
/** The path of the widgets that {@link startWith} defines. */
export const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';

/** A list of `count` items. */
export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** The version `v1`, with these properties in its `spec`. */
export function versionWith(properties: object): object {
  const spec = { type: 'object', properties };
  return { ...V1, schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } };
}

/** The schema of a list. */
export function listOf(items: object): object {
  return { type: 'array', items };
}

/** An entry of `managedFields`. */
export function entry(manager: string, apiVersion: string, fieldsV1: object): object {
  return { manager, operation: 'Update', apiVersion, fieldsType: 'FieldsV1', fieldsV1 };
}

/** Starts a server that serves widgets in these versions. */
export async function startWith(
  t: Parameters<typeof startTestApi>[0],
  ...versions: object[]
): Promise<TestApi> {
  const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
  const { status, text } = await api.post(DEFINITIONS, widgets(versions));
  if (status !== 201) throw new Error(`The CRD was rejected: ${text}`);
  await api.until(async () => (await api.get(WIDGETS)).status === 200);
  return api;
}
