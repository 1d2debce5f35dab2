/** Generated workflows and entity requests. Their results and effects must not depend on the storage. */
import * as Cause from "effect/Cause"
import { Persisted } from "effect/cluster/ClusterSchema"
import * as ClusterWorkflowEngine from "effect/cluster/ClusterWorkflowEngine"
import * as Entity from "effect/cluster/Entity"
import type { MessageStorage } from "effect/cluster/MessageStorage"
import { RunnerAddress } from "effect/cluster/RunnerAddress"
import * as RunnerHealth from "effect/cluster/RunnerHealth"
import * as Runners from "effect/cluster/Runners"
import * as Sharding from "effect/cluster/Sharding"
import * as ShardingConfig from "effect/cluster/ShardingConfig"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Rpc from "effect/rpc/Rpc"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { createHash } from "node:crypto"
import * as Actor from "synod/actor/Actor"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Choice from "synod/core/Choice"
import * as ActorEntity from "synod/durable/ActorEntity"
import * as ClusterStorage from "synod/services/ClusterStorage"
import { Consensus } from "synod/services/ReplicatedStateMachine"
import { soleConsensus } from "../soleConsensus.js"

/** A step of a workflow. `size` is the length of its result. */
export type Step =
  | { readonly kind: "activity" | "retry" | "charge" | "clock" | "signal" | "early signal"; readonly size: number }
  | { readonly kind: "child" | "detached child"; readonly id: string }

/** A request of a client to an entity. */
export interface Call {
  readonly kind: "Echo" | "Count" | "Forward" | "Note"
  readonly size: number
}

export interface Plan {
  /** The steps of each workflow. */
  readonly workflows: Readonly<Record<string, ReadonlyArray<Step>>>
  /** The workflows that the client executes. */
  readonly roots: ReadonlyArray<string>
  readonly calls: ReadonlyArray<Call>
}

export const generate = (seed: number, sizes: ReadonlyArray<number>): Plan => {
  const choice = Choice.random(seed)
  const pick = <const A>(all: ReadonlyArray<A>) => all[choice.below(all.length, "pick")]!
  // this child waits, and then resumes all its parents
  const workflows: Record<string, ReadonlyArray<Step>> = {
    shared: [{ kind: "activity", size: 10 }, { kind: "clock", size: 0 }]
  }
  const workflow = (id: string, depth: number): string => {
    workflows[id] = Array.from({ length: depth === 0 ? 4 : 2 }, (_, index): Step => {
      const kind = pick(["activity", "retry", "charge", "clock", "signal", "early signal", "child", "detached child"])
      if (kind !== "child" && kind !== "detached child") return { kind, size: pick(sizes) }
      return { kind, id: depth === 2 ? "shared" : workflow(`${id}.${index}`, depth + 1) }
    })
    return id
  }
  const roots = ["a", "b", "c", "d"].map((id) => workflow(id, 0))
  const call = (): Call => ({ kind: pick(["Echo", "Count", "Forward", "Note"]), size: pick(sizes) })
  return { workflows, roots, calls: Array.from({ length: 12 }, call) }
}

/** Characters of each length in UTF-8, and some that JSON escapes. */
const textOf = (size: number): string => "a\"é\ufeff€😀".repeat(Math.ceil(size / 7)).slice(0, size)
const summary = (text: string): string => `${text.length} ${createHash("sha1").update(text).digest("hex").slice(0, 8)}`

const sized = { payload: { name: Schema.String, size: Schema.Int }, success: Schema.String }
const Shop = Entity.make("Shop", [
  Rpc.make("Echo", sized),
  Rpc.make("Forward", sized),
  Rpc.make("Count", { ...sized, stream: true }),
  Rpc.make("Charge", { ...sized, primaryKey: ({ name }) => name })
]).annotateRpcs(Persisted, true)
const Diary = Entity.make("Diary", [Rpc.make("Note", { payload: { name: Schema.String } })])
  .annotateRpcs(Persisted, true)
class Note extends Actor.Message("Note", { name: Schema.String }) {}

const Job = Workflow.make("Job", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const signalOf = (index: number) => DurableDeferred.make(`signal ${index}`, { success: Schema.String })

/** The workflows and entities of a plan. `record` gets each effect, and `onWait` each signal that is awaited. */
const applicationOf = (plan: Plan, record: (effect: string) => void, onWait: (id: string, index: number) => void) => {
  const work = (name: string, size: number) => Effect.sync(() => (record(name), textOf(size)))
  const run = (id: string, step: Step, index: number) =>
    Effect.gen(function*() {
      const name = `${id} ${index} ${step.kind}`
      switch (step.kind) {
        case "activity":
          return yield* Activity.make({ name, success: Schema.String, execute: work(name, step.size) })
        case "retry": {
          const execute = Effect.flatMap(
            Activity.CurrentAttempt,
            (attempt) => Effect.filterOrFail(work(`${name} ${attempt}`, step.size), () => attempt > 1, () => "again")
          )
          const activity = Activity.make({ name, success: Schema.String, error: Schema.String, execute })
          return yield* Activity.retry(activity, { times: 1 })
        }
        case "charge":
          return yield* (yield* Shop.client)("bank").Charge({ name, size: step.size })
        case "clock":
          return yield* Effect.as(DurableClock.sleep({ name, duration: 150, inMemoryThreshold: 1 }), "slept")
        case "signal":
          onWait(id, index)
          return yield* DurableDeferred.await(signalOf(index))
        case "early signal":
          return yield* DurableDeferred.await(signalOf(index))
        case "child":
          return yield* Job.execute({ id: step.id })
        case "detached child":
          return yield* Job.execute({ id: step.id }, { discard: true })
      }
    })
  const diary = Actor.make("diary", { messages: [Note], initial: () => 0 }).on({
    Note: (state, { name }) => Effect.as(Effect.delay(work(name, 0), 20), state)
  })
  return Layer.mergeAll(
    Job.toLayer(({ id }) =>
      Effect.forEach(plan.workflows[id]!, (step, index) => run(id, step, index)).pipe(
        Effect.map((results) => results.map(summary).join()),
        Effect.tap(Effect.sync(() => record(`${id} ended`))),
        Effect.orDie
      )
    ),
    Shop.toLayer(Effect.map(Shop.client, (shop) => ({
      Echo: ({ payload: { name, size } }) => work(name, size),
      Charge: ({ payload: { name, size } }) => work(name, size),
      Forward: ({ payload }) => Effect.orDie(shop("back office").Echo(payload)),
      Count: ({ payload: { name, size } }) =>
        Stream.mapEffect(Stream.rechunk(Stream.make(1, 2), 1), (number) => work(`${name} ${number}`, size))
    }))),
    Layer.provide(ActorEntity.layer(Diary, diary), ActorSystem.layerLocal())
  )
}

/** A node that reaches the others only through the storage. Without a port it is a client. */
export const nodeOf = <E>(
  storage: Layer.Layer<MessageStorage, E, ShardingConfig.ShardingConfig>,
  port?: number,
  pollMillis = 100
) =>
  ClusterWorkflowEngine.layer.pipe(
    Layer.provideMerge(Sharding.layer),
    Layer.provide([Runners.layerNoop, RunnerHealth.layerNoop]),
    Layer.provideMerge(storage),
    Layer.provide(Layer.provide(ClusterStorage.layerRunners(), Layer.succeed(Consensus, soleConsensus()))),
    Layer.provide(ShardingConfig.layer({
      runnerAddress: Option.map(Option.fromNullishOr(port), (port) => RunnerAddress.make({ host: "localhost", port })),
      shardsPerGroup: 2,
      entityMessagePollInterval: pollMillis,
      entityReplyPollInterval: pollMillis,
      entityTerminationTimeout: 100
    }))
  )

/** A full storage may refuse new work, and its sender then tries again. */
const admitted = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.retry(Effect.sandbox(effect), {
    schedule: Schedule.spaced(100),
    while: (cause) => /and the limit is \d+ \(maxBytes/.test(Cause.pretty(cause))
  }).pipe(Effect.catch(Effect.failCause))

const send = ({ kind, size }: Call, name: string) =>
  Effect.gen(function*() {
    if (kind === "Note") return yield* Effect.as((yield* Diary.client)("ann").Note({ name }), "noted")
    const shop = (yield* Shop.client)(name)
    if (kind !== "Count") return summary(yield* shop[kind]({ name, size }))
    return summary(yield* Stream.mkString(shop.Count({ name, size })))
  })

/** Runs a plan on a runner, from a client at another node. Returns the results, and how often each effect happened. */
export const execute = <E>(
  plan: Plan,
  storageAt: (node: "runner" | "client") => Layer.Layer<MessageStorage, E, ShardingConfig.ShardingConfig>
) =>
  Effect.gen(function*() {
    const effects: Record<string, number> = {}
    const awaited = new Set<string>()
    const record = (effect: string) => void (effects[effect] = (effects[effect] ?? 0) + 1)
    const application = applicationOf(plan, record, (id, index) => awaited.add(`${id} ${index}`))
    yield* Layer.build(Layer.provideMerge(application, nodeOf(storageAt("runner"), 1)))
    const client = yield* Layer.build(nodeOf(storageAt("client")))

    const until = (isTrue: () => boolean) => Effect.repeat(Effect.sleep(50), { until: isTrue })
    const signals = (kind: Step["kind"]) =>
      Object.entries(plan.workflows).flatMap(([id, steps]) =>
        steps.flatMap((step, index) =>
          step.kind !== kind || !("size" in step) ? [] : Effect.gen(function*() {
            if (kind === "signal") yield* until(() => awaited.has(`${id} ${index}`))
            const token = yield* DurableDeferred.tokenFromPayload(signalOf(index), { workflow: Job, payload: { id } })
            yield* DurableDeferred.succeed(signalOf(index), { token, value: textOf(step.size) })
          })
        )
      )
    const all = { concurrency: "unbounded" } as const
    const outcome = <E, R>(effect: Effect.Effect<string, E, R>) =>
      Effect.catchCause(admitted(effect), (cause) => Effect.succeed(`failed: ${Cause.pretty(cause)}`))
    const called = (call: Call, index: number) => outcome(send(call, `call ${index}`))
    const { calls, workflows } = yield* Effect.andThen(
      Effect.all(signals("early signal")),
      Effect.all({
        workflows: Effect.forEach(plan.roots, (id) => outcome(Job.execute({ id })), all),
        calls: Effect.forEach(plan.calls, called, { concurrency: 4 }),
        signals: Effect.all(signals("signal"), all)
      }, all)
    ).pipe(Effect.provide(client))
    yield* until(() => Object.keys(plan.workflows).every((id) => id === "shared" || `${id} ended` in effects))
    // a workflow may be resumed once more than it needs, which repeats no step
    return {
      workflows,
      calls,
      effects: Object.fromEntries(Object.entries(effects).filter(([name]) => !name.endsWith(" ended")))
    }
  }).pipe(Effect.scoped)
