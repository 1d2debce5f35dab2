/**
 * Which hosts take partitions when they have different types of actors. A partition has actors of all types, so its owner
 * should lack none. A host therefore stands by while another one serves a type that it has left out.
 *
 * A host has not left out a type that first appears while it serves. Otherwise the first host of a release that adds a type
 * would get the load of all others.
 *
 * Guarantee: when the faults have ended, some host serves, and no host serves beside one that has a type which it has left out.
 * If two hosts have each left out a type of the other, the one that serves first goes on. If both serve, both may stand by, and
 * the order of `precedes` then decides. Safety does not depend on any of this.
 * Non-goal: to serve all types when no host has all of them.
 */

export interface TypedHost {
  readonly id: string
  readonly isServing: boolean
  readonly types: ReadonlyArray<string>
}

/** Returns the host for which this one stands by. `others` serve or wait, and `leftOut` has types that `self` lacks. */
export const preferredTo = <H extends TypedHost>(
  self: TypedHost,
  leftOut: ReadonlySet<string>,
  others: ReadonlyArray<H>
): H | undefined => {
  const serving = others.filter(({ isServing }) => isServing)
  const served = [...new Set(serving.flatMap(({ types }) => types))]
  // Of the hosts that would begin to serve further types, only the first does. Otherwise they could give way to each other forever.
  const addsTypes = !self.isServing && self.types.some((type) => !served.includes(type))
  const isAhead = (other: H) => precedes(other, self) && served.every((type) => other.types.includes(type))
  const rivals = addsTypes ? [...serving, ...others.filter(isAhead)] : serving
  return rivals.find(({ types }) => types.some((type) => leftOut.has(type)))
}

/** A total order, so that of the hosts that wait at least one defers to no other. */
const precedes = (a: TypedHost, b: TypedHost): boolean =>
  a.types.length === b.types.length ? a.id < b.id : a.types.length > b.types.length
