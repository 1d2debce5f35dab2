/** Lets the steps of a node carry the fields of other releases. The format of such a state is recorded before its first use. */
import * as Effect from "effect/Effect"
import { describeSide } from "../../../codec/description/description.js"
import { adviceOn, isUndeclared } from "../../../codec/translation/edits.js"
import { Carrier } from "../../../codec/values/carrying.js"
import type { Manifest, Value } from "../rows/records.js"
import type { Tasks } from "../runtime/Tasks.js"
import type { ActorType, Format } from "../schemas/ActorType.js"
import { type Formats, rowOfFormat, rowOfRank } from "../schemas/Formats.js"
import { editsOf, editsPart, nameOf, sideOf } from "../schemas/manifests.js"
import type { ActorStoreError, ActorStoreService } from "../stores/types.js"

interface Entry {
  /** Undefined if the reader has all fields. */
  readonly carrier?: Carrier
  /** The format of a state that carries fields. A migration carries none. */
  readonly format?: string
}

/** The format of a state with carried fields. It has the former names that either release knows. */
const manifestOf = ({ manifest }: ActorType, written: Manifest, { side }: Carrier): Manifest => {
  const names = Object.entries({ ...editsOf(written, "state").renamed, ...editsOf(manifest, "state").renamed })
  const edits = { state: { renamed: Object.fromEntries(names.sort(([a], [b]) => a < b ? -1 : 1)) } }
  return { ...manifest, parts: [[editsPart, JSON.stringify(edits)], ["state", JSON.stringify(describeSide(side))]] }
}

export class Carriers {
  private readonly entries = new Map<string, Entry>()
  private readonly named = new Set<string>()

  constructor(
    private readonly env: { readonly formats: Formats; readonly store: ActorStoreService; readonly tasks: Tasks }
  ) {}

  /** Whether a state can be read and replaced. Otherwise `prepare` must run first. */
  has(type: ActorType, { format }: Pick<Value, "format">): boolean {
    return format === type.format || this.entries.has(format)
  }

  prepare(type: ActorType, value: Pick<Value, "format">): Effect.Effect<void, ActorStoreError> {
    return Effect.gen(this, function*() {
      const { formats, store } = this.env
      const written = yield* formats.fetch(type, value)
      if (written === undefined || this.has(type, value)) return
      const reader = type.readerOf("state", written.manifest)
      const carrier = reader && this.carrierOf(reader, written)
      if (carrier === undefined || reader !== type) {
        return void this.entries.set(value.format, carrier === undefined ? {} : { carrier })
      }
      const manifest = manifestOf(type, written.manifest, carrier)
      const format = nameOf(manifest)
      if (format !== value.format && !this.has(type, { format })) {
        // a host of 0.3.0 with these Schemas reads the state only if its format ranks before them, as the stored one does
        const own = written.isEarlier ? (yield* formats.ranks(type.name)).get(type.format) : undefined
        const rank = own === undefined ? [] : [rowOfRank(type.name, format, own - 0.5)]
        yield* store.coordinate([rowOfFormat(manifest), ...rank], [])
        yield* this.prepare(type, { format })
      }
      this.entries.set(value.format, { carrier, format })
    })
  }

  private carrierOf(reader: ActorType, written: Format): Carrier | undefined {
    const findings = reader.findings("state", "", written)
    const unknown = findings.filter(isUndeclared)
    for (const finding of unknown.filter(({ path }) => !this.named.has(`${reader.format} ${path}`))) {
      this.named.add(`${reader.format} ${finding.path}`)
      this.env.tasks.log(
        `another release has stored states of ${reader.name} with a field that this one does not know. Its values ` +
          `are kept, and a rollback needs nothing more. ${adviceOn(finding, findings)}`
      )
    }
    return unknown.length === 0
      ? undefined
      : new Carrier(sideOf(written.manifest, "state")!, reader.side("state", ""), findings)
  }

  /** Returns the value that replaces a stored state, and the paths of the fields that it could not carry. */
  carry(stored: Value | undefined, next: Value): { readonly value: Value; readonly lost: ReadonlyArray<string> } {
    const { carrier, format } = (stored && this.entries.get(stored.format)) ?? {}
    if (carrier === undefined) return { value: next, lost: [] }
    const { bytes, lost } = carrier.carry(stored!.bytes, format === undefined ? undefined : next.bytes)
    return { value: bytes === undefined ? next : { format: format!, tag: "", bytes }, lost }
  }

  /** Whether this release has written a state, with or without carried fields. It requires `has`. */
  isCurrent(type: ActorType, { format }: Value): boolean {
    return format === type.format || this.entries.get(format)!.format === format
  }
}
