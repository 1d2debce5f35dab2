// In virtual time: a cron task that runs once on three nodes, and a job that streams its results.
import { Effect, Logger, LogLevel, Schema, Stream } from "effect"
import { Actor, ActorNode, DurableActor } from "synod"
import { Deterministic } from "synod/lab"
import * as TestCluster from "synod/lab/testing/TestCluster"

const lines: Array<string> = []

const report = (time: Date) => Effect.sync(() => lines.push(`report of ${time.toISOString()}`))
const Report = DurableActor.cron("report", "1,2 1 * * *", report, { timeZone: "Europe/Berlin", timeout: "1 minute" })

class Ask extends Actor.Message("Ask", { prompt: Schema.String }) {}
class Read extends Actor.Request("Read", { success: Schema.Array(Schema.String) }) {}
class Generate extends Actor.Message("Generate", { prompt: Schema.String }) {}
class Token extends Actor.Message("Token", { text: Schema.String }) {}

const Answer = DurableActor.make("Answer", {
  messages: [Ask, Read],
  private: [Token],
  jobs: [Generate],
  state: Schema.Array(Schema.String),
  initial: () => []
}).on((self) => ({
  Ask: (_, { prompt }) => {
    self.run(new Generate({ prompt }), { name: "answer" })
    return []
  },
  Token: (tokens, { text }) => {
    if (text === "stop") self.cancelJob("answer")
    return [...tokens, text]
  },
  Read: (tokens) => Actor.reply(tokens, tokens)
}), {
  Generate: ({ prompt }) => Stream.map(Stream.fromIterable(prompt.split(" ")), (text) => new Token({ text }))
})

const answer = (prompt: string) =>
  Effect.gen(function*() {
    const ref = yield* DurableActor.ref(Answer, "chat")
    yield* DurableActor.tell(ref, new Ask({ prompt }))
    const tokens = yield* Effect.delay(DurableActor.ask(ref, new Read()), "5 seconds")
    lines.push(`tokens: ${tokens.join(", ")}`)
  })

const story = Effect.gen(function*() {
  const main = ActorNode.layer([Answer, Report], { partitions: 4 })
  const { nodes: { a, b } } = yield* TestCluster.make(main, { nodes: ["a", "b", "c"] })
  yield* a.run(answer("one two three"))
  yield* b.run(answer("one stop three"))
  yield* Effect.sleep("3 minutes")
})

const quiet = Logger.withMinimumLogLevel(Effect.scoped(story), LogLevel.None)
await Effect.runPromise(Effect.flatMap(Deterministic.run(quiet, { seed: 1 }), ({ exit }) => exit))
console.log(lines.join("\n"))
/* prints
tokens: one, two, three
tokens: one, stop
report of 1970-01-01T00:01:00.000Z
report of 1970-01-01T00:02:00.000Z
*/
