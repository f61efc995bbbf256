/** YAML with positions and comments. The build replaces this file with a bundle. */
export { isCollection, isPair, isSeq, LineCounter, parseDocument, stringify } from 'yaml';
