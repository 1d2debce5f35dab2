/** What each route does. */
import * as Response from "@effect/platform/HttpServerResponse"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import { type Failure, routes } from "../../../contract/actors/api.js"
import { permits } from "../../../http/tokens.js"
import type { OutcomeUnknown } from "../../../services/ReplicatedStateMachine.js"
import type { OperationRefused, QueryRefused, Refused, StepFailed } from "../errors.js"
import { healthOf } from "../hosts/health.js"
import type { Node } from "../node.js"
import { operatorOf } from "../operations/operator.js"
import * as Replicas from "../stores/replicas.js"
import type { ActorStoreError } from "../stores/types.js"
import type { Client, Handlers } from "./app.js"
import { openApi } from "./httpApi.js"
import { makeScrape } from "./scrape.js"

type Problem = ActorStoreError | OperationRefused | OutcomeUnknown | QueryRefused | Refused | StepFailed

/** The other refusals pass by themselves. */
const byReason: Partial<Record<Extract<Problem, { reason: string }>["reason"], Failure["_tag"]>> = {
  NotFound: "NotFound",
  Invalid: "BadRequest",
  InvalidCursor: "BadRequest",
  TooLarge: "TooLarge",
  Conflict: "Conflict",
  KeyReused: "Conflict",
  Paused: "Conflict",
  Unreadable: "Conflict",
  Unsupported: "Conflict"
}

/** `unsure` is the error of a call that has no answer. A read has certainly changed nothing. */
const failureOf = (unsure: "Unavailable" | "OutcomeUnknown") => (problem: Problem): Failure => ({
  _tag: problem._tag === "StepFailed"
    ? problem._tag
    : problem._tag === "OutcomeUnknown" || problem._tag === "ActorStoreError"
    ? unsure
    : byReason[problem.reason] ?? "Unavailable",
  message: problem.message
})

const read = Effect.mapError(failureOf("Unavailable"))

const write = Effect.mapError(failureOf("OutcomeUnknown"))

const change = (effect: Effect.Effect<boolean | void, Problem>) =>
  Effect.map(write(effect), (result) => ({ changed: result !== false }))

const memberFailures = {
  Invalid: "BadRequest",
  Refused: "Conflict",
  Unavailable: "Unavailable",
  Incomplete: "OutcomeUnknown"
} as const

const ofMembers = (
  { token }: Client,
  verb: string,
  input: object,
  effect: Effect.Effect<boolean, Replicas.MemberChangeFailed>
) =>
  Effect.logInfo(`durable actors: ${token.name} asks to ${verb} a member: ${JSON.stringify(input)}`).pipe(
    Effect.zipRight(effect),
    Effect.map((changed) => ({ changed })),
    Effect.mapError(({ message, reason }): Failure => ({ _tag: memberFailures[reason], message }))
  )

export const handlersOf = (node: Node): Effect.Effect<Handlers, never, Scope> =>
  Effect.map(makeScrape(node), (scrape): Handlers => {
    const as = ({ token }: Client) => operatorOf(node, token.name)
    // the problems name hosts and databases, and a probe has no token
    const probe = (holds: boolean, what: string) =>
      holds
        ? Effect.succeed({ status: "ok" } as const)
        : Effect.fail<Failure>({ _tag: "Unavailable", message: `the node is not ${what}; api/health says why` })
    return {
      live: () => probe(healthOf(node).isLive, "live"),
      ready: () => probe(healthOf(node).isReady, "ready"),
      metrics: () => Effect.map(scrape, (text) => Response.text(text, { contentType: routes.metrics.success })),
      openApi: () => Effect.sync(openApi),
      session: (_, { token: { grants, name } }) => Effect.succeed({ name, canChange: permits(grants, "write", "") }),
      health: () => Effect.succeed(healthOf(node)),
      overview: (_, client) => read(as(client).overview()),
      list: (input, client) => read(as(client).list(input)),
      find: (input, client) => read(as(client).find(input)),
      describe: (input, client) => read(as(client).describe(input)),
      rows: (input, client) => read(as(client).rows(input)),
      deadLetters: (input, client) => read(as(client).deadLetters(input)),
      members: () => Effect.map(read(Replicas.list(node.env.store)), (members) => ({ members })),
      addMember: (input, client) => ofMembers(client, "add", input, Replicas.add(node.env.store, input.node)),
      removeMember: (input, client) =>
        ofMembers(client, "remove", input, Replicas.remove(node.env.store, input.node, input.force === true)),
      replaceMember: (input, client) =>
        ofMembers(client, "replace", input, Replicas.replace(node.env.store, input.node, input.by)),
      ask: (input, client) => write(as(client).ask(input)),
      setState: (input, client) => change(as(client).setState(input)),
      purge: (input, client) => change(as(client).purge(input)),
      interrupt: (input, client) => change(as(client).interrupt(input)),
      pause: (input, client) => change(as(client).pause(input)),
      resume: (input, client) => change(as(client).resume(input)),
      resumeStore: (_, client) => change(as(client).resumeStore()),
      discard: (input, client) => change(as(client).discard(input)),
      retry: (input, client) => change(as(client).retry(input)),
      backup: () => Effect.fail({ _tag: "Unavailable", message: "this node takes no backups" }),
      unseal: () => Effect.succeed({ changed: false })
    }
  })
