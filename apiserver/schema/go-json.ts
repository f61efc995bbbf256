/** Where the text of Go's JSON differs from that of `JSON.stringify`. */

/**
 * Escapes the characters that Go's encoder escapes for HTML. It matters in embedded JSON: the
 * StatefulSet and DaemonSet controllers compare the `data` of a ControllerRevision byte by byte.
 */
export function escapeLikeGo(json: string): string {
  return json.replace(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
