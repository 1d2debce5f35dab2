/**
 * The idempotency keys that Synod makes up for callers who give none. They expire without a trace, unlike those that a user chooses.
 * The text of a key tells them apart, so a caller who repeats a call with the key of an `OutcomeUnknown` need not say which it is.
 */

/** `unique` is a random text. */
export const generatedKey = (unique: string): string => `synod-auto-${unique}`

/** The key of a request to an entity of Effect's cluster. Stores have such keys, so the text never changes. */
export const keyOfEntityRequest = (id: bigint): string => `entity request ${id}`

export const isGeneratedKey = (key: string): boolean => /^(synod-auto-|entity request \d{15,}$)/.test(key)
