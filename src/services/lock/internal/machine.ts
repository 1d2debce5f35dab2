/**
 * The lock machine with its codecs. Commands, answers and parts of the state are derived from Schemas. Maps are written
 * in their own order, which depends only on the content.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { Codec } from "../../../network/Codec.js"
import { combine, encodeSync, fromSchema, persistentMap } from "../../../network/Codec.js"
import { trusted } from "../../../network/codec/conformance/conformance.js"
import type * as Lock from "../../../protocols/lock/index.js"
import { apply, applyAll, initial } from "../../../protocols/lock/index.js"

const { Array, Boolean, Number, String, Struct, TaggedStruct, UndefinedOr } = Schema

const owner = { session: Number, holder: String }
const about = { ...owner, seq: Number, floor: Number }
const mode = Struct({ units: Number, limit: Number })
const names = Array(String)
const grants = Array(Struct({ name: String, at: Number, holds: Number }))

/** The requests that a command let in. */
export const woken = Struct({ ...owner, seq: Number, grants })

const command: Schema.Codec<Lock.Command> = Schema.Union([
  TaggedStruct("Open", { node: String, lease: Number }),
  TaggedStruct("Acquire", { ...about, names, mode, isTry: Boolean, maxHolds: Number }),
  TaggedStruct("Cancel", about),
  TaggedStruct("Release", about),
  TaggedStruct("Close", { session: Number }),
  TaggedStruct("Keep", { node: String }),
  TaggedStruct("Expire", { session: Number, epoch: Number })
])

const refusals = [
  TaggedStruct("Busy", {}),
  TaggedStruct("Deadlock", { cycle: Array(Struct(owner)) }),
  TaggedStruct("HoldLimit", {}),
  TaggedStruct("Full", {}),
  TaggedStruct("Gone", {})
] as const

const result: Schema.Codec<Lock.Result> = Struct({
  answer: Schema.Union([
    TaggedStruct("Opened", { session: Number }),
    TaggedStruct("Granted", { grants }),
    TaggedStruct("Queued", { ahead: Number }),
    ...refusals,
    TaggedStruct("Cancelled", { names, ahead: Number }),
    TaggedStruct("Released", { freed: names }),
    TaggedStruct("Ended", { lost: Array(Struct({ holder: String, names })) }),
    TaggedStruct("Keeping", { epoch: Number }),
    TaggedStruct("NoSession", {})
  ]),
  woken: Array(woken)
})

const lock: Schema.Codec<Lock.Lock> = Struct({
  holds: Array(Struct({ ...owner, at: Number, requests: Array(Struct({ seq: Number, mode })) })),
  queue: Array(Struct({ ...owner, seq: Number, mode, at: Number }))
})

const requests: Codec<ReadonlyArray<Lock.Request>> = fromSchema(Array(Struct({ seq: Number, names, waits: Number })))
const owners = persistentMap(requests)
const lockSession = fromSchema(Struct({
  node: String,
  lease: Number,
  floor: Number,
  ended: Array(Struct({ seq: Number, answer: Schema.Union([...refusals]) }))
}))
const sessions = persistentMap<Lock.Session>({
  encode: (session, writer) => {
    lockSession.encode(session, writer)
    owners.encode(session.owners, writer)
  },
  decode: (reader) => ({ ...lockSession.decode(reader), owners: owners.decode(reader) }),
  *digest(session, into) {
    into.bytes(encodeSync(lockSession, session))
    yield* owners.digest(session.owners, into)
  }
})
const locks = persistentMap(fromSchema(lock))
const head = fromSchema(Struct({ revision: Number, epoch: Number, keeper: UndefinedOr(String) }))

type Head = Pick<Lock.State, "epoch" | "keeper" | "revision">

const parts = combine<Lock.State, readonly [Head, Lock.State["sessions"], Lock.State["locks"]]>(
  [head, sessions, locks],
  (value) => [value, value.sessions, value.locks],
  ({ epoch, keeper, revision }, sessions, locks) => ({ revision, epoch, keeper, sessions, locks })
)

/** With its own `decode` it has no description. Members of every release then declare the same Schemas. */
const state: typeof parts = { ...parts, decode: (reader) => parts.decode(reader) }

/** @internal */
/** A full service still releases locks, and ends sessions. */
const growth = (_: Lock.State, { _tag }: Lock.Command): number => _tag === "Open" || _tag === "Acquire" ? 1 : 0

export const definition = {
  initial,
  isInitialFixed: true,
  backup: { _tag: "Locks", skipTo: (locks: Lock.State, revision: number) => ({ ...locks, revision }) } as const,
  apply,
  applyAll,
  growth,
  isGrowthVague: true,
  command,
  result: trusted(fromSchema(result)),
  state: trusted(state)
}
