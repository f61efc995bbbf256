/** Wires the admission plugins to the rest of an API server. */
import { ADMISSION_GROUP, AdmissionChain, ConfigurationCache } from './admission';
import type { ApiServerOptions, ApiServerParts } from './api-server-options';
import type { Authorizer } from './auth';
import type { Control } from './control';
import type { ResourceTable } from './controllers';
import type { Handler } from './http';
import type { Loopback } from './loopback';
import { groupResourceName } from './machinery/object';
import { parameterParts } from './policy-parameters';

interface Server {
  readonly parts: ApiServerParts;
  readonly resources: ResourceTable;
  readonly loopback: Loopback;
  readonly control: Control;
  readonly isStarted: () => boolean;
}

export interface Admission {
  readonly admission: AdmissionChain;
  /** Makes a handler acknowledge a webhook configuration or policy only once it is in force. */
  readonly enforcingConfigurations: (handler: Handler) => Handler;
}

/** Builds the chain from the plugins that the options name. */
export function assembleAdmission(
  options: ApiServerOptions,
  { parts, resources, loopback, control, isStarted }: Server,
  authorizer: Authorizer,
): Admission {
  const configurations = new ConfigurationCache(parts, options.apiserverCount);
  const plugins = options.admissionPlugins({
    ...parts,
    authorizer: control.observed(authorizer, 'admission'),
    configurations,
    skipSimulatedWebhooks: options.skipSimulatedWebhooks,
    ...parameterParts(loopback, resources),
    resourceOfKind: (apiVersion, kind) => resources.ofKind(apiVersion, kind),
    // A webhook usually needs the API to start, so bootstrap and election cannot depend on it.
    isEssential: ({ user, resource, operation }) =>
      loopback.isOwnUser(user) &&
      (!isStarted() ||
        (operation !== 'delete' && groupResourceName(resource) === 'leases.coordination.k8s.io')),
  });
  return {
    admission: new AdmissionChain(plugins, parts),
    enforcingConfigurations: (handler) => (context) => {
      const { info, request } = context;
      const isWrite = request.method !== 'GET' && 'group' in info && info.group === ADMISSION_GROUP;
      // A policy's status has no effect on admission.
      const changesSpec = isWrite && info.subresource !== 'status';
      return changesSpec ? configurations.afterWrite(handler(context)) : handler(context);
    },
  };
}
