/** The values of the application as JSON text, in both directions. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import { Buffer } from "node:buffer"
import { sideOf } from "../../../../network/codec/description/composition.js"
import { bare, say } from "../../../../network/codec/description/typeNames.js"
import { bytesOf, jsonOf, locateRefusal, redactedName, survivesJson } from "../../../../network/codec/values/json.js"
import { OperationRefused, textOf } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import { jsonText } from "../partition/json.js"
import type { Manifest, Value } from "../rows/records.js"
import { hashed } from "../rows/rowKeys.js"
import type { ActorType } from "../schemas/ActorType.js"
import { isState, jsonIn, type Kind, partOf, sideOf as storedSideOf } from "../schemas/manifests.js"
import { readable } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"

/** Maximum length of each list in a description or a report. */
export const listLength = 50
/** A list shows no larger value. */
export const maxListedBytes = 65_536

/** True for an operator who must not see `Redacted` values. */
export const IsMasked = Context.Reference("synod/ActorAdmin/IsMasked", { defaultValue: (): boolean => false })

/** Whether the actors of a type keep values of the application as text, which its Schemas do not describe. */
export const isUndescribed = (type: string): boolean => type === "WorkflowExecution" || type === "WorkflowQueue"

export const invalid = (detail: string) => new OperationRefused({ reason: "Invalid", detail })

/** Refuses a name that is not among those of this node. */
export const oneOf = (
  what: string,
  name: string,
  names: ReadonlyArray<string>
): Effect.Effect<void, OperationRefused> =>
  names.includes(name) ? Effect.void : Effect.fail(
    new OperationRefused({
      reason: "NotFound",
      detail: `there is no ${what} ${JSON.stringify(name.slice(0, 200))}; this node has ${names.join(", ") || "none"}`
    })
  )

export const typeNamed = ({ tenant, types }: Environment, name: string): Effect.Effect<ActorType, OperationRefused> => {
  if (tenant?.types.includes(name) === true) {
    const detail = `${name} is a virtual actor, and has no stored data. \`synod admin status\` counts its activations`
    return Effect.fail(new OperationRefused({ reason: "NotFound", detail }))
  }
  return Effect.map(oneOf("type", name, [...types.keys()]), () => types.get(name)!.type)
}

export const revisionOf = (state: Value | undefined): string =>
  state === undefined
    ? "none"
    // a command would take a leading hyphen for an option
    : `r${hashed(state.format + Buffer.from(state.bytes).toString("latin1"))}`

/** Returns a value of a list as its writer has stored it. */
export const storedJson = (env: Environment, kind: Kind, value: Value): Effect.Effect<string | null, ActorStoreError> =>
  Effect.flatMap(writtenJson(env, kind, value), (json) => {
    // these messages of a task hold its encoded job, whose bytes would give away its `Redacted` values
    const holdsJob = kind === "message" && /\.Given?Up$/.test(value.tag) && json !== null
    const { run, ...fields }: TaskRow = holdsJob ? JSON.parse(json) : {}
    if (!Array.isArray(run?.bytes)) return Effect.succeed(json)
    return Effect.map(
      payloadJson(env, { ...run, bytes: Uint8Array.from(run.bytes) }),
      (payload) => payload && `${JSON.stringify(fields).slice(0, -1)},"payload":${payload}}`
    )
  })

const writtenJson = (env: Environment, kind: Kind, value: Value): Effect.Effect<string | null, ActorStoreError> =>
  value.format === "" || value.bytes.length > maxListedBytes ? Effect.succeed(null) : Effect.catchDefect(
    Effect.gen(function*() {
      const written = yield* env.formats.manifestOf(value.format)
      if (!(yield* IsMasked)) return jsonIn(written, kind, value) ?? null
      const type = env.types.get(written.type)?.type
      if (type === undefined || !hasRedacted(type.manifest, kind, value)) return maskedJson(written, kind, value)
      // this release may redact what the writer has not. A state gets here only if its conversion does not show it
      const own = isState(kind) ? undefined : yield* converted(env, type, kind, value, "")
      return typeof own === "object" ? maskedJson(type.manifest, kind, own) : null
    }),
    () => Effect.succeed(null)
  )

const hasRedacted = ({ parts }: Manifest, kind: Kind, { tag }: Value): boolean =>
  parts.some(([name, text]) =>
    (isState(kind) ? isState(name) : name === partOf(kind, tag)) && text.includes(redactedName)
  )

const maskedJson = (manifest: Manifest, kind: Kind, { bytes, tag }: Value): string | null =>
  isUndescribed(manifest.type)
    ? null
    : readable(() => jsonOf(storedSideOf(manifest, partOf(kind, tag))!.node, bytes, true))[0] ?? null

/** Returns the payload in the job of a task. It is the last field, and is cut from the text, because parsing would round large numbers. */
export const payloadJson = (env: Environment, job: Value): Effect.Effect<string | null, ActorStoreError> =>
  Effect.map(storedJson(env, "message", job), (json) => /"payload":(.*)\}$/s.exec(json ?? "")?.[1] ?? null)

/** The row of a task that is no job. It holds an encoded message, and the encoded note of its earlier attempts. */
interface TaskRow {
  readonly run?: Omit<Value, "bytes"> & { readonly bytes: ReadonlyArray<number> }
  readonly earlier?: object
}

/**
 * Takes a row of a collection as parsed JSON. If it is a task, it gets its payload in place of its message, unless that is too
 * large for a list. Any other row stays as it is.
 */
export const withPayload = Effect.fnUntraced(function*(env: Environment, type: string, row: unknown) {
  const { earlier, run, ...rest } = (row ?? {}) as TaskRow // the tag is checked next
  if ((run?.tag !== `${type}.Run` && run?.tag !== `${type}.GiveUp`) || !Array.isArray(run.bytes)) return row
  const fields = { ...rest, earlier: earlier && { ...earlier, note: undefined } }
  const json = yield* payloadJson(env, { ...run, bytes: Uint8Array.from(run.bytes) })
  return json === null ? fields : { ...fields, payload: JSON.parse(json) }
})

/** Returns a stored value in the format of this node, or why it cannot read it. */
export const converted = (
  env: Environment,
  type: ActorType,
  kind: Kind,
  value: Value,
  id: string
): Effect.Effect<Value | string, ActorStoreError> =>
  Effect.catchDefect(
    Effect.map(
      env.formats.fetch(type, value),
      (format) => type.write(kind, value.tag, type.read(kind, value, format, id))
    ),
    (error) => Effect.succeed(textOf(error))
  )

/** Returns a value in the format of this node as JSON. */
export const ownJson = (type: ActorType, kind: Kind, value: Value): string | null =>
  jsonIn(type.manifest, kind, value) ??
    readable(() => jsonText(type.encoded(kind, value.tag, type.read(kind, value, undefined))))[0] ?? null

/** Like `ownJson`, as the present operator may see it. */
export const shownJson = (type: ActorType, kind: Kind, value: Value): Effect.Effect<string | null> =>
  Effect.map(IsMasked, (masks) => masks ? maskedJson(type.manifest, kind, value) : ownJson(type, kind, value))

/** Returns a state or a row as a handler would get it, or else as it is stored. */
export const presentJson = (env: Environment, type: ActorType, kind: Kind, value: Value, id: string) =>
  Effect.flatMap(
    env.types.has(type.name) ? converted(env, type, kind, value, id) : Effect.succeed(`it has no type ${type.name}`),
    (own): Effect.Effect<{ json: string | null; problem?: string }, ActorStoreError> =>
      typeof own === "string"
        ? Effect.map(storedJson(env, kind, value), (json) => ({ json, problem: own }))
        : Effect.map(shownJson(type, kind, own), (json) => ({ json }))
  )

export const isExpressible = (type: ActorType, { bytes }: Value): boolean =>
  readable(() => survivesJson(sideOf(type.codec("state", "")).node, bytes))[0] === true

/** Describes the fields that `parsed` takes for a message. */
export const fieldsOf = (type: ActorType, message: string) => {
  const [shape] = readable(() => bare(sideOf(type.codec("message", message)).node).base.shape)
  return (shape?.kind === "struct" ? shape.fields : []).flatMap(({ name, of, optional }) =>
    name === "_tag" ? [] : [{ message, name, expected: say(of), isOptional: optional === true }]
  )
}

/** Reads a state or the fields of a message, and checks them with their Schema. */
export const parsed = (
  type: ActorType,
  kind: Kind,
  tag: string,
  json: string
): Effect.Effect<unknown, OperationRefused> =>
  Effect.try({
    try: () => {
      const given: unknown = JSON.parse(json.trim())
      const { node } = sideOf(type.codec(kind, tag))
      const { shape } = bare(node).base
      const hasTag = kind === "message" && shape.kind === "struct" && shape.fields.some(({ name }) => name === "_tag")
      const whole = hasTag && Predicate.isObject(given) ? { _tag: tag, ...given } : given
      const bytes = bytesOf(node, whole, tag || kind)
      try {
        const value = type.read(kind, { format: type.format, tag, bytes }, undefined)
        type.write(kind, tag, value)
        return value
      } catch (error) {
        // the decoder knows only the position in the bytes
        locateRefusal(node, whole, tag || kind)
        throw error
      }
    },
    catch: (error) => invalid(error instanceof SyntaxError ? `the text is not JSON: ${error.message}` : textOf(error))
  })
