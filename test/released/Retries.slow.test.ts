/** A host of 0.4.0 takes over the retries and the dead letters that the present code has stored, and hands them back. */
import { Effect, Schema } from "effect"
import { mkdirSync } from "node:fs"
import { fileURLToPath } from "node:url"
import * as present from "synod/durable"
import { expect } from "vitest"
import { story } from "../durable-actors/stage.js"
import { all } from "../durable-actors/worker.js"
import { unpackDurable } from "./support.js"

const folder = fileURLToPath(new URL("../../build/released", import.meta.url))
mkdirSync(folder, { recursive: true })
const released = await import(/* @vite-ignore */ unpackDurable("385f6c4", folder))

/** `Need` first tells the actor "log", and then crashes while the service is down. */
const programOf = ({ Actor, DurableActor, DurableActors }, service, options = {}) => {
  class Start extends Actor.Message("Start", { way: Schema.String }) {}
  class Need extends Actor.Message("Need", { text: Schema.String }) {}
  class Note extends Actor.Message("Note", { text: Schema.String }) {}
  class Work extends Actor.Message("Work") {}
  class Fail extends Actor.Message("Fail") {}
  class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
  const tell = (id, message) => Effect.flatMap(DurableActor.ref(Seat, id), DurableActor.tell(message))
  const Seat = DurableActor.make("Seat", {
    messages: [Start, Need, Note, Read],
    jobs: [Work, Fail],
    state: Schema.Array(Schema.String),
    initial: () => [],
    ...options
  }).on((self) => ({
    Start: (notes, { way }) => {
      if (way === "reminder") self.remind("r", { after: 100 }, new Need({ text: way }))
      if (way === "result") self.run(new Work())
      if (way === "job") self.run(new Fail(), { name: "j" })
      if (way === "cancel") self.cancelJob("j")
      if (way === "send") self.send(Seat, "x", new Need({ text: way }))
      if (way === "later") self.send(Seat, "x", new Note({ text: way }))
      return notes
    },
    Need: (notes, { text }) =>
      Effect.flatMap(
        Effect.orDie(tell("log", new Note({ text }))),
        () => service.isDown ? Effect.die("down") : Effect.succeed([...notes, text])
      ),
    Note: (notes, { text }) => [...notes, text],
    Read: (notes) => Actor.reply(notes.toSorted(), notes)
  }), {
    Work: () => Effect.succeed(new Need({ text: "result" })),
    Fail: () => service.isDown ? Effect.fail("down") : Effect.succeed(new Note({ text: "job" }))
  })
  return {
    layer: DurableActors.layer([Seat], { maxJobAttempts: 1 }),
    caller: DurableActors.layerCaller([Seat]),
    start: (id, way) => tell(id, new Start({ way })),
    read: (id) => Effect.flatMap(DurableActor.ref(Seat, id), DurableActor.ask(new Read())),
    letters: all(DurableActors.deadLetters),
    discard: DurableActors.discard,
    resend: DurableActors.resend
  }
}

story(
  "0.4.0 fires retries and retries a dead letter with their keys, and a note that it leaves holds nothing",
  function*(stage) {
    const service = { isDown: true }
    const [now, old] = [programOf(present, service), programOf(released, service)]
    const a = yield* stage.start("a", now.layer)
    yield* a.run(Effect.all([now.start("x", "reminder"), now.start("x", "result"), now.start("y", "send")]))
    yield* Effect.all([Effect.sleep(5_000), a.stop])
    service.isDown = false
    const b = yield* stage.start("b", old.layer)
    const [{ key }] = yield* b.run(old.letters)
    yield* Effect.all([b.run(old.resend(key)), Effect.sleep(5_000)])
    const texts = ["reminder", "result", "send"]
    expect(yield* b.run(Effect.all([old.read("x"), old.read("log")]))).toEqual([texts, texts])
    yield* b.stop
    const strict = programOf(present, service, { order: "strict" })
    const c = yield* stage.start("c", strict.layer)
    yield* Effect.all([c.run(strict.start("y", "later")), Effect.sleep(3_000)])
    expect(yield* c.run(strict.read("x"))).toEqual(["later", ...texts])
  },
  { crashes: true }
)

story(
  "a dead letter that 0.4.0 has made of a later sender's message needs force, which either owner accepts",
  function*(stage) {
    const service = { isDown: true }
    const [now, old] = [programOf(present, service), programOf(released, service)]
    const a = yield* stage.start("a", now.layer)
    yield* Effect.all([a.run(Effect.all([now.start("y", "send"), now.start("z", "send")])), a.stop])
    const b = yield* stage.start("b", old.layer)
    const caller = yield* stage.start("caller", now.caller)
    const [first, second] = yield* Effect.delay(caller.run(now.letters), 5_000)
    expect([first, second]).toMatchObject([{ needsForce: true }, { needsForce: true }])
    service.isDown = false
    expect(yield* caller.run(now.resend(first.key, { force: true }))).toBe(true)
    yield* b.stop
    const c = yield* stage.start("c", now.layer)
    expect((yield* Effect.flip(c.run(now.resend(second.key)))).detail).toMatch(/may have overtaken/)
    yield* c.run(now.resend(second.key, { force: true }))
    expect(yield* Effect.delay(c.run(now.read("x")), 3_000)).toEqual(["send", "send"])
  },
  { crashes: true }
)

story("a dead letter needs force after a rollback, in which 0.4.0 may have let messages pass it", function*(stage) {
  const service = { isDown: true }
  const [now, old] = [programOf(present, service), programOf(released, service)]
  const a = yield* stage.start("a", now.layer)
  yield* a.run(now.start("y", "send"))
  const caller = yield* Effect.delay(stage.start("caller", now.caller), 3_000)
  expect(yield* caller.run(now.letters)).toMatchObject([{ needsForce: false }])
  yield* a.stop
  const b = yield* stage.start("b", old.layer)
  yield* Effect.all([b.run(old.start("y", "later")), Effect.sleep(3_000), b.stop])
  const c = yield* stage.start("c", now.layer)
  // the record stays in doubt when the message fails again
  for (const _ of [1, 2]) {
    const [{ key, needsForce }] = yield* Effect.delay(c.run(now.letters), 3_000)
    expect(needsForce).toBe(true)
    expect((yield* Effect.flip(c.run(now.resend(key)))).detail).toMatch(/may have overtaken.*Synod 0\.4\.0/)
    expect(yield* c.run(now.resend(key, { force: true }))).toBe(true)
  }
}, { crashes: true })

for (const how of ["cancelled", "discarded"]) {
  story(`the dead letter of a job that 0.4.0 has ${how} is not trusted, and leaves no note`, function*(stage) {
    const service = { isDown: true }
    const [now, old] = [programOf(present, service), programOf(released, service)]
    const a = yield* stage.start("a", now.layer)
    yield* Effect.zipRight(a.run(now.start("y", "job")), Effect.delay(a.stop, 500))
    const b = yield* stage.start("b", old.layer)
    const [{ key }] = yield* b.run(old.letters)
    yield* Effect.zipRight(b.run(how === "cancelled" ? old.start("y", "cancel") : old.discard(key)), b.stop)
    service.isDown = false
    const c = yield* stage.start("c", now.layer)
    if (how === "cancelled") {
      expect(yield* c.run(now.letters)).toMatchObject([{ needsForce: true }])
      expect((yield* Effect.flip(c.run(now.resend(key)))).detail).toMatch(/may have cancelled.*force/)
      expect(yield* c.run(now.resend(key, { force: true }))).toBe(true)
    }
    expect(yield* Effect.delay(c.run(now.read("y")), 1_000)).toEqual(how === "cancelled" ? ["job"] : [])
    expect((yield* stage.keys("counters")).filter((name) => name.startsWith("~job/"))).toEqual([])
  })
}
