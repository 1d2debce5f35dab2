/** Adds an item to a queue. `DurableQueue.process` does that in the body of a workflow, and so again in each replay. */
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { PersistedQueueStore } from "effect/persistence/PersistedQueue"
import { withFiber } from "../../../../actor/internal/fiber.js"
import { call, targetOf } from "../../../actors/internal/calls/calls.js"
import { unmarked } from "../../../actors/internal/calls/fromWork.js"
import { briefOf } from "../../../actors/internal/errors.js"
import { withoutFormerCalls } from "../../../actors/internal/keys/formerCalls.js"
import type { Node } from "../../../actors/internal/node.js"
import { hashed } from "../../../actors/internal/rows/rowKeys.js"
import { type Frequency, saysHowOften } from "../../../actors/internal/runtime/callOptions.js"
import { type Origin, runningOrigin } from "../../../actors/internal/step/Origin.js"
import { CaptureDefects, isInterruptible } from "../effectWorkflows.js"
import { keys, queuePrefix } from "../execution/data.js"
import { jsonWithin } from "../exits.js"
import { inBody } from "../methods.js"
import { digestOf, isSamePayload, otherPayloadOf } from "../payloads.js"
import { persistently } from "../retries.js"
import { nested, watched } from "../run/operations.js"
import { sceneOf } from "../run/Run.js"
import { maxValueBytesOf } from "../settings.js"
import { ask } from "./calls.js"
import { Offer, Queue, Withdraw } from "./declaration.js"
import { uniqueIdOf } from "./owners.js"

type OfferOptions = Parameters<PersistedQueueStore["Service"]["offer"]>[0]

/** The offer that a fiber makes. Effect gives a store only the encoded item, and takes no id from it. */
class CurrentOffer extends Context.Service<CurrentOffer, {
  readonly schema: unknown
  /** Set if the queue has chosen the id. */
  id?: string
}>()("synod/ActorQueues/Offer") {}

/** Surrounds an offer to a queue whose items have this Schema. Returns the id of the item. */
export const withSchema = <E, R>(effect: Effect.Effect<string, E, R>, schema: unknown): Effect.Effect<string, E, R> =>
  Effect.suspend(() => {
    const current: typeof CurrentOffer.Service = { schema }
    return Effect.map(Effect.provideService(effect, CurrentOffer, current), (id) => current.id ?? id)
  })

/** Dies unless an item differs from the first one with its id only by fields that its Schema has got since. */
const expectSame = Effect.fnUntraced(function*({ id, name }: OfferOptions, json: unknown, firstDigest: string) {
  const current = yield* Effect.serviceOption(CurrentOffer)
  if (Option.isSome(current) && (yield* isSamePayload(current.value.schema, json, firstDigest))) return true
  const subject = `the item ${JSON.stringify(id)} of the queue ${JSON.stringify(name)}`
  return yield* Effect.die(new Error(`an offer was refused, because ${otherPayloadOf(subject, "id")}`))
})

/** How often the offer of this fiber takes effect. Effect's own `offer` has no such option. */
export class OfferFrequency extends Context.Service<OfferFrequency, Frequency>()(
  "synod/ActorQueues/Frequency"
) {}

/** Effect generates another id in each attempt, so the queue chooses one. */
const sendWithoutId = Effect.fnUntraced(function*(node: Node, origin: Origin, name: string, message: Offer) {
  const frequency = Option.getOrUndefined(yield* Effect.serviceOption(OfferFrequency)) ?? {}
  const title = `the offer to the queue ${JSON.stringify(name)}`
  const wording = { title, line: (text: string) => `ActorQueues.offer(queue, item, ${text})`, keyName: "id" }
  if (!saysHowOften(frequency)) return yield* origin.refuse(unmarked(title, wording.line, "id"))
  const answer = call(targetOf(node, Queue, name), message, "ask", frequency, { wording })
  const id = yield* (answer as Effect.Effect<string | false, Error>) // its Schema has decoded it
  if (id === false) return false
  const current = yield* Effect.serviceOption(CurrentOffer)
  if (Option.isSome(current)) current.value.id = id
  return true
})

/** An item that cannot be stored is a defect, because `DurableQueue` would repeat a failure without end. */
const send = (node: Node, options: OfferOptions, key: string, waiter: Offer["waiter"]) =>
  Effect.flatMap(runningOrigin, (origin) => {
    const { deduplicate, element: value, id, isCustomId, name } = options
    // oxlint-disable-next-line house/use-fibers -- a store gets the durations as Effect has given them
    const delay = Duration.toMillis(options.delay ?? Duration.zero)
    const reopens = deduplicate === "untilExecuted"
    let element: string
    try {
      element = jsonWithin({ value }, maxValueBytesOf(node.env))
    } catch (error) {
      return Effect.die(new Error(`an item of the queue ${name} cannot be stored as JSON: ${briefOf(error)}`))
    }
    if (!isCustomId && waiter === null && origin?.job !== undefined) {
      return sendWithoutId(node, origin, name, new Offer({ key: "", id: "", element, delay, reopens, waiter }))
    }

    // the history of its execution remembers an item that has a waiter
    const hasDigest = isCustomId && waiter === null
    const { value: json }: { readonly value?: unknown } = hasDigest ? JSON.parse(element) : {}
    const digest = hasDigest ? digestOf(json) : undefined
    const offer = new Offer({ key: hashed(key), id, element, delay, reopens, waiter, digest })
    if (origin?.step !== undefined) {
      const { step } = origin
      return Effect.map(withoutFormerCalls(origin, [offer], () => targetOf(node, Queue, name)), (offers) => {
        for (const one of offers) step.send(Queue, name, one)
        return true
      })
    }
    return Effect.flatMap(
      ask(targetOf(node, Queue, name), offer),
      (answer) => typeof answer === "string" ? expectSame(options, json, answer) : Effect.succeed(answer)
    )
  })

/** It begins as a child does: not during a replay, not in the check of a deploy, and not after an interruption. */
const sendFromBody = (node: Node, options: OfferOptions): Effect.Effect<boolean> =>
  inBody("a durable queue", (scene, instance) => {
    const { run, run: { history, setup: { actorId, incarnation, place } }, within } = scene
    const deferred = `${options.name}/${options.id}`
    const key = keys.deferred(deferred)
    const payload = Effect.sync(() => JSON.stringify(Object(options.element).payload))
    const check = run.uses.assertSamePayload(key, payload)
    // the queue may have forgotten the id
    if (history.results.has(key)) return Effect.as(check, true)
    const unique = uniqueIdOf(options.id, incarnation, history.repairs)
    const isHeld = !Context.get(instance.workflow.annotations, CaptureDefects)
    const once = send(node, options, unique, { execution: actorId, deferred, isHeld })
    const withdraw = ask(targetOf(node, Queue, options.name), new Withdraw({ key: hashed(unique), id: options.id }))
    const offered = Effect.gen(function*() {
      yield* check
      // a wait that outlasts an interruption still needs its item
      if ((yield* isInterruptible) && within === undefined && run.isRunning) {
        run.mode.unseenWork(run.items)?.set(key, Effect.orDie(persistently(withdraw, { report: place.report })))
      }
      yield* nested(scene, run.ask(key, "write", run.turnOf(scene, instance), within))
      return history.results.has(key) || (yield* run.busy(Effect.orDie(persistently(once, { report: place.report }))))
    })
    return watched(scene, key, () => run.items.has(key) || history.results.has(key), offered)
  })

export const offer = (node: Node, options: OfferOptions): Effect.Effect<void, Error> =>
  withFiber((fiber) => {
    const { id, name } = options
    const scene = sceneOf(fiber)
    const sent = scene === undefined
      ? send(node, options, id, null)
      : name.startsWith(queuePrefix)
      ? sendFromBody(node, options)
      : scene.within === undefined && !scene.run.isEnding
      ? Effect.die(new Error(`each replay would offer to the queue ${name} again. Make the offer in an Activity`))
      : persistently(send(node, options, id, null), { report: scene.run.setup.place.report })
    return Effect.flatMap(
      sent,
      (isStored) => isStored ? Effect.void : Effect.fail(new Error(`the queue ${name} is full (maxItems)`))
    )
  })
