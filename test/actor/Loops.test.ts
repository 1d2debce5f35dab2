/** A program's own loop over very many actors leaves time for timers and I/O. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Dispatcher from "synod/actor/Dispatcher"
import * as Receptionist from "synod/actor/Receptionist"
import * as Topic from "synod/actor/Topic"
import { local } from "./instances.js"
import { diary, Note } from "./remoteSupport.js"

it.live("loops of registrations, subscriptions, their releases and stops take several turns of the event loop", () => {
  let [clock, turns] = [0, 0]
  const later = (turn: () => void) => setImmediate(() => (turns++, turn()))
  const turnsOf = <R>(effect: Effect.Effect<unknown, never, R>) =>
    Effect.flatMap(Effect.sync(() => turns), (before) => Effect.map(effect, () => turns - before))
  return Effect.gen(function*() {
    const refs = yield* Effect.replicateEffect(ActorSystem.spawn(diary([])), 400)
    const [key, topic] = [Receptionist.key("key", diary([])), Topic.make("topic", [Note])]
    const [listed, subscribed] = [yield* Scope.make(), yield* Scope.make()]
    const loops = {
      register: Scope.provide(Effect.forEach(refs, (ref) => Receptionist.register(key, ref)), listed),
      subscribe: Scope.provide(Effect.forEach(refs, (ref) => Topic.subscribe(topic, ref)), subscribed),
      deregister: Scope.close(listed, Exit.void),
      unsubscribe: Scope.close(subscribed, Exit.void),
      stop: Effect.forEach(refs, (ref) => ActorSystem.stop(ref))
    }
    for (const [name, loop] of Object.entries(loops)) expect(yield* turnsOf(loop), name).toBeGreaterThan(5)
  }).pipe(
    local,
    Effect.provideService(Dispatcher.Dispatcher, { ...Dispatcher.eventLoop, later, now: () => clock += 2 })
  )
})
