/** Re-exports the field accessors of `machinery`, which the resource rules use throughout. */
export * from '../../machinery/fields';
