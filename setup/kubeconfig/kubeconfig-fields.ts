/** Finds the fields of a kubeconfig that have no effect. kube-apiserver ignores them in silence. */
import { readConfig, type ConfigField, type Warn } from '../../apiserver/machinery/config-field';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';

/** The fields of a map, or of each map in a list. Those with `null` are not looked into. */
interface Shape {
  readonly [name: string]: Shape | null;
}

function plain(names: string): Shape {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, null]));
}

const CLUSTER = plain(`server tls-server-name insecure-skip-tls-verify certificate-authority
  certificate-authority-data proxy-url disable-compression extensions`);

const USER: Shape = {
  ...plain(`client-certificate client-certificate-data client-key client-key-data token tokenFile
    as as-uid as-groups as-user-extra username password extensions`),
  'auth-provider': plain('name config'),
  exec: plain('command args env apiVersion installHint provideClusterInfo interactiveMode'),
};

const KUBECONFIG: Shape = {
  ...plain('apiVersion kind current-context extensions'),
  preferences: plain('colors extensions'),
  clusters: { name: null, cluster: CLUSTER },
  users: { name: null, user: USER },
  contexts: { name: null, context: plain('cluster user namespace extensions') },
};

/** Warns of each unknown or repeated field. */
export function warnOfIgnoredFields(text: string, warn: Warn): void {
  visit(readConfig(text, { warn, isLenient: true, bytesMax: Infinity }), KUBECONFIG);
}

function visit(field: ConfigField, shape: Shape): void {
  if (isJsonArray(field.value)) for (const item of field.items()) visit(item, shape);
  if (!isJsonObject(field.value)) return;
  field.warnOfOthers(...Object.keys(shape));
  for (const [name, inner] of Object.entries(shape)) {
    if (inner !== null) visit(field.field(name), inner);
  }
}
