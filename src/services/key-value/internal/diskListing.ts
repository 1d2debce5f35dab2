/**
 * Lists the keys of a store on disk, page by page, from versions of its map.
 *
 * A count visits each key with the prefix. So it is made in slices between other work, and once for all pages.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { Entry } from "../../../protocols/key-value/Entries.js"
import type { DiskMapVersion } from "../../consensus/internal/replica/disk/mapTypes.js"
import { rereading } from "../../consensus/internal/replica/repair/retry.js"
import type { ReadOptions, Unavailable } from "../../consensus/ReplicatedStateMachine.js"
import { Compacted } from "../../consensus/ReplicatedStateMachine.js"
import { type DiskStore, entriesIn } from "./diskStore.js"
import type { Page, PageOptions } from "./listing.js"
import { Held, inSlices, listOf, pageCharacters } from "./listing.js"

/** Each kept version occupies a reader of the database. */
const maxKept = 64

/** The number of prefixes whose counts a version remembers. */
const maxCounts = 64

type Read = <A>(f: (store: DiskStore, revision: number) => A, options?: ReadOptions) => Effect.Effect<A, Unavailable>

interface Version {
  readonly map: DiskMapVersion
  readonly revision: number
  readonly counts: Map<string, number>
}

export class DiskListing {
  /** The versions that have further pages, or whose keys are being counted, by revision. */
  private readonly kept = new Map<number, Held<Version>>()

  constructor(private readonly read: Read) {}

  readonly list = listOf((prefix, options) => rereading(this.attempt(prefix, options), () => this.end()))

  private readonly attempt = (prefix: string, options: PageOptions): Effect.Effect<Page, Unavailable | Compacted> =>
    Effect.suspend((): Effect.Effect<Page, Unavailable | Compacted> => {
      const { revision: wanted } = options
      const known = wanted === undefined ? undefined : this.usable(wanted)
      if (known !== undefined) return this.page(known, prefix, options)
      return Effect.flatten(this.read(({ map }, revision) => {
        if (wanted !== undefined && wanted !== revision) {
          return Effect.fail(new Compacted({ wanted, floor: revision - 1 }))
        }
        const kept = this.usable(revision)
        if (kept !== undefined) return this.page(kept, prefix, options)
        const version = { map: map.version(), revision, counts: new Map<string, number>() }
        const part = partOf(version, prefix, options)
        if (part.more || options.after !== undefined) return this.counted(this.keep(version), prefix, part)
        version.map.close()
        return Effect.succeed({ revision, count: part.entries.length, entries: part.entries, more: false })
      }, options))
    })

  /** A version ends with its state, which a member deletes when it has received another one. */
  private usable(revision: number): Held<Version> | undefined {
    const held = this.kept.get(revision)
    if (held?.value.map.isOpen() === false) held.end()
    return this.kept.get(revision)
  }

  private page(held: Held<Version>, prefix: string, options: PageOptions): Effect.Effect<Page, Compacted> {
    return this.counted(held, prefix, partOf(held.use(), prefix, options))
  }

  private counted(held: Held<Version>, prefix: string, part: Omit<Page, "count">): Effect.Effect<Page, Compacted> {
    const { revision } = part
    return Effect.flatMap(
      Effect.suspend(() => inSlices(this.counting(held, prefix))),
      (count) =>
        count === undefined
          ? Effect.fail(new Compacted({ wanted: revision, floor: revision }))
          : Effect.succeed({ revision, count, entries: part.entries, more: part.more })
    )
  }

  /** Returns `undefined` if the version is closed meanwhile. */
  private *counting(held: Held<Version>, prefix: string): Generator<void, number | undefined> {
    const { counts, map, revision } = held.value
    const steps = map.counting(prefix)
    while (!counts.has(prefix)) {
      if (this.usable(revision) !== held) return undefined
      held.use()
      const step = steps.next()
      if (step.done !== true) yield
      else {
        if (counts.size === maxCounts) counts.clear()
        counts.set(prefix, step.value)
      }
    }
    return counts.get(prefix)
  }

  private keep(version: Version): Held<Version> {
    const held = new Held(version, () => {
      this.kept.delete(version.revision)
      version.map.close()
    })
    this.kept.set(version.revision, held)
    if (this.kept.size > maxKept) this.kept.values().next().value?.end()
    return held
  }

  end(): void {
    for (const held of this.kept.values()) held.end()
  }
}

const partOf = (
  { map, revision }: Version,
  prefix: string,
  { after, limit }: PageOptions
): Omit<Page, "count"> => {
  const entries: Array<Entry> = []
  let characters = 0
  let more = false
  const entryOf = entriesIn(map)
  for (const [key, text] of map.entries({ prefix, after })) {
    if (entries.length >= limit || characters > pageCharacters) {
      more = true
      break
    }
    const entry = entryOf(key, text)
    entries.push(entry)
    characters += key.length + entry.value.length + (entry.contentType?.length ?? 0)
  }
  return { revision, entries, more }
}
