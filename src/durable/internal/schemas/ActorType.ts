/** A type of durable actors at runtime: the codecs of its values, and the rules by which it reads other formats. */
import * as Duration from "effect/Duration"
import * as Either from "effect/Either"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { createHash } from "node:crypto"
import { encode } from "../../../actor/internal/remote/messageCodec.js"
import type { AnyClass, Supervision, Tagged } from "../../../actor/internal/types.js"
import { restart } from "../../../actor/Supervision.js"
import { conform, survey } from "../../../codec/conformance/conformance.js"
import { breach, Misfit, nothing, Walk } from "../../../codec/conformance/Walk.js"
import { tagOf, untyped } from "../../../edition/Schemas.js"
import * as Codec from "../../../network/Codec.js"
import * as SchemaChange from "../../../network/SchemaChange.js"
import { type Manifest, manifest, type Value } from "../rows/records.js"
import { assertKnown } from "../stores/options.js"
import type { Declared } from "../types.js"

/** What a value is. With the tag of a message it names a Schema. */
export type Kind = "state" | "event" | "message" | "success" | "failure"

/** Other Schemas of the same type. `isEarlier` says that hosts have run them before those of this node. */
export interface Format {
  readonly manifest: Manifest
  readonly isEarlier: boolean
}

const partOf = (kind: Kind, tag: string): string => tag === "" ? kind : `${kind} ${tag}`

const codecOf = (schema: Schema.Schema.Any): Codec.Codec<unknown> => Codec.fromSchema(untyped(schema))

const defaultSupervision = restart({ intensity: 4, backoff: Schedule.exponential("50 millis") })

const options: ReadonlyArray<keyof Declared> = [
  "name",
  "messages",
  "private",
  "jobs",
  "jobOptions",
  "stepTimeout",
  "state",
  "initial",
  "events",
  "keptEvents",
  "singletons",
  "onWake",
  "supervision",
  "version",
  "migration"
]

const known = new WeakMap<Declared, ActorType>()

export const typeOf = (declared: Declared): ActorType => {
  if (!known.has(declared)) known.set(declared, new ActorType(declared))
  return known.get(declared)!
}

export class ActorType {
  readonly name: string
  readonly format: string
  readonly manifest: Manifest
  readonly supervision: Supervision
  readonly keptEvents: number
  /** In milliseconds. Undefined leaves it to the layer. */
  readonly stepTimeout: number | undefined
  private readonly earlier: ActorType | undefined
  private readonly codecs: Readonly<Record<Kind, Map<string, Codec.Codec<unknown>>>> = {
    state: new Map(),
    event: new Map(),
    message: new Map(),
    success: new Map(),
    failure: new Map()
  }
  /** The classes that take their fields as a plain object. The others are their own Schemas. */
  private readonly classes = new Map<string, new(fields: unknown) => Tagged>()
  private readonly layouts = new Map<string, string>()
  private readonly decoders = new WeakMap<Format, Map<string, Codec.Codec<unknown>>>()

  /** Throws a `RangeError` for a declaration that cannot work. */
  constructor(readonly declared: Declared) {
    const { events, keptEvents = 1_000, migration, name, singletons = [], state, version = 1 } = declared
    assertKnown(`durable actor ${JSON.stringify(name)}`, declared, options)
    assertKnown(`the migration of ${JSON.stringify(name)}`, migration ?? {}, ["from", "state", "message"])
    this.name = name
    this.supervision = declared.supervision ?? defaultSupervision
    this.keptEvents = keptEvents
    this.earlier = migration && typeOf(migration.from.declared)
    if (typeof name !== "string" || name === "") this.refuse("the name is empty")
    if (!Schema.isSchema(state)) this.refuse("`state` must be a Schema")
    if (typeof declared.initial !== "function") this.refuse("`initial` must be a function of the id")
    if (!Array.isArray(singletons)) this.refuse("`singletons` must be an array of ids")
    if (!(keptEvents >= 1)) this.refuse(`keptEvents must be at least 1, got ${keptEvents}`)
    if (!Number.isSafeInteger(version) || version < 1) this.refuse(`version must be a positive integer, got ${version}`)
    if (this.earlier !== undefined && (this.earlier.name !== name || this.earlier.manifest.version >= version)) {
      this.refuse("`migration.from` must have the same name and a lower version")
    }
    this.stepTimeout = this.millisOf("stepTimeout", declared.stepTimeout)
    this.checkJobOptions()
    this.codecs.state.set("", codecOf(state))
    if (events !== undefined) this.codecs.event.set("", codecOf(events))
    for (const Class of [...declared.messages, ...declared.private ?? [], ...declared.jobs ?? []]) this.add(Class)
    const parts = Object.entries(this.codecs).flatMap(([kind, codecs]) =>
      // `kind` is a key of this record
      Array.from(codecs, ([tag, codec]) =>
        [partOf(kind as Kind, tag), JSON.stringify(SchemaChange.describe(codec))] as const)
    ).sort(([a], [b]) => a < b ? -1 : 1)
    // a migration that was removed may have converted messages
    const messageVersion = migration?.message === undefined ? this.earlier?.manifest.messageVersion ?? version : version
    this.manifest = { type: name, version, messageVersion, parts }
    this.format = createHash("sha256").update(manifest.encode(this.manifest)).digest("base64url").slice(0, 12)
  }

  private refuse(reason: string): never {
    throw new RangeError(`durable actor ${JSON.stringify(this.name)}: ${reason}`)
  }

  private millisOf(name: string, duration: Duration.DurationInput | undefined): number | undefined {
    const millis = duration === undefined ? undefined : Duration.toMillis(duration)
    return millis === undefined || millis >= 1 ? millis : this.refuse(`${name} must be at least 1 ms, got ${millis}`)
  }

  private checkJobOptions(): void {
    const { jobOptions = {}, jobs = [] } = this.declared
    for (const [tag, options = {}] of Object.entries(jobOptions)) {
      if (!jobs.some((Class) => tagOf(Class) === tag)) this.refuse(`jobOptions names ${tag}, which is not in \`jobs\``)
      assertKnown(`the job ${tag} of ${JSON.stringify(this.name)}`, options, [
        "concurrency",
        "timeout",
        "retry",
        "onGiveUp"
      ])
      const { concurrency = 1, onGiveUp = () => {}, retry, timeout } = options
      this.millisOf(`the timeout of ${tag}`, timeout)
      if (!(concurrency >= 1)) this.refuse(`the concurrency of ${tag} must be at least 1, got ${concurrency}`)
      if (retry !== undefined && !Schedule.isSchedule(retry)) this.refuse(`\`retry\` of ${tag} must be a Schedule`)
      if (typeof onGiveUp !== "function") this.refuse(`\`onGiveUp\` of ${tag} must be a function`)
    }
  }

  private add(Class: AnyClass): void {
    const tag = tagOf(Class)
    const schema: unknown = Schema.isSchema(Class) ? Class : Reflect.get(Class, "schema")
    if (typeof tag !== "string" || !Schema.isSchema(schema)) {
      this.refuse(`the class ${Class.name} has no Schema; create it with Actor.Message or Actor.Request`)
    }
    if (this.codecs.message.has(tag)) this.refuse(`two messages or jobs have the tag ${JSON.stringify(tag)}`)
    this.codecs.message.set(tag, codecOf(schema))
    // `Actor.Message` and `Actor.Request` create such classes
    if (!Schema.isSchema(Class)) this.classes.set(tag, Class as unknown as new(fields: unknown) => Tagged)
    for (const kind of ["success", "failure"] as const) {
      const answer: unknown = Reflect.get(Class, kind)
      if (Schema.isSchema(answer)) this.codecs[kind].set(tag, codecOf(answer))
    }
  }

  /** Returns a name of the Schema of a message. Equal messages have equal bytes under the same one. */
  layoutOf(tag: string): string {
    if (!this.layouts.has(tag)) this.layouts.set(tag, SchemaChange.describe(this.codec("message", tag)).fingerprint)
    return this.layouts.get(tag)!
  }

  has(kind: Kind, tag: string): boolean {
    return this.codecs[kind].has(tag)
  }

  private codec(kind: Kind, tag: string): Codec.Codec<unknown> {
    const codec = this.codecs[kind].get(tag)
    if (codec !== undefined) return codec
    const what = kind === "event" ? "Schema of events" : `${kind === "message" ? "message" : "request"} ${tag}`
    throw new TypeError(`${this.name} has no ${what}`)
  }

  /** Returns the bytes of a state without a check, or undefined if it has none. */
  uncheckedBytes(state: unknown): Uint8Array | undefined {
    try {
      return encode(this.codec("state", ""), state)
    } catch {
      return undefined
    }
  }

  /** Encodes a value, and returns it also as decoding gives it. Throws if it does not satisfy its Schema. */
  check(kind: Kind, tag: string, value: unknown): readonly [Value, unknown] {
    const codec = this.codec(kind, tag)
    const root = kind === "message" ? tag : partOf(kind, tag)
    const fields = kind === "message" && this.classes.has(tag) ? { ...value as Tagged } : value
    const bytes = encode(codec, conform(codec, fields, nothing, new Walk(root)))
    try {
      return [{ format: this.format, tag, bytes }, Codec.decodeSync(codec, bytes)]
    } catch (error) {
      survey(codec, fields, (reason, location) => {
        if (reason.endsWith(breach)) throw new TypeError(`${location()}: ${reason}`, { cause: error })
      }, root)
      throw new Misfit(`${root}: ${String(error)}`, { cause: error })
    }
  }

  write(kind: Kind, tag: string, value: unknown): Value {
    return this.check(kind, tag, value)[0]
  }

  /** Decodes a value. `format` is needed unless this type wrote it. Throws if the value would change its meaning. */
  read(kind: Kind, value: Value, format: Format | undefined, id = ""): unknown {
    const { bytes, tag } = value
    if (format !== undefined && (kind === "state" || kind === "message")) {
      const since = kind === "state" ? "version" : "messageVersion"
      const [theirs, own] = [format.manifest, this.manifest]
      if (own.version < theirs[since]) {
        throw new TypeError(`version ${theirs.version} of ${this.name} wrote it, and this node has an earlier one`)
      }
      if (theirs.version < own[since]) return this.migrate(kind, value, format, id)
    }
    const codec = format === undefined ? this.codec(kind, tag) : this.decoder(kind, tag, format)
    const decoded = Codec.decodeSync(codec, bytes)
    const Class = kind === "message" ? this.classes.get(tag) : undefined
    return Class === undefined ? decoded : new Class(decoded)
  }

  private migrate(kind: "state" | "message", value: Value, format: Format, id: string): unknown {
    const { earlier } = this
    const { migration } = this.declared
    if (earlier === undefined || migration === undefined) {
      throw new TypeError(`version ${format.manifest.version} of ${this.name} wrote it, and has no migration`)
    }
    const old = earlier.read(kind, value, { ...format, isEarlier: true }, id)
    if (kind === "state") return this.check(kind, "", migration.state(old, id))[1]
    const message = old as Tagged // it was read as one
    if (migration.message !== undefined) {
      const converted = migration.message(message)
      return this.read(kind, this.write(kind, converted._tag, converted), undefined)
    }
    const between = { manifest: earlier.manifest, isEarlier: true }
    return this.read(kind, earlier.write(kind, message._tag, message), between)
  }

  /** A message never loses a part. A state loses only the fields that a later release has removed. */
  private decoder(kind: Kind, tag: string, format: Format): Codec.Codec<unknown> {
    const decoders = this.decoders.get(format) ?? new Map<string, Codec.Codec<unknown>>()
    this.decoders.set(format, decoders)
    const part = partOf(kind, tag)
    if (decoders.has(part)) return decoders.get(part)!
    const codec = this.codec(kind, tag)
    const description = format.manifest.parts.find(([name]) => name === part)?.[1]
    if (description === undefined) throw new TypeError(`the writer of the value has no ${part}`)
    const lossless = kind === "message" || (kind === "state" && !format.isEarlier)
    const decode = Either.getOrThrowWith(SchemaChange.decoder(description, codec, { lossless }), (error) => error)
    decoders.set(part, { encode: codec.encode, decode })
    return decoders.get(part)!
  }

  /** Returns why states of an earlier format cannot be read. A version without a migration may have no actors left. */
  conflicts(earlier: Manifest): ReadonlyArray<string> {
    if (earlier.version < this.manifest.version) return this.earlier?.conflicts(earlier) ?? []
    const description = earlier.parts.find(([name]) => name === "state")?.[1]
    if (earlier.version > this.manifest.version || description === undefined) return []
    const verdict = SchemaChange.check(description, this.codec("state", ""))
    return verdict._tag === "Safe" ? [] : verdict.differences.map(({ message }) => message)
  }
}
