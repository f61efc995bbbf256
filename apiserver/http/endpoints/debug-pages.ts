/** `/statusz` and `/flagz`: text for people, or an object for a client that asks for its kind. */
import type { Clock } from '../../../base/ports/clock';
import type { JsonObject } from '../../machinery/object';
import { ApiError } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import { sortedClauses } from '../encoding/negotiate';
import { documentResponse, textResponse } from '../encoding/respond';
import type { NonResourceEndpoint } from '../router';

/** What `/statusz` shows besides the uptime. */
export interface StatuszOptions {
  readonly clock: Clock;
  /** The release whose API is served, as `1.36`. */
  readonly kubernetesVersion: string;
  /** All paths that `/` lists. */
  readonly paths: readonly string[];
}

interface Page {
  readonly fields: JsonObject;
  readonly lines: readonly string[];
}

const GROUP = 'config.k8s.io';
const VERSIONS: readonly string[] = ['v1beta1', 'v1alpha1'];
const COMPONENT = 'kube-apiserver';
const TEXT_TYPES: readonly string[] = ['', '*/*', 'text/*', 'text/plain'];
const API_PATH = /^\/(apis?|openapi|openid|\.well-known)\b/;

/** `/statusz`. The uptime counts from this call. */
export function statuszEndpoint(options: StatuszOptions): NonResourceEndpoint {
  const { clock, kubernetesVersion: emulationVersion } = options;
  const startMs = clock.wallMs();
  const paths = options.paths.filter((path) => !API_PATH.test(path));
  const binaryVersion = `${emulationVersion}.0+keelson`;
  return pageEndpoint('Statusz', () => {
    const startTime = formatTime(startMs);
    const uptimeSeconds = Math.max(0, Math.floor((clock.wallMs() - startMs) / 1000));
    return {
      fields: {
        startTime,
        uptimeSeconds,
        goVersion: 'none',
        binaryVersion,
        emulationVersion,
        paths,
      },
      lines: [
        `Started: ${startTime}`,
        `Up: ${String(uptimeSeconds)} s`,
        `Binary version: ${binaryVersion}`,
        `Emulation version: ${emulationVersion}`,
        `Paths: ${paths.join(' ')}`,
      ],
    };
  });
}

export function flagzEndpoint(flags: Readonly<Record<string, string>>): NonResourceEndpoint {
  return pageEndpoint('Flagz', () => ({
    fields: { flags },
    lines: Object.entries(flags)
      .map(([name, value]) => `${name}=${value}`)
      .sort(),
  }));
}

function pageEndpoint(kind: string, render: () => Page): NonResourceEndpoint {
  const name = kind.toLowerCase();
  return (context) => {
    if (context.info.path !== `/${name}`) return Promise.resolve(undefined);
    const { fields, lines } = render();
    for (const { type, parameters } of sortedClauses(context.request.headers['accept'] ?? '')) {
      if (TEXT_TYPES.includes(type)) {
        const text = [`${COMPONENT} ${name}`, 'The format of this text may change.', '', ...lines];
        return Promise.resolve(textResponse(200, `${text.join('\n')}\n`));
      }
      const version = parameters.get('v') ?? '';
      const isKind = parameters.get('as') === kind && parameters.get('g') === GROUP;
      if (!isKind || !VERSIONS.includes(version)) continue;
      if (type !== 'application/json' && type !== 'application/yaml') continue;
      const apiVersion = `${GROUP}/${version}`;
      const document = { kind, apiVersion, metadata: { name: COMPONENT }, ...fields };
      const representation = { mediaType: type, form: { kind: 'object' } } as const;
      return Promise.resolve(documentResponse(context, representation, { status: 200, document }));
    }
    const message =
      'only the following media types are accepted: text/plain, and application/json or ' +
      `application/yaml with g=${GROUP};v=v1beta1;as=${kind}`;
    throw new ApiError({ code: 406, reason: 'NotAcceptable', message });
  };
}
