/**
 * Reads what Effect 3 has stored, with Synod 0.9.0 or earlier.
 *
 * Primary keys, shards and addresses are the same. A cause was a tree and is now a list, and `undefined` was left out and
 * is now `null`. These are converted on reading, so a stored text never changes. `oldValues.ts` converts the values of the
 * application inside them.
 *
 * The id of a workflow's execution is another digest of its idempotency key. An earlier execution keeps its id, and
 * messages for the new id are redirected to it. Effect does not tell the storage the key. So it is looked for among the
 * fields of the payload, and recognized by its digest. If it is not found the message is refused, because the execution
 * could run twice. An execution that starts on Effect 4 also gets the signals for its earlier id.
 *
 * @internal
 */
import type { Encoded as Envelope, PartialRequestEncoded as RequestEnvelope } from "effect/cluster/Envelope"
import type { Encoded as Reply } from "effect/cluster/Reply"
import * as Effect from "effect/Effect"
import { isObject } from "effect/Predicate"
import * as Schema from "effect/Schema"
import { createHash } from "node:crypto"
import { fromEffect3 } from "../../../network/codec/effect3/json.js"
import { isEvicted } from "./eviction.js"
import type { Request, State } from "./tables.js"
import { hasEarlierWork, Tables } from "./tables.js"
import { addressText, earlierParentField, isRun, isSignal, parentField, workflowOf } from "./workflows.js"

/** Whether Effect 3 has stored a request. */
export const isEarlier = ({ inherited, requests }: State, id: string): boolean =>
  (requests.get(id)?.at ?? Infinity) < (inherited?.at ?? Infinity)

/** Marks the copy of a signal that Effect 3 has stored. */
const copyHeader = "synod-effect-3"

/** Whether the request with a primary key is one of Effect 3, or a copy of one. */
export const hasEarlierJson = (state: State, key: string): boolean => {
  const id = state.keys.get(key)
  if (id === undefined) return false
  const request = state.requests.get(id)!
  if (isEarlier(state, id)) return true
  return !isEvicted(request) && copyHeader in (JSON.parse(request.envelope) as RequestEnvelope).headers
}

/** The text is the JSON of an `Envelope` of either version. */
export const readEnvelope = (text: string): Envelope => {
  const envelope = JSON.parse(text) as Envelope
  if (envelope._tag !== "Request") return envelope
  const { payload, tag } = envelope
  if (!isObject(payload) || workflowOf(envelope) === undefined) return { ...envelope, payload: payload ?? null }
  if (tag === "deferred") return { ...envelope, payload: { ...payload, exit: exitOf(payload["exit"]) } }
  const { [earlierParentField]: parent, ...fields } = payload
  return parent === undefined ? envelope : { ...envelope, payload: { ...fields, [parentField]: parent } }
}

/** The body is the JSON of a `Reply` of either version. `address` is that of its request, as a text. */
export const readReply = (body: string, address: string): Reply => {
  const reply = JSON.parse(body) as Reply
  if (reply._tag === "Chunk") return reply
  const exit = exitOf(reply.exit)
  const hasResult = exit._tag === "Success" && address.startsWith("Workflow%2F")
  return { ...reply, exit: hasResult ? { ...exit, value: resultOf(exit.value) } : exit }
}

type Exit = Extract<Reply, { readonly _tag: "WithExit" }>["exit"]
type Reasons = Extract<Exit, { readonly _tag: "Failure" }>["cause"]

const exitOf = (stored: unknown): Exit => {
  const exit = stored as Exit
  return exit._tag === "Success" ? { ...exit, value: exit.value ?? null } : { ...exit, cause: reasonsOf(exit.cause) }
}

const AnyCause = Schema.Cause(Schema.Unknown, Schema.Unknown)

const reasonsOf = (cause: unknown): Reasons => Array.isArray(cause) ? cause : fromEffect3(AnyCause, cause) as Reasons

/** The result of a workflow or an activity, or the exit of a signal. */
const resultOf = (value: unknown): unknown => {
  if (!isObject(value)) return value
  if (value["_tag"] === "Complete") return { ...value, exit: exitOf(value["exit"]) }
  if (value["_tag"] !== "Suspended") return exitOf(value)
  return value["cause"] ? { ...value, cause: reasonsOf(value["cause"]) } : value
}

// ---- executions

type Address = Envelope["address"]

/** The option `workflowKey` of `ClusterStorage`. */
export type KeyOf = (workflow: string, payload: Record<string, unknown>) => string | undefined

/** The idempotency key of an execution is needed, and was not found. */
export class UnknownKey extends Error {
  constructor(entityType: string) {
    super(
      `ClusterStorage may have executions of ${
        nameOf(entityType)
      } from Effect 3, which gave them other ids. It needs ` +
        "their idempotency keys so that none runs twice. Return the key from the option workflowKey of ClusterStorage"
    )
  }
}

/**
 * What the storage has of an execution under its other id. `signals` have arrived at the earlier id of a new execution. `None` says
 * that the address is no execution, or that Effect 3 has left no workflows.
 */
export type Earlier =
  | { readonly _tag: "None" }
  | { readonly _tag: "Stored"; readonly address: Address }
  | { readonly _tag: "Evicted" }
  | { readonly _tag: "NotStarted"; readonly signals: ReadonlyArray<RequestEnvelope> }

const none: Earlier = { _tag: "None" }
const nothing: Earlier = { _tag: "NotStarted", signals: [] }

interface Index {
  /** The addresses of earlier executions, by the text of their new addresses. */
  readonly addresses: ReadonlyMap<string, Address>
  /** The entity types with an earlier execution whose key is unknown. */
  readonly unknown: ReadonlySet<string>
}

export interface Executions<E> {
  /** Finds the execution to which a message belongs, if that has another id. */
  readonly find: (address: Address, envelope?: Envelope) => Effect.Effect<Earlier, E | UnknownKey>
}

export const makeExecutions = <E>(
  read: <A>(f: (state: State) => A) => Effect.Effect<A, E>,
  keyOf: KeyOf | undefined
): Executions<E> => {
  /** No earlier execution is added, so one look at the state is enough. */
  let index: Index | "none" | undefined

  const keysOf = ({ address, payload }: RequestEnvelope): ReadonlyArray<string> => {
    const given = keyOf?.(nameOf(address.entityType), payload as Record<string, unknown>)
    return [...given === undefined ? [] : [given], ...scalarsOf(payload), ""]
  }
  /** The option may say that a workflow has no key which repeats. */
  const hasNoKey = ({ address, payload }: RequestEnvelope): boolean =>
    keyOf !== undefined && keyOf(nameOf(address.entityType), payload as Record<string, unknown>) === undefined

  const indexOf = (state: State): Index | "none" => {
    if (!hasEarlierWork(state)) return "none"
    const addresses = new Map<string, Address>()
    const unknown = new Set<string>()
    for (const [, request] of state.requests) {
      if (!isRun(request)) continue
      const run = JSON.parse(request.envelope) as RequestEnvelope
      const { entityId, entityType } = run.address
      const keys = keysOf(run)
      const key = keys.find((one) => earlierId(entityType, one) === entityId)
      if (key !== undefined) addresses.set(addressText({ entityType, entityId: newId(entityType, key) }), run.address)
      else if (!keys.some((one) => newId(entityType, one) === entityId) && !hasNoKey(run)) unknown.add(entityType)
    }
    return { addresses, unknown }
  }

  const earlierAddressOf = (run: RequestEnvelope): Pick<Address, "entityId" | "entityType"> | undefined => {
    const { entityId, entityType } = run.address
    const key = keysOf(run).find((one) => newId(entityType, one) === entityId)
    return key === undefined ? undefined : { entityType, entityId: earlierId(entityType, key) }
  }

  const signalsAt = (state: State, address: string): Earlier => {
    const signals: Array<RequestEnvelope> = []
    for (const [id] of state.addresses.get(address) ?? []) {
      const request = state.requests.get(id)!
      if (!isSignal(request) || isEvicted(request)) continue
      const signal = readEnvelope(request.envelope) as RequestEnvelope
      signals.push(isEarlier(state, id) ? { ...signal, headers: { ...signal.headers, [copyHeader]: "" } } : signal)
    }
    return { _tag: "NotStarted", signals }
  }

  const earlierIds = new WeakMap<Request, string | undefined>()

  /** Finds the execution of Effect 4 that would have had this id. A digest cannot be reversed, so it looks at all executions. */
  const successorOf = (state: State, { entityId, entityType }: Address): Address | undefined => {
    const prefix = addressText({ entityType, entityId: "" })
    for (const [, request] of state.requests) {
      if (!request.address.startsWith(prefix) || !isRun(request) || isEvicted(request)) continue
      const run = () => JSON.parse(request.envelope) as RequestEnvelope
      if (earlierIds.getOrInsertComputed(request, () => earlierAddressOf(run())?.entityId) === entityId) {
        return run().address
      }
    }
    return undefined
  }

  const lookUp = (state: State, address: Address, request: RequestEnvelope | undefined): Earlier | UnknownKey => {
    index ??= indexOf(state)
    if (index === "none") return none
    const tables = new Tables(state)
    const hasRun = (at: Address) => tables.byKey(workflowOf({ address: at })) !== undefined
    const run = request?.tag === "run" ? request : undefined
    const ofRun = run && earlierAddressOf(run)
    if (hasRun(address)) return ofRun === undefined ? nothing : signalsAt(state, addressText(ofRun))

    const earlier = index.addresses.get(addressText(address))
    if (earlier !== undefined && hasRun(earlier)) return { _tag: "Stored", address: earlier }
    const successor = request?.tag === "deferred" ? successorOf(state, address) : undefined
    if (successor !== undefined) return { _tag: "Stored", address: successor }
    if (index.unknown.has(address.entityType)) return new UnknownKey(address.entityType)

    if (ofRun === undefined) return run === undefined || hasNoKey(run) ? nothing : new UnknownKey(address.entityType)
    if (tables.digests.has(addressText(ofRun), workflowOf({ address: ofRun })!)) return { _tag: "Evicted" }
    return signalsAt(state, addressText(ofRun))
  }

  return {
    find: (address, envelope) =>
      Effect.suspend(() => {
        if (index === "none" || workflowOf({ address }) === undefined) return Effect.succeed(none)
        return Effect.flatMap(
          read((state) => state),
          (state): Effect.Effect<Earlier, UnknownKey> => {
            const found = lookUp(state, address, envelope?._tag === "Request" ? envelope : undefined)
            return found instanceof UnknownKey ? Effect.fail(found) : Effect.succeed(found)
          }
        )
      })
  }
}

const nameOf = (entityType: string): string => entityType.slice("Workflow/".length)

const digestOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 32)

const earlierId = (entityType: string, key: string): string => digestOf(`${nameOf(entityType)}-${key}`)

const newId = (entityType: string, key: string): string => {
  const name = nameOf(entityType)
  return digestOf(`${name.length}:${name}:${key}`)
}

const scalarsOf = (value: unknown): ReadonlyArray<string> =>
  typeof value === "object" && value !== null ? Object.values(value).flatMap(scalarsOf) : [String(value)]
