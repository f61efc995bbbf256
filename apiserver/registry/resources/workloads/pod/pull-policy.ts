/** The default pull policy of an image, by the grammar of OCI distribution references. */

const hostLabel = '[a-zA-Z0-9](?:[a-zA-Z0-9-]*[a-zA-Z0-9])?';
const registry = `(?:${hostLabel}(?:\\.${hostLabel})*|\\[[a-fA-F0-9:]+\\])(?::\\d+)?`;
const component = '[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*';
const digest = 'sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128}';
const latestImage = new RegExp(
  `^(?:${registry}/)?(${component}(?:/${component})*)(?::latest(?:@(?:${digest}))?)?$`,
);
const imageId = /^[a-f0-9]{64}$/;

const REPOSITORY_LENGTH_MAX = 255;
const REFERENCE_LENGTH_MAX = 1024;

/** `Always` for a valid reference with the tag `latest`, or with neither a tag nor a digest. */
export function pullPolicyOf(image: string): 'Always' | 'IfNotPresent' {
  const repository = image.length > REFERENCE_LENGTH_MAX ? undefined : latestImage.exec(image)?.[1];
  if (repository === undefined || imageId.test(image)) return 'IfNotPresent';
  const path = image.includes('/') ? repository : `library/${repository}`;
  return path.length <= REPOSITORY_LENGTH_MAX ? 'Always' : 'IfNotPresent';
}
