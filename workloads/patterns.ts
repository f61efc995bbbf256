/** The patterns of pod rules and of `--image`, in which `*` is the only wildcard. Pure. */

type Patterns = string | readonly string[] | undefined;

/** The patterns that can match an image. */
export const IMAGE_PATTERN = /^[\w.:/@*-]+$/;

const HOST_LABEL = /[A-Za-z\d]+(?:-+[A-Za-z\d]+)*/.source;
const REGISTRY = String.raw`(?:${HOST_LABEL}(?:\.${HOST_LABEL})*|\[[\dA-Fa-f:]+\])(?::\d+)?`;
const PATH = /[a-z\d]+(?:(?:[./]|__?|-+)[a-z\d]+)*/.source;
const TAG = /\w[\w.-]{0,127}/.source;
const DIGEST = /(?:sha256:[\da-f]{64}|sha384:[\da-f]{96}|sha512:[\da-f]{128})/.source;
/** A valid image. A missing Helm value typically leaves one of the parts empty. */
export const IMAGE_REFERENCE = new RegExp(`^(?:${REGISTRY}/)?${PATH}(?::${TAG})?(?:@${DIGEST})?$`);

/** Whether a pattern matches the image as written, without its digest, or without its tag. */
export function matchesImage(patterns: Patterns, image: string): boolean {
  const [tagged = ''] = image.split('@');
  const colon = tagged.lastIndexOf(':');
  const untagged = colon > tagged.lastIndexOf('/') ? tagged.slice(0, colon) : tagged;
  return matchesAny(patterns, [image, tagged, untagged]);
}

/** Whether a pattern matches one of the texts. True without patterns. */
export function matchesAny(patterns: Patterns, texts: readonly string[]): boolean {
  if (patterns === undefined) return true;
  return [patterns].flat().some((pattern) => texts.some((text) => matchesGlob(pattern, text)));
}

/** Never backtracks, unlike a regular expression with many `.*`. */
export function matchesGlob(pattern: string, text: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  const last = rest.pop();
  if (last === undefined) return text === first;
  if (!text.startsWith(first)) return false;
  let position = first.length;
  for (const part of rest) {
    const found = text.indexOf(part, position);
    if (found === -1) return false;
    position = found + part.length;
  }
  return text.slice(position).endsWith(last);
}
