/** Notices the rejections that Node would report without a node and a seed. */
import * as Globals from "./Globals.js"

/** Returns whether the rejection belongs to the caller. */
type Claim = (reason: unknown, promise: object) => boolean
type Emit = (event: string, ...args: ReadonlyArray<unknown>) => boolean

const claims = new Set<Claim>()

const intercept = Globals.shared(() => [
  Globals.replace<Emit>(
    process,
    "emit",
    (real) => (event, ...args) =>
      (event === "unhandledRejection" && [...claims].some((claim) => claim(args[0], args[1] as object))) // a promise
      || real.call(process, event, ...args)
  )
])

/** Offers the unhandled rejections of this turn of the event loop to `claim`. Node reports them when the turn ends. */
export const collectRejections = (claim: Claim, done: () => void): void => {
  const restore = intercept()
  claims.add(claim)
  setImmediate(() => {
    claims.delete(claim)
    restore()
    done()
  })
}
