/**
 * The numbers of events. Rows count the events of an actor without a gap: these are their places. A number is a place plus the
 * offset that the store had when the event was published. A restore raises the offset, so no event gets the number of a lost one.
 */

/** From each of these places on, the events have this offset. */
export type Offsets = ReadonlyArray<readonly [place: number, offset: number]> | undefined

export const numberAt = (offsets: Offsets, place: number): number =>
  place + (offsets?.findLast(([first]) => first <= place)?.[1] ?? 0)

/** Returns `Infinity` for a number that was skipped, unless it is the one before an event. */
export const placeOf = (offsets: Offsets, number: number): number => {
  const place = number - (offsets?.findLast(([first, offset]) => first + offset <= number + 1)?.[1] ?? 0)
  return numberAt(offsets, place) === number || numberAt(offsets, place + 1) === number + 1 ? place : Infinity
}

/** Returns the offsets of an actor that publishes at this place. */
export const withOffset = (offsets: Offsets, place: number, offset: number): Offsets =>
  offset > (offsets?.at(-1)?.[1] ?? 0) ? [...offsets ?? [], [place, offset]] : offsets
