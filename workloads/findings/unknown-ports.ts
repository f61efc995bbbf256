/** Port names that no container declares. A number needs no declaration, so it is never judged. */
import type { Container, ContainerPort, Service } from '../../apiserver/controllers';
import type { ClusterState } from './cluster-state';
import { listed, nameOf, observe, type Observation } from './observation';
import { selectedBy } from './services-without-pods';
import { containersIn, type Workload } from './workloads';

const PROBES = ['startupProbe', 'readinessProbe', 'livenessProbe'] as const;

/** The `unknown-port` check. */
export function unknownPorts(state: ClusterState): readonly Observation[] {
  return [
    ...state.workloads.flatMap(unknownProbePorts),
    ...state.services.all.flatMap((service) => unknownTargetPorts(service, state)),
  ];
}

function unknownProbePorts(workload: Workload): readonly Observation[] {
  return containersIn(workload.template.spec).flatMap((container) =>
    PROBES.flatMap((probe) => {
      const { port } = container[probe]?.httpGet ?? container[probe]?.tcpSocket ?? {};
      if (typeof port !== 'string') return [];
      // k8s: a probe sees only the ports of its own container.
      const own = containersOf(workload).filter(({ name }) => name === container.name);
      const names = portsOf(own).flatMap(({ name }) => name ?? []);
      if (names.includes(port)) return [];
      const text = `has a ${probe} on the port ${port}, which container ${container.name} does not declare`;
      const remedy = `Use a number or a declared name (${listed(names)}).`;
      return [observe(workload.object, { text, remedy }, probe)];
    }),
  );
}

function unknownTargetPorts(service: Service, state: ClusterState): readonly Observation[] {
  const { namespace = '', name } = service.metadata;
  const named = (service.spec.ports ?? []).filter((each) => typeof each.targetPort === 'string');
  if (named.length === 0 || state.hasAddress(namespace, name)) return [];
  const workloads = selectedBy(service, state);
  const [first] = workloads;
  if (first === undefined) return [];
  const declared = portsOf(workloads.flatMap(containersOf));
  const unknown = named.flatMap(({ port, targetPort, protocol = 'TCP' }) => {
    const names = declared
      .filter((each) => (each.protocol ?? 'TCP') === protocol)
      .flatMap((each) => each.name ?? []);
    if (names.includes(String(targetPort))) return [];
    const text = `sends port ${port} to the ${protocol} port ${targetPort}, which ${nameOf(first.object)} does not declare`;
    const remedy = `Set targetPort to a number or a declared name (${listed(names)}), or remove the port.`;
    return [observe(service, { text, remedy }, 'spec.ports')];
  });
  // Clients of a headless Service connect to its Pods directly, so charts list optional ports.
  const { clusterIP, ports = [] } = service.spec;
  return clusterIP === 'None' && unknown.length < ports.length ? [] : unknown;
}

function containersOf(workload: Workload): readonly Container[] {
  return workload.shapes.flatMap(({ spec }) => containersIn(spec));
}

function portsOf(containers: readonly Container[]): readonly ContainerPort[] {
  return containers.flatMap(({ ports = [] }) => ports);
}
