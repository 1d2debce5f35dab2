export * from "effect/Data"

/** Effect 4 compares each struct by its content. */
export const struct = (fields) => ({ ...fields })

export const tuple = (...elements) => elements
