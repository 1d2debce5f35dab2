/**
 * The Schemas of all releases, in the table `schemas`. A node records its own before it writes or sends a value, and
 * reads those of others when it first meets their format.
 */
import * as Effect from "effect/Effect"
import type { Write } from "../../../protocols/durable-actors/Rows.js"
import { IncompatibleActor } from "../errors.js"
import { manifest, rank, type Value } from "../rows/records.js"
import { endOf, part } from "../rows/rowKeys.js"
import { allRows } from "../runtime/Reads.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"
import type { ActorType, Format } from "./ActorType.js"

export class Formats {
  private readonly known = new Map<string, Format>()

  constructor(private readonly store: ActorStoreService) {}

  /** Returns the rank of each format that hosts have run. */
  private ranks(type: string): Effect.Effect<ReadonlyMap<string, number>, ActorStoreError> {
    const prefix = `rank/${part(type)}`
    return Effect.map(
      allRows(this.store, "schemas", 0, { after: `${prefix}/`, before: endOf(prefix) }),
      (rows) => new Map(rows.map(([key, value]) => [key.slice(prefix.length + 1), rank.decode(value)]))
    )
  }

  private manifestOf(format: string) {
    return Effect.flatMap(
      this.store.get([{ table: "schemas", partition: 0, key: `format/${part(format)}` }]),
      ([value]) =>
        value === undefined
          ? Effect.fail(new ActorStoreError({ detail: `it lacks the Schemas ${format}; do all nodes use one store?` }))
          : Effect.succeed(manifest.decode(value))
    )
  }

  /** Records the Schemas of a type, unless they cannot read the states of an earlier release. */
  register(type: ActorType, isHost: boolean): Effect.Effect<void, ActorStoreError | IncompatibleActor> {
    return Effect.gen(this, function*() {
      yield* this.store.coordinate([], [])
      const ranks = yield* this.ranks(type.name)
      if (ranks.has(type.format)) return
      const writes: Array<Write<Uint8Array>> = [
        { table: "schemas", key: `format/${type.format}`, value: manifest.encode(type.manifest) }
      ]
      if (isHost) {
        for (const format of ranks.keys()) {
          const differences = type.conflicts(yield* this.manifestOf(format))
          if (differences.length > 0) return yield* new IncompatibleActor({ type: type.name, differences })
        }
        writes.push({ table: "schemas", key: `rank/${part(type.name)}/${type.format}`, value: rank.encode(ranks.size) })
      }
      yield* this.store.coordinate(writes, [])
    })
  }

  /** Whether `of` can be called for this value. Otherwise `fetch` must run first. */
  has(type: ActorType, { format }: Value): boolean {
    return format === type.format || this.known.has(format)
  }

  /** Returns the format of a value, or undefined if it is that of this node. */
  of(type: ActorType, { format }: Value): Format | undefined {
    return format === type.format ? undefined : this.known.get(format)
  }

  /** Returns the version of the type that wrote a value. It requires `has`. */
  versionOf(type: ActorType, value: Value): number {
    return (this.of(type, value) ?? type).manifest.version
  }

  fetch(type: ActorType, value: Value): Effect.Effect<Format | undefined, ActorStoreError> {
    return Effect.gen(this, function*() {
      if (this.has(type, value)) return this.of(type, value)
      yield* this.store.coordinate([], [])
      const found = yield* this.manifestOf(value.format)
      const ranks = yield* this.ranks(type.name)
      const isEarlier = (ranks.get(value.format) ?? Infinity) < (ranks.get(type.format) ?? Infinity)
      this.known.set(value.format, { manifest: found, isEarlier })
      return this.of(type, value)
    })
  }
}
