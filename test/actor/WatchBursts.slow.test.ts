/** One handler watches very many actors of another node. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import type * as Network from "synod/network/Network"
import { settle } from "./instances.js"
import { a, b, memory, Note, sent, system } from "./remoteSupport.js"

const count = 1_000
const Idle = Actor.make("idle", { messages: [Note], initial: () => 0 }).on((self) => ({
  Note: (n) => (self.stop(), n)
}))

/** An actor of a watches the actors of b, and then calls `then` in the same handler. */
const watchAll = (then: (last: ActorRef.ActorRef<Note>, link: { isCut: boolean }) => void) =>
  Effect.gen(function*() {
    const network = yield* memory()
    const link = { isCut: false, watches: 0 }
    const join: Network.NetworkService["join"] = (options) =>
      Effect.map(network.join(options), (endpoint) => ({
        ...endpoint,
        send: (to, envelope) => {
          if (envelope.frame._tag === "Watch") link.watches++
          if (!link.isCut) endpoint.send(to, envelope)
        }
      }))
    const [far, near] = [yield* system(network, b, [a]), yield* system({ ...network, join }, a, [b])]
    const refs = (yield* Effect.replicateEffect(far.spawn(Idle), count)).map((ref) => sent(ref, near))
    yield* near.await(near.refAt({ node: b, path: "/nobody", incarnation: 0 }))
    const reasons: Array<string> = []
    link.watches = 0
    const Watcher = Actor.make("watcher", {
      messages: [Note],
      initial: (self) => {
        for (const ref of refs) self.watch(ref, ({ reason }) => new Note({ text: reason._tag }))
        then(refs.at(-1)!, link)
        expect(link.watches).toBeLessThanOrEqual(256)
      }
    }).on({ Note: (state, { text }) => (reasons.push(text), state) })
    yield* near.spawn(Watcher)
    const heard = (length: number) =>
      Effect.as(Effect.repeat(settle, { until: () => reasons.length >= length }), reasons)
    return { heard, link, near }
  })

it.effect.each(["unsafeTell", "tell"] as const)(
  "the watches leave in later turns, each once, and no %s overtakes them",
  (how) =>
    Effect.gen(function*() {
      const end = new Note({ text: "end" })
      const { heard, link } = yield* watchAll((last) =>
        how === "tell" ? Effect.runFork(ActorRef.tell(last, end)) : ActorRef.unsafeTell(last, end)
      )
      expect([yield* heard(1), link.watches]).toEqual([["Stopped"], count])
    })
)

it.effect("each watch fires once if the session ends before it has left", () =>
  Effect.gen(function*() {
    const { heard } = yield* watchAll((last, link) => {
      link.isCut = true
      Reflect.get(last, "system").remote.lose(b)
    })
    yield* Effect.andThen(heard(count), TestClock.adjust("10 seconds"))
    expect(yield* heard(count)).toEqual(Array.from({ length: count }, () => "NodeLost"))
  }))
