/** Throws a `RangeError` for an unknown option. A misspelt one would leave its default in force. */
export const assertKnown = (subject: string, options: object, known: ReadonlyArray<string>): void => {
  const unknown = Object.keys(options).find((name) => !known.includes(name))
  if (unknown !== undefined) throw new RangeError(`${subject}: there is no option ${JSON.stringify(unknown)}`)
}

/** Reads the options of a store that has only `partitions`. */
export const partitionsOf = (options: { readonly partitions?: number | undefined }): number | undefined => {
  assertKnown("actor store", options, ["partitions"])
  return options.partitions
}
