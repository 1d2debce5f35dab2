/** A seeded choice changes with each draw, and a layer may be built many times from the same options. */

/** The method of a seeded choice that returns a copy of it which has drawn nothing yet. */
export const rewind: unique symbol = Symbol.for("synod/Choice/rewind")

/** Returns a seeded choice as it was before its first draw. A choice that records or replays is returned as it is. */
export const rewound = <C extends object>(choice: C): C =>
  rewind in choice ? (choice as { readonly [rewind]: () => C })[rewind]() : choice
