/** `DurableActorTest.run` without its types. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { reply, type Tagged } from "../../../../actor/Actor.js"
import { layerMemoryWith } from "../../../../durable/actors/ActorStore.js"
import { attachedServices, listedOf } from "../../../../durable/actors/internal/attachments.js"
import { call, type CallOptions, type Mode, targetOf } from "../../../../durable/actors/internal/calls/calls.js"
import { Journal, type StepRecord } from "../../../../durable/actors/internal/journal/Journal.js"
import { DurableActors, make, type Node } from "../../../../durable/actors/internal/node.js"
import type { Listed } from "../../../../durable/actors/internal/partition/Environment.js"
import type { Mode as NodeMode } from "../../../../durable/actors/internal/runtime/Mode.js"
import { nameOf } from "../../../../durable/actors/internal/runtime/Waits.js"
import { typeOf } from "../../../../durable/actors/internal/schemas/ActorType.js"
import { type Options as NodeOptions, type Settings, settingsOf } from "../../../../durable/actors/internal/settings.js"
import { assertKnown } from "../../../../durable/actors/internal/stores/options.js"
import type { Behavior, Code, Type } from "../../../../durable/actors/internal/types.js"
import { assertDurable } from "../../../../durable/actors/internal/virtual.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Requests from "../../../../fibers/Requests.js"
import { settlingClock } from "../../../../fibers/testClock.js"
import { tagOf } from "../../../../network/codec/tree/Schemas.js"
import { withVerdicts } from "../../../story/verdicts.js"
import { millisToAdvance } from "./advance.js"
import { Bench } from "./Bench.js"
import { type Contents, remindersOf, rowsOf, stateOf, write } from "./contents.js"
import { DateClock } from "./dates.js"

interface Options extends Contents, NodeOptions {
  readonly jobs?: Code["jobs"]
  readonly others?: ReadonlyArray<Type<never> | Behavior<never>>
  readonly workflows?: Layer.Layer<never, unknown>
  readonly patience?: Duration.Input
}

export const run = <A, E>(
  behavior: Behavior<never>,
  id: string,
  { collections, jobs = {}, others = [], patience = 3_000, state, workflows = Layer.empty, ...options }: Options,
  test: (actor: object) => Effect.Effect<A, E>
) =>
  Effect.gen(function*() {
    for (const type of [behavior, ...others]) {
      assertDurable(type, "Test it with DurableActorTest.layer around your ActorNode.layer")
    }
    const { code, declared, name } = behavior
    if (code === undefined) throw new RangeError(`${name} has no handlers; call .on first`)
    assertKnown(`the jobs of ${name}`, jobs, (declared.jobs ?? []).map((Class) => String(tagOf(Class))))
    assertKnown(`the collections of ${name}`, collections ?? {}, Object.keys(declared.collections ?? {}))
    const settings = settingsOf(options)
    const types = new Map<string, Listed>([[name, {
      type: typeOf(declared),
      code: { ...code, jobs: { ...code.jobs, ...jobs } }
    }]])
    for (const other of others) {
      if (types.has(other.name)) throw new RangeError(`the test has ${other.name} twice; remove it from \`others\``)
      types.set(other.name, "code" in other ? listedOf(other, other.code) : stubOf(other))
    }
    if (state !== undefined || collections !== undefined) yield* store(behavior, id, { collections, state }, settings)
    const stubs = new Set(others.flatMap((other) => "code" in other ? [] : [other.name]))
    const journal = Option.getOrUndefined(yield* Effect.serviceOption(Journal))
    const bench = new Bench(yield* settlingClock, clampedMillis(patience), stubs, journal)
    let attached = Context.empty()
    const around = yield* Effect.context<never>()
    const ownOf = (context: Context.Context<never>) => Requests.without(context, around)
    const attach = (node: Node, mode: NodeMode) =>
      attached = attachedServices(others, { node: Effect.succeed(node), mode, ownOf })
    yield* bench.start(types, settings, attach)
    const body = Effect.suspend(() => test(handleOf(bench, behavior, id))).pipe(
      Effect.provide(Layer.orDie(workflows)),
      Effect.provide(attached),
      Effect.provideService(DurableActors, bench.node),
      Effect.provideService(DateClock, bench.clock),
      Effect.scoped,
      Effect.exit
    )
    const exit = yield* Effect.raceFirst(body, Effect.interruptible(bench.watch))
    // a crash explains more than the assertion that has failed because of it
    yield* exit._tag === "Success" ? bench.finish : bench.check
    if (exit._tag === "Failure") bench.explain(Cause.squash(exit.cause))
    return yield* exit
  }).pipe(Effect.scoped, Effect.provide(layerMemoryWith({ partitions: 1 })))

/** Returns a type that accepts its messages, and does nothing. */
const stubOf = ({ declared }: Type<never>) => {
  const type = typeOf({ ...declared, onWake: undefined, singletons: undefined })
  const ignore = (state: unknown, { _tag }: Tagged) => type.has("success", _tag) ? reply(undefined, state) : state
  const handlers = Object.fromEntries(declared.messages.map((Class) => [tagOf(Class)!, ignore]))
  return { type, code: { handlers, jobs: {} } }
}

/** An earlier node writes the contents, so that even a singleton finds them at its first wake. */
const store = (type: Type<never>, id: string, contents: Contents, settings: Settings) =>
  Effect.scoped(Effect.gen(function*() {
    const node = yield* make(new Map([[type.name, stubOf(type)]]), settings, true)
    yield* node.ready
    yield* write(targetOf(node, type, id), contents)
  }))

const handleOf = (bench: Bench, type: Type<never>, id: string): object => {
  if (!bench.node.env.types.has(type.name)) {
    throw new TypeError(`${type.name} is not in this test. Add it to \`others\``)
  }
  const target = targetOf(bench.node, type, id)
  const { settle } = bench
  const send = (mode: Mode, message: Tagged, options: CallOptions | undefined) =>
    bench.call(`${message._tag} for ${nameOf(type.name, id)}`, call(target, message, mode, options))
  const all = <A>(of: (step: StepRecord) => ReadonlyArray<A>) =>
    Effect.map(
      settle,
      () =>
        withVerdicts(bench.records).flatMap((one) =>
          one._tag === "Step" && one.outcome === "succeeded" && one.fate === undefined &&
            one.actor.type === type.name && one.actor.id === id
            ? of(one)
            : []
        )
    )
  return {
    ask: (request: Tagged, options?: CallOptions) => send("ask", request, options),
    tell: (message: Tagged, options?: CallOptions) =>
      send(options?.caller === undefined ? "tell" : "execute", message, options),
    advance: (duration: Duration.Input) => Effect.flatMap(millisToAdvance(duration), (millis) => bench.advance(millis)),
    settle,
    state: Effect.andThen(settle, stateOf(target)),
    rows: (collection: string) => Effect.andThen(settle, rowsOf(target, collection)),
    sent: all(({ sends }) => sends.map(({ message, to }) => ({ type: to.type, id: to.id, message }))),
    published: all(({ events }) => events),
    jobs: all(({ jobs }) => jobs.map(({ job }) => job)),
    scheduled: Effect.andThen(settle, remindersOf(target)),
    other: (type: Type<never>, id: string) => handleOf(bench, type, id)
  }
}
