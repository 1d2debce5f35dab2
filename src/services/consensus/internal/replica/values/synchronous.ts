/** Every replica must compute the same result at once, so `apply` cannot wait for anything. */
import { refusePromise } from "../../../../../core/internal/promises.js"

const remedy = "Remove `async`: do the slow work before `propose`, and put its result into the command"

/** Throws a TypeError for an `async` function, before any of its commands is in a log. */
export const assertSynchronous = (machine: string, apply: unknown): void => {
  if (Object.prototype.toString.call(apply) !== "[object AsyncFunction]") return
  throw new TypeError(`machine ${JSON.stringify(machine)}: \`apply\` returns a Promise. ${remedy}`)
}

/** Returns the result of `apply`. Throws if it is a Promise, so the command fails on every replica. */
export const synchronous = <A>(returned: A): A => {
  if (!Array.isArray(returned)) refusePromise(returned, "`apply`", remedy)
  return returned
}
