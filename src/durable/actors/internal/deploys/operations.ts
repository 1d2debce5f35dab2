/** The calls with which an operator follows and finishes a deploy. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { isMerge } from "../../../../network/codec/translation/differences.js"
import { isUndeclared } from "../../../../network/codec/translation/edits.js"
import { nodeOf, sessionOf } from "../../../../protocols/durable-actors/Types.js"
import type { OutcomeUnknown } from "../../../../services/consensus/ReplicatedStateMachine.js"
import * as Durations from "../../../../time/Durations.js"
import { removeDeadLetter } from "../calls/inspection.js"
import { Refused } from "../errors.js"
import { hostsIn, notesIn } from "../hosts/Membership.js"
import type { Node } from "../node.js"
import { findReminder, isByName } from "../reminders/handles.js"
import * as records from "../rows/records.js"
import { keptPrefix } from "../rows/rowKeys.js"
import type { ActorType, Format } from "../schemas/ActorType.js"
import { canRead, jsonIn, stateKindOf } from "../schemas/manifests.js"
import { note } from "../stores/lineage.js"
import { messageIn, partIn, readable, rowsOf, storedMessages, tableOf } from "../stores/listings.js"
import type { ActorStoreError } from "../stores/types.js"
import { progressKey } from "./Conversion.js"
import { requestKey } from "./Conversions.js"

/**
 * A stored message that no running host can read. `key` names it for `discard`.
 *
 * @since 0.4.0
 * @category models
 */
export interface WaitingMessage {
  readonly key: string
  readonly kind: "send" | "job" | "reminder"
  /** The actor for which it waits. */
  readonly type: string
  readonly id: string
  readonly tag: string
  /** Its fields as JSON text. Undefined if one has a codec that was written by hand. */
  readonly json: string | undefined
}

/**
 * The state that an actor had before a step that could not carry all fields of another release. `key` names it for `discard`.
 *
 * @since 0.4.0
 * @category models
 */
export interface KeptState<out S = unknown> {
  readonly key: string
  readonly id: string
  readonly time: Date
  /** The collection, if this is one of its rows. `json` is then `[[key, value]]`, and `state` is undefined. */
  readonly collection?: string
  /** The paths of the fields that lost a value in that step. */
  readonly fields: ReadonlyArray<string>
  /** The state as this node reads it. Undefined if it cannot read it with all of its fields. */
  readonly state: S | undefined
  /** The state with all of its fields, as JSON text. Undefined if one has a codec that was written by hand. */
  readonly json: string | undefined
}

/**
 * The progress of `migrate`.
 *
 * @since 0.4.0
 * @category models
 */
export interface MigrationStatus {
  /** The number of states, rows and messages that have been rewritten. */
  readonly converted: number
  readonly partitions: number
  readonly finishedPartitions: number
  /** What keeps it from finishing now. */
  readonly obstacles: ReadonlyArray<string>
  /** Whether no state, no row and no stored message needs `migration` or `renamed` any longer. */
  readonly isFinished: boolean
}

export const waitingMessages = ({ env }: Node): Stream.Stream<WaitingMessage, ActorStoreError> =>
  Stream.unwrap(Effect.gen(function*() {
    const { formats, releases, store, unknown } = env
    const running = yield* releases.read(hostsIn(yield* store.coordinate([], [])))
    return Stream.mapEffect(
      storedMessages(store),
      ({ id, key, kind, message, partition, type: name }) =>
        Effect.gen(function*() {
          const type = unknown.typeOf(name)
          const format = yield* formats.fetch(type, message)
          const written = (format ?? type).manifest
          const isKnown = running.some((release) => {
            const { chain = [], formats: names = [] } = release.get(name) ?? {}
            // only the code knows whether a migration throws
            return type.hasChain(names)
              ? Result.isSuccess(Result.try(() => type.read("message", message, format)))
              : canRead(chain, "message", written, message)
          })
          if (isKnown) return []
          const json = jsonIn(written, "message", message)
          return [{ key: `${kind}/${partition}/${key}`, kind, type: name, id, tag: message.tag, json }]
        })
    ).pipe(Stream.flattenIterable)
  }))

export const isWhole = (type: ActorType, format: Format | undefined): boolean =>
  format === undefined ||
  type.readerOf("state", format.manifest)?.findings("state", "", format).some((one) =>
    isUndeclared(one) || isMerge(one)
  ) === false

export const keptStates = (
  { env: { formats, store } }: Node,
  type: ActorType
): Stream.Stream<KeptState, ActorStoreError> =>
  Stream.mapEffect(rowsOf(store, "actors", keptPrefix(type.name)), ([partition, key, value]) => {
    const { fields, id, state, time } = records.keptRow.decode(value)
    return Effect.map(formats.fetch(type, state), (format) => ({
      key: `state/${partition}/${key}`,
      id,
      time: new Date(time),
      fields,
      ...state.tag !== "" && { collection: state.tag },
      state:
        readable(() =>
          state.tag === "" && isWhole(type, format) ? type.read("state", state, format, id) : undefined
        )[0],
      json: jsonIn((format ?? type).manifest, stateKindOf(state), state)
    }))
  })

const keyPattern = /^(send|job|reminder|state)\/(\d{1,9})\/([ -~]{1,1024}|(?<=^reminder\/\d+\/):[\w-]+)$/

export const isKeyOfDeploy = (name: string): boolean => keyPattern.test(name)

/** Removes whatever a key names. */
export const discard = (node: Node, key: string): Effect.Effect<boolean, Refused | OutcomeUnknown> =>
  isKeyOfDeploy(key) ? discardStored(node, key) : removeDeadLetter(node, key, false)

const partIsKept = "this send is a part of a transaction, and cannot be discarded, because the actors that the " +
  "transaction has locked would never learn its end. To abort the transaction, pause the receiver of the send"

/** Removes a waiting message or a kept state at the owner of its actor. */
const discardStored = ({ caller, env }: Node, name: string): Effect.Effect<boolean, Refused | OutcomeUnknown> =>
  Effect.gen(function*() {
    const { settings, store, tasks } = env
    const [, word, digits, key] = keyPattern.exec(name)!
    const [kind, source] = [word as records.BodyOf<"Discard">["kind"], Number(digits)] // the pattern has these words
    if (source >= store.partitions) return false
    const actor: { type: string; id: string; name?: string } | "part" | undefined = yield* Effect.gen(function*() {
      yield* store.coordinate([], [])
      if (kind === "reminder" && isByName(key!)) return yield* findReminder(store, source, key!)
      const [value] = yield* store.get([{
        table: kind === "state" ? "actors" : tableOf[kind],
        partition: source,
        key: key!
      }])
      if (value === undefined) return undefined
      if (kind === "send" && partIn(value).length > 0) return "part" as const
      const [found] = kind === "state"
        ? readable(() => key!.startsWith(keptPrefix("")) ? records.keptRow.decode(value) : undefined)
        : messageIn(kind, value)
      return found && { type: found.type, id: found.id }
    }).pipe(Effect.mapError(({ message }) => new Refused({ reason: "Unreachable", detail: message })))
    if (actor === undefined) return false
    if (actor === "part") return yield* new Refused({ reason: "Unsupported", detail: partIsKept })
    // the key of a send has the partition of its receiver, and its number
    const [partition, row] = kind === "send"
      ? [Number(key!.split("/")[0]), `${sessionOf(source)}/${key!.split("/")[1]}`]
      : [source, actor.name ?? key!]
    const body = records.body.encode({ _tag: "Discard", kind, type: actor.type, id: actor.id, key: row })
    const deadline = tasks.now() + settings.timeout
    const attempt: Effect.Effect<records.Outcome, Refused | OutcomeUnknown> = Effect.catchIf(
      caller.call({ partition, body, timeout: settings.timeout }),
      ({ reason }) => reason === "Overloaded" && tasks.now() < deadline,
      () => Effect.andThen(Durations.sleep(100), attempt)
    )
    return (yield* attempt)._tag === "Done"
  })

/** `begins` requests the conversion, if all hosts have the Schemas of this node. */
export const migrationStatus = (
  { env }: Node,
  type: ActorType,
  begins: boolean
): Effect.Effect<MigrationStatus, ActorStoreError> =>
  Effect.gen(function*() {
    const { membership, releases, store, store: { partitions } } = env
    const view = yield* store.coordinate([], [])
    const hosts = hostsIn(view)
    const obstacles = hosts.length === 0 ? ["no host runs"] : []
    for (const host of hosts) {
      const [release] = yield* releases.read([host])
      if (release?.get(type.name)?.formats[0] === type.format) continue
      obstacles.push(`${nodeOf(host.id)} has other Schemas of ${type.name} than this node`)
    }
    const request = notesIn(view).get(requestKey(type))
    if (request === undefined && obstacles.length === 0) {
      if (begins) yield* store.coordinate([note(requestKey(type), membership.stamp())], [])
      else obstacles.push("DurableActors.migrate has not been called under these Schemas")
    }
    const keys = view.partitions.map((
      _,
      partition
    ) => ({ table: "counters", partition, key: progressKey(type.name) } as const))
    const rows = (yield* store.get(keys))
      .flatMap((value) => value === undefined ? [] : [records.progressRow.decode(value)])
      .filter((row) => row.request === request)
    const finishedPartitions = rows.filter((row) => row.isFinished).length
    return {
      converted: rows.reduce((sum, row) => sum + row.converted, 0),
      partitions,
      finishedPartitions,
      obstacles: [...new Set([...obstacles, ...rows.flatMap((row) => row.obstacle ?? [])])],
      isFinished: finishedPartitions === partitions && obstacles.length === 0
    }
  })

/** It waits through outages of the store, as the conversion does. */
export const migrate = (node: Node, type: ActorType): Stream.Stream<MigrationStatus> =>
  Stream.suspend(() => {
    let last: MigrationStatus | undefined
    const { partitions } = node.env.store
    const next = Effect.suspend(() => last === undefined ? Effect.void : Durations.sleep(500)).pipe(
      Effect.andThen(migrationStatus(node, type, true)),
      Effect.catch(({ message }) =>
        Effect.succeed({
          converted: 0,
          partitions,
          finishedPartitions: 0,
          ...last,
          obstacles: [message],
          isFinished: false
        })
      ),
      Effect.map((status) => {
        const isNews = JSON.stringify(status) !== JSON.stringify(last)
        last = status
        return isNews ? [status] : []
      })
    )
    return Stream.takeUntil(
      Stream.fromIterableEffectRepeat(next),
      ({ isFinished }) => isFinished
    )
  })
