/** The start of a node: it admits the release of a host for all its types, and records the Schemas. */
import * as Effect from "effect/Effect"
import { IncompatibleActor } from "../errors.js"
import { hostsIn } from "../hosts/Membership.js"
import type { Environment } from "../partition/Environment.js"
import { rowOfFormat } from "../schemas/Formats.js"
import { countRows } from "../stores/listings.js"
import { noteAbsentTypes } from "./absentTypes.js"
import { Admission } from "./admission.js"
import type { Bars } from "./Bars.js"
import type { Failure } from "./refusals.js"
import { closeToEffect3, noteEffect3 } from "./workflowEditions.js"

/**
 * Fails if the table of Schemas has no room for the rows of a new release. No row is ever deleted: any state, event, answer or
 * dead letter may name its format, and so may a message that a caller is about to send.
 */
const requireRoom = (
  { settings, store, tasks }: Environment,
  type: string,
  added: number
): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const most = settings.maxSchemaRows
    const rows = added +
      (yield* countRows(store, { table: "schemas", partition: 0, after: "", before: undefined }, most))
    const advice =
      "Each release with other Schemas adds rows. If the Schemas differ at each build or start, make them constant. " +
      "Otherwise raise maxSchemaRows. The releases that have served before still start."
    if (rows > most) {
      const cause = `Its Schemas are new, and the store would have more than ${most} rows of Schemas.`
      return yield* new IncompatibleActor({ type, differences: [cause, advice] })
    }
    if (rows > 0.8 * most) tasks.log(`the store has ${rows} rows of Schemas, and the maximum is ${most}. ${advice}`)
  })

/** The types watch the members at the same time, so that their waits do not add up. */
const together = (checks: ReadonlyArray<Effect.Effect<void, Failure>>): Effect.Effect<void, Failure> =>
  Effect.all(checks, { concurrency: "unbounded", discard: true })

/** Repeats each call of the store. A start that began anew after each failure would never end on a store that loses some. */
export const patient = (env: Environment): Environment => {
  const store = env.reads.patient
  const formats = env.formats.on(store)
  return { ...env, store, formats, releases: env.releases.on(formats) }
}

/** Keeps the hosts that were silent during the admissions from continuing, if their releases are in conflict with this one. */
const barOpponents = (
  env: Environment,
  bars: Bars,
  admissions: ReadonlyArray<Admission>
): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const listed = yield* env.releases.read(hostsIn(yield* env.store.coordinate([], [])))
    const opponents = yield* Effect.forEach(admissions, (one) => one.opponents(listed))
    // a host may have committed without a heartbeat, after the stored messages were checked
    const recheck = Effect.all(admissions.flatMap((one) => one.messageChecks), { discard: true })
    yield* bars.impose(env, opponents, recheck)
  })

/** Records the Schemas of a node. A host that is refused records nothing, unless a rival starts at the same time. */
export const register = (given: Environment, bars: Bars, isHost: boolean): Effect.Effect<void, Failure> =>
  Effect.gen(function*() {
    const env = patient(given)
    const { releases, store, types } = env
    const view = yield* store.coordinate([], [])
    bars.begin(view)
    const running = isHost ? yield* releases.read(hostsIn(view)) : []
    const all = [...types.values()].map(({ type }) => type)
    const admissions = isHost ? all.map((type) => new Admission(env, type)) : []
    yield* together(admissions.map((one) => one.admitSenders(running)))
    for (const type of all) yield* noteEffect3(env, type)
    const admitted = yield* Effect.forEach(admissions, (one) => one.run(running))
    if (isHost && all.some(({ declared }) => declared.sql === true)) yield* store.prepareJson ?? Effect.void
    const formats = all.flatMap(({ chain }) => chain.map(rowOfFormat))
    const wanted = isHost ? [...formats, ...releases.rows] : formats
    const found = yield* store.get(wanted.map(({ key, table }) => ({ table, partition: 0, key })))
    const missing = wanted.filter((_, i) => found[i] === undefined)
    const changed = all.find(({ chain }) =>
      chain.some((one) => missing.some(({ key }) => key === rowOfFormat(one).key))
    )
    // a release that has served may still lack the rows of its jobs, and must start in any case
    if (changed !== undefined || (missing.length > 0 && admissions.some(({ isNew }) => isNew))) {
      yield* requireRoom(env, (changed ?? all[0])?.name ?? "", missing.length + admitted.flat().length)
    }
    // each call has a maximum size, and a row comes before those that refer to it
    for (const row of missing) yield* store.coordinate([row], [])
    for (const rows of admitted) if (rows.length > 0) yield* store.coordinate(rows, [])
    const recorded = admissions.filter((_, i) => admitted[i]!.length > 0)
    const withdraw = Effect.forEach(recorded, (one) => Effect.suspend(() => store.coordinate(one.withdrawal, [])))
    yield* Effect.tapError(
      Effect.andThen(
        together(recorded.map((one) => one.confirm(running))),
        recorded.length === 0 ? Effect.void : barOpponents(env, bars, recorded)
      ),
      ({ _tag }) => _tag === "IncompatibleActor" ? withdraw : Effect.void
    )
    if (!isHost) return
    yield* bars.lift(env)
    for (const { completion } of recorded) if (completion.length > 0) yield* store.coordinate(completion, [])
    yield* closeToEffect3(env)
    yield* noteAbsentTypes(env)
  })
