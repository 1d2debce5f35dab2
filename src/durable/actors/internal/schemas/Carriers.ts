/** Lets the steps of a node carry the fields of other releases. The format of such a state is recorded before its first use. */
import * as Effect from "effect/Effect"
import { describeSide } from "../../../../network/codec/description/description.js"
import { isMerge } from "../../../../network/codec/translation/differences.js"
import { adviceOn, isUndeclared, spentAdvice } from "../../../../network/codec/translation/edits.js"
import { type Cargo, Carrier, isEmpty } from "../../../../network/codec/values/carrying.js"
import { mark } from "../../../../network/codec/values/origins.js"
import type { Manifest, Value } from "../rows/records.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { ActorStoreError, ActorStoreService } from "../stores/types.js"
import type { ActorType, Format } from "./ActorType.js"
import { type Formats, rowOfFormat, rowOfRank } from "./Formats.js"
import { editsOf, editsPart, nameOf, partOf, prefixOf, sideOf, stateKindOf } from "./manifests.js"

interface Entry {
  /** What this node knew of the stored format. `Formats.review` may replace that, and the entry is then prepared again. */
  readonly written: Format
  /** Undefined if the reader has all fields. */
  readonly carrier?: Carrier
  /** The format of a state that carries fields. A migration carries none. */
  readonly format?: string
}

/** The format of a state with carried fields. It has the former names that either release knows. */
const manifestOf = ({ manifest }: ActorType, written: Manifest, part: string, { side }: Carrier): Manifest => {
  const names = Object.entries({ ...editsOf(written, part).renamed, ...editsOf(manifest, part).renamed })
  const edits = { [part]: { renamed: Object.fromEntries(names.sort(([a], [b]) => a < b ? -1 : 1)) } }
  return { ...manifest, parts: [[editsPart, JSON.stringify(edits)], [part, JSON.stringify(describeSide(side))]] }
}

/** A state, or with a `tag` a row of that collection. A row carries fields as a state does. */
type Written = Pick<Value, "format" | "tag">

/** The memory of one part of a state that carries fields. */
const bytesPerPart = 200

/** The fields of other releases in one state. */
export class Carried {
  constructor(
    private readonly carrier: Carrier,
    private readonly format: string | undefined,
    private readonly cargo: Cargo
  ) {}

  /** Lets the objects of the state take their fields along. Returns the memory that this needs. */
  mark(state: unknown): number {
    return this.cargo.tree === undefined ? 0 : bytesPerPart * mark(this.cargo.tree, state)
  }

  /** Returns those of the state that a handler has returned. */
  into(returned: unknown, { bytes }: Value): Carried {
    const { cargo, carrier, format } = this
    return format === undefined ? this : new Carried(carrier, format, carrier.carry(cargo, returned, bytes))
  }

  /** Those of a value that has no predecessor. */
  get emptied(): Carried {
    return new Carried(this.carrier, this.format, { tree: undefined, lost: new Set() })
  }

  /** The paths of the fields that the state has lost since it was stored. */
  get lost(): ReadonlyArray<string> {
    return this.carrier.lossesOf(this.cargo)
  }

  /** The paths of all fields that the state has lost or carries. */
  get paths(): ReadonlyArray<string> {
    return this.carrier.lossesOf(this.carrier.dropped(this.cargo))
  }

  /** Returns the value to store in the place of one without these fields. */
  addTo(own: Value): Value {
    const bytes = this.carrier.bytesOf(this.cargo)
    return bytes === undefined ? own : { format: this.format!, tag: own.tag, bytes }
  }

  /** Returns what is left when the state has been stored as this value. */
  storedAs({ format }: Value): Carried | undefined {
    return format === this.format ? new Carried(this.carrier, format, { ...this.cargo, lost: new Set() }) : undefined
  }
}

export class Carriers {
  private readonly entries = new Map<string, Entry>()
  private readonly named = new Set<string>()

  constructor(
    private readonly env: { readonly formats: Formats; readonly store: ActorStoreService; readonly tasks: Tasks }
  ) {}

  /** Whether a state can be read and replaced. Otherwise `prepare` must run first. */
  has(type: ActorType, { format, tag }: Written): boolean {
    if (format === type.format) return true
    const entry = this.entries.get(format + tag)
    return entry !== undefined && entry.written === this.env.formats.of(type, { format })
  }

  prepare(type: ActorType, value: Written): Effect.Effect<void, ActorStoreError> {
    return Effect.gen({ self: this }, function*() {
      const { formats, store } = this.env
      const written = yield* formats.fetch(type, value)
      if (written === undefined || this.has(type, value)) return
      const [kind, { tag }] = [stateKindOf(value), value]
      const reader = type.readerOf(kind, written.manifest)
      const carrier = reader?.has(kind, tag) === true ? this.carrierOf(type, reader, written, tag) : undefined
      if (carrier === undefined || reader !== type) {
        return void this.entries.set(value.format + tag, carrier === undefined ? { written } : { written, carrier })
      }
      const manifest = manifestOf(type, written.manifest, partOf(kind, tag), carrier)
      const format = nameOf(manifest)
      if (format !== value.format && !this.has(type, { format, tag })) {
        // it ranks beside the own format, on the side of the stored one
        const own = (yield* formats.ranks(type.name)).get(type.format)!
        const rank = rowOfRank(type.name, format, own + (written.isEarlier ? -0.5 : 0.5))
        yield* store.coordinate([rowOfFormat(manifest), rank], [])
        yield* this.prepare(type, { format, tag })
      }
      this.entries.set(value.format + tag, { written, carrier, format })
    })
  }

  private carrierOf(type: ActorType, reader: ActorType, written: Format, tag: string): Carrier | undefined {
    const kind = stateKindOf({ tag })
    const part = partOf(kind, tag)
    const findings = reader.findings(kind, tag, written)
    const unknown = findings.filter(isUndeclared)
    for (const finding of unknown.filter(({ path }) => !this.named.has(`${reader.format} ${tag}${path}`))) {
      this.named.add(`${reader.format} ${tag}${finding.path}`)
      const path = prefixOf(part) + finding.fields!.join(".")
      const times = written.spent?.get(path)
      this.env.tasks.log(
        `another release has stored ${tag || "states"} of ${reader.name} with a field that ${
          reader === type ? "this one" : "`migration.from`"
        } does not know. Its values are kept. ` +
          (times === undefined ? tag + adviceOn(finding, findings, prefixOf(part)) : spentAdvice(path, times))
      )
    }
    return unknown.length === 0 && !findings.some(isMerge)
      ? undefined
      : new Carrier(sideOf(written.manifest, part)!, reader.side(kind, tag, written), findings)
  }

  /** Returns what a stored state carries, if it may. `own` has its bytes under this release. It requires `has`. */
  load(stored: Value, own: Uint8Array): Carried | undefined {
    const { carrier, format } = this.entries.get(stored.format + stored.tag) ?? {}
    const cargo = carrier?.load(stored.bytes, format === undefined ? undefined : own)
    return cargo === undefined || (cargo.lost.size === 0 && isEmpty(cargo))
      ? undefined
      : new Carried(carrier!, format, cargo)
  }

  /** Whether this release has written a state, with or without carried fields. It requires `has`. */
  isCurrent(type: ActorType, { format, tag }: Written): boolean {
    return format === type.format || this.entries.get(format + tag)!.format === format
  }
}
