/** How aggregated API servers authenticate the requests that this server proxies to them. */

/** The values of kube-apiserver's `--requestheader-*` flags. */
export interface RequestHeaderConfig {
  /** PEM: the CA of the front-proxy client certificate. */
  readonly clientCa: string;
  /** Common names that may assert an identity. If empty, any certificate of the CA may. */
  readonly allowedNames: readonly string[];
  readonly usernameHeaders: readonly string[];
  readonly uidHeaders: readonly string[];
  readonly groupHeaders: readonly string[];
  readonly extraHeaderPrefixes: readonly string[];
}

/** The entries of the ConfigMap `extension-apiserver-authentication`. */
export function requestHeaderData(config: RequestHeaderConfig): Record<string, string> {
  return {
    'requestheader-client-ca-file': config.clientCa,
    'requestheader-allowed-names': JSON.stringify(config.allowedNames),
    'requestheader-username-headers': JSON.stringify(config.usernameHeaders),
    'requestheader-uid-headers': JSON.stringify(config.uidHeaders),
    'requestheader-group-headers': JSON.stringify(config.groupHeaders),
    'requestheader-extra-headers-prefix': JSON.stringify(config.extraHeaderPrefixes),
  };
}
