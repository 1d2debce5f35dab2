/** The annotation `actor` of the lines that an actor logs. */
import { expect, it } from "@effect/vitest"
import { Effect, Logger, References, Schema, Stream } from "effect"
import { Actor, ActorRef, ActorSystem } from "synod"
import { asInternal } from "synod/actor/internal/behavior"
import { local, settle } from "./instances.js"

class Work extends Actor.Message("Work") {}
class Lines extends Actor.StreamRequest("Lines", { success: Schema.Void }) {}

/** Returns the annotations of each line, as they are after the end of the program. */
const logged = <E>(program: Effect.Effect<unknown, E, ActorSystem.ActorSystem>) => {
  const lines: Record<string, object> = {}
  const logger = Logger.make(({ fiber, message }) => {
    lines[String(message)] = fiber.getRef(References.CurrentLogAnnotations)
  })
  return program.pipe(
    Effect.annotateLogs("user", "ann"),
    local,
    Effect.provide(Logger.layer([logger])),
    Effect.as(lines)
  )
}

const Child = Actor.make("Child", {
  messages: [],
  initial: () => Effect.log("child starts"),
  stopping: () => Effect.log("child stops")
}).on({})

it.effect("each line of an actor has its path, and that of a child has the child's", () =>
  Effect.gen(function*() {
    const Parent = Actor.make("Parent", {
      messages: [Work, Lines],
      *initial() {
        yield* Effect.log("initial")
        yield* Effect.addFinalizer(() => Effect.log("finalizer"))
      },
      stopping: () => Effect.log("stopping")
    }).on((self) => ({
      *Work() {
        yield* Effect.orDie(self.spawn(Child, { name: "child" }))
        yield* Effect.log("handler")
        yield* Effect.forkChild(Effect.log("fork"))
        yield* self.pipe(Effect.andThen(Effect.log("pipe"), Effect.never), () => new Work())
      },
      Lines: () => Actor.reply(Stream.fromEffect(Effect.log("stream")), undefined)
    }))
    const lines = yield* logged(Effect.gen(function*() {
      const ref = yield* ActorSystem.spawn(Parent, { name: "parent" })
      yield* ActorRef.tell(ref, new Work())
      yield* Stream.runDrain(ActorRef.stream(ref, new Lines()))
      yield* settle
      yield* Effect.log("spawner")
    }))

    const own = ["initial", "handler", "fork", "pipe", "stream", "stopping", "finalizer"]
    expect(lines).toEqual({
      ...Object.fromEntries(own.map((line) => [line, { user: "ann", actor: "/parent" }])),
      "child starts": { user: "ann", actor: "/parent/child" },
      "child stops": { user: "ann", actor: "/parent/child" },
      "spawner": { user: "ann" }
    })
  }))

it.effect("an actor that a service runs for itself adds nothing to a line", () =>
  Effect.gen(function*() {
    const lines = yield* logged(ActorSystem.spawn(asInternal(Child)))
    expect(lines).toEqual({ "child starts": { user: "ann" }, "child stops": { user: "ann" } })
  }))
