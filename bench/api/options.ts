/** How the parts of the API server's benchmark are run. */
export interface ApiBenchOptions {
  /** How long each row is measured. */
  readonly seconds: number;
}
