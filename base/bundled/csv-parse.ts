/** A CSV parser. The build replaces this file with a bundle. */
export { CsvError, parse } from 'csv-parse/sync';
