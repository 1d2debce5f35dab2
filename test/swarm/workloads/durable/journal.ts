/** The durable actor of the swarm: a list of names. Each step appends one, and publishes it. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Actor from "../../../../src/actor/Actor.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { Run } from "../../Workload.js"

/** What a step does besides. An effect appends `name!` to some actor, or leaves it as a dead letter. */
export const effects = ["none", "send", "reminder", "job", "ask", "poison", "failure", "crash"] as const

const fields = { name: Schema.String, effect: Schema.Literals(effects), to: Schema.String, millis: Schema.Int }

/** Answers with the position of the name, from 1. */
export class Append extends Actor.Request("Append", { payload: fields, success: Schema.Int, failure: Schema.String }) {}
export class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Work extends Actor.Message("Work", { name: Schema.String, millis: Schema.Int }) {}

export const echoOf = (name: string): string => `${name}!`

const echo = (name: string, effect: "none" | "crash" = "none") =>
  new Append({ name: echoOf(name), effect, to: "", millis: 0 })

const Names = Schema.Array(Schema.String)

/** Later releases keep the names in the other order, which needs a migration. */
export const journalOf = (run: Run, release: number, jobKeys: Map<string, string>, onStep: (name: string) => void) => {
  const options = {
    messages: [Append, Read],
    jobs: [Work],
    state: Names,
    events: Schema.String,
    initial: () => [],
    order: "relaxed" // a poisoned send must become a dead letter
  } as const
  const first = DurableActor.make("Journal", options)
  const Journal = release === 1 ? first : DurableActor.make("Journal", {
    ...options,
    version: 2,
    migration: { from: first, state: (names) => (run.count("durable: migration"), names.toReversed()) }
  })
  return Journal.on((self) => ({
    Read: (names) => Actor.reply(release === 1 ? names : names.toReversed(), names),
    Append: (names, { effect, millis, name, to }) => {
      const result = Actor.reply(self.publish(name), release === 1 ? [...names, name] : [name, ...names])
      onStep(name)
      if (effect === "crash") throw new Error("a planted crash")
      if (effect === "failure") return Effect.fail("a declared failure")
      if (effect === "send" || effect === "poison") {
        self.send(Journal, to, echo(name, effect === "send" ? "none" : "crash"))
      }
      if (effect === "reminder") self.remind(name, { after: millis }, echo(name))
      if (effect === "job") self.run(new Work({ name, millis }))
      if (effect !== "ask") return result
      const asked = Effect.flatMap(DurableActor.ref(Journal, to), DurableActor.ask(echo(name), { once: "echo" }))
      return Effect.as(Effect.andThen(Effect.catch(asked, Effect.die), Effect.sleep(millis / 4)), result)
    }
  }), {
    Work: ({ millis, name }, { key }) =>
      Effect.gen(function*() {
        const known = jobKeys.get(name)
        jobKeys.set(name, key)
        if (known !== undefined) run.count("durable: a job runs again")
        if (known !== undefined && known !== key) run.violation("a job keeps its key", `${name}: ${known}, then ${key}`)
        yield* Effect.sleep(millis)
        return known === undefined && millis % 2 === 0 ? yield* Effect.fail("a first attempt") : echo(name)
      })
  })
}
