/**
 * Remembers which members may still run Synod 0.2.0 or an earlier release, also over a restart. Such a member would stop
 * at a lease with an owner.
 *
 * A member counts as earlier while that is its last declaration. When a node first starts on data of an earlier release,
 * all members count so until they declare otherwise. Any other member that it has never met counts as current.
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { isEarlier } from "../services/internal/key-value/leases.js"
import { releasesName } from "../services/internal/key-value/releasesFile.js"
import type { Status } from "../services/ReplicatedStateMachine.js"
import * as Durations from "../time/Durations.js"
import type { DataFolder } from "./dataFolder.js"

const decode = Schema.decodeUnknownOption(Schema.parseJson(Schema.Struct({ earlier: Schema.Array(Schema.String) })))

const lookMillis = 250

/** The time after a start in which the running members declare their releases. */
const meetingMillis = 2_000

export interface Releases {
  /** Returns the members that may run Synod 0.2.0 or an earlier release. */
  readonly earlierMembers: Effect.Effect<ReadonlyArray<string>>
}

interface Options {
  readonly folder: DataFolder
  /** Whether no earlier release has had these data. */
  readonly isNew: boolean
}

/** Follows the declarations while the Scope is open. Returns how to get the members that may run an earlier release. */
export const follow = (
  { folder, isNew }: Options,
  status: Effect.Effect<Status>
): Effect.Effect<Effect.Effect<ReadonlyArray<string>>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const now = yield* Durations.makeStopwatch
    const read = Effect.tryPromise(() => folder.readReleases())
    // without a readable file, the declarations are collected again
    let written = yield* Effect.orElseSucceed(read, () => undefined)
    let earlier = isNew ? [] : Option.getOrUndefined(decode(written))?.earlier
    const look = Effect.map(status, ({ members, node, role }) => {
      const others = members.filter((member) => member.node !== node)
      const found = others
        .filter((one) => one.protocol === undefined ? earlier?.includes(one.node) ?? true : isEarlier(one))
        .map((one): string => one.node)
      if (members.length > 0 && role !== "restarting" && role !== "stopped") earlier = found
      return { earlier: earlier ?? found, hasMetAll: others.every(({ protocol }) => protocol !== undefined) }
    })
    let isReported = false
    const save = Effect.flatMap(look, () => {
      const text = `${JSON.stringify({ earlier })}\n`
      if (earlier === undefined || text === written) return Effect.void
      return Effect.tryPromise(() => folder.writeReleases(text)).pipe(
        Effect.matchEffect({
          onSuccess: () => Effect.sync(() => void (written = text)),
          onFailure: ({ error }) => {
            if (isReported) return Effect.void
            isReported = true
            return Effect.logWarning(`${folder.path}/${releasesName} cannot be written: ${String(error)}`)
          }
        }),
        Effect.uninterruptible
      )
    })
    yield* save
    yield* Effect.forkScoped(Effect.ensuring(Effect.forever(Effect.delay(save, lookMillis)), save))
    const settled: Effect.Effect<ReadonlyArray<string>> = Effect.flatMap(
      look,
      ({ earlier, hasMetAll }) =>
        hasMetAll || now() >= meetingMillis ? Effect.succeed(earlier) : Effect.delay(settled, lookMillis / 10)
    )
    return settled
  })
