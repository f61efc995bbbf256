/** The patterns of pod rules and of `--image`, in which `*` is the only wildcard. Pure. */

type Patterns = string | readonly string[] | undefined;

/** The patterns that can match an image. */
export const IMAGE_PATTERN = /^[\w.:/@*-]+$/;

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
