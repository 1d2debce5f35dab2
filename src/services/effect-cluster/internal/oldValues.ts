/**
 * Converts the values of the application in the messages of Effect 3. That needs their Schemas, which the storage does not have:
 *
 * | value | where its Schema comes from |
 * |---|---|
 * | a payload | Effect asks the delivered message for a codec |
 * | a reply | the request of its caller |
 * | the result of an activity, a signal or a `poll` | the call of the workflow engine |
 *
 * @internal
 */
import type { PersistenceError } from "effect/cluster/ClusterError"
import { type Encoded, type MessageStorage, SaveResultEncoded } from "effect/cluster/MessageStorage"
import { type Encoded as EncodedReply, Reply } from "effect/cluster/Reply"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Option from "effect/Option"
import type * as Rpc from "effect/rpc/Rpc"
import type { CodecFor } from "effect/rpc/RpcSerialization"
import * as Schema from "effect/Schema"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import * as ObservedLog from "../../../fibers/ObservedLog.js"
import { storedCodec } from "../../../network/codec/effect3/decoding.js"
import { fromEffect3 } from "../../../network/codec/effect3/json.js"

type Storage = MessageStorage["Service"]
type Engine = WorkflowEngine["Service"]
type IsEarlier = (name: string) => Effect.Effect<boolean, PersistenceError>

/** The codecs for a request of Effect 3. They also decode its last chunk, which either version may have written. */
export const codecForEarlier = (payload: unknown): CodecFor =>
  ((schema: Schema.Top) => storedCodec(schema, (json) => json === payload ? "Effect 3" : "unknown")) as CodecFor

// ---- replies

/** Returns the Schema of the replies to a request, while a caller reads them. */
const ReplySchemas = Context.Reference<(request: string) => Schema.Top | undefined>(
  "synod/ClusterStorage/ReplySchemas",
  {
    defaultValue: () => () => undefined
  }
)

const repliesOf = (rpc: Rpc.Any): Schema.Top => Reply(rpc, identity as CodecFor)

/** Returns a storage that tells `convertingReplies` the Schemas of its callers. */
export const withReplySchemas = (storage: Storage): Storage => ({
  ...storage,
  saveRequest: (message) =>
    Effect.provideService(storage.saveRequest(message), ReplySchemas, () => repliesOf(message.rpc)),
  repliesFor: (requests) =>
    Effect.suspend(() => {
      const byId = new Map(Array.from(requests, (message) => [String(message.envelope.requestId), message]))
      return Effect.provideService(
        storage.repliesFor(byId.values()),
        ReplySchemas,
        (id) => repliesOf(byId.get(id)!.rpc)
      )
    })
})

/** `isEarlier` takes the id of a request. Its reply may still be one of Effect 4, so one that has the present form stays. */
export const convertingReplies = (encoded: Encoded, isEarlier: IsEarlier): Encoded => {
  const convert = Effect.fnUntraced(function*(reply: EncodedReply) {
    const schema = (yield* ReplySchemas)(reply.requestId)
    if (schema === undefined || fromEffect3(schema, reply) === reply) return reply
    return (yield* isEarlier(reply.requestId)) ? fromEffect3(schema, reply, "Effect 3") as EncodedReply : reply
  })
  const convertAll = (replies: ReadonlyArray<EncodedReply>) => Effect.forEach(replies, convert)

  return {
    ...encoded,
    saveEnvelope: (saving) =>
      Effect.flatMap(encoded.saveEnvelope(saving), (result) => {
        if (result._tag === "Success" || Option.isNone(result.lastReceivedReply)) return Effect.succeed(result)
        return Effect.map(
          convert(result.lastReceivedReply.value),
          (reply) => SaveResultEncoded.Duplicate({ ...result, lastReceivedReply: Option.some(reply) })
        )
      }),
    repliesFor: (ids) => Effect.flatMap(encoded.repliesFor(ids), convertAll),
    repliesForUnfiltered: (ids) => Effect.flatMap(encoded.repliesForUnfiltered(ids), convertAll)
  }
}

// ---- workflows

const adapted = new WeakSet<Engine>()

/**
 * Lets the workflow engine of the calling fiber read the values of Effect 3. `isEarlier` takes the primary key of a request.
 *
 * The engine decodes with Schemas that it shows to no service, and its layer is built on the storage. A failure would run the
 * compensations before the storage hears of it. So its methods are replaced in place. Each execution looks for an interruption in the
 * storage before its body runs, which is early enough.
 */
export const adaptEngine = (isEarlier: IsEarlier): Effect.Effect<void> =>
  Effect.map(Effect.serviceOption(WorkflowEngine), (found) => {
    if (Option.isNone(found) || adapted.has(found.value)) return
    adapted.add(found.value)
    Object.assign(found.value, methodsOf({ ...found.value }, isEarlier))
  })

const methodsOf = (
  engine: Engine,
  isEarlier: IsEarlier
): Pick<Engine, "activityExecute" | "deferredResult" | "poll"> => {
  /** Takes `second` if `first` cannot decode a result of Effect 3. `name` is the tag and the key of its request. */
  const orConverted = <A, R>(
    name: string,
    first: Effect.Effect<A, never, R>,
    second: () => Effect.Effect<A, never, R>
  ) =>
    onMisfit(
      first,
      Effect.fnUntraced(function*(error) {
        const instance = yield* WorkflowInstance
        const execution = `${instance.workflow._tag}/${instance.executionId}`
        if (!(yield* Effect.orDie(isEarlier(`Workflow/${execution}/${name}`)))) return yield* Effect.die(error)
        return yield* onMisfit(second(), ({ message }) => {
          const text = `ClusterStorage: the execution ${execution} is suspended, because its Schema cannot decode ` +
            `what Effect 3 has stored for ${name}. Correct the Schema, and call resume: ${message}`
          return Effect.andThen(ObservedLog.error(text), Workflow.suspend(instance))
        })
      })
    )

  return {
    activityExecute: (activity, attempt) =>
      orConverted(`activity/${activity.name}/${attempt}`, engine.activityExecute(activity, attempt), () => {
        const exitSchemaPartial = storedExit(activity, Schema.Unknown)
        return engine.activityExecute({ ...activity, exitSchemaPartial }, attempt)
      }),
    deferredResult: (deferred) =>
      orConverted(`deferred/${deferred.name}`, engine.deferredResult(deferred), () => {
        const exitSchema = storedExit(deferred, Schema.toCodecJson(Schema.Defect()))
        return engine.deferredResult({ ...deferred, exitSchema })
      }),
    poll: (workflow, executionId) =>
      onMisfit(engine.poll(workflow, executionId), () => {
        const result = Workflow.Result({ success: workflow.successSchema, error: workflow.errorSchema })
        const reply = Schema.Struct({ exit: Schema.Exit(result, Schema.Never, Schema.Defect()) })
        return Effect.provideService(engine.poll(workflow, executionId), ReplySchemas, () => reply)
      })
  }
}

/** The engine makes a defect of a value that it cannot decode. The defects of the application are inside its results. */
const onMisfit = <A, R, R2>(
  effect: Effect.Effect<A, never, R>,
  recover: (error: Schema.SchemaError) => Effect.Effect<A, never, R2>
): Effect.Effect<A, never, R | R2> =>
  Effect.catchDefect(effect, (defect) => Schema.isSchemaError(defect) ? recover(defect) : Effect.die(defect))

/** It has the same values as the Schema that it replaces. */
const storedExit = (of: Record<"errorSchema" | "successSchema", unknown>, defect: Schema.Top) =>
  Schema.Exit(
    storedCodec(of.successSchema, () => "Effect 3"),
    storedCodec(of.errorSchema, () => "Effect 3"),
    defect
  ) as never
