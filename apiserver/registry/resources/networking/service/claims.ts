/** Chooses the cluster IPs and node ports of Services. `service-commit.ts` claims them. */
import type { Random } from '../../../../../base/ports/random';
import type { FeatureGates } from '../../../../features';
import { invalidField, type FieldError } from '../../../../machinery/field-error';
import type { Json, JsonObject, KubernetesObject } from '../../../../machinery/object';
import { ApiError, internalError, isApiError } from '../../../../machinery/status';
import { translated, type Commit, type Storage } from '../../../../storage';
import type { Claims, ClaimingWrite } from '../../../claims';
import { listAt, numberAt, objectAt, textAt } from '../../fields';
import { withoutExisting } from '../../../validate-object';
import { claimName, heldBy, ownerOf } from './claim';
import { resolveFamilies, type Families } from './families';
import { inDrawnOrder, type ClusterIpRanges, type ServiceRange } from './ranges';
import { ServiceCommit, type CommitParts } from './service-commit';
import { hasHealthCheck, invalidService, ipFieldValidation } from './validation';

/** What the allocation needs. */
export interface ServiceClaimsParts extends CommitParts {
  /** The values that this server's writes in flight have drawn, so that they rarely collide. */
  readonly drawn: Set<string>;
  readonly endpoints: Storage;
  readonly clusterIpRanges: ClusterIpRanges;
  readonly nodePortRange: ServiceRange;
  readonly random: Random;
  readonly gates: FeatureGates;
}

const none = { uid: undefined, resourceVersion: undefined };
const ALLOCATED = 'provided port is already allocated';
const held = new Error('a finalizer holds the Endpoints');

/** The claims of one write of a service. */
export class ServiceClaims implements Claims {
  readonly #parts: ServiceClaimsParts;
  readonly #write: ClaimingWrite;
  /** This write's part of the server's drawn values. */
  readonly #drawn: string[] = [];
  #isCreate = false;

  constructor(parts: ServiceClaimsParts, write: ClaimingWrite) {
    this.#parts = parts;
    this.#write = write;
  }

  async complete(
    service: KubernetesObject,
    old: KubernetesObject | undefined,
  ): Promise<KubernetesObject> {
    this.end();
    this.#isCreate = old === undefined;
    const spec = objectAt(service, 'spec');
    if (spec['type'] === 'ExternalName') return service;
    const invalid = newIpFieldErrors(this.#parts.gates, service, old);
    if (invalid.length > 0) throw invalidService(service, invalid);
    const configured = this.#parts.clusterIpRanges.map(({ family }) => family);
    const { families, errors } = resolveFamilies(spec, objectAt(old, 'spec'), configured);
    if (errors.length > 0) throw invalidService(service, errors);
    const clusterIPs = await this.#addresses(service, families, old);
    const completed: JsonObject = {
      ...spec,
      ...families,
      clusterIP: clusterIPs[0],
      clusterIPs: clusterIPs.length > 0 ? clusterIPs : undefined,
      ...(await this.#ports(service, old)),
    };
    return { ...service, spec: completed };
  }

  readonly commit: Commit = (write) => {
    const commit = new ServiceCommit(this.#parts, write);
    return commit.isPlain ? undefined : commit.run();
  };

  end(): void {
    for (const value of this.#drawn.splice(0)) this.#parts.drawn.delete(value);
  }

  /** Deletes a Service's Endpoints, even a user's, so that no later Service inherits them. */
  async afterRemoval(service: KubernetesObject): Promise<void> {
    if (this.#write.isDryRun) return;
    try {
      await this.#parts.endpoints.delete(pathOf(service), none, ({ object }) =>
        (object.metadata.finalizers ?? []).length > 0 ? Promise.reject(held) : Promise.resolve(),
      );
    } catch (error) {
      if (error !== held && !isApiError(error)) throw error;
    }
  }

  async #addresses(
    service: KubernetesObject,
    { clusterIPs: given, ipFamilies }: Families,
    old: KubernetesObject | undefined,
  ): Promise<readonly string[]> {
    const { clusterIpRanges: ranges, gates } = this.#parts;
    if (given[0] === 'None') return given;
    // Validation rejects a change of the primary address.
    const isPrimaryFixed = listAt(old, 'spec', 'clusterIPs').length > 0;
    const kept = heldBy(old);
    // k8s does not look for the IPAddress in a dry run.
    const isUnchecked = this.#write.isDryRun && gates.isEnabled('MultiCIDRServiceAllocator');
    for (const address of given.slice(isPrimaryFixed ? 1 : 0).map(claimName)) {
      if (kept.has(address)) continue;
      const isInRange = ranges.some((range) => range.contains(address));
      if (isInRange && (isUnchecked || (await this.#isFree(address, service)))) continue;
      const problem = isInRange ? 'provided IP is already allocated' : this.#outOfRange(address);
      const detail = `failed to allocate IP ${address}: ${problem}`;
      throw invalidService(service, [invalidField('spec.clusterIPs', given, detail)]);
    }
    const addresses = [...given];
    for (const family of ipFamilies.slice(given.length)) {
      const range = ranges.find((each) => each.family === family);
      if (range !== undefined) addresses.push(await this.#any(range, service, 'serviceIP'));
    }
    return addresses;
  }

  /** Programs read the range of Services from the older text. */
  #outOfRange(address: string): string {
    const { gates, clusterIpRanges } = this.#parts;
    const family = address.includes(':') ? 'IPv6' : 'IPv4';
    const range = clusterIpRanges.find((each) => each.family === family);
    return gates.isEnabled('MultiCIDRServiceAllocator') || range === undefined
      ? 'the provided network does not match the current range'
      : `the provided IP (${address}) is not in the valid range. ` +
          `The range of valid IPs is ${range.cidr}`;
  }

  /** The fields that hold node ports, where the service has any. */
  async #ports(service: KubernetesObject, old: KubernetesObject | undefined): Promise<JsonObject> {
    const spec = objectAt(service, 'spec');
    const isBalanced = spec['type'] === 'LoadBalancer';
    if (!isBalanced && spec['type'] !== 'NodePort') return {};
    const isGiving = !isBalanced || spec['allocateLoadBalancerNodePorts'] !== false;
    const list = listAt(spec, 'ports') as readonly JsonObject[];
    // Only on a create do the TCP and UDP entries of one port share a node port, as in k8s.
    const known = new Map<Json | undefined, number>();
    const kept = heldBy(old);
    const pairs = new Set<string>();
    const numbers = new Set<number>();
    // A stored Service may repeat a pair, and must stay updatable.
    const rejectsRepeats = old !== undefined && !repeatsNodePort(old);
    for (const [i, port] of list.entries()) {
      const asked = numberAt(port, 'nodePort') ?? 0;
      if (asked === 0) continue;
      const pair = pairOf(port);
      if (pairs.has(pair) && rejectsRepeats) {
        const message = `duplicate nodePort: {${pair}}`;
        throw new ApiError({ code: 500, reason: '', message });
      }
      pairs.add(pair);
      if (known.get(port['port']) === asked) continue;
      // On a create, k8s allocates a node port again for each port number.
      const isRepeated = old === undefined && numbers.has(asked);
      numbers.add(asked);
      const problem = isRepeated ? ALLOCATED : await this.#port(asked, service, kept);
      const at = `spec.ports[${String(i)}].nodePort`;
      if (problem !== undefined) throw invalidService(service, [invalidField(at, asked, problem)]);
      known.set(port['port'], asked);
    }
    const ports: JsonObject[] = [];
    for (const port of list) {
      if ((numberAt(port, 'nodePort') ?? 0) !== 0 || !isGiving) {
        ports.push(port);
        continue;
      }
      const shared = old === undefined ? known.get(port['port']) : undefined;
      const nodePort =
        shared ?? Number(await this.#any(this.#parts.nodePortRange, service, 'nodePort'));
      known.set(port['port'], nodePort);
      ports.push({ ...port, nodePort });
    }
    // Validation rejects a change of the health check's port.
    const isFixed = hasHealthCheck(objectAt(old, 'spec')) && 'healthCheckNodePort' in spec;
    if (!hasHealthCheck(spec) || isFixed) return { ports };
    return { ports, healthCheckNodePort: await this.#healthPort(service, kept, numbers) };
  }

  /** `requested` has the node ports of the Service's ports. */
  async #healthPort(
    service: KubernetesObject,
    kept: ReadonlySet<string>,
    requested: ReadonlySet<number>,
  ): Promise<number> {
    const given = numberAt(service, 'spec', 'healthCheckNodePort') ?? 0;
    if (given === 0)
      return Number(await this.#any(this.#parts.nodePortRange, service, 'HealthCheck NodePort'));
    const isRepeated = requested.has(given) || kept.has(String(given));
    const problem = isRepeated ? ALLOCATED : await this.#port(given, service, kept);
    if (problem === undefined) return given;
    const what = `requested HealthCheck NodePort ${String(given)}`;
    throw internalError(`failed to allocate ${what}: ${problem}`);
  }

  /** Returns an error message if the Service cannot have a requested port. */
  async #port(
    port: number,
    service: KubernetesObject,
    kept: ReadonlySet<string>,
  ): Promise<string | undefined> {
    const name = String(port);
    if (kept.has(name)) return undefined;
    const { lowest, last } = this.#parts.nodePortRange;
    // k8s does not check the range in a dry run.
    if (!this.#write.isDryRun && (port < lowest || port > last)) {
      const range = `${String(lowest)}-${String(last)}`;
      return `provided port is not in the valid range. The range of valid ports is ${range}`;
    }
    return (await this.#isFree(name, service)) ? undefined : ALLOCATED;
  }

  async #any(range: ServiceRange, service: KubernetesObject, what: string): Promise<string> {
    const { drawn, random } = this.#parts;
    const requested = heldBy(service);
    for (const value of inDrawnOrder(range, random)) {
      if (requested.has(value) || drawn.has(value)) continue;
      if (!(await this.#isFree(value, service)) || drawn.has(value)) continue;
      drawn.add(value);
      this.#drawn.push(value);
      return value;
    }
    throw internalError(`failed to allocate a ${what}: range is full`);
  }

  #isFree(value: string, service: KubernetesObject): Promise<boolean> {
    return translated(this.#isFreeFor(value, pathOf(service)));
  }

  /** A claim that the same Service has left behind is free for it. */
  async #isFreeFor(value: string, path: string): Promise<boolean> {
    const { store, repair } = this.#parts;
    await repair.ensure();
    const claim = await store.claim(value);
    if (!repair.isSound(claim)) repair.check([value]);
    if (claim.object !== undefined && ownerOf(claim.object) !== path) return false;
    // Kubernetes rejects the address of a Service that exists, before it notices the name.
    const holders = await repair.holdersOf(claim);
    return holders.every((holder) => holder.path === path && !this.#isCreate);
  }
}

function pathOf({ metadata: { namespace = '', name = '' } }: KubernetesObject): string {
  return `${namespace}/${name}`;
}

/** The errors in the IP fields, without those that the stored Service already has. */
function newIpFieldErrors(
  gates: FeatureGates,
  service: KubernetesObject,
  old: KubernetesObject | undefined,
): readonly FieldError[] {
  const validate = ipFieldValidation(gates);
  const errors = validate(service, old);
  return old === undefined ? errors : withoutExisting(errors, validate(old, old));
}

/** A port's protocol and node port, as Kubernetes prints them. */
function pairOf(port: Json): string {
  return `${textAt(port, 'protocol')} ${numberAt(port, 'nodePort') ?? 0}`;
}

function repeatsNodePort(service: KubernetesObject): boolean {
  const pairs = listAt(service, 'spec', 'ports')
    .filter((port) => (numberAt(port, 'nodePort') ?? 0) !== 0)
    .map(pairOf);
  return new Set(pairs).size < pairs.length;
}
