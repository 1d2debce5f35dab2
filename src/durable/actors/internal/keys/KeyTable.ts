/**
 * The keys of messages in one partition. A message whose key has a row gets the answer in that row.
 *
 * A key has a row of `keys` under a hash (see `rowNames.ts`), and a row of `expiry` that begins with the age of the partition when the key
 * was made. So it expires by elapsed time, and by the present `keyLifetime`. A key of the application then leaves a mark.
 *
 * A store may still have keys of Synod 0.3.0: a row of `keys` under the name, and a row of `expiry` that begins with a time of day.
 * They cannot be converted, so they run out. They count as made at the age 0, which is when a later host first served the partition.
 *
 * A dead letter relies on the keys of its calls, so a lower `keyLifetime` does not apply to those that handlers and jobs have made.
 */
import * as Effect from "effect/Effect"
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { CallKey } from "../activation/types.js"
import { deadLetterOf, textOf } from "../errors.js"
import type { Cursor, DueRows, Timeline } from "../partition/DueRows.js"
import { type Delivery, done, type Epoch, removal, type Row } from "../partition/Epoch.js"
import type { RowLocks } from "../partition/RowLocks.js"
import * as records from "../rows/records.js"
import { endOfTimes, ordered, timeOf } from "../rows/rowKeys.js"
import type { Expiry } from "../runtime/Reads.js"
import type { ActorType } from "../schemas/ActorType.js"
import { comparable, hasUnreadPayload } from "../schemas/taskMessages.js"
import { noteRepeatedKey } from "../step/journal.js"
import { readable } from "../stores/listings.js"
import { digestOf, isSameMessage } from "./digest.js"
import { type Mark, MarkCount } from "./MarkCount.js"
import { markFor, markOfKey } from "./marks.js"
import { expiryValueOf, Retention } from "./Retention.js"
import {
  actorHashOf,
  isPointer,
  longMark,
  type Named,
  nameOf,
  namesOf,
  namesOfDerived,
  pointerOf,
  prefixOf,
  shortNameOf
} from "./rowNames.js"

/** A new key, as its table gives it out. Release it when its rows are durable, or when the message is not executed. */
export interface Reservation extends Omit<CallKey, "begin"> {
  /** Call it before the handler, which may change the message. */
  readonly identify: (message: Tagged) => void
  readonly rowsFor: (outcome: Uint8Array, isDeadLetter: boolean) => ReadonlyArray<Row>
}

export interface Keyed extends Named {
  readonly key: records.Key
}

/** A message with a key, at the owner of its actor. */
export interface KeyedCall extends Keyed {
  readonly type: ActorType
  readonly message: records.Value
  readonly delivery: Delivery
  readonly deadline: number
  readonly isAsk: boolean
}

/** What the row of a key says about its first call. */
interface FirstCall extends Pick<records.KeyRow, "outcome"> {
  readonly isSame: boolean
}

const digestOfBytes = ({ bytes }: records.Value): string =>
  createHash("sha256").update(bytes).digest("base64url").slice(0, 16)

const renewalSeconds = 600
const secondDigits = 6
/** With it each second begins with one of a to z, so it sorts behind the times of 0.3.0. */
const firstSecond = 10 * 36 ** (secondDigits - 1)
const boundOfSecond = (second: number): string => (firstSecond + Math.max(0, second)).toString(36)
const secondIn = (key: string): number => Number.parseInt(key.slice(0, secondDigits), 36) - firstSecond
const [never, always] = [-1e15, 8.64e15]
/** The outcome in the row of a key whose message has become a dead letter. */
const deadLettered = () => records.outcome.encode({ _tag: "Absent" })
/** The outcome that a purge leaves in place of an answer. */
const erased = () => records.outcome.encode({ _tag: "Refused", reason: "KeyReused", detail: "" })
const nothing = new Uint8Array(0)

/** Returns the writes that let a key count as made at a later second. `value` is its row of `keys`. */
const postponementOf = (
  expiryKey: string,
  value: Uint8Array,
  second: number,
  terms: Uint8Array
): ReadonlyArray<Row> => {
  const hash = expiryKey.slice(secondDigits)
  const expiry: Row = { table: "expiry", key: boundOfSecond(second) + hash, value: terms }
  const [row] = readable(() => records.keyRow.decode(value))
  if (row?.second === undefined) return [expiry]
  // a call has renewed the key since its row of `expiry` was read
  if (row.second !== secondIn(expiryKey)) return []
  return [expiry, { table: "keys", key: hash, value: records.keyRow.encode({ ...row, second }) }]
}

/** Returns the write that adds the pointer of a row, if it needs one. */
const linkOf = (name: string, value: Uint8Array | undefined): ReadonlyArray<Row> => {
  const key = pointerOf(name, value)
  return key === undefined ? [] : [{ table: "keys", key, value: nothing }]
}

const unlinkOf = (name: string, value: Uint8Array | undefined): ReadonlyArray<Row> =>
  linkOf(name, value).map(({ key }) => removal("keys", key))

/** The copy of a mark lasts as long as the work that has met it, also if an operator removes the mark. */
const withoutMark = (value: Uint8Array): Uint8Array =>
  readable(() => records.keyRow.encode({ ...records.keyRow.decode(value), isMark: false }))[0] ?? value

export class KeyTable {
  readonly marks: MarkCount
  private readonly byAge: Cursor
  private readonly byTime: Cursor

  constructor(private readonly epoch: Epoch, private readonly locks: RowLocks, expiry: DueRows) {
    const { keyLifetime, remembersKeys } = epoch.env.settings
    this.marks = new MarkCount(epoch)
    /** `prolong` gets the row of the key. It returns the writes that replace its removal, or undefined. */
    const expire = (
      key: string,
      row: string,
      onEnd: (isDone: boolean) => void,
      prolong?: (value: Uint8Array) => ReadonlyArray<Row> | undefined
    ): void => {
      const keys = () => prolong === undefined && row.startsWith(longMark) ? [] : [row]
      // without the lock, a purge could write the row again, and it would never expire
      locks.hold({ table: "keys", name: shortNameOf(row), keys }, ([value], release) => {
        const onCommitted = (): void => {
          release()
          onEnd(true)
        }
        const writes = (value && prolong?.(value)) ?? [removal("keys", row), ...unlinkOf(row, value)]
        epoch.step({ writes: [removal("expiry", key), ...writes], onCommitted })
      })
    }
    epoch.dueWatchers.expiry = { add: (key) => (key > endOfTimes ? this.byAge : this.byTime).add(key) }
    const retention = new Retention(epoch)
    const common = { table: "expiry", group: "keys" } satisfies Partial<Timeline>
    this.byAge = expiry.open(epoch, {
      ...common,
      start: endOfTimes,
      end: "~",
      now: () => Math.max(never, epoch.age - keyLifetime),
      timeOf: (key) => 1_000 * secondIn(key),
      boundOf: (age) => boundOfSecond(Math.ceil(age / 1_000)),
      onDue: ([key, value], onEnd) => {
        const hash = key.slice(secondDigits)
        const [terms] = value.length === 0 ? [] : readable(() => records.expiryTermsRow.decode(value))
        const toMark = remembersKeys ? (row: Uint8Array) => this.markingOf(hash, row) : undefined
        if (terms === undefined) return expire(key, hash, onEnd, toMark)
        const until = (second: number, next: records.ExpiryTerms) => (row: Uint8Array) =>
          postponementOf(key, row, second, records.expiryTermsRow.encode({ ...next, keyLifetime }))
        if (terms.keyLifetime > keyLifetime) {
          const second = secondIn(key) + Math.ceil((terms.keyLifetime - keyLifetime) / 1_000)
          return expire(key, hash, onEnd, until(second, terms))
        }
        retention.review(hash, terms, (verdict) => {
          if (verdict === undefined) return expire(key, hash, onEnd, toMark)
          if (verdict === "mark") return expire(key, hash, onEnd, (value) => this.markingOf(hash, value, true))
          expire(key, hash, onEnd, until(this.secondOf(verdict.minLifetime), verdict))
        })
      }
    })
    this.byTime = expiry.open(epoch, {
      ...common,
      start: "",
      end: endOfTimes,
      now: () => epoch.age < keyLifetime ? never : always,
      timeOf,
      boundOf: ordered,
      onDue: (row, onEnd) => {
        try {
          expire(row[0], records.expiryRow.decode(row[1]), onEnd)
        } catch (error) {
          epoch.setAside("expiry", row, error, () => onEnd(true))
        }
      }
    })
  }

  /** Returns the writes that turn an expired row into a mark, or undefined if it leaves none. A derived key must be `isNeeded`. */
  private markingOf(key: string, expired: Uint8Array, isNeeded = false): ReadonlyArray<Row> | undefined {
    const [row] = readable(() => records.keyRow.decode(expired))
    if (row?.isMark === true) return []
    const [mark] = row === undefined ? [] : readable(() => markFor(isNeeded ? { ...row, second: undefined } : row))
    if (mark === undefined) return undefined
    const value = records.keyRow.encode({ ...mark, markedAt: this.marks.now })
    return [{ table: "keys", key, value }, this.marks.add(markOfKey(key, value)!)] // it is a mark
  }

  get hasAny(): boolean {
    return Number.isFinite(this.byAge.due) || Number.isFinite(this.byTime.due)
  }

  /** Answers a message whose key is known, and otherwise passes it on. The read of the key ends at the deadline. */
  admit(call: KeyedCall, onNew: (reservation: Reservation) => void, onExpired: () => void): void {
    const names = namesOf(call)
    const { copy, long, name, short } = names
    const { actorKey, deadline, key: { former, isDerived } } = call
    const formerHash = former && namesOfDerived(actorKey, former.stable).short
    const named = isDerived ? former && nameOf(actorKey, { isDerived, text: former.text }) : name
    const keys = () => [long, this.ifShort(short), this.byTime.isEmpty ? undefined : named, copy, formerHash]
    const request = { table: "keys", name: short, keys, expiry: { at: deadline, onExpired } } as const
    this.locks.hold(request, ([longRow, shortRow, namedRow, copiedRow, formerRow], release) => {
      const hashedRow = copiedRow ?? longRow ?? shortRow
      if ((hashedRow ?? formerRow ?? namedRow) === undefined) return onNew(this.reserve(call, names, release))
      this.renew(call, { copy, hash: longRow === undefined ? short : long }, hashedRow, release)
      this.answerKnown(call, hashedRow ?? formerRow, namedRow)
    })
  }

  /** Returns a short name, unless no key of a message has one in this partition. */
  ifShort(name: string): string | undefined {
    return this.marks.hasShortNames ? name : undefined
  }

  private answerKnown(
    call: KeyedCall,
    hashedRow: Uint8Array | undefined,
    namedRow: Uint8Array | undefined
  ): void {
    const { epoch } = this
    const first = Effect.suspend((): Effect.Effect<FirstCall, unknown> =>
      hashedRow === undefined ? Effect.succeed(firstByName(call, namedRow!)) : this.firstByHash(call, hashedRow)
    )
    epoch.env.reads.insist(epoch, Effect.catchDefect(first, (error) => Effect.succeed(textOf(error))), (result) => {
      if (typeof result === "string") {
        epoch.decline(
          call.delivery,
          isUnknown(epoch, call) ? "Unknown" : "Unsupported",
          `the message or the answer of this key cannot be read: ${result}`
        )
      } else if (!result.isSame) epoch.decline(call.delivery, "KeyReused", reuseOf(call))
      else this.repeat(call, result)
    })
  }

  /**
   * Reads the outcome of a key whose request is no message for one actor, so that only its caller can compare it with the first one.
   * `onNew` must release the lock of the key's row. A key that `isNew` is not read.
   */
  lookUp(
    call: Keyed,
    { expiry, isNew }: { readonly expiry: Expiry; readonly isNew: boolean },
    onKnown: (outcome: Uint8Array) => void,
    onNew: (name: string, release: () => void) => void
  ): void {
    const { copy, short: hash } = namesOf(call)
    const keys = () => isNew ? [] : [hash, copy]
    this.locks.hold({ table: "keys", name: hash, keys, expiry }, ([original, copied], release) => {
      const row = copied ?? original
      if (row === undefined) return onNew(hash, release)
      onKnown(records.keyRow.decode(row).outcome)
      this.renew(call, { copy, hash }, row, release)
    })
  }

  /** Returns the rows in which `lookUp` finds this outcome. */
  rowsOf(call: Keyed, outcome: Uint8Array): ReadonlyArray<Row> {
    return this.newRows(call, namesOf(call).short, { digest: nothing, format: undefined, outcome })
  }

  private newRows({ key, origin }: Keyed, hash: string, row: Omit<records.KeyRow, "second">): ReadonlyArray<Row> {
    const { actor, digest, format, outcome } = row
    const second = this.secondOf(key.minLifetime)
    const value = records.keyRow.encode({
      digest,
      format,
      actor,
      second: key.isDerived ? second : undefined,
      isTemporary: key.isGenerated,
      outcome
    })
    return [
      { table: "keys", key: hash, value },
      { table: "expiry", key: boundOfSecond(second) + hash, value: expiryValueOf(this.epoch, key, origin) }
    ]
  }

  /** Gives a repeated key a new lifetime if its caller needs one, and then releases the lock of its row. */
  private renew(
    { key, key: { minLifetime }, origin }: Keyed,
    { copy, hash }: { readonly copy: string | undefined; readonly hash: string },
    row: Uint8Array | undefined,
    release: () => void
  ): void {
    const { epoch } = this
    const writes = row === undefined || minLifetime === undefined || (!key.isDerived && copy === undefined)
      ? []
      : this.renewalOf(
        copy ?? hash,
        copy === undefined ? row : withoutMark(row),
        minLifetime,
        expiryValueOf(epoch, key, origin)
      )
    if (writes.length === 0) release()
    else epoch.step({ writes, onCommitted: release })
  }

  /** Returns the age of the partition at which a new key counts as made. A later one lets it outlast `keyLifetime`. */
  private secondOf(minLifetime = 0): number {
    return Math.ceil((this.epoch.age + Math.max(0, minLifetime - this.epoch.env.settings.keyLifetime)) / 1_000)
  }

  /**
   * Returns the writes that give a derived key a new lifetime, unless it got one a moment ago. A job or a strict send can be
   * retried without end, and each attempt repeats its calls, which must still find their keys. A row without a `second`
   * is the original of a copy.
   */
  private renewalOf(
    hash: string,
    value: Uint8Array,
    minLifetime: number,
    ofExpiry: Uint8Array
  ): ReadonlyArray<Row> {
    const [row] = readable(() => records.keyRow.decode(value))
    const second = this.secondOf(minLifetime)
    if (row === undefined || row.isMark === true || second - (row.second ?? -Infinity) < renewalSeconds) return []
    if (row.second === undefined && !this.epoch.env.capacity.take(2 * value.length + ofExpiry.length)) return []
    return [
      ...row.second === undefined ? linkOf(hash, value) : [removal("expiry", boundOfSecond(row.second) + hash)],
      { table: "keys", key: hash, value: records.keyRow.encode({ ...row, second }) },
      { table: "expiry", key: boundOfSecond(second) + hash, value: ofExpiry }
    ]
  }

  private repeat({ delivery, isAsk, message: { tag } }: KeyedCall, { outcome }: FirstCall): void {
    const answer = (bytes: Uint8Array): void => void this.epoch.step({ delivery, outcome: bytes })
    const loss = Buffer.compare(outcome, deadLettered()) === 0
      ? deadLetterOf(tag)
      : Buffer.compare(outcome, erased()) === 0
      ? `the key belongs to an earlier ${tag}, which was executed. A purge has erased its answer`
      : undefined
    if (loss === undefined) noteRepeatedKey(this.epoch.env, delivery.call.body, outcome)
    if (loss === undefined) answer(outcome)
    else if (isAsk) this.epoch.decline(delivery, "KeyReused", loss)
    else answer(done())
  }

  /** The first message under a name counts, so the row of its key has no digest. */
  private firstByHash({ message, type }: KeyedCall, value: Uint8Array) {
    const { formats } = this.epoch.env
    return Effect.gen(function*() {
      const { digest, format: name, outcome } = records.keyRow.decode(value)
      if (digest.length === 0) return { outcome, isSame: true }
      const format = yield* formats.fetch(type, { ...message, format: name ?? formatOf(outcome)! })
      const decoded = type.read("message", message, yield* formats.fetch(type, message)) as Tagged // it is a message class
      return { outcome, isSame: isSameMessage(type, comparable(type, decoded), { digest, format }) }
    })
  }

  private reserve(
    call: KeyedCall,
    { actorHash, long, name, short }: ReturnType<typeof namesOf>,
    release: () => void
  ): Reservation {
    const { key, message, type } = call
    const leavesMark = this.epoch.env.settings.remembersKeys && !key.isDerived && key.isGenerated !== true
    let digest: Uint8Array = nothing
    const rowsFor: Reservation["rowsFor"] = (answer, isDeadLetter) => {
      const format = formatOf(answer) === undefined ? type.format : undefined
      const actor = format === undefined || !key.isDerived ? actorHash.slice(1) : undefined
      return this.newRows(call, long, { digest, format, actor, outcome: isDeadLetter ? deadLettered() : answer })
    }
    return {
      identity: () => ({
        name: `${name}/${digestOfBytes(message)}`,
        stable: key.isDerived ? short : `${short}/${Buffer.from(digest).toString("base64url")}`
      }),
      isDerived: key.isDerived,
      lastingRow: leavesMark ? long : undefined,
      identify: (decoded) =>
        digest = key.isDerived || hasUnreadPayload(decoded) ? nothing : digestOf(type, comparable(type, decoded)),
      rowsFor,
      release
    }
  }

  /** Submits writes that depend on the present value of a row. Returns whether there were any. */
  private change(key: string, writesFor: (value: Uint8Array) => ReadonlyArray<Row>): Effect.Effect<boolean> {
    const { epoch } = this
    return epoch.wait((done) =>
      this.locks.hold({ table: "keys", name: shortNameOf(key), keys: () => [key] }, ([value], release) => {
        const writes = value === undefined ? [] : writesFor(value)
        epoch.step({ writes, onCommitted: release })
        done(writes.length > 0)
      })
    )
  }

  /** Returns what the rows of an actor's keys begin with. Rows of other actors may begin so too. */
  prefixesOf(actorKey: string): ReadonlyArray<string> {
    const actorHash = actorHashOf(actorKey)
    return [...this.marks.hasAllPointers ? [] : [actorHash[0]!], prefixOf(actorHash), `${actorKey}/`]
  }

  /** Purges a row, if it is one of this actor. A mark goes. Any other key loses its answer, and goes when it expires. */
  eraseAnswer(actorKey: string, found: string, seen: Uint8Array): Effect.Effect<void> {
    const key = isPointer(found) ? shortNameOf(found) : found
    const purged = (value: Uint8Array) => readable(() => purgeOf(actorKey, key, value))[0]
    if (key === found && purged(seen) === undefined) return Effect.void
    return Effect.asVoid(this.change(key, (value) => {
      const writes = purged(value)
      if (writes === undefined) return []
      const mark = markOfKey(key, value)
      return [...writes, ...unlinkOf(key, value), ...mark === undefined ? [] : [this.marks.remove(mark)]]
    }))
  }

  removeMark(key: string, isDue: (mark: Mark) => boolean): Effect.Effect<boolean> {
    return this.change(key, (value) => {
      const mark = markOfKey(key, value)
      return mark && isDue(mark) ? [removal("keys", key), ...unlinkOf(key, value), this.marks.remove(mark)] : []
    })
  }

  addPointer(key: string): Effect.Effect<boolean> {
    return this.change(key, (value) => linkOf(key, value))
  }

  /** Deletes derived keys before they expire. */
  forget(hashes: ReadonlyArray<string>, delivery: Delivery): void {
    const { epoch } = this
    for (const hash of hashes) {
      this.locks.hold({ table: "keys", name: shortNameOf(hash), keys: () => [hash] }, ([value], release) => {
        const second = value?.[0] === 2 ? records.keyRow.decode(value!).second : undefined
        if (second === undefined) return release()
        const expiry = boundOfSecond(second) + hash
        epoch.step({ writes: [removal("keys", hash), removal("expiry", expiry)], onCommitted: release })
      })
    }
    epoch.step({ delivery })
  }
}

const purgeOf = (actorKey: string, key: string, value: Uint8Array): ReadonlyArray<Row> | undefined => {
  const write = (rest: Uint8Array | undefined): ReadonlyArray<Row> => [{ table: "keys", key, value: rest }]
  if (value[0] === 1) {
    const row = records.namedKeyRow.decode(value)
    const isOwn = key.startsWith(`${actorKey}/`) && formatOf(row.outcome) !== undefined
    return isOwn ? write(records.namedKeyRow.encode({ ...row, outcome: erased() })) : undefined
  }
  const { actor, ...row } = records.keyRow.decode(value)
  if (actor !== actorHashOf(actorKey).slice(1)) return undefined
  if (row.isMark === true) return write(undefined)
  const format = formatOf(row.outcome)
  return write(
    records.keyRow.encode({ ...row, ...format !== undefined && { format, outcome: erased() }, isTemporary: true })
  )
}

/** Whether the message itself is what this node cannot read. */
const isUnknown = ({ env: { formats } }: Epoch, { message, type }: KeyedCall): boolean =>
  formats.has(type, message) && readable(() => type.read("message", message, formats.of(type, message))).length === 0

const formatOf = (bytes: Uint8Array): string | undefined => {
  const outcome = records.outcome.decode(bytes)
  return "value" in outcome ? outcome.value.format : undefined
}

const firstByName = ({ key, message }: KeyedCall, value: Uint8Array) => {
  const { digest, layout, outcome, tag } = records.namedKeyRow.decode(value)
  // the bytes of another Schema cannot be compared
  return {
    outcome,
    isSame: tag === message.tag && (layout !== key.layout || digest === digestOfBytes(message))
  }
}

export const reuseOf = ({ key }: { readonly key: Pick<records.Key, "isDerived" | "text"> }): string =>
  key.isDerived
    ? "an attempt under Synod 0.9.0 or earlier has sent another message at this place, which may be the same call with " +
      "other values. Check the called actor, and discard the calling message or job"
    : `the key ${JSON.stringify(key.text)} belongs to another message. If this is a repetition, keep changing values ` +
      "such as the time out of the message, or use `once` in place of the key. Otherwise give it a new key"
