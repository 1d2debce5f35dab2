/**
 * Turns the keys and values of one collection into rows and back. A row is stored as a map with one entry. So it follows the
 * rules of a map in the state, for changed Schemas and for the fields of other releases.
 */
import type * as Effect from "effect/Effect"
import { textOf } from "../errors.js"
import { documentOf, keepsJson, sizeWithoutJson } from "../partition/json.js"
import { collectionRow, type Value } from "../rows/records.js"
import { sortKeyOf } from "../rows/sortKeys.js"
import { type Entry, entryOf, rowName } from "../schemas/ActorType.js"
import type { Carried } from "../schemas/Carriers.js"
import { overheadOf } from "../schemas/taskMessages.js"
import type { Subject } from "../step/Subject.js"
import { readable } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"
import type { Stored } from "./RowCache.js"

/** A row whose successor lacks values of these fields. */
export interface Loss {
  readonly value: Value
  readonly fields: ReadonlyArray<string>
}

/** A write that has been checked. */
export interface Write {
  readonly sortKey: string
  readonly bytes: number
  readonly change: (present: Stored) => Uint8Array
}

export class RowCodec {
  /** What the rows carry that were read or written, by their sort keys. The values that the handler has got refer to it. */
  private readonly carried = new Map<string, Carried>()
  /** One of each format, for a value that gets another key. */
  private readonly sources = new Map<string, Carried>()
  private hasMetOtherFormat = false

  constructor(
    private readonly subject: Pick<Subject, "epoch" | "id" | "type">,
    private readonly name: string,
    private readonly onLoss: (loss: Loss) => void = () => {}
  ) {}

  private valueIn(row: Uint8Array): Value {
    const { bytes, format } = collectionRow.decode(row)
    return { format, tag: this.name, bytes }
  }

  sortKeyOf(key: unknown): string {
    return sortKeyOf(key, `a key of ${this.name}`)
  }

  /** Returns what must be read before the other methods get this row, if anything. */
  prepare(row: Uint8Array): Effect.Effect<void, ActorStoreError> | undefined {
    const { epoch: { env: { carriers } }, type } = this.subject
    const [value] = readable(() => this.valueIn(row))
    return value === undefined || carriers.has(type, value) ? undefined : carriers.prepare(type, value)
  }

  needsMigration(row: Uint8Array): boolean {
    const { epoch: { env: { formats } }, type } = this.subject
    return readable(() => this.valueIn(row)).some((value) => formats.versionOf(type, value) < type.manifest.version)
  }

  /** True if `read` has given this row a default that is another one each time, such as the time or a random id. */
  isUnfixed(row: Uint8Array): boolean {
    const { epoch: { env: { formats } }, type } = this.subject
    if (!this.hasMetOtherFormat) return false
    const format = formats.of(type, this.valueIn(row))
    return format?.manifest.version === type.manifest.version && type.fillsVaryingDefault(this.name, format)
  }

  /** Returns a row as this release has it. Throws if it cannot be read. */
  private load(stored: Value): { readonly map: unknown; readonly own: Value; readonly carried?: Carried | undefined } {
    const { epoch: { env: { carriers, formats } }, id, type } = this.subject
    const format = formats.of(type, stored)
    try {
      const given = type.read("collection", stored, format, id)
      if (format === undefined) return { map: given, own: stored }
      this.hasMetOtherFormat = true
      const [own, map] = type.check("collection", this.name, given)
      return { map, own, carried: carriers.load(stored, own.bytes) }
    } catch (error) {
      throw new TypeError(`${rowName((format ?? type).manifest, stored)} cannot be read: ${textOf(error)}`, {
        cause: error
      })
    }
  }

  read(sortKey: string, row: Uint8Array): Entry {
    const stored = this.valueIn(row)
    const { carried, map } = this.load(stored)
    if (carried !== undefined) {
      this.carried.getOrInsert(sortKey, carried).mark(map)
      this.sources.set(stored.format, carried)
    }
    return entryOf(map)
  }

  /** Call it when the collection has been cleared. */
  forget(): void {
    this.carried.clear()
  }

  /** Returns what a row carries that is about to go. One of another release that cannot be read is kept aside whole. */
  private release(sortKey: string, present: Stored): { readonly stored: Value; readonly carried: Carried } | undefined {
    const marked = this.carried.get(sortKey)
    this.carried.delete(sortKey)
    const [stored] = present === null ? [] : readable(() => this.valueIn(present))
    if (stored === undefined || stored.format === this.subject.type.format) return undefined
    const [loaded] = marked === undefined ? readable(() => this.load(stored)) : [{ carried: marked }]
    if (loaded === undefined) this.onLoss({ value: stored, fields: [this.name] })
    return loaded?.carried && { stored, carried: loaded.carried }
  }

  private keep(value: Value, paths: ReadonlyArray<string>): void {
    if (paths.length > 0) this.onLoss({ value, fields: paths.map((path) => this.name + path) })
  }

  private jsonOf(generation: string, map: unknown): string | undefined {
    const { epoch, id, type } = this.subject
    if (!keepsJson(epoch.env, type)) return undefined
    const [key, value] = entryOf(type.encoded("collection", this.name, map))
    return documentOf({ type: type.name, id, collection: this.name, generation, key, value })
  }

  /** Throws if the entry does not satisfy its Schemas, or is too large. */
  write(generation: string, entry: Entry): Write {
    const { epoch: { env: { settings } }, type } = this.subject
    const sortKey = this.sortKeyOf(entry[0])
    const given = new Map([entry])
    const [own, map] = type.check("collection", this.name, given)
    const json = this.jsonOf(generation, map)
    const plain = collectionRow.encode({ format: own.format, bytes: own.bytes, json })
    const most = Math.floor(settings.maxStepBytes / 2) + overheadOf(type)
    const bytes = sizeWithoutJson(plain)
    if (bytes > most) {
      throw new RangeError(
        `a row of ${this.name} has ${bytes} bytes, and the maximum is ${most} (maxStepBytes / 2)`
      )
    }
    const change = (present: Stored): Uint8Array => {
      const replaced = this.release(sortKey, present)
      let carried = replaced?.carried.into(given, own)
      // one copy has all that the row carries, so repeated writes add no further ones
      const wasKept = replaced !== undefined && collectionRow.decode(present!).keptBy === type.format
      const lost = wasKept ? [] : carried?.lost ?? []
      if (replaced !== undefined) this.keep(replaced.stored, lost)
      let value = carried?.addTo(own) ?? own
      const keptBy = value !== own && (wasKept || lost.length > 0) ? type.format : undefined
      for (const source of this.sources.values()) {
        if (value !== own) break
        carried = source.emptied.into(given, own)
        value = carried.addTo(own)
      }
      if (value === own) return plain
      this.carried.set(sortKey, carried!.storedAs(value)!)
      return collectionRow.encode({ format: value.format, bytes: value.bytes, json, keptBy })
    }
    return { sortKey, bytes, change }
  }

  /** Keeps a removed row aside if it has fields that this release does not know. */
  remove(sortKey: string, present: Stored): null {
    const replaced = this.release(sortKey, present)
    if (replaced !== undefined) {
      this.keep(replaced.stored, replaced.carried.paths)
    }
    return null
  }

  /** Returns a row with the JSON of this release, and also in its format if `converts`. Returns the same one if it has that. */
  refreshed(generation: string, row: Uint8Array, converts: boolean): Uint8Array {
    const { epoch: { env }, type } = this.subject
    const before = collectionRow.decode(row)
    const stored = this.valueIn(row)
    const isConverted = converts && !env.carriers.isCurrent(type, stored)
    if (converts && !isConverted) return row
    const loaded = isConverted || keepsJson(env, type) ? this.load(stored) : undefined
    const json = loaded && this.jsonOf(generation, loaded.map)
    if (!isConverted) return json === before.json ? row : collectionRow.encode({ ...before, json })
    const { carried, own } = loaded!
    const { bytes, format } = carried?.addTo(own) ?? own
    this.keep(stored, carried?.lost ?? [])
    return collectionRow.encode({ format, bytes, json })
  }
}
