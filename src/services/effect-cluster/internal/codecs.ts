/**
 * The machines of an Effect cluster with their shapes. Commands and results are derived from Schemas. A state begins
 * with the number of its layout: a later release reads earlier ones.
 *
 * @internal
 */
import * as Schema from "effect/Schema"
import type { Digest } from "../../../core/Canonical.js"
import type { Codec } from "../../../network/Codec.js"
import { encodeSync, fromSchema, persistentMap } from "../../../network/Codec.js"
import type { Machine } from "../../consensus/internal/replica/machine.js"
import { machine } from "../../consensus/StateMachine.js"
import * as Messages from "./messages.js"
import * as Runners from "./runners.js"
import * as Tables from "./tables.js"

const { Array, Boolean, Number, String, Struct, TaggedStruct, UndefinedOr } = Schema

/** A part of a state that is a large map. */
type Part<A> = ReturnType<typeof persistentMap<A>>

/** A codec that writes and digests in steps. */
type StateCodec<A> = Codec<A> & Required<Pick<Codec<A>, "digest" | "steps">>

/** A state: a small head, and large maps behind it. They are written and digested in steps. */
const stateCodec = <Head extends object, Maps extends Record<string, unknown>>(
  layout: number,
  head: Codec<Head>,
  maps: { readonly [K in keyof Maps]: StateCodec<Maps[K]> }
): StateCodec<Head & Maps> => {
  const names: ReadonlyArray<keyof Maps> = Object.keys(maps)
  return {
    encode: (state, writer) => {
      writer.u8(layout)
      head.encode(state, writer)
      for (const name of names) maps[name].encode(state[name], writer)
    },
    *steps(state, writer) {
      writer.u8(layout)
      head.encode(state, writer)
      for (const name of names) yield* maps[name].steps(state[name], writer)
    },
    decode: (reader) => {
      const found = reader.u8()
      if (found !== layout) return reader.fail(`the state has layout ${found}, and this release reads layout ${layout}`)
      const state: Partial<Maps> = {}
      const read = head.decode(reader)
      for (const name of names) state[name] = maps[name].decode(reader)
      return { ...read, ...(state as Maps) } // every map was read
    },
    *digest(state, into: Digest) {
      into.bytes(encodeSync(head, state))
      for (const name of names) yield* maps[name].digest(state[name], into)
    }
  }
}

const text: Codec<string> = {
  encode: (value, writer) => writer.string(value),
  decode: (reader) => reader.string(),
  digest: (value, into) => {
    into.string(value)
    return []
  }
}

const present: Codec<true> = { encode: () => {}, decode: () => true, digest: () => [] }

// ---- runners

const runner: Schema.Codec<Runners.Runner> = Struct({
  beat: Number,
  lease: Number,
  registration: UndefinedOr(Struct({ at: Number, machine: Number, runner: String, isHealthy: Boolean }))
})

const runnerCommand: Schema.Codec<Runners.Command> = Schema.Union([
  TaggedStruct("Register", { address: String, lease: Number, runner: String, isHealthy: Boolean }),
  TaggedStruct("Unregister", { address: String, known: Number }),
  TaggedStruct("SetHealth", { address: String, isHealthy: Boolean }),
  TaggedStruct("Acquire", { address: String, lease: Number, shards: Array(String) }),
  TaggedStruct("Refresh", { address: String, lease: Number }),
  TaggedStruct("Release", { address: String, shard: UndefinedOr(String), known: Number }),
  TaggedStruct("Expire", { address: String, beat: Number })
])

const runnerResult: Schema.Codec<Runners.Result> = Struct({
  revision: Number,
  shards: Array(String),
  machine: UndefinedOr(Number)
})

const runnerState = stateCodec<
  Pick<Runners.State, "revision" | "machine">,
  Pick<Runners.State, "runners" | "locks">
>(1, fromSchema(Struct({ revision: Number, machine: Number })), {
  runners: persistentMap(fromSchema(runner)),
  locks: persistentMap(fromSchema(Struct({ address: String, at: Number })))
})

export const runnersMachine = (name: string): Machine<Runners.State, Runners.Command, Runners.Result> =>
  machine(name, {
    command: runnerCommand,
    result: runnerResult,
    state: runnerState,
    initial: Runners.initial,
    isInitialFixed: true,
    apply: Runners.apply
  })

// ---- messages

const sent = {
  shard: String,
  address: String,
  envelope: String,
  key: UndefinedOr(String),
  deliverAt: UndefinedOr(Number),
  heldBy: UndefinedOr(String)
}

const request: Schema.Codec<Tables.Request> = Struct({
  at: Number,
  since: Number,
  ...sent,
  replies: Array(Struct({ id: String, sequence: UndefinedOr(Number), isAcknowledged: Boolean, body: String })),
  controls: Array(Struct({ kind: Schema.Literals(["AckChunk", "Interrupt"]), at: Number, envelope: String })),
  isSuspended: Boolean,
  place: UndefinedOr(Number)
})

const content = { id: String, ...sent, maxBytes: Number }

const submit = TaggedStruct("Submit", { ...content, parent: UndefinedOr(String), sender: UndefinedOr(String) })

const reply = TaggedStruct("Reply", {
  id: String,
  reply: String,
  sequence: UndefinedOr(Number),
  isSuspended: Boolean,
  body: String,
  maxBytes: Number
})

// over PBFT the unions can get members only at their end
const messageCommand: Schema.Codec<Messages.Command> = Schema.Union([
  TaggedStruct("Save", content),
  TaggedStruct("Control", {
    id: String,
    kind: Schema.Literals(["AckChunk", "Interrupt"]),
    reply: UndefinedOr(String),
    envelope: String
  }),
  reply,
  TaggedStruct("Reset", { id: String }),
  TaggedStruct("Clear", { address: String }),
  TaggedStruct("Upgrade", { reserve: Number }),
  submit,
  TaggedStruct("Sweep", { place: Number, resultPlace: Number, revision: Number }),
  TaggedStruct("Part", { message: String, number: Number, text: String }),
  TaggedStruct("Join", { count: Number, command: Schema.Union([submit, reply]) }),
  TaggedStruct("Tick", { minute: Number }),
  TaggedStruct("KeepKeys", { bytes: Number, minutes: Number }),
  TaggedStruct("Inherit", {}),
  TaggedStruct("ResetIf", { id: String, reply: String }),
  TaggedStruct("Delete", { replies: Array(Struct({ id: String, reply: String })) })
])

const messageResult: Schema.Codec<Messages.Result> = Schema.Union([
  TaggedStruct("Done", {}),
  TaggedStruct("Duplicate", { original: String, reply: UndefinedOr(String) }),
  TaggedStruct("Full", { bytes: Number }),
  TaggedStruct("Replied", {}),
  TaggedStruct("Incomplete", {}),
  TaggedStruct("Evicted", {}),
  TaggedStruct("TooManyKeys", {}),
  TaggedStruct("TooManySignals", {}),
  TaggedStruct("SignalsDropped", { count: Number, key: String }),
  TaggedStruct("Deleted", { count: Number })
])

const ids: Part<true> = persistentMap(present)

const firstHead = { revision: Number, bytes: Number, oldest: Number, newest: Number }
const firstMaps = {
  requests: persistentMap(fromSchema(request)),
  keys: persistentMap(text),
  unfinished: persistentMap(ids),
  addresses: persistentMap(ids),
  finished: persistentMap(text)
}
const span = Struct({ oldest: Number, newest: Number, bytes: Number })

const firstState: StateCodec<Tables.FirstState> = stateCodec(1, fromSchema(Struct(firstHead)), firstMaps)

const secondHead = {
  ...firstHead,
  reserve: Number,
  recentSpan: span,
  resultSpan: span,
  earlySpan: span,
  partBytes: Number
}
const secondMaps = {
  ...firstMaps,
  recent: persistentMap(text),
  results: persistentMap(text),
  early: persistentMap(text),
  holds: persistentMap(ids),
  holders: persistentMap(ids),
  parts: persistentMap(fromSchema(Struct({ at: Number, text: String })))
}
const secondState: StateCodec<Tables.SecondState> = stateCodec(2, fromSchema(Struct(secondHead)), secondMaps)

const generations = Array(Struct({ number: Number, bytes: Number, minute: Number }))
const thirdHead = { ...secondHead, minute: Number, generations, earlyDays: Array(Number) }
const thirdMaps = { ...secondMaps, buckets: persistentMap(text) }
const thirdState: StateCodec<Omit<Tables.State, "keyBytes" | "keyMinutes" | "inherited">> = stateCodec(
  3,
  fromSchema(Struct(thirdHead)),
  thirdMaps
)

const fourthHead = { ...thirdHead, keyBytes: Number, keyMinutes: Number }
const fourthState: StateCodec<Omit<Tables.State, "inherited">> = stateCodec(
  4,
  fromSchema(Struct(fourthHead)),
  thirdMaps
)

const fifthHead = { ...fourthHead, inherited: UndefinedOr(Struct({ at: Number, hasWork: Boolean })) }
const fifthState: StateCodec<Tables.State> = stateCodec(5, fromSchema(Struct(fifthHead)), thirdMaps)

const codecOf = ({ inherited, keyBytes, minute, reserve }: Tables.State) => {
  if (inherited !== undefined) return fifthState
  if (keyBytes > 0) return fourthState
  return minute > 0 ? thirdState : reserve > 0 ? secondState : firstState
}

/** A state keeps the bytes and the digest of an earlier format until the command that needs the next one. */
const messageState: Codec<Tables.State> = {
  encode: (state, writer) => codecOf(state).encode(state, writer),
  steps: (state, writer) => codecOf(state).steps(state, writer),
  digest: (state, into) => codecOf(state).digest(state, into),
  decode: (reader) => {
    const layout = reader.u8()
    reader.offset--
    const codec = [firstState, secondState, thirdState, fourthState][layout - 1] ?? fifthState
    return { ...Tables.initial, ...codec.decode(reader) }
  }
}

/** `stateBytes` returns `maxStateBytes`, which is known once the replica has started. */
export const messagesMachine = (
  name: string,
  stateBytes = () => Infinity
): Machine<Messages.State, Messages.Command, Messages.Result> =>
  machine(name, {
    command: messageCommand,
    result: messageResult,
    state: messageState,
    initial: Messages.initial,
    isInitialFixed: true,
    apply: Messages.apply,
    applyAll: Messages.applyAll,
    growth: (state, command) => Messages.growth(state, command, stateBytes())
  })
