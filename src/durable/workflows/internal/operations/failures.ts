/** Says of an execution what it has failed of, and when. */
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Range } from "../../../../actor/declare/internal/collections.js"
import { find } from "../../../actors/internal/indexes/find.js"
import { type Failure, failureOf } from "../../../actors/internal/operations/causes.js"
import { suspect } from "../../../actors/internal/operations/tallies.js"
import type { Member, Source } from "../../../actors/internal/operations/Tally.js"
import type { Environment } from "../../../actors/internal/partition/Environment.js"
import { actorRow } from "../../../actors/internal/rows/records.js"
import { actorKey, addressOf, partitionOf } from "../../../actors/internal/rows/rowKeys.js"
import { intervalOf } from "../../../actors/internal/rows/sortKeys.js"
import { typeOf } from "../../../actors/internal/schemas/ActorType.js"
import { causeIn, executionIdIn, hasEnded, type State, troubleOf, typeName } from "../execution/data.js"
import { Execution } from "../execution/declaration.js"
import type { Step } from "../execution/Step.js"

/** Returns undefined for an execution that has neither failed nor a trouble. A stored state may lack its `onset`. */
export const failureIn = (state: State): Failure | undefined => {
  const { endedAt, startedAt, status, workflow } = state
  const trouble = troubleOf(state)
  if (trouble === undefined) return undefined
  const time = hasEnded(status) ? endedAt : state.onset?.at ?? startedAt
  return failureOf([workflow, status, trouble], causeIn(state) ?? "", time)
}

/** Ends a step. If the execution has a new trouble, it stores the time and the release. */
export const noteOnset = (env: Environment, before: State, step: Step): void => {
  const { circumstances: { now }, self, state } = step
  const trouble = troubleOf(state)
  if (trouble === undefined) return
  const isSame = trouble === troubleOf(before) &&
    (causeIn(state) === causeIn(before) || failureIn(state)?.id === failureIn(before)?.id)
  const { release } = env.settings
  if (!isSame) step.set({ onset: { at: now, ...release !== undefined && { release } } })
  if (step.state === before) return
  const key = actorKey(typeName, self.id)
  suspect(env, partitionOf(key, env.store.partitions), key)
}

const memberOf = (actorId: string, state: State): Member | undefined => {
  const { key, onset, status, workflow } = state
  const trouble = troubleOf(state)
  const failure = failureIn(state)
  if (trouble === undefined || failure === undefined || status === "absent") return undefined
  const of = { id: failure.id, trouble, name: workflow, status, tag: null, cause: failure.cause } as const
  return { of, time: failure.time, example: key ?? executionIdIn(actorId), release: onset?.release }
}

const laterCategories = ["suspended", "compensation", "defect", "retries", "running", "failed"]

/** The scan reads no execution that has succeeded, or that only waits. */
export const failedExecutions: Source = {
  table: "actors",
  prefix: actorKey(typeName, ""),
  isMostlyHealthy: true,
  read: (env, key, value) =>
    Effect.suspend(() => {
      const type = typeOf(Execution.declared)
      const { id = addressOf(key).id, state } = actorRow.decode(value)
      if (state === undefined) return Effect.succeed(undefined)
      return Effect.map(
        env.formats.fetch(type, state),
        (format) => memberOf(id, type.read("state", state, format, id) as State) // its Schema has decoded it
      )
    }),
  scan: (env, partition, maxDeclared) => {
    const type = typeOf(Execution.declared)
    const index = type.indexes.find(({ name }) => name === "started")!
    const all = (category: string) => {
      const limit = category === "failed" ? maxDeclared : undefined
      return find<ReadonlyArray<string>>(env, type, index.name, { prefix: [category], limit }, [partition])
    }
    // the first query has checked the index, so one read can show which of the others would find nothing
    const ranges = laterCategories.map((category) => {
      const bounds: Range<ReadonlyArray<string>> = { prefix: [category] }
      return { ...index.rowsOf(intervalOf(bounds)), table: "actors", partition, limit: 1 } as const
    })
    const present = Effect.map(
      Effect.suspend(() => env.store.scan(ranges)),
      (pages) => laterCategories.filter((_, i) => pages[i]!.rows.length > 0)
    )
    return Stream.map(
      Stream.concat(all("blocked"), Stream.flatMap(Stream.fromIterableEffect(present), all)),
      ({ id, state }) => [actorKey(typeName, id), memberOf(id, state as State)] as const // its Schema has decoded it
    )
  }
}
