/**
 * Stops a host that was frozen or cut off while a release in conflict with its own was admitted. The admission takes a silent
 * host for a dead one. If that host continued, it would store messages that the new release cannot read.
 *
 * So the admitted host writes a note `#barred/name` into `members` for each such release. It then raises the epochs of the
 * partitions that their hosts own, which fences their commits. A host learns of a new epoch only from a view, and that view has the
 * note. The next admission of the barred release deletes it.
 */
import * as Effect from "effect/Effect"
import type { Claim, View, Write } from "../../../../protocols/durable-actors/Rows.js"
import { IncompatibleActor } from "../errors.js"
import { type Notes, notesIn } from "../hosts/notes.js"
import type { Environment } from "../partition/Environment.js"
import { hashed } from "../rows/rowKeys.js"
import { nameOf } from "../schemas/manifests.js"
import type { Variant } from "../schemas/roles.js"
import { note } from "../stores/lineage.js"
import type { Failure } from "./refusals.js"

type V = Uint8Array

const prefix = "#barred/"

/** Each heartbeat reads all notes, so the oldest bars give way. */
const maxBars = 32

export const barOf = ({ formats, jobs }: Variant): string => prefix + hashed(JSON.stringify([formats, jobs]))

/** Returns the writes that add bars. Their values are above all others, so they tell a new bar from an earlier one. */
const writesOf = (keys: ReadonlyArray<string>, notes: Notes): ReadonlyArray<Write<V>> => {
  const earlier = [...notes].filter(([key]) => key.startsWith(prefix)).sort(([, a], [, b]) => b - a)
  const dropped = earlier.filter(([key]) => !keys.includes(key)).slice(maxBars - keys.length)
  return [...keys.map((key) => note(key, (earlier[0]?.[1] ?? 0) + 1)), ...dropped.map(([key]) => note(key, undefined))]
}

export class Bars {
  /** The names of the types of this node, by the keys of their bars. */
  private readonly own = new Map<string, string>()
  /** The notes from before the admission of this host, while it is under way. Their bars do not count. */
  private earlier: Notes = new Map()

  constructor(types: Environment["types"]) {
    for (const { type: { chain, jobs, name } } of types.values()) {
      this.own.set(barOf({ formats: chain.map(nameOf), jobs }), name)
    }
  }

  begin(view: View<V>): void {
    this.earlier = notesIn(view)
  }

  /** Returns why this host must not continue, if another one has barred its release. */
  refusalIn(notes: Notes): IncompatibleActor | undefined {
    for (const [key, type] of this.own) {
      if (!notes.has(key) || notes.get(key) === this.earlier.get(key)) continue
      const differences = [
        "This host was silent while another release started, and one of the two cannot read the messages of the other.",
        "To go forward, give this host the code that you have deployed to the other hosts meanwhile.",
        "To go back, first stop all hosts that have that code, and then restart this one."
      ]
      return new IncompatibleActor({ type, differences })
    }
    return undefined
  }

  /** A host may also have been frozen during its own admission. */
  private viewUnlessBarred({ store }: Environment): Effect.Effect<View<V>, Failure> {
    return Effect.tap(store.coordinate([], []), (view) => {
      const refusal = this.refusalIn(notesIn(view))
      return refusal === undefined ? Effect.void : Effect.fail(refusal)
    })
  }

  /** `opponents` has a list for each type. `recheck` runs if an owner was fenced, and its failure takes the bars back. */
  impose(
    env: Environment,
    opponents: ReadonlyArray<ReadonlyArray<Variant>>,
    recheck: Effect.Effect<void, Failure>
  ): Effect.Effect<void, Failure> {
    const ranked = opponents.flatMap((ofType) => [...ofType.entries()]).sort(([a], [b]) => a - b)
    const keys = [...new Set(ranked.map(([, one]) => barOf(one)))].slice(0, maxBars)
    return keys.length === 0 ? Effect.void : Effect.gen({ self: this }, function*() {
      const { releases, store } = env
      const notes = notesIn(yield* this.viewUnlessBarred(env))
      const writes = writesOf(keys, notes)
      const { partitions } = yield* store.coordinate(writes, [])
      const claims: Array<Claim> = []
      for (const [partition, { epoch, owner }] of partitions.entries()) {
        const [release] = yield* releases.read([{ id: owner }])
        // the owner stays, so that the others take over as from any lost host
        if ([...release?.values() ?? []].some((one) => keys.includes(barOf(one)))) {
          claims.push({ partition, epoch, owner })
        }
      }
      if (claims.length === 0) return
      yield* store.coordinate([], claims)
      yield* Effect.tapError(recheck, () => store.coordinate(writes.map(({ key }) => note(key, notes.get(key))), []))
    })
  }

  /** Deletes the bars of this release, which has been admitted again. */
  lift(env: Environment): Effect.Effect<void, Failure> {
    return Effect.gen({ self: this }, function*() {
      const writes = [...this.own.keys()].filter((key) => this.earlier.has(key)).map((key) => note(key, undefined))
      if (writes.length > 0) {
        yield* this.viewUnlessBarred(env)
        yield* env.store.coordinate(writes, [])
      }
      this.earlier = new Map()
    })
  }
}
