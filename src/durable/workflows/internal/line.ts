/**
 * How a run reaches its actor. It is a job of that actor's epoch, so its requests go straight into the mailbox, and need neither a
 * call nor a receipt. It calls only after a refusal, or when its partition has moved without it. Each of its requests can be repeated.
 */
import type * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type { AnyRequest, Success, Tagged } from "../../../actor/Actor.js"
import * as Microtask from "../../../fibers/Microtask.js"
import * as Spans from "../../../fibers/Spans.js"
import { Item } from "../../actors/internal/activation/Item.js"
import type { Actor } from "../../actors/internal/activation/types.js"
import { textOf } from "../../actors/internal/errors.js"
import type { Epoch } from "../../actors/internal/partition/Epoch.js"
import * as records from "../../actors/internal/rows/records.js"
import type { ActorType } from "../../actors/internal/schemas/ActorType.js"
import type { Identity } from "../../actors/internal/step/Origin.js"
import type { Client } from "./client.js"
import type { Begun } from "./execution/declaration.js"
import { takeFirstRun } from "./execution/firstRuns.js"
import { stateHere } from "./neighbours.js"
import type { Patience } from "./retries.js"
import type { Line } from "./run/Link.js"
import { maxValueBytesOf } from "./settings.js"

/** Few steps need the bytes of their request: those that the journal records. */
class LazyMessage implements records.Value {
  readonly format: records.Value["format"]
  readonly tag: string
  private encoded: Uint8Array | undefined = undefined

  constructor(private readonly type: ActorType, private readonly request: Tagged) {
    this.format = type.format
    this.tag = request._tag
  }

  get bytes(): Uint8Array {
    return this.encoded ??= this.type.write("message", this.tag, this.request).bytes
  }
}

class RequestItem extends Item {
  readonly source = "ask"
  readonly delivery = undefined
  readonly call = undefined
  private id: string | undefined = undefined

  /** `onEnd` gets the outcome of a durable step, or nothing if the item has left without one. */
  constructor(
    private readonly epoch: Epoch,
    readonly message: records.Value,
    readonly decoded: Tagged,
    readonly trace: records.Trace | undefined,
    private readonly onEnd: (outcome?: Uint8Array) => void
  ) {
    super()
  }

  /** The run has the entries that it writes. */
  get skipsCache(): boolean {
    return this.message.tag === "Write"
  }

  identity(): Identity {
    return { name: this.id ??= this.epoch.env.unique() }
  }

  committed(outcome: Uint8Array): void {
    this.onEnd(outcome)
  }

  override onCrash(actor: Actor, cause: Cause.Cause<unknown>): void {
    actor.decline(this, "Unsupported", textOf(cause))
  }

  onDeclined(): void {
    this.onEnd()
  }
}

interface JobLine extends Line {
  /** Returns the beginning of this job's run, if it needs no `Begin`. */
  readonly firstRun: (job: number) => Begun | undefined
}

const unanswered = () => Effect.succeed(undefined)

export const lineOf = (client: Client, epoch: Epoch, patience: Patience): JobLine => {
  const { node, target: { id, key, type } } = client
  const { env } = epoch
  const isLocal = () => env.tasks.mode.shortcut(epoch)?.status === "serving"
  const localState = () => isLocal() && !epoch.pauses.has(key) ? stateHere(client.target) : undefined
  const call = <Q extends Tagged & AnyRequest>(request: Q) => client.ask(request, patience)
  const offer = <Q extends Tagged & AnyRequest, A>(request: Q, otherwise: () => Effect.Effect<A>) =>
    Microtask.callback<Success<Q> | A>((resume) => {
      const span = env.settings.tracing ? Spans.realSpan(Fiber.getCurrent()!.cache.span) : undefined // a fiber runs this
      const message = new LazyMessage(type, request)
      const onEnd = (bytes?: Uint8Array): void => {
        if (!epoch.onClose.delete(onEnd)) return
        // ended executions would fill the heap, which slows the running ones
        if (request._tag === "End") node.hosting.retire(epoch, key)
        const outcome = bytes && records.outcome.decode(bytes)
        // an epoch that is lost interrupts its jobs before they can call
        if (outcome?._tag !== "Success") return resume(Effect.andThen(Microtask.yieldNow, otherwise()))
        resume(Effect.succeed(type.read("success", outcome.value, undefined) as Success<Q>)) // its Schema has decoded it
      }
      const item = new RequestItem(epoch, message, request, span && Spans.toTrace(span), onEnd)
      epoch.onClose.add(onEnd)
      node.hosting.offer(epoch, type.name, id, item, key)
    })
  return {
    ask: (request) => isLocal() ? offer(request, () => call(request)) : call(request),
    askHere: (request) => isLocal() ? offer(request, unanswered) : unanswered(),
    // a compensation may keep its run alive after the node has stopped
    awaitEntry: (event) =>
      Effect.catchCauseIf(client.awaitEvent(event, ["entry"]), client.hasStopped, () => Effect.never),
    isCurrent: (run, length) => {
      const state = localState()
      return state?.run === run && state.length === length
    },
    firstRun: (job) => takeFirstRun(localState(), job),
    maxValueBytes: maxValueBytesOf(env)
  }
}
