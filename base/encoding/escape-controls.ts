/** Makes untrusted text safe for a terminal. */

/** Escapes what a terminal would interpret. `JSON.stringify` only covers U+0000 to U+001F. */
export function escapeControls(line: string): string {
  return line.replace(
    /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Like {@link escapeControls}, but keeps newlines and tabs. JSON text keeps its value. */
export function escapeLines(text: string): string {
  return text.replace(/[^\t\n]+/g, escapeControls);
}
