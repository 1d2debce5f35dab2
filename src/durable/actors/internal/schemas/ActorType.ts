/** A type of durable actors at runtime: the codecs of its values, and the rules by which it reads other formats. */
import type * as Duration from "effect/Duration"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import { Buffer } from "node:buffer"
import { encode } from "../../../../actor/internal/remote/messageCodec.js"
import type { AnyClass, Supervision, Tagged } from "../../../../actor/internal/types.js"
import { restart } from "../../../../actor/Supervision.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Codec from "../../../../network/Codec.js"
import { conform, survey } from "../../../../network/codec/conformance/conformance.js"
import { Misfit, nothing, Walk } from "../../../../network/codec/conformance/Walk.js"
import { sideOf as sideOfCodec } from "../../../../network/codec/description/composition.js"
import { type Described, mapShape } from "../../../../network/codec/description/shape.js"
import { bare } from "../../../../network/codec/description/typeNames.js"
import { hintOn } from "../../../../network/codec/schema/hints.js"
import { adviceOn } from "../../../../network/codec/translation/edits.js"
import { type Finding, findingsOf } from "../../../../network/codec/translation/relation.js"
import {
  type EditedSide,
  isSameSide,
  relateSides,
  runOf,
  translatedBy
} from "../../../../network/codec/translation/sides.js"
import { encodedBy, tagOf, untyped } from "../../../../network/codec/tree/Schemas.js"
import * as SchemaChange from "../../../../network/SchemaChange.js"
import { type Manifest, type Value } from "../rows/records.js"
import { sortKeyOf } from "../rows/sortKeys.js"
import { readable } from "../stores/listings.js"
import { assertKnown } from "../stores/options.js"
import type { Declared } from "../types.js"
import { collectionsProblem } from "./declaredCollections.js"
import { editsByPart } from "./declaredEdits.js"
import { editsInForce, type Spent } from "./history.js"
import { Index } from "./Index.js"
import {
  ageOf,
  type Chain,
  editsPart,
  findingsBetween,
  hasRemoved,
  isState,
  jsonIn,
  type Kind,
  nameOf,
  partOf,
  prefixOf,
  sideOf,
  stateKindOf
} from "./manifests.js"
import { rowsProblem } from "./rowChanges.js"

/** Other Schemas of the same type. `isEarlier` says that hosts have run them before those of this node. */
export interface Format {
  readonly manifest: Manifest
  readonly isEarlier: boolean
  /** Whether hosts have gone back from it to one that is earlier still. */
  readonly isTakenBack?: boolean
  /** The lines of `removed` that do not apply to its values, because a release has reused their names. */
  readonly spent?: Spent
  /** Whether a release that may return has fields which this node does not know. */
  readonly hasBranches?: boolean
}

/** How the values of one Schema of another release are read. */
interface Translation {
  readonly findings: ReadonlyArray<Finding>
  readonly codec: Codec.Codec<unknown>
}

/** The key and the value of a row of a collection. */
export type Entry = readonly [key: unknown, value: unknown]

/** A row is a map with one entry. */
export const entryOf = (map: unknown): Entry => [...map as Iterable<Entry>][0]!

/** Names a row for people, with its key if its bytes show that. */
export const rowName = (written: Manifest, row: Value): string => {
  const json = jsonIn(written, "collection", row)
  const [key = ""] = readable(() => json && `${JSON.stringify(entryOf(JSON.parse(json))[0])} `)
  return `the row ${key}of ${row.tag}`
}

const codecOf = (schema: Schema.Top): Codec.Codec<unknown> => Codec.fromSchema(untyped(schema))

const hasClasses = (root: Described): boolean => {
  const nodes = new Set([root])
  for (const { shape } of nodes) mapShape(shape, (part) => nodes.add(part))
  return [...nodes].some(({ shape }) => shape.kind === "struct" && shape.class !== undefined)
}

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
  "collections",
  "indexes",
  "sql",
  "events",
  "keptEvents",
  "singletons",
  "onWake",
  "supervision",
  "order",
  "hot",
  "removed",
  "renamed",
  "version",
  "migration"
]

/** Types whose states, rows and answers only Synod builds, from checked messages, and never changes in place. */
export const trustedTypes = new WeakSet<Declared>()

const known = new WeakMap<Declared, ActorType>()

export const typeOf = (declared: Declared): ActorType =>
  known.getOrInsertComputed(declared, (one) => new ActorType(one))

export class ActorType {
  readonly name: string
  readonly format: string
  readonly manifest: Manifest
  readonly chain: Chain
  /** The tags of its jobs, in order. */
  readonly jobs: ReadonlyArray<string>
  readonly supervision: Supervision
  readonly keptEvents: number
  readonly indexes: ReadonlyArray<Index>
  /** In milliseconds. Undefined leaves it to the layer. */
  readonly stepTimeout: number | undefined
  private readonly earlier: ActorType | undefined
  private readonly codecs: Readonly<Record<Kind, Map<string, Codec.Codec<unknown>>>> = {
    state: new Map(),
    collection: new Map(),
    event: new Map(),
    message: new Map(),
    success: new Map(),
    failure: new Map()
  }
  /** The classes that take their fields as a plain object. The others are their own Schemas. */
  private readonly classes = new Map<string, new(fields: unknown) => Tagged>()
  /** The Schemas of the state and the collections, by their tags. */
  private readonly schemas = new Map<string, Schema.Top>()
  private readonly layouts = new Map<string, string>()
  private readonly varyingDefaults = new WeakMap<Manifest, Map<string, boolean>>()
  private readonly translations = new WeakMap<Manifest, Map<string, Translation>>()

  /** Throws a `RangeError` for a declaration that cannot work. */
  constructor(readonly declared: Declared) {
    const { events, keptEvents = 1_000, migration, name, singletons = [], state, version = 1 } = declared
    assertKnown(`durable actor ${JSON.stringify(name)}`, declared, options)
    assertKnown(`the migration of ${JSON.stringify(name)}`, migration ?? {}, [
      "from",
      "state",
      "message",
      "collections",
      "rows"
    ])
    this.name = name
    this.supervision = declared.supervision ?? defaultSupervision
    this.keptEvents = keptEvents
    this.earlier = migration && typeOf(migration.from.declared)
    if (typeof name !== "string" || name === "") this.refuse("the name is empty")
    if (!Schema.isSchema(state)) this.refuse("`state` must be a Schema")
    if (typeof declared.initial !== "function") this.refuse("`initial` must be a function of the id")
    if (declared.order !== undefined && declared.order !== "strict" && declared.order !== "relaxed") {
      this.refuse(`\`order\` must be "strict" or "relaxed", got ${String(declared.order)}`)
    }
    if (declared.hot !== undefined && typeof declared.hot !== "function") {
      this.refuse("`hot` must be a function of the id")
    }
    if (!Array.isArray(singletons)) this.refuse("`singletons` must be an array of ids")
    if (!(keptEvents >= 1)) this.refuse(`keptEvents must be at least 1, got ${keptEvents}`)
    if (!Number.isSafeInteger(version) || version < 1) this.refuse(`version must be a positive integer, got ${version}`)
    if (this.earlier !== undefined && (this.earlier.name !== name || this.earlier.manifest.version >= version)) {
      this.refuse("`migration.from` must have the same name and a lower version")
    }
    this.stepTimeout = this.millisOf("stepTimeout", declared.stepTimeout)
    this.checkJobOptions()
    const problem = collectionsProblem(declared)
    if (problem !== undefined) this.refuse(problem)
    this.schemas.set("", state)
    for (const [tag, { key, value }] of Object.entries(declared.collections ?? {})) {
      this.schemas.set(tag, Schema.ReadonlyMap(key, value).annotate({ identifier: "ReadonlyMapFromSelf" }))
    }
    for (const [tag, schema] of this.schemas) this.codecs[stateKindOf({ tag })].set(tag, codecOf(schema))
    this.indexes = Object.entries(declared.indexes ?? {}).sort(([a], [b]) => a < b ? -1 : 1).map((one) =>
      new Index(name, ...one, hasClasses(sideOfCodec(this.codec("state", "")).node))
    )
    if (events !== undefined) this.codecs.event.set("", codecOf(events))
    for (const Class of [...declared.messages, ...declared.private ?? [], ...declared.jobs ?? []]) this.add(Class)
    const codecs = Object.entries(this.codecs).flatMap(([kind, ofKind]) =>
      Array.from(ofKind, ([tag, codec]) => [partOf(kind as Kind, tag), codec] as const) // `kind` is a key of this record
    )
    const edits = editsByPart(declared, new Map(codecs.map(([part, codec]) => [part, sideOfCodec(codec).node])))
    if (typeof edits === "string") this.refuse(edits)
    const parts = [
      ...codecs.map(([part, codec]) => [part, JSON.stringify(SchemaChange.describe(codec))] as const),
      ...Object.keys(edits).length === 0 ? [] : [[editsPart, JSON.stringify(edits)] as const]
    ].sort(([a], [b]) => a < b ? -1 : 1)
    // a migration that was removed may have converted messages
    const messageVersion = migration?.message === undefined ? this.earlier?.manifest.messageVersion ?? version : version
    this.manifest = { type: name, version, messageVersion, parts }
    this.format = nameOf(this.manifest)
    this.jobs = (declared.jobs ?? []).map((Class) => String(tagOf(Class))).sort()
    this.chain = [this.manifest, ...this.earlier?.chain ?? []]
    for (const tag of this.codecs.collection.keys()) {
      const reason = this.earlier &&
        rowsProblem(this.earlier.manifest, this.manifest, tag, migration?.rows?.[tag] !== undefined)
      if (reason !== undefined) this.refuse(reason)
    }
  }

  /**
   * Whether a failing message holds back the later ones of its sender. Synod's own types do not: the tasks of a shard or the items
   * of a queue are unrelated, and a refused start of an execution must not hold back its signals.
   */
  get isStrict(): boolean {
    return this.declared.order !== "relaxed" && !trustedTypes.has(this.declared)
  }

  /** Whether these are its format, and those from which it migrates. */
  hasChain([first, ...rest]: ReadonlyArray<string>): boolean {
    return first === this.format && (this.earlier?.hasChain(rest) ?? rest.length === 0)
  }

  private refuse(reason: string): never {
    throw new RangeError(`durable actor ${JSON.stringify(this.name)}: ${reason}`)
  }

  private millisOf(name: string, duration: Duration.Input | undefined): number | undefined {
    const millis = duration === undefined ? undefined : clampedMillis(duration)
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

  /** Returns a state or a row in the encoded form of its Schema, or as its bytes describe it if it has no such form. */
  encoded(kind: Kind, tag: string, value: unknown): unknown {
    try {
      return encodedBy(this.schemas.get(tag)!)(value)
    } catch {
      return JSON.parse(jsonIn(this.manifest, kind, this.write(kind, tag, value)) ?? (tag === "" ? "null" : "[[]]"))
    }
  }

  /** True if the rows that another release has written lack a field whose default is another one each time. */
  fillsVaryingDefault(collection: string, { manifest }: Format): boolean {
    return this.varyingDefaults.getOrInsertComputed(manifest, () => new Map()).getOrInsertComputed(
      collection,
      () =>
        findingsBetween(manifest, this.manifest, partOf("collection", collection)).some(({ before }) =>
          before === "no fixed default"
        )
    )
  }

  /** Whether a Schema has only one value. */
  isConstant(kind: Kind, tag: string): boolean {
    return bare(sideOfCodec(this.codec(kind, tag)).plain).base.shape.kind === "constant"
  }

  codec(kind: Kind, tag: string): Codec.Codec<unknown> {
    const codec = this.codecs[kind].get(tag)
    if (codec !== undefined) return codec
    const what = kind === "event"
      ? "Schema of events"
      : `${kind === "success" || kind === "failure" ? "request" : kind} ${tag}`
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

  /** Throws if a state has a field that its Schema lacks. Its bytes do not show that. */
  assertNoExcess(state: unknown): void {
    if (trustedTypes.has(this.declared)) return
    const walk = new Walk("state")
    walk.refusesExcess = true
    conform(this.codec("state", ""), state, nothing, walk)
  }

  /**
   * Encodes a value, and returns it also as decoding gives it. Throws if it does not satisfy its Schema. A state or a row must
   * not have further fields either.
   */
  check(kind: Kind, tag: string, value: unknown, refusesExcess = isState(kind)): readonly [Value, unknown] {
    const codec = this.codec(kind, tag)
    if (kind !== "message" && trustedTypes.has(this.declared)) {
      return [{ format: this.format, tag, bytes: encode(codec, value) }, value]
    }
    const root = kind === "message" || kind === "collection" ? tag : partOf(kind, tag)
    const fields = kind === "message" && this.classes.has(tag) ? { ...value as Tagged } : value
    const walk = new Walk(root)
    walk.refusesExcess = refusesExcess
    const bytes = encode(codec, conform(codec, fields, nothing, walk))
    try {
      return [{ format: this.format, tag, bytes }, Codec.decodeSync(codec, bytes)]
    } catch (error) {
      let broken: string | undefined
      survey(codec, fields, (reason, location, refused) => {
        if (refused) broken ??= `${location()}: ${reason}${hintOn(refused.value, reason)}`
      }, root)
      // from here, its stack still reaches the user's line
      if (broken !== undefined) throw new TypeError(broken, { cause: error })
      throw new Misfit(`${root}: ${String(error)}`, { cause: error })
    }
  }

  write(kind: Kind, tag: string, value: unknown): Value {
    return this.check(kind, tag, value)[0]
  }

  /** Decodes a value. `format` is needed unless this type wrote it. Throws if the value would change its meaning. */
  read(kind: Kind, value: Value, format: Format | undefined, id = ""): unknown {
    const { bytes, tag } = value
    const age = format === undefined ? "same" : ageOf(kind, format.manifest, this.manifest)
    if (age === "earlier") return this.migrate(kind, value, format!, id)
    if (age === "later") {
      throw new TypeError(
        `version ${format!.manifest.version} of ${this.name} wrote it, and this node has an earlier one`
      )
    }
    const codec = format === undefined ? this.codec(kind, tag) : this.translation(kind, tag, format).codec
    const decoded = Codec.decodeSync(codec, bytes)
    const Class = kind === "message" ? this.classes.get(tag) : undefined
    return Class === undefined ? decoded : new Class(decoded)
  }

  private migrate(kind: Kind, value: Value, format: Format, id: string): unknown {
    const { earlier } = this
    const { migration } = this.declared
    if (earlier === undefined || migration === undefined) {
      throw new TypeError(`version ${format.manifest.version} of ${this.name} wrote it, and has no migration`)
    }
    const old = earlier.read(kind, value, format, id)
    if (kind === "state") return this.check(kind, "", migration.state(old, id))[1]
    if (kind === "collection") return this.migrateRow(value.tag, entryOf(old), id)
    const message = old as Tagged // it was read as one
    if (migration.message !== undefined) {
      const converted = migration.message(message)
      return this.read(kind, this.write(kind, converted._tag, converted), undefined)
    }
    const between = { manifest: earlier.manifest, isEarlier: true }
    return this.read(kind, earlier.write(kind, message._tag, message), between)
  }

  /** Converts a row of the version before this one. Without a function its Schemas translate it, and lose nothing. */
  private migrateRow(name: string, [key, value]: Entry, id: string): unknown {
    const convert = this.declared.migration!.rows?.[name]
    if (convert !== undefined) {
      return this.check("collection", name, new Map([[key, convert(value, key, id)]]))[1]
    }
    const earlier = this.earlier!
    const { codec } = this.translation("collection", name, { manifest: earlier.manifest, isEarlier: true })
    return Codec.decodeSync(codec, earlier.write("collection", name, new Map([[key, value]])).bytes)
  }

  /** Returns the rows that the migrations move out of a stored state, by their collections. Throws if one would be lost. */
  movedRows(state: Value, format: Format | undefined, id: string): Map<string, ReadonlyArray<Entry>> {
    const { declared: { migration }, earlier } = this
    const moved = new Map<string, ReadonlyArray<Entry>>()
    if (earlier === undefined || format === undefined || format.manifest.version >= this.manifest.version) return moved
    for (const [name, entries] of earlier.movedRows(state, format, id)) {
      if (!hasRemoved(this.manifest, name)) {
        moved.set(
          name,
          entries.map((one) => entryOf(this.migrateRow(name, one, id)))
        )
      }
    }
    for (const [name, rowsOf] of Object.entries(migration!.collections ?? {})) {
      const entries = [...rowsOf!(earlier.read("state", state, format, id), id)]
      const keys = new Set<string>()
      for (const [i, entry] of entries.entries()) {
        if (!Array.isArray(entry)) {
          throw new TypeError(`\`migration.collections.${name}\` must return pairs of a key and a value`)
        }
        if (keys.add(sortKeyOf(entry[0], `a key of ${name}`)).size > i) continue
        throw new TypeError(`\`migration.collections.${name}\` returns the key ${JSON.stringify(entry[0])} twice`)
      }
      if (entries.length > 0) moved.set(name, entries)
    }
    return moved
  }

  /** Returns a message of another release in this one's format. Throws if it cannot be read. */
  convert(message: Value, format: Format | undefined): Value {
    const read = this.read("message", message, format) as Tagged // it is a message class
    return this.write("message", read._tag, read)
  }

  /**
   * Returns a message in the format of the earlier version, if the migration turns that into the same message again. Hosts of
   * both versions then read it.
   */
  downgrade(message: Value): Value {
    const { earlier, manifest } = this
    if (earlier === undefined || manifest.messageVersion <= earlier.manifest.version) return message
    try {
      const { tag } = message
      const { codec } = earlier.translation("message", tag, { manifest, isEarlier: false })
      const old = earlier.write("message", tag, Codec.decodeSync(codec, message.bytes))
      const again = this.convert(old, { manifest: earlier.manifest, isEarlier: true })
      return again.tag === tag && Buffer.compare(again.bytes, message.bytes) === 0 ? old : message
    } catch {
      return message
    }
  }

  /** Returns this type, or the one among those from which it migrates, that decodes the values of a release. */
  readerOf(kind: Kind, written: Manifest): ActorType | undefined {
    const age = ageOf(kind, written, this.manifest)
    return age === "same" ? this : age === "earlier" ? this.earlier?.readerOf(kind, written) : undefined
  }

  /** Returns a Schema as the reader of a format. A later release may have given the name of a removed field to a new one. */
  side(kind: Kind, tag: string, written: Format): EditedSide {
    const edits = editsInForce(this.manifest, partOf(kind, tag), written.spent)
    return { ...sideOfCodec(this.codec(kind, tag)), edits }
  }

  /** Returns how a Schema of another release differs. */
  findings(kind: Kind, tag: string, format: Format): ReadonlyArray<Finding> {
    return this.translation(kind, tag, format).findings
  }

  /** A message, and a row of an earlier version, loses only the fields that this release declares as removed. */
  private translation(kind: Kind, tag: string, format: Format): Translation {
    const { manifest } = format
    const part = partOf(kind, tag)
    return this.translations.getOrInsertComputed(manifest, () => new Map()).getOrInsertComputed(
      part,
      (): Translation => {
        const [codec, own, written] = [this.codec(kind, tag), this.side(kind, tag, format), sideOf(manifest, part)]
        if (written === undefined) throw new TypeError(`the writer of the value has no ${part}`)
        if (isSameSide(written, own)) return { findings: [], codec }
        const isMigrated = kind === "collection" && manifest.version < this.manifest.version
        const relation = relateSides(written, own, { lossless: kind === "message" || isMigrated })
        const run = runOf(relation)
        const findings = findingsOf(relation)
        const refusal = findingsOf(relation, true).filter(({ change }) => change === "refused")
          .map((one) => adviceOn(one, findings, prefixOf(part))).join(" ")
        const decode: Codec.Codec<unknown>["decode"] = (reader) => {
          if (refusal !== "") throw new TypeError(refusal)
          return run === undefined ? codec.decode(reader) : translatedBy(run, codec, reader)
        }
        return { findings, codec: { encode: codec.encode, decode } }
      }
    )
  }
}
