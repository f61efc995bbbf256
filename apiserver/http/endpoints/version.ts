/** `/version` (K62): clients compare it with their own, Helm parses it. */
import type { FeatureGates } from '../../features';
import type { JsonObject } from '../../machinery/object';

/** Numbers are strings, and the build metadata says that this is not Kubernetes itself. */
export function versionDocument(gates: FeatureGates): JsonObject {
  const [major = '', minor = ''] = gates.kubernetesVersion.split('.');
  return {
    major,
    minor,
    ...(gates.isEnabled('VersionCompatibilityFields') && {
      emulationMajor: major,
      emulationMinor: minor,
      minCompatibilityMajor: major,
      minCompatibilityMinor: String(Number(minor) - 1),
    }),
    gitVersion: `v${major}.${minor}.0+keelson`,
    gitCommit: '',
    gitTreeState: '',
    buildDate: '1970-01-01T00:00:00Z',
    goVersion: 'none',
    compiler: 'none',
    platform: 'any/any',
  };
}
