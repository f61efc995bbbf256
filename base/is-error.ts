/** Whether a value is an `Error`, also of another realm, as those of Node.js are under jest. */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}
