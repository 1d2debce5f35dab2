/** Effect may interrupt a fiber between any two operations. The fiber must still give back what it has taken. */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Random from "effect/Random"
import * as Stream from "effect/Stream"
import { PassThrough } from "node:stream"
import * as NodeId from "synod/core/NodeId"
import { PersistentMap } from "synod/core/PersistentMap"
import { makeLinked } from "synod/network/internal/tcp/tcp"
import { makeClient } from "synod/services/consensus/internal/shared-log/etcd/client"
import { KeyListing } from "synod/services/key-value/internal/listing"
import { expect } from "vitest"
import { scaled } from "../scale.js"
import { it } from "../simulated.js"

const options = { seeds: scaled(4, 20), preemption: 1, reduceFor: 0 }

const rounds = <E>(round: Effect.Effect<unknown, E>) =>
  Effect.repeat(Effect.delay(Effect.timeout(round, "1 second"), 1), { times: 40 })
const someTurns = Effect.flatMap(
  Random.nextIntBetween(0, 8, { halfOpen: true }),
  (turns) => Effect.repeat(Effect.yieldNow, { times: turns })
)

const againAfterInterruption = <E>(call: Effect.Effect<unknown, E>) =>
  Effect.flatMap(Effect.forkChild(call), (first) => Effect.all([someTurns, Fiber.interrupt(first), call]))

it.sim(
  "keys are listed after an interrupted listing",
  options,
  rounds(Effect.suspend(() => {
    const listing = new KeyListing((f) => Effect.sync(() => f(PersistentMap.empty<string>(), 0)))
    return Effect.map(againAfterInterruption(listing.list("")), () => listing.end())
  }))
)

it.sim(
  "a client of etcd logs in after an interrupted login",
  options,
  rounds(Effect.suspend(() => {
    const send = () => Effect.succeed({ status: 200, message: { token: "token" }, text: "" })
    const settings = { user: { user: "user", password: "password" }, timeoutMillis: 1_000, now: () => 0 }
    return againAfterInterruption(makeClient({ send, stream: () => Stream.empty }, ["a"], settings).ask("status", {}))
  }))
)

it.sim(
  "a network that closes while it dials leaves no connection",
  options,
  rounds(Effect.gen(function*() {
    const links: Array<PassThrough> = []
    const address = { host: "127.0.0.1", port: 0 }
    const peers = Object.fromEntries(["b", "c", "d"].map((peer) => [peer, address]))
    yield* Effect.scoped(
      makeLinked(
        { node: NodeId.make("a"), cluster: "test", secret: "secret-0123456789abcdef", listen: address, peers },
        {
          listen: () => Effect.succeed((done) => done()),
          connect: () => {
            const link = new PassThrough()
            links.push(link)
            return Object.assign(link, {
              remoteAddress: undefined,
              remotePort: undefined,
              destroy: () => void (link.destroyed ||= link.emit("close"))
            })
          }
        }
      )
    )
    expect(links.filter(({ destroyed }) => !destroyed).length).toBe(0)
  }))
)
