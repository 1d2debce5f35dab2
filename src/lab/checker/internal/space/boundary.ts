/** Evaluates the boundary of a model on whole states. */
import { Thrown, truthOf } from "./ModelError.js"
import type { Readable } from "./Space.js"

export const boundaryOf = <S, R>(
  space: Readable<S, R>,
  place: string,
  isInside: (state: S) => boolean
): (vector: Int32Array, length: number) => boolean => {
  const ask = (vector: Int32Array, length: number) => truthOf(() => place, () => isInside(space.decode(vector, length)))
  const site = space.audit.site({
    place: () => place,
    parts: (vector) => space.partsOf(vector),
    run: (numbers) => {
      const vector = Int32Array.from(numbers)
      try {
        truthOf(() => place, () => isInside(space.whole(place, false)(space.decode(vector, vector.length))))
      } catch (error) {
        if (!(error instanceof Thrown)) throw error // `structuredClone` throws for a guard
      }
      return ask(vector, vector.length)
    }
  })
  return (vector, length) => {
    const answer = ask(vector, length)
    if (site.isDue()) site.keep(Array.from(vector.subarray(0, length)), answer)
    return answer
  }
}
