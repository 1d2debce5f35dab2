/**
 * Remembers what follows from the Schemas of other releases.
 *
 * @internal
 */

/** Maximum number of remembered Schemas. Each was in use at some time of a rolling upgrade. */
export const maxKnown = 64

export const cached = <A>(known: Map<string, A>, key: string, make: () => A): A => {
  if (known.has(key)) return known.get(key) as A // it has the key
  if (known.size >= maxKnown) known.clear()
  const made = make()
  known.set(key, made)
  return made
}
