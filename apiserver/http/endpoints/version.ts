/** `/version` (K62): clients compare it with their own, Helm parses it. */
import type { MetricsRegistry } from '../../../base/metrics';
import type { FeatureGates } from '../../features';
import type { JsonObject } from '../../machinery/object';

/** The field of the document for each label of `kubernetes_build_info`. */
const LABELLED_FIELDS = {
  build_date: 'buildDate',
  compiler: 'compiler',
  git_commit: 'gitCommit',
  git_tree_state: 'gitTreeState',
  git_version: 'gitVersion',
  go_version: 'goVersion',
  major: 'major',
  minor: 'minor',
  platform: 'platform',
} as const;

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

/** Declares the metric by which Kubernetes' alerts find servers of different versions (K65). */
export function declareBuildInfo(registry: MetricsRegistry, gates: FeatureGates): void {
  const document = versionDocument(gates);
  const gauge = registry.gauge({
    name: 'kubernetes_build_info',
    help: 'Always 1, with the fields of /version as labels.',
    labelNames: Object.keys(LABELLED_FIELDS),
  });
  const labels = Object.values(LABELLED_FIELDS).map((field) => document[field] as string);
  gauge.set(labels, 1);
}
