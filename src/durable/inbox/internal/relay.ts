/**
 * The one actor that turns the rows of the inbox into sends.
 *
 *     a step reads a batch, sends its rows, and lists them in the state -> commit -> answer -> the caller removes the batch
 *
 * While a listed row is still in the table, a step takes no other. So each row becomes one send, whoever crashes when. The read
 * belongs inside the step, because a batch that was read before it may have been relayed since. The removal belongs outside,
 * because the step before may not have committed. A host that has lost the actor gets no answer, and so removes nothing.
 *
 * The rows of each receiver leave in the order of `seq`, among those that have committed. A cursor would skip a row that commits late.
 * There is no order between receivers: they share each batch (`Budget.ts`), and a step may also take the rows of one out of turn.
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { Message, Request } from "../../../actor/declare/Actor.js"
import { make } from "../../../actor/declare/DurableActor.js"
import { tagOf } from "../../../network/codec/tree/Schemas.js"
import { relayId, relayType } from "../../actors/internal/calls/Inbox.js"
import { briefOf } from "../../actors/internal/errors.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { done, type Epoch, sizeOf } from "../../actors/internal/partition/Epoch.js"
import type { Value } from "../../actors/internal/rows/records.js"
import { actorKey, type Address, addressOf, part } from "../../actors/internal/rows/rowKeys.js"
import { rowOfFormat } from "../../actors/internal/schemas/Formats.js"
import { jsonIn, nameOf } from "../../actors/internal/schemas/manifests.js"
import { retimed } from "../../actors/internal/schemas/taskMessages.js"
import type { Draft } from "../../actors/internal/step/Draft.js"
import { Signal } from "../../workflows/internal/execution/declaration.js"
import { afterPrefix, type Content, contentOf, isSignal, prefixOf } from "./body.js"
import { Budget } from "./Budget.js"
import type { Row, Table, Taken } from "./Table.js"

const Batch = Schema.Array(Schema.Struct({ seq: Schema.String, id: Schema.String, isRejected: Schema.Boolean }))

/** Answers with the rows that may be removed, and with the number of earlier sends that have not been handled. */
export class Take extends Request("Take", {
  payload: { only: Schema.optional(Schema.Struct({ prefix: Schema.String, upTo: Schema.String })) },
  success: Schema.Struct({ batch: Batch, unhandled: Schema.Int })
}) {}
/** Answers with the token by which the table knows this cluster. */
export class Identify extends Request("Identify", { success: Schema.String }) {}
export class Wake extends Message("Wake") {}

export const Relay = make(relayType, {
  messages: [],
  private: [Take, Identify, Wake],
  state: Schema.Struct({ token: Schema.String, listed: Batch }),
  initial: () => ({ token: "", listed: [] }),
  singletons: [relayId],
  onWake: () => new Wake()
})

export const maxBatch = 256

/** These batches ignore the `Budget`, and an actor that is stuck keeps its last one. So they are small. */
const maxBatchOutOfTurn = 16

/** What a row adds to its step beside its body: the keys of its send or its dead letter, and its entries in the state and the answer. */
const rowOverhead = 1_024

const maxCauseLength = 300

/** How far the clocks of the database and of the hosts may differ. A delayed task is late by this time. */
const clockMarginMillis = 500

/** Throws with the reason if the row must become a dead letter. */
const checked = (env: Environment, row: Row): Content => {
  const { settings, types } = env
  const { body, bytes } = row
  const most = Math.floor(settings.maxStepBytes / 2)
  const tooLarge = (size: number) =>
    new RangeError(`it has ${size} bytes, and a message may have ${most} (maxStepBytes / 2)`)
  if (body === null) throw tooLarge(bytes)
  const content = contentOf(body)
  const { manifest, message } = content
  if (message.bytes.length > most) throw tooLarge(message.bytes.length)
  const type = types.get(manifest.type)?.type
  const { jobs = [], private: own = [] } = type?.declared ?? {}
  if ([...own, ...jobs].some((Class) => tagOf(Class) === message.tag)) {
    throw new TypeError(`${message.tag} is private to ${manifest.type}`)
  }
  if (message.format === type?.format) type.read("message", message, undefined)
  else if (jsonIn(manifest, "message", message) === undefined && !isOpaque(content)) {
    throw new TypeError(`its bytes are no ${message.tag}`)
  }
  if (isSignal(manifest.type, message.tag)) return { ...content, message: withCommit(env, row, content) }
  return content.isDelayed ? { ...content, message: delayedFromCommit(env, row, message) } : content
}

/**
 * Counts the time in the table towards the delay of a task. A time of day keeps tasks with equal delays in order, also if they
 * leave in different batches. It is used only if this host agrees with the clock of the database.
 */
const delayedFromCommit = ({ time }: Environment, { createdAt, readAt }: Row, add: Value): Value => {
  const start = createdAt + clockMarginMillis
  return retimed(add, (after) =>
    Math.abs(time.now() - readAt) < clockMarginMillis
      ? { at: Math.ceil(start + after), after: 0 }
      : { at: null, after: Math.max(1, start + after - readAt) })
}

/** Gives a signal of any release the time of its commit. It uses the age of the row, so the clock of the database may differ. */
const withCommit = (
  { time, types }: Environment,
  { createdAt, readAt }: Row,
  { manifest, message }: Content
): Value => {
  const type = types.get(manifest.type)?.type
  const json = jsonIn(manifest, "message", message)
  if (type === undefined || json === undefined) return message
  const committedAt = time.now() - (readAt - createdAt)
  return type.write("message", message.tag, new Signal({ ...JSON.parse(json), committedAt }))
}

/** Only its receiver can decode a message whose codec was written by hand. */
const isOpaque = ({ manifest }: Content): boolean => manifest.parts.some(([, text]) => text.includes("\"codec\""))

/** Returns the name of a format in the store that describes the message. A release that no node has run gets one from its row. */
const storedFormat = Effect.fnUntraced(function*({ formats, store }: Environment, { manifest, message }: Content) {
  const stored = yield* formats.row(`format/${part(message.format)}`)
  if (stored !== undefined) return message.format
  const row = rowOfFormat(manifest)
  if ((yield* formats.row(row.key)) === undefined) yield* store.coordinate([row], [])
  return nameOf(manifest)
})

/** Like each row that cannot be read, it names no actor. So no retry can deliver a private message. */
const reject = (epoch: Epoch, { id }: Row, error: unknown) =>
  epoch.deadLetter({
    type: "",
    id: "",
    message: { format: "", tag: "synod_inbox.messages", bytes: new Uint8Array() },
    isJob: false,
    origin: id,
    cause: `the row ${id} of the SQL inbox is refused, and moves to the table synod_inbox.rejected: ` +
      briefOf(error).slice(0, maxCauseLength)
  })

/** A message that follows the rows of its actor in their step. So an interruption reaches an execution together with its start. */
interface FollowUp extends Address {
  readonly message: Value
}

const followUps = new WeakMap<Epoch, Set<FollowUp>>()

/** While `work` runs, each step that takes rows for this actor also sends the message, if the outbox has room. */
export const withFollowUp = <A, E>(epoch: Epoch, followUp: FollowUp, work: Effect.Effect<A, E>) => {
  const all = followUps.getOrInsertComputed(epoch, () => new Set())
  return Effect.acquireUseRelease(
    Effect.sync(() => all.add(followUp)),
    () => work,
    () => Effect.sync(() => all.delete(followUp))
  )
}

const addFollowUps = (draft: Draft, room: number): void => {
  const { epoch, key } = draft.actor
  const receivers = new Set(draft.sends.map(({ to }) => to))
  for (const followUp of followUps.get(epoch) ?? []) {
    if (draft.sends.length >= room) return
    // each actor gets one, so the overhead of its row covers it
    if (receivers.delete(actorKey(followUp.type, followUp.id))) draft.sends.push(epoch.sendOf(key, followUp))
  }
}

/** The sends of one actor may take half of `maxOutboxBytes`. A message counts as that part of `outboxCapacity` which it takes of those. */
const weightOf = ({ settings: { maxOutboxBytes, outboxCapacity } }: Environment, bytes: number): number =>
  Math.max(1, 2 * bytes * outboxCapacity / maxOutboxBytes)

/** Weighs the sends of the relay that have not been handled, by the prefixes of their actors. */
const sendsOf = ({ env, partition }: Epoch, relay: string): Map<string, number> => {
  const weights = new Map<string, number>()
  for (const [, lane] of env.driver.state.lanes) {
    if (lane.source !== partition) continue
    for (const [, { body, from, to }] of lane.calls) {
      if (from === relay) weights.set(to, (weights.get(to) ?? 0) + weightOf(env, body.length))
    }
  }
  return new Map(Array.from(weights, ([key, weight]) => [prefixOf(addressOf(key)), weight]))
}

/** Reads the next rows of all receivers that have room. `seed` is random, so each receiver gets its turn if more wait than fit. */
const readShared = Effect.fnUntraced(
  function*(table: Table, { actor: { epoch, key } }: Draft, room: number, seed: string) {
    const { env, env: { settings: { maxStepBytes, outboxCapacity } } } = epoch
    const used = sendsOf(epoch, key)
    const budget = new Budget(outboxCapacity, used)
    const { fullActors, fullGroups } = budget
    const waiting = yield* table.receivers({ limit: maxBatch, seed, fullGroups, fullActors })
    const portions = budget.share(waiting, Math.min(room, maxBatch))
    const rows = portions.length === 0 ? [] : yield* table.oldest(portions, maxStepBytes)
    // only now are the sizes known
    if (rows.every(({ bytes }) => weightOf(env, bytes) === 1)) return rows
    const exact = new Budget(outboxCapacity, used)
    return rows.filter(({ body, bytes }) =>
      body === null || exact.take(body.split(afterPrefix, 1)[0]!, weightOf(env, bytes))
    )
  }
)

/** Adds rows to the step, as far as it has room. Returns those in the order of `seq`. */
const takeNew = Effect.fnUntraced(function*(draft: Draft, rows: ReadonlyArray<Row>) {
  const { epoch, epoch: { env }, key } = draft.actor
  const { releases, settings, types } = env
  const formats = new Map<string, string>()
  const messageOf = Effect.fnUntraced(function*(content: Content) {
    const { manifest, message } = content
    const type = types.get(manifest.type)?.type
    if (message.format === type?.format) return releases.forAll(type, message)
    const name = `${message.format} ${message.tag}`
    if (!formats.has(name)) formats.set(name, yield* storedFormat(env, content))
    return { ...message, format: formats.get(name)! } satisfies Value
  })
  const batch: Array<Taken> = []
  for (const row of rows) {
    const used = sizeOf(draft.rows, draft.sends, done()) + (batch.length + 1) * rowOverhead
    if (batch.length > 0 && used + 2 * row.bytes > settings.maxStepBytes) break
    let content: Content | undefined
    try {
      content = checked(env, row)
    } catch (error) {
      draft.rows.push(reject(epoch, row, error))
    }
    if (content !== undefined) {
      const { id, manifest: { type } } = content
      const trace = settings.tracing ? content.trace : undefined
      draft.sends.push(epoch.sendOf(key, { type, id, message: yield* messageOf(content), trace }))
    }
    batch.push({ seq: row.seq, id: row.id, isRejected: content === undefined })
  }
  return batch.sort((a, b) => Number(BigInt(a.seq) - BigInt(b.seq)))
})

/** The step of `Take`. `listed` is the last batch. */
export const take = Effect.fnUntraced(
  function*(table: Table, draft: Draft, listed: ReadonlyArray<Taken>, only?: Take["only"]) {
    const { epoch, key } = draft.actor
    const unhandled = epoch.owned?.backlog.get(key) ?? 0
    if (listed.length > 0 && (yield* table.hasAny(listed))) return { batch: listed, unhandled }
    const { maxStepBytes, outboxCapacity } = epoch.env.settings
    const room = outboxCapacity - unhandled
    const read = only === undefined
      ? readShared(table, draft, room, listed[0]?.id ?? "")
      : table.oldest([{ prefix: only.prefix, rows: Math.min(maxBatchOutOfTurn, room) }], maxStepBytes, only.upTo)
    const isHeld = epoch.pauses.holdsAll || room <= 0
    const batch: ReadonlyArray<Taken> = isHeld ? [] : yield* takeNew(draft, yield* read)
    addFollowUps(draft, room)
    return { batch, unhandled }
  }
)
