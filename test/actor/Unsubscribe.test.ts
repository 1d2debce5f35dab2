/** The end of a subscription to a topic, before its Scope closes. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { ActorSystem, Topic } from "synod"
import { local, pass, settle } from "./instances.js"
import { a, b, diary, memory, Note, sent, type System, system } from "./remoteSupport.js"

const news = Topic.make("news", [Note])
const sport = Topic.make("sport", [Note])
const on = (node: System) => Effect.provideService(ActorSystem.ActorSystem, node)
const say = (text: string, topic = news) => Topic.publish(topic, new Note({ text }))

describe("law 67: unsubscribe", () => {
  it.effect("ends the subscriptions of all Scopes at once, and none of another actor or topic", () =>
    Effect.gen(function*() {
      const heard: Array<string> = []
      const heardByOther: Array<string> = []
      const ref = yield* ActorSystem.spawn(diary(heard))
      const earlier = yield* Scope.make()
      yield* Topic.unsubscribe(news, ref)
      yield* Scope.provide(Topic.subscribe(news, ref), earlier)
      yield* Topic.subscribe(news, ref)
      yield* Topic.subscribe(sport, ref)
      yield* Topic.subscribe(news, yield* ActorSystem.spawn(diary(heardByOther)))

      yield* say("before")
      yield* Topic.unsubscribe(news, ref)
      yield* say("after")
      yield* say("goal", sport)

      yield* Topic.subscribe(news, ref)
      yield* Scope.close(earlier, Exit.void)
      yield* say("again")
      yield* settle
      expect(heard).toEqual(["before", "goal", "again"])
      expect(heardByOther).toEqual(["before", "after", "again"])
    }).pipe(local))

  it.effect("leaves no finalizer and no actor behind", () =>
    Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(diary([]))
      const scope = yield* Scope.make()
      for (let round = 0; round < 100; round++) {
        yield* Scope.provide(Topic.subscribe(news, ref), scope)
        yield* Topic.unsubscribe(news, ref)
      }
      yield* settle
      expect(scope.state._tag).toBe("Empty")
      expect(yield* (yield* ActorSystem.ActorSystem).tree).toHaveLength(1)
    }).pipe(local))

  it.effect.each(["its own node", "another node"])(
    "ends a subscription that %s has made",
    (place) =>
      Effect.gen(function*() {
        const network = yield* memory()
        const one = yield* system(network, a, [a, b])
        const two = yield* system(network, b, [a, b])
        const heard: Array<string> = []
        const ref = yield* two.spawn(diary(heard))
        const node = place === "its own node" ? two : one
        yield* on(node)(Topic.subscribe(news, sent(ref, node)))
        yield* pass("1 second")
        yield* on(one)(say("before"))
        yield* pass("1 second")
        yield* on(node)(Topic.unsubscribe(news, sent(ref, node)))
        yield* on(one)(say("after"))
        yield* pass("1 second")
        expect(heard).toEqual(["before"])
      })
  )
})
