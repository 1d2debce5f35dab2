/** A call that does not say how often it takes effect is refused in the first attempt, and its work waits for a release. */
import { Effect, Schedule, Schema } from "effect"
import { DurableActor, DurableActors, Task } from "synod"
import { describe, expect } from "vitest"
import { stateOf, story } from "../workflows/office.js"
import { places, queueOf, queues } from "./places.js"
import { call, deadLetters, message, notes, post, puppet, range, request } from "./stage.js"

const Book = puppet("Book")
const Relay = puppet("Relay", { on: () => Effect.orDie(post(Book, "x", "note relayed", { once: "note" })) })
const Careless = puppet("Careless", { on: () => Effect.orDie(post(Book, "x", "note relayed")) })
const Mail = Task.make("Mail", { payload: {} })
const once = { once: "note" }
const transaction = (part) => DurableActor.transaction([DurableActor.part(Book, "x", part)])

/** The wrong call, what its refusal says, and the notes that it leaves. */
const mistakes = {
  "a tell": [post(Book, "x", "note a"), `DurableActor.tell(ref, new Tell(...), { once: "a name" })`, 0],
  "an ask that changes its actor": [call(Book, "x", "note a"), `Ask for Book "x" makes a change`, 0],
  "an ask whose handler changes another actor": [call(Relay, "x", "on"), `Ask for Relay "x" makes a change`, 0],
  "a call whose handler has the mistake": [call(Careless, "x", "on", once), `Tell for Book "x" makes a change`, 0],
  "a refusal that the code catches": [Effect.exit(post(Book, "x", "note a")), "makes a change", 0],
  "a loop with one name": [Effect.forEach(range(2), () => post(Book, "x", "note a", once)), "has already used", 1],
  "a repeat with one name": [
    Effect.repeat(Effect.suspend(() => post(Book, "x", "note a", once)), Schedule.recurs(1)),
    "has already used",
    1
  ]
}

const outsideOfHandlers = {
  "a transaction of messages": [transaction(message("note a")), "DurableActor.transaction(parts, { once", 0],
  "a transaction of requests": [transaction(request("note a")), "DurableActor.transaction(parts, { once", 0],
  "an addition": [Task.add(Mail, {}, { key: "k" }), "Task.add(Mail, payload, { once", 0],
  "additions with one name": [
    Effect.forEach(range(2), (i) => Task.add(Mail, {}, { ...once, key: `${i}` })),
    "has already used",
    0
  ],
  "a cancellation": [Task.cancel(Mail, { key: "k" }), "Task.cancel(Mail, address, { once", 0],
  "an offer": [Effect.flatMap(queueOf("other"), (queue) => queue.offer("")), "ActorQueues.offer(queue, item, { once", 0]
}

/** An execution is blocked. All other work is a problem of its node. */
const trouble = Effect.zipWith(
  DurableActors.health,
  stateOf(),
  ({ problems }, state) => state?.status === "blocked" ? state.detail : problems.join()
)

for (const [place, make] of Object.entries(places)) {
  describe(`in ${place}`, () => {
    const all = { ...mistakes, ...place !== "a handler" && outsideOfHandlers }
    for (const [name, [mistake, text, count]] of Object.entries(all)) {
      story(`${name} holds its work until a release corrects it`, function*({ host }) {
        let [provided, isDone] = [0, false]
        const release = (node, work) => {
          const program = Effect.andThen(Effect.sync(() => provided++), work)
          const { actors = [], begin, layers = [] } = make(program)
          const types = [Book, Relay, Careless, queues, Mail.on(() => Effect.void), ...actors]
          return Effect.map(host(node, layers, { actors: types }), (started) => ({ a: started, begin }))
        }
        const { a, begin } = yield* release("a", mistake)
        yield* a.run(Effect.andThen(begin, Effect.sleep("12 seconds")))
        expect(provided).toBe(1)
        expect(yield* a.run(notes(Book, "x"))).toHaveLength(count)
        expect(yield* a.run(trouble)).toContain(text)

        yield* a.stop
        const next = yield* release(a, Effect.sync(() => isDone = true))
        yield* Effect.sleep("8 seconds")
        expect({ isDone, provided, letters: yield* next.a.run(deadLetters) }).toEqual({
          isDone: true,
          provided: 2,
          letters: []
        })
      }, { allowsDefect: (defect) => defect._tag === "Misuse" })
    }
  })
}

story("a held task uses up no attempt", function*({ host }) {
  const Once = Task.make("Once", { payload: { id: Schema.String }, retry: Schedule.recurs(0) })
  const attempts = []
  const release = (node, options) =>
    host(node, [], {
      actors: [Book, Once.on((_, { attempt }) => (attempts.push(attempt), post(Book, "x", "note a", options)))]
    })
  const a = yield* release("a", {})
  yield* a.run(Effect.andThen(Task.add(Once, { id: "" }), Effect.sleep("1 minute")))
  yield* a.stop
  const next = yield* release(a, once)
  yield* Effect.sleep("15 seconds")
  expect([attempts, yield* next.run(notes(Book, "x"))]).toEqual([[1, 1], ["a"]])
}, { crashes: true })
