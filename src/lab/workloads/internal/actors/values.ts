/** The refs, messages and states of actors, as values of a model. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { Address } from "../../../../actor/DeathWatch.js"
import {
  ActorSystem,
  type ActorSystemService,
  type AnyClass,
  type Tagged,
  TypeId
} from "../../../../actor/internal/types.js"
import { encodeAs } from "../../../../core/Canonical.js"
import type { NodeId } from "../../../../core/NodeId.js"
import type { RequestId } from "../../../../core/Protocol.js"
import { refuse, remedies } from "../../../testing/internal/sealed.js"

/** The ref to the actor of a node. It has the members of a cell that the functions of `ActorRef` use. */
export class NodeRef {
  readonly address: Address
  readonly #send: (message: Tagged) => void

  constructor(node: NodeId, send: (message: Tagged) => void) {
    this.address = { node, path: "/actor", incarnation: 0 }
    this.#send = send
  }

  [TypeId](): void {}

  get system(): never {
    return refuse("ActorRef.ask or ActorRef.stream", remedies.answer)
  }

  tell(message: Tagged): "enqueued" {
    this.#send(message)
    return "enqueued"
  }

  offer(message: Tagged): undefined {
    this.#send(message)
  }

  toJSON(): object {
    return { $ref: this.address.node }
  }
}

export type Refs = Readonly<Record<string, NodeRef>>

const requestIds = new WeakMap<object, RequestId>()

/** Makes a request that of a client. Its id becomes a part of its encoding. */
export const asked = <A extends object>(request: A, id: RequestId): A => {
  requestIds.set(request, id)
  return Object.defineProperty(request, "toJSON", { value: withRequestId })
}

export const requestIdOf = (request: object): RequestId | undefined => requestIds.get(request)

function withRequestId(this: Tagged): object {
  return { ...this, _tag: this._tag, $request: requestIds.get(this) }
}

const isRecord = (value: object): boolean => [Object.prototype, null].includes(Object.getPrototypeOf(value))

export const isMessage = (value: object): boolean =>
  "_tag" in value && typeof value.constructor === "function" && "schema" in value.constructor

/**
 * Returns a deep copy, which a handler may change. Instances of other classes than those of messages and collections are
 * shared, so `assertUnchanged` throws if one of them has changed since.
 */
export const copyOf = <A>(whole: A): { readonly copy: A; readonly assertUnchanged: () => void } => {
  const copies = new Map<object, unknown>()
  const shared = new Map<object, string>()
  const textOf = (value: object) => encodeAs(value, JSON.stringify)

  const copy = (value: unknown): unknown =>
    typeof value !== "object" || value === null || value instanceof NodeRef
      ? value
      : copies.getOrInsertComputed(value, copyObject)
  const copyObject = (value: object): unknown => {
    if (Array.isArray(value)) return value.map(copy)
    if (value.constructor === Set) return new Set(Array.from(value as Set<unknown>, copy))
    if (value.constructor === Map) {
      return new Map(Array.from(value as Map<unknown, unknown>, ([key, item]) => [copy(key), copy(item)]))
    }
    if (value.constructor === Uint8Array) return (value as Uint8Array).slice()
    if (!isRecord(value) && !isMessage(value)) {
      shared.set(value, textOf(value))
      return value
    }
    const made: object = Object.setPrototypeOf(mapFields(value, copy), Object.getPrototypeOf(value))
    const id = requestIds.get(value)
    return id === undefined ? made : asked(made, id)
  }

  return {
    copy: copy(whole) as A, // each part keeps its class
    assertUnchanged: () => {
      for (const [value, text] of shared) {
        if (textOf(value) === text) continue
        refuse(`a ${value.constructor.name} that it changes in place`, "Return a new one, or use plain data")
      }
    }
  }
}

const mapFields = (value: object, map: (field: unknown, name: string) => unknown): Record<string, unknown> =>
  Object.fromEntries(Object.entries(value).map(([name, field]) => [name, map(field, name)]))

/** Returns a value with each of its parts replaced, if it is a record or a collection. */
const mapParts = (value: object, map: (part: unknown) => unknown): unknown => {
  if (Array.isArray(value)) return value.map(map)
  if (value instanceof Set) return new Set(Array.from(value, map))
  if (value instanceof Map) return new Map(Array.from(value, ([key, item]) => [map(key), map(item)]))
  if (value instanceof Uint8Array) return Uint8Array.from(value)
  return isRecord(value) ? mapFields(value, map) : undefined
}

/**
 * Returns a message as plain data, in which a ref is `{ $ref: node }`. A field with an instance of another class becomes
 * `{ $json }`, by its Schema.
 */
export const toWire = (message: Tagged): Tagged => ({
  _tag: message._tag,
  ...mapFields(message, (field, name) => {
    let isPlain = true
    const plain = (value: unknown): unknown => {
      if (typeof value !== "object" || value === null) return value
      if (value instanceof NodeRef) return value.toJSON()
      const parts = mapParts(value, plain)
      isPlain &&= parts !== undefined
      return parts
    }
    const data = plain(field)
    if (isPlain) return data
    return { $json: Effect.runSync(Schema.encodeUnknownEffect(codecOf(message.constructor, name))(field)) }
  })
})

export const fromWire = (wire: Tagged, Class: AnyClass, refs: Refs): Tagged => {
  const live = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value
    return "$ref" in value ? refs[String(value.$ref)] : mapParts(value, live)
  }
  const { _tag, ...fields } = wire
  return Reflect.construct(Class, [mapFields(fields, (field, name) => {
    if (typeof field !== "object" || field === null || !("$json" in field)) return live(field)
    // the Schema of a ref needs no more of a system
    const system = { refAt: ({ node }: Address) => refs[node] } as unknown as ActorSystemService
    const decoded = Schema.decodeUnknownEffect(codecOf(Class, name))(field.$json)
    return Effect.runSyncWith(Context.make(ActorSystem, system))(decoded)
  })])
}

const codecOf = (Class: object, field: string): Schema.Codec<unknown, unknown> =>
  Schema.toCodecJson(Reflect.get(Class, "schema").fields[field] as Schema.Codec<unknown, unknown>) // of a message
