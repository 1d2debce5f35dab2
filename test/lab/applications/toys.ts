/** One small type of actors for many checks. Its state is a text, to which `Put` appends. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Actor, DurableActor, type DurableActors } from "synod/durable"
import { ActorCheck } from "synod/lab"
import { isSoak } from "../../scale.js"

class No extends Schema.TaggedError<No>()("No", {}) {}
export class Go extends Actor.Message("Go") {}
export class Next extends Actor.Message("Next") {}
class Put extends Actor.Message("Put", { text: Schema.String }) {}
class Get extends Actor.Request("Get", { success: Schema.String }) {}
export class Refuse extends Actor.Request("Refuse", { success: Schema.Void, failure: No }) {}
class Work extends Actor.Message("Work", { text: Schema.String }) {}
type Message = Go | Next | Put | Get | Refuse

export const [go, next] = [new Go(), new Next()]
export const put = (text: string) => new Put({ text })
export const work = (text = "") => new Work({ text })

interface Settings {
  readonly job?: DurableActor.JobOptions<Work, Message>
  readonly onWake?: () => Next
  readonly singletons?: ReadonlyArray<string>
  readonly keptEvents?: number
  readonly stepTimeout?: number
  readonly order?: "strict"
}

const declare = ({ job = {}, ...settings }: Settings) =>
  DurableActor.make("Toy", {
    order: "relaxed",
    messages: [Go, Next, Put, Get, Refuse],
    jobs: [Work],
    jobOptions: { Work: job },
    events: Schema.String,
    collections: { rows: DurableActor.map(Schema.Int, Schema.String) },
    state: Schema.String,
    initial: () => "",
    ...settings
  })
export const Toy = declare({})

type Program<A = unknown> = Effect.Effect<A, unknown, DurableActors.DurableActors>
type Self = Parameters<Extract<Parameters<typeof Toy.on>[0], (self: never) => unknown>>[0]
/** A result that is no text leaves the state as it is. */
type Handler = (self: Self, state: string) => unknown

export interface Code extends Settings {
  readonly Go?: Handler
  readonly Next?: Handler
  readonly Put?: () => string
  readonly Work?: (job: Work, context: DurableActor.JobContext) => Program<Message | void>
}

export const toy = ({ Go, Next, Put, Work = () => Effect.void, ...settings }: Code = {}) =>
  declare(settings).on((self) => {
    const step = (handler: Handler | undefined) => (state: string) => {
      const after = (result: unknown) => typeof result === "string" ? result : state
      const result = handler?.(self, state)
      return Effect.isEffect(result) ? Effect.map(Effect.orDie(result as Program), after) : after(result)
    }
    return {
      Go: step(Go),
      Next: step(Next),
      Put: (state, { text }) => Put?.() ?? state + text,
      Get: (state) => Actor.reply(state, state),
      Refuse: () => Effect.fail(new No())
    }
  }, { Work })

export const tell = (id: string, message: Message, key?: string) =>
  Effect.flatMap(DurableActor.ref(Toy, id), DurableActor.tell(message, { key }))
export const execute = (id: string, message: Message, options?: DurableActor.CallOptions) =>
  Effect.flatMap(DurableActor.ref(Toy, id), DurableActor.execute(message, options))
/** A tell of a handler or a job. Its name is its message. */
export const tellOnce = (id: string, message: Message, once = JSON.stringify(message)) =>
  Effect.flatMap(DurableActor.ref(Toy, id), DurableActor.tell(message, { once }))
export const get = (id: string) => Effect.flatMap(DurableActor.ref(Toy, id), DurableActor.ask(new Get()))

/** By default, ann sends `Go` to the actor "a", which gets it exactly once despite a fault. */
export const check = (code: Code, options: Partial<ActorCheck.Options> = {}): ActorCheck.Options => ({
  actors: [toy(code)],
  clients: { ann: Effect.retry(tell("a", go, "go"), { times: 2 }) },
  ...options
})

/** A claim that the state of an actor is one of these. */
export const is = (id: string, ...states: ReadonlyArray<string>) => ({
  claim: ({ stateOf }: ActorCheck.View) => states.includes(stateOf(Toy, id))
})

/** Many tests show that something does not happen, or follow work without an end. */
export const accepting = <R>(options: ActorCheck.Options<R>): ActorCheck.Options<R> => ({
  ...options,
  allow: [...options.allow ?? [], "inactivity", "fixed bounds"]
})

/** Expects a verdict, and parts of its text. */
export const givesAsItIs = async <R>(
  options: ActorCheck.Options<R>,
  verdict: ActorCheck.Report["verdict"],
  ...parts: ReadonlyArray<string | RegExp>
) => {
  const report = await Effect.runPromise(ActorCheck.run(options))
  expect(report.verdict, report.text).toBe(verdict)
  for (const part of parts) expect(report.text).toMatch(part)
  return report
}

export const gives: typeof givesAsItIs = (options, ...rest) => givesAsItIs(accepting(options), ...rest)

/** The check finds a bug, names `sign` in its story, and accepts the repair. */
export const pair = (name: string, sign: string | RegExp, make: (hasBug: boolean) => ActorCheck.Options) =>
  it(name, async () => {
    await gives(make(true), "violated", sign)
    await gives(make(false), "holds")
  })

/**
 * The actor "a" ends in exactly these states: the check has a run for each, and none for another. The real runtime
 * repeats the run to the last of them, and in a soak to each.
 */
export const ends = (name: string, states: ReadonlyArray<string>, options: ActorCheck.Options) =>
  it(name, async () => {
    const reached = new Set<string>()
    const noted = ({ stateOf }: ActorCheck.View) => reached.add(stateOf(Toy, "a")).size > 0
    await gives({ ...options, atEnd: { ...is("a", ...states), noted } }, "holds")
    expect(reached).toEqual(new Set(states))
    for (const state of isSoak ? states : states.slice(-1)) {
      await gives(
        { ...options, atEnd: is("a", ...states.filter((one) => one !== state)) },
        "violated",
        "violated: claim"
      )
    }
  })
