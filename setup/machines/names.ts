/** The names under which clients reach a cluster on several machines. */
import { isIP } from 'node:net';
import { CommandError } from '../../base/failure';
import { formatAddress, parseAddress } from '../../base/node';
import type { MachineSettings } from '../data-dir/data-directory';
import { checkDialable, hostOf } from './plan';

/** The hosts that the certificates have besides each machine's own. */
export function namesOf({ loadBalancer, tlsSan }: MachineSettings): readonly string[] {
  return [...new Set([...(loadBalancer === undefined ? [] : [hostOf(loadBalancer)]), ...tlsSan])];
}

/**
 * Adds `HOST` or `HOST:PORT`. If it `isDefault`, kubeconfigs use it. The name that they have used
 * until then stays in the certificates, since its kubeconfigs are still around.
 */
export function withName(
  machines: MachineSettings,
  name: string,
  { isDefault }: { readonly isDefault: boolean },
): MachineSettings {
  const address = addressOf(name, machines);
  const host = hostOf(address);
  const names = namesOf(machines);
  if (isDefault) {
    const tlsSan = names.filter((each) => !isSameHost(each, host));
    return { ...machines, tlsSan, loadBalancer: address };
  }
  if (names.some((each) => isSameHost(each, host))) return machines;
  return { ...machines, tlsSan: [...machines.tlsSan, host] };
}

/** Removes a host, whatever its port. Throws for one that was not added. */
export function withoutName(machines: MachineSettings, name: string): MachineSettings {
  const host = isIP(name) === 0 ? (parseAddress(name)?.host ?? name) : name;
  const names = namesOf(machines);
  if (!names.some((each) => isSameHost(each, host))) {
    throw new CommandError(
      `${host} is not an added name of the cluster, which has ${names.join(', ') || 'none'}.`,
    );
  }
  const { loadBalancer, ...rest } = machines;
  const isKept = loadBalancer !== undefined && !isSameHost(hostOf(loadBalancer), host);
  const tlsSan = rest.tlsSan.filter((each) => !isSameHost(each, host));
  return { ...rest, tlsSan, ...(isKept && { loadBalancer }) };
}

function addressOf(name: string, { apiPort }: MachineSettings): string {
  const isHost = isIP(name) !== 0 || !name.includes(':');
  const address = isHost ? formatAddress({ host: name, port: apiPort }) : name;
  checkDialable('the API', address);
  return address;
}

function isSameHost(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
