/**
 * A member with `DistributedLock`. The bench's callers are owners at the member that leads: a Put acquires (name,
 * owner), and a Get of the owner gives back.
 */
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as DistributedLock from "synod/services/DistributedLock"
import { type Answer, type Asked, host, placeAmong, raft } from "../replicated/host.js"

/** Takes one lock `n` times, and returns how often its token has grown. */
const loop = (locks: DistributedLock.DistributedLockService, n: number) =>
  Effect.gen(function*() {
    let last = 0n
    let grown = 0
    for (let i = 0; i < n; i++) {
      const { token } = yield* locks.withLock("lock")(Effect.succeed)
      if (token > last) grown++
      last = token
    }
    return String(grown)
  })

const open = Effect.map(DistributedLock.DistributedLock, (locks) => {
  const held = new Map<string, Scope.Closeable>()
  return (request: Asked, answer: Answer): void => {
    if (request._tag === "Fibers") return answer(Exit.fail(new Error("locks know no such request")))
    if (request._tag === "Embedded") return void Effect.runCallback(loop(locks, request.n), { onExit: answer })
    if (request._tag === "Get") {
      const given = Effect.as(Scope.close(held.get(request.key)!, Exit.void), undefined)
      return void Effect.runCallback(given, { onExit: answer })
    }
    const owner = request.value
    const scope = Effect.runSync(Scope.make())
    held.set(owner, scope)
    const taken = Effect.map(locks.acquire(request.key, { owner }), ({ token }) => String(token))
    Effect.runCallback(Effect.provideService(taken, Scope.Scope, scope), { onExit: answer })
  }
})

const { place } = placeAmong(["a", "b", "c"])
host(place, raft(place), DistributedLock.DistributedLock.layer({ lease: "5 seconds" }), open)
