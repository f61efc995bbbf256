/**
 * Gives LoadBalancer Services and Ingresses an address from a documentation range (RFC 5737), as a
 * cloud provider and an ingress controller would. An address that is already there stays.
 */
import {
  INGRESS_CLASSES,
  INGRESSES,
  keyOf,
  SERVICES,
  watch,
  type Controller,
  type Service,
} from '../../apiserver/controllers';
import { LOAD_BALANCER_NETWORK } from '../../apiserver/workbench-surface';
import type { SimulationContext } from '../context';
import { announceOnce, warning } from '../notices';

/** All Ingresses share one address, as they do behind one ingress controller. */
const INGRESS_ADDRESS = `${LOAD_BALANCER_NETWORK}.1`;
const POOL = Array.from({ length: 253 }, (_, i) => `${LOAD_BALANCER_NETWORK}.${i + 2}`);

/** The `load-balancer` controller. A Service with a `loadBalancerClass` belongs to another one. */
export function loadBalancerController(context: SimulationContext): Controller {
  const services = context.lister(SERVICES);
  const holdersOf = services.index('load-balancer-address', ({ status }) =>
    (status.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []),
  );
  const events = context.recorder('service-controller');
  return {
    for: SERVICES,
    // Two reconciles at once would choose the same address.
    workers: 1,
    async reconcile(key) {
      const service = services.get(key);
      if (service === undefined || !needsAddress(service)) return undefined;
      // When the pool is exhausted, Services share addresses rather than stay pending.
      const ip =
        POOL.find((each) => each === service.spec.loadBalancerIP) ??
        POOL.reduce((best, each) =>
          holdersOf(each).length < holdersOf(best).length ? each : best,
        );
      const status = { ...service.status, loadBalancer: { ingress: [{ ip }] } };
      await context.client.updateStatus(SERVICES, { ...service, status });
      events.normal(service, 'EnsuringLoadBalancer', 'Ensuring load balancer');
      events.normal(service, 'EnsuredLoadBalancer', 'Ensured load balancer');
      return undefined;
    },
  };
}

/** The `ingress-address` controller. Nothing would serve an Ingress whose class is missing. */
export function ingressAddressController(context: SimulationContext): Controller {
  const ingresses = context.lister(INGRESSES);
  const classes = context.lister(INGRESS_CLASSES);
  const events = context.recorder('ingress-controller');
  return {
    for: INGRESSES,
    watches: [watch(INGRESS_CLASSES, () => ingresses.all().map(keyOf))],
    async reconcile(key) {
      const ingress = ingresses.get(key);
      if (ingress === undefined || ingress.metadata.deletionTimestamp !== undefined)
        return undefined;
      if (ingress.status.loadBalancer?.ingress !== undefined) return undefined;
      const name = ingress.spec.ingressClassName;
      if (name !== undefined && classes.get(name) === undefined) {
        const notice = warning(
          'MissingClass',
          `No address: the IngressClass ${name} does not exist`,
        );
        await announceOnce(context.client, events, ingress, notice);
        return undefined;
      }
      const status = { loadBalancer: { ingress: [{ ip: INGRESS_ADDRESS }] } };
      await context.client.updateStatus(INGRESSES, { ...ingress, status });
      return undefined;
    },
  };
}

function needsAddress({ metadata, spec, status }: Service): boolean {
  return (
    spec.type === 'LoadBalancer' &&
    spec.loadBalancerClass === undefined &&
    metadata.deletionTimestamp === undefined &&
    status.loadBalancer?.ingress === undefined
  );
}
