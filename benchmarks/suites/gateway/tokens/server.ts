/** One node with a gateway, whose jobs pass the tokens of a scripted model to their actors. It has the arguments of `../server.ts`. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { once } from "node:events"
import { createServer } from "node:http"
import { Actor, ActorNode, DurableActor } from "synod/durable"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { report } from "../process.js"
import { gapMillis, maxRunningJobs, now } from "./pace.js"

const [port, kind, data] = process.argv.slice(2)

const plan = { first: Schema.Int, tokens: Schema.Int, at: Schema.Number }

class Ask extends Actor.Message("Ask", plan) {}
class Generate extends Actor.Message("Generate", { id: Schema.String, ...plan }) {}
class Token extends Actor.Message("Token", { number: Schema.Int, text: Schema.String }) {}

const Answer = DurableActor.make("Answer", {
  messages: [Ask, Token],
  jobs: [Generate],
  state: Schema.String,
  events: Schema.Int,
  initial: () => ""
})

/** A token that is late comes at once, as from the buffer of a socket. */
const tokensOf = ({ at, first, tokens }: Generate): Stream.Stream<Token> =>
  Stream.mapEffect(Stream.range(0, tokens - 1, 1), (i) => {
    const token = new Token({ number: first + i, text: "word " })
    const early = at + i * gapMillis - now()
    return early > 0 ? Effect.as(Effect.sleep(Math.ceil(early)), token) : Effect.succeed(token)
  })

const byCalls = (job: Generate) =>
  Effect.flatMap(
    DurableActor.ref(Answer, job.id),
    (answer) =>
      Stream.runForEach(tokensOf(job), (token) => DurableActor.tell(answer, token, { once: `token ${token.number}` }))
  )

const AnswerLive = Answer.on((self) => ({
  Ask: (_, { at, first, tokens }) => {
    self.run(new Generate({ id: self.id, first, tokens, at }))
    return ""
  },
  Token: (answer, { number, text }) => {
    self.publish(number)
    return answer + text
  }
}), { Generate: (job) => kind === "stream" ? tokensOf(job) : byCalls(job) })

const Answers = DurableActor.expose(Answer, { messages: [Ask], events: true })

await Effect.gen(function*() {
  const listener = yield* ActorGateway.makeListener([Answers], {
    prefix: "/actors",
    authenticate: ({ token }) => token === undefined ? undefined : { id: token },
    authorize: () => true
  })
  const server = createServer({ keepAliveTimeout: 0 }).on("request", listener).on("upgrade", listener.upgrade)
  yield* Effect.promise(() => once(server.listen(Number(port), "127.0.0.1"), "listening"))
  report(() => 0)
  return yield* Effect.never
}).pipe(
  Effect.scoped,
  Effect.provide(ActorNode.layer([AnswerLive], { data, maxRunningJobs })),
  Effect.runPromise
)
