/** The settings that `/flagz` shows. They are listed by name, because other options hold keys. */

const SHOWN = [
  ...['name', 'listen', 'advertise', 'apiserverCount', 'cache'],
  ...['authorizationMode', 'anonymousAuth', 'tokenFile', 'serviceAccountIssuer'],
  ...['tlsCert', 'tlsKey', 'clientCa', 'rootCaFile', 'encryptionProviderConfig'],
  ...['auditLogPath', 'auditPolicyFile', 'auditLogMaxsize', 'auditLogMaxbackup'],
  ...['enableAdmissionPlugins', 'disableAdmissionPlugins', 'controllers'],
  ...['enableFaults', 'allowUndecodable', 'serviceClusterIpRange', 'serviceAddress'],
  ...['storage', 'endpoints'],
];

/** The options that are set, under the names of their flags. */
export function shownFlags(options: object): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(options)
      .filter(([name, value]) => SHOWN.includes(name) && value !== undefined)
      .map(([name, value]) => [
        name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`),
        Array.isArray(value) ? `[${value.join()}]` : String(value),
      ]),
  );
}
