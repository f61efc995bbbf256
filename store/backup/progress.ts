/** Progress reporting for operations that read or write a whole store. */

/** Called with the current step and the bytes that it has processed so far. */
export type OnProgress = (step: string, bytes: number) => void;
