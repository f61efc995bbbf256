/** The format of a kubectl test case: a command and its expected result. */

/** One command, run in a namespace with the objects that `run-group.ts` creates there. */
export interface KubectlCase {
  /** What follows `kubectl`; quotes as in a shell, `NS` is the namespace. */
  readonly command: string;
  /** Pattern for standard output, which must be empty if this is absent. */
  readonly prints?: RegExp;
  /** Pattern for standard error, which must be empty if this is absent. */
  readonly warns?: RegExp;
  /** Defaults to 0, or to 1 if `refused` is set. */
  readonly exitCode?: number;
  /** Part of the message with which the command must fail. */
  readonly refused?: string;
  /** How the result differs from Kubernetes, for docs/kubernetes/compatibility.md. */
  readonly differs?: string;
  /** Standard input; `NS` is the namespace there too. */
  readonly input?: string;
  /** The first minor release of kubectl that has the command. */
  readonly since?: number;
}

/** Commands that run in sequence. Groups run concurrently. */
export interface KubectlGroup {
  readonly name: string;
  readonly cases: readonly KubectlCase[];
}
