/** The short name of a law, and what contradicts it. */
export type Finding = readonly [property: string, detail: string]
