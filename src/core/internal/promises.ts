/** An `async` function type-checks in a program without types, and its Promise would be taken for the result. */

/**
 * Throws a TypeError if the user's code has returned a Promise. `who` names that code, and `remedy` says what to write
 * instead.
 */
export const refusePromise = (
  returned: unknown,
  who: string,
  remedy = "Remove `async`, and return an Effect: Effect.promise(async () => ...)"
): void => {
  if (!(returned instanceof Promise)) return
  returned.catch(() => {}) // nobody awaits it, and its rejection must not end the process
  throw new TypeError(`${who} returned a Promise. ${remedy}`)
}
