/** The built-in types of this build, for tests. */
import { readApiFile } from '../../../base/node';
import { featureGatesOf } from '../../features';
import { loadBuiltinTypes, type BuiltinTypes } from '../builtin-types';

function read(name: string): unknown {
  return JSON.parse(readApiFile(name));
}

/** Loads the types of a version from `dist/api`. */
export function builtTypesOf(kubernetesVersion?: string): BuiltinTypes {
  return loadBuiltinTypes({
    resources: read('resources.json'),
    schemas: () => read('schemas.json'),
    messages: () => read('proto.json'),
    gates: featureGatesOf({ kubernetesVersion }),
  });
}

/** The built-in types of the default Kubernetes version. */
export const builtTypes: BuiltinTypes = builtTypesOf();
