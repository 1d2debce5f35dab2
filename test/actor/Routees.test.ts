/** The actors behind a topic or a router are treated like those that are told directly. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Schema from "effect/Schema"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Topic from "synod/actor/Topic"
import { local, pass } from "./instances.js"
import { a, b, memory, Note, sent, system } from "./remoteSupport.js"

class Old extends Actor.Message("Point", { x: Schema.Int }) {}
class New extends Actor.Message("Point", {
  x: Schema.Int,
  y: Schema.Int.pipe(
    Schema.withDecodingDefaultType(Effect.succeed(7)),
    Schema.withConstructorDefault(Effect.succeed(7))
  )
}) {}

it.effect.each(["topic", "broadcast", "round-robin", "hash"] as const)(
  "each receiver decodes with its own classes: %s",
  (way) =>
    Effect.gen(function*() {
      const network = yield* memory({ serialise: true })
      const [here, there] = [yield* system(network, a, [b]), yield* system(network, b, [a])]
      const [ofOld, ofNew]: Array<Array<unknown>> = [[], []]
      const keep = (list: Array<unknown>) => (n: number, message: unknown) => (list.push(message), n)
      const Older = Actor.make("older", { messages: [Old], initial: () => 0 }).on({ Point: keep(ofOld) })
      const Newer = Actor.make("newer", { messages: [New, Note], initial: () => 0 })
        .on({ Point: keep(ofNew), Note: keep(ofNew) })
      const topic = Topic.make("points", [New, Note])
      const router = yield* Effect.gen(function*() {
        const newer = yield* there.spawn(Newer)
        yield* Topic.subscribe(Topic.make("points", [Old]), yield* there.spawn(Older))
        yield* Topic.subscribe(topic, newer)
        yield* Receptionist.register(Receptionist.key("points", Newer), newer)
        const strategy = way === "hash" ? { hash: ({ x }: Old) => x.toFixed() } : way === "topic" ? "random" : way
        return yield* Router.group(Receptionist.key("points", Older), { strategy })
      }).pipe(Effect.provideService(ActorSystem.ActorSystem, there))
      yield* pass("1 second")

      const messages = [new New({ x: 1, y: 99 }), ...way === "hash" ? [] : [new Note({ text: "new" })]]
      for (const message of messages) {
        yield* way === "topic"
          ? Effect.provideService(Topic.publish(topic, message), ActorSystem.ActorSystem, here)
          : ActorRef.tell(sent(router, here), message)
      }
      yield* pass("1 second")
      expect(ofNew).toStrictEqual(messages)
      expect(ofOld).toStrictEqual(way === "topic" ? [new Old({ x: 1 })] : [])
    })
)

it.effect("a pool drains for as long as its `shutdown` allows", () =>
  Effect.gen(function*() {
    let handled = 0
    const Slow = Actor.make("slow", { messages: [Note], initial: () => 0 })
      .on({ Note: () => Effect.map(Effect.sleep("1 second"), () => ++handled) })
    const pool = yield* Router.pool(Slow, { size: 2, strategy: "round-robin", drain: "process", shutdown: "1 minute" })
    for (let n = 0; n < 20; n++) yield* ActorRef.tell(pool, new Note({ text: "" }))
    const stop = yield* Effect.forkChild(ActorSystem.stop(pool))
    for (let n = 0; n < 12; n++) yield* pass("1 second")
    yield* Fiber.join(stop)
    expect(handled).toBe(20)
  }).pipe(local))
