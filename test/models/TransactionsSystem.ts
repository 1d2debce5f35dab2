/**
 * The parts of the model of transactions: accounts, partitions, and a driver that does with the production protocol what
 * `durable/actors/internal/transactions` does. The layer below appears only as the guarantees that the model `durable-actors` checks:
 *
 * - A partition commits its steps in order. A step builds on the earlier ones, also on those that are not committed.
 * - A takeover discards the steps that are not committed. The store refuses all later commits of the former owner.
 * - A send leaves with the commit of its step. A send or an ask is delivered until the step that handles it is committed.
 */
import { encode } from "../../src/core/Canonical.js"
import { PersistentMap } from "../../src/core/PersistentMap.js"
import * as Protocol from "../../src/protocols/transactions/Transactions.js"
import type * as Types from "../../src/protocols/transactions/Types.js"

/** The name of the hot account sorts between the others, so only `isHot` can put it last. */
export const actors = ["ann", "fees", "tom"] as const
export type Actor = (typeof actors)[number]

/** The partitions. `home` has the records and the keys. */
export const places = ["home", ...actors] as const
export type Place = (typeof places)[number]

/** `log` has the ids of the attempts and asks that have written to the account. */
interface Account {
  readonly balance: number
  readonly log: ReadonlyArray<string>
}

/** A part adds its amount, and answers with the account as it was before. Without an amount it only reads. */
interface Part extends Types.Part {
  readonly actor: Actor
  readonly amount: number | null
}

/** A transaction of a caller, one that a handler has started with `self.transaction`, or an ordinary ask. */
export interface Call {
  readonly kind: "transaction" | "started" | "ask"
  /** One character. The ids of its attempts begin with it. */
  readonly key: string
  readonly parts: ReadonlyArray<Part>
}

export interface Values extends Types.Vocabulary {
  readonly Part: Part
  readonly Answer: Account
  readonly Reason: "failure" | "timeout"
  readonly Draft: Account
  readonly Client: Call["kind"]
}

type Notes = Types.State<Values>
export type Notice = Types.Notice<Values>
type Prepare = Types.Prepare<Values>
type Transition = Types.Transition<Values>
type Announcement = Types.Announcement<Values>

/** What a caller is told, and the attempt that it has waited for. */
interface Outcome {
  readonly id: string
  readonly result: Types.Result<Values>
}

/** The rows of a partition. */
interface Rows {
  readonly notes: Notes
  readonly accounts: PersistentMap<Account>
  readonly keys: PersistentMap<Outcome>
  /** The number of attempts of each key, from which they get their ids. */
  readonly attempts: PersistentMap<number>
}

/** What a step stores, and what happens when it is committed. */
interface Step extends Partial<Transition> {
  /** The actor that gets `applied`. */
  readonly actor?: string
  readonly key?: readonly [string, Outcome]
  /** The attempt whose `Prepare` it has handled. */
  readonly consumes?: string
  readonly acknowledges?: Notice
  readonly answers?: { readonly calls: ReadonlyArray<number>; readonly outcome: Outcome }
}

interface Partition {
  readonly stored: Rows
  /** These three are in the memory of the owner: its uncommitted steps, the verdicts that it tells, and the calls that wait. */
  readonly steps: ReadonlyArray<Step>
  readonly announcements: PersistentMap<Announcement>
  readonly waiting: ReadonlyArray<number>
  /** The notes of an owner that does not know yet that it has been replaced. */
  readonly former: Notes | null
}

interface Caller {
  /** The attempts and asks that had been answered with a success when the call began. It is null before that. */
  readonly after: ReadonlyArray<string> | null
  readonly outcomes: ReadonlyArray<Outcome>
}

export type System = Readonly<Record<Place, Partition>> & {
  /** By the ids of their attempts. */
  readonly sends: PersistentMap<Prepare>
  /** Copies of notices, which may arrive at any time. */
  readonly late: ReadonlyArray<Notice>
  readonly callers: ReadonlyArray<Caller>
}

/** The code under test: the protocol, and the duties of its driver. A planted bug replaces a part. */
export interface Code {
  readonly begin: typeof Protocol.begin<Values>
  readonly prepare: typeof Protocol.prepare<Values>
  readonly settle: typeof Protocol.settle<Values>
  readonly finish: typeof Protocol.finish<Values>
  readonly noticesOf: typeof Protocol.noticesOf<Values>
  /** What a new owner has of the stored notes. */
  readonly load: (notes: Notes) => Notes
  readonly waitsForLock: (part: Part) => boolean
  readonly unlocksOnTimeout: boolean
  readonly announcesAt: "commit" | "submission"
  /** Whether the step for a notice must be committed before the notice is acknowledged. */
  readonly needsCommit: (step: Step) => boolean
  /** Whether a verdict is deleted when this is left of its announcement. */
  readonly isOver: (left: Announcement | undefined) => boolean
}

export const production: Code = {
  begin: Protocol.begin,
  prepare: Protocol.prepare,
  settle: Protocol.settle,
  finish: Protocol.finish,
  noticesOf: Protocol.noticesOf,
  load: (notes) => notes,
  waitsForLock: () => true,
  unlocksOnTimeout: false,
  announcesAt: "commit",
  needsCommit: () => true,
  isOver: (left) => left === undefined
}

/** What stays the same during a check. */
export interface Setup {
  readonly code: Code
  readonly calls: ReadonlyArray<Call>
  readonly placeOf: (actor: string) => Place
}

// ---- Partitions

/** A transaction that a handler has started begins as a stored record, which waits for its first attempt. */
export const initial = ({ calls }: Setup): System => {
  const none = PersistentMap.empty<never>()
  const stored: Rows = { notes: Protocol.empty(), accounts: none, keys: none, attempts: none }
  const blank: Partition = { stored, steps: [], announcements: none, waiting: [], former: null }
  const starts = calls.flatMap(({ key, kind }) => kind === "started" ? [Protocol.postpone<Values>(key, kind)] : [])
  const callers = calls.map(({ kind }) => ({ after: kind === "started" ? [] : null, outcomes: [] }))
  const home = { ...blank, stored: starts.reduce(written, stored) }
  return { home, ann: blank, fees: blank, tom: blank, sends: none, late: [], callers }
}

export const accountIn = ({ accounts }: Rows, actor: string): Account => accounts.get(actor) ?? { balance: 0, log: [] }

const written = ({ accounts, attempts, keys, notes }: Rows, { actor, applied, change, key }: Step): Rows => ({
  notes: change === undefined ? notes : Protocol.fold(notes, change),
  accounts: applied === undefined ? accounts : accounts.set(actor!, applied),
  keys: key === undefined ? keys : keys.set(...key),
  attempts: change?._tag === "Record" && change.note?.running !== undefined
    ? attempts.set(change.key, (attempts.get(change.key) ?? 0) + 1)
    : attempts
})

/** The rows as the owner sees them. */
const memoryOf = ({ steps, stored }: Partition): Rows => steps.reduce(written, stored)

const update = <S extends System>(system: S, place: Place, changes: Partial<Partition>): S => (
  { ...system, [place]: { ...system[place], ...changes } }
)

const announce = <S extends System>(system: S, place: Place, { change }: Step): S =>
  change?._tag !== "Verdict" || change.note === undefined ? system : update(system, place, {
    announcements: system[place].announcements.set(change.key, Protocol.announce(change.note))
  })

const submit = <S extends System>({ code }: Setup, system: S, place: Place, step: Step): S => {
  const after = update(system, place, { steps: [...system[place].steps, step] })
  return code.announcesAt === "submission" ? announce(after, place, step) : after
}

/** Commits the first step of a partition. */
export const commit = <S extends System>(setup: Setup, before: S, place: Place): S => {
  const { steps, stored } = before[place]
  const step = steps[0]!
  const { acknowledges, answers, consumes, prepare } = step
  let system = update(before, place, { stored: written(stored, step), steps: steps.slice(1) })
  if (consumes !== undefined) system = { ...system, sends: system.sends.delete(consumes) }
  if (prepare !== undefined) system = { ...system, sends: system.sends.set(prepare.id, prepare) }
  if (answers !== undefined) {
    const callers = system.callers.map((caller, i) =>
      answers.calls.includes(i) ? { ...caller, outcomes: [...caller.outcomes, answers.outcome] } : caller
    )
    system = { ...system, callers }
  }
  if (setup.code.announcesAt === "commit") system = announce(system, place, step)
  return acknowledges === undefined ? system : acknowledge(setup, system, acknowledges)
}

/** Commits the first step of a partition, and loses the acknowledgement that follows it. */
export const commitSilently = <S extends System>(setup: Setup, system: S, place: Place): S | undefined => {
  const { steps } = system[place]
  const { acknowledges, ...step } = steps[0] ?? {}
  return acknowledges && commit(setup, update(system, place, { steps: steps.with(0, step) }), place)
}

/** A new owner has only the stored rows, and announces their verdicts from the start. */
export const takeOver = <S extends System>({ code }: Setup, system: S, place: Place): S => {
  const { stored } = system[place]
  const notes = code.load(stored.notes)
  const announcements = PersistentMap.from(
    [...notes.verdicts].map(([id, one]) => [id, Protocol.announce(one)] as const)
  )
  return update(system, place, { stored: { ...stored, notes }, steps: [], announcements, waiting: [] })
}

/** A takeover from an owner that still runs. It may receive notices, and those that it has sent are still under way. */
export const expel = <S extends System>(setup: Setup, system: S, place: Place): S => {
  const after = update(takeOver(setup, system, place), place, { former: memoryOf(system[place]).notes })
  return withLate(after, noticesFrom(setup, system[place]))
}

// ---- Calls and parts

const stepped = (account: Account, { amount }: Part, id: string): Account =>
  amount === null ? account : { balance: account.balance + amount, log: [...account.log, id] }

/** Returns the account of a part, unless the part has to wait for a lock. */
const accountFor = ({ code, placeOf }: Setup, system: System, part: Part): Account | undefined => {
  const rows = memoryOf(system[placeOf(part.actor)])
  const isLocked = rows.notes.locks.get(part.actor) !== undefined
  return isLocked && code.waitsForLock(part) ? undefined : accountIn(rows, part.actor)
}

const begin = <S extends System>(setup: Setup, system: S, { key, kind, parts }: Call): S => {
  const { attempts, notes } = memoryOf(system.home)
  const attempt = { id: `${key}${(attempts.get(key) ?? 0) + 1}`, record: key, home: places.indexOf("home") }
  const transition = setup.code.begin(notes, attempt, parts, kind)
  return transition === undefined ? system : submit(setup, system, "home", transition)
}

/** Lets the owner handle a call that it does not have yet. A caller repeats its call at each new owner. */
export const call = <S extends System>(setup: Setup, system: S, index: number): S | undefined => {
  const { key, kind, parts } = setup.calls[index]!
  const place = kind === "ask" ? setup.placeOf(parts[0]!.actor) : "home"
  const { steps, stored, waiting } = system[place]
  if (kind === "started") {
    const isDue = [stored, memoryOf(system.home)].every(({ notes }) => {
      const record = notes.records.get(key)
      return record !== undefined && record.running === undefined
    })
    return isDue ? begin(setup, system, setup.calls[index]!) : undefined
  }
  const isKnown = waiting.includes(index) || steps.some(({ answers }) => answers?.calls.includes(index))
  if (isKnown || system.callers[index]!.outcomes.length > 0) return undefined
  if (kind === "ask") {
    const part = parts[0]!
    const account = accountFor(setup, system, part)
    return account && submit(setup, system, place, {
      ...part.amount !== null && { actor: part.actor, applied: stepped(account, part, key) },
      answers: {
        calls: [index],
        outcome: { id: key, result: { _tag: "Committed", answers: [account], hasWrites: part.amount !== null } }
      }
    })
  }
  const outcome = memoryOf(system.home).keys.get(key)
  if (outcome !== undefined) return submit(setup, system, place, { answers: { calls: [index], outcome } })
  return update(begin(setup, system, setup.calls[index]!), place, { waiting: [...waiting, index].sort() })
}

/** Returns the sends that wait in the mailbox of an actor. It may take them in any order. */
export const mailboxOf = ({ placeOf }: Setup, system: System, actor: Actor): ReadonlyArray<Prepare> =>
  [...system.sends].flatMap(([id, send]) =>
    send.parts[0]!.actor === actor && system[placeOf(actor)].steps.every(({ consumes }) => consumes !== id)
      ? [send]
      : []
  )

export const handle = <S extends System>(setup: Setup, system: S, received: Prepare): S | undefined => {
  const part = received.parts[0]!
  const account = accountFor(setup, system, part)
  if (account === undefined) return undefined
  const [draft, hasWrites] = [stepped(account, part, received.id), part.amount !== null]
  const step: Step = Protocol.isLast(received)
    ? { ...Protocol.commit(received, account, hasWrites), actor: part.actor, applied: draft }
    : setup.code.prepare(received, account, draft, hasWrites)
  return submit(setup, system, setup.placeOf(part.actor), { ...step, consumes: received.id })
}

/** A part can time out while it waits for a lock, but its handler can only fail when it runs. */
export const abort = <S extends System>(
  setup: Setup,
  system: S,
  received: Prepare,
  reason: Values["Reason"]
): S | undefined => {
  const part = received.parts[0]!
  if (reason === "failure" && accountFor(setup, system, part) === undefined) return undefined
  const step = { ...Protocol.abort(received, reason), consumes: received.id }
  return submit(setup, system, setup.placeOf(part.actor), step)
}

/** Drops the draft of a locked actor without a verdict. */
export const giveUp = <S extends System>(setup: Setup, system: S, actor: Actor): S | undefined => {
  const place = setup.placeOf(actor)
  const lock = memoryOf(system[place]).notes.locks.get(actor)
  return lock && submit(setup, system, place, { change: { _tag: "Lock", key: actor, note: undefined } })
}

// ---- Notices

const noticesFrom = ({ code }: Setup, { announcements }: Partition): ReadonlyArray<Notice> =>
  [...announcements].flatMap(([, announcement]) => code.noticesOf(announcement))

const isSame = (one: Notice, other: Notice | undefined): boolean =>
  one.id === other?.id && (one._tag === "Settle" && one.actor) === (other._tag === "Settle" && other.actor)

export const receiverOf = ({ placeOf }: Setup, notice: Notice): Place =>
  notice._tag === "Finish" ? places[notice.home]! : placeOf(notice.actor)

/** A notice is repeated until it is acknowledged, so losing it only puts it off. It is not repeated while it is being handled. */
export const dueNotices = (setup: Setup, system: System): ReadonlyArray<Notice> =>
  places.flatMap((place) => noticesFrom(setup, system[place])).filter((notice) =>
    !system[receiverOf(setup, notice)].steps.some(({ acknowledges }) => isSame(notice, acknowledges))
  )

export const withLate = <S extends System>(system: S, notices: ReadonlyArray<Notice>): S => (
  { ...system, late: [...system.late, ...notices].sort((a, b) => encode(a) < encode(b) ? -1 : 1) }
)

/** The acknowledgement of any copy counts. */
const acknowledge = <S extends System>(setup: Setup, system: S, notice: Notice): S => {
  const place = places.find((one) => noticesFrom(setup, system[one]).some((due) => isSame(notice, due)))
  if (place === undefined) return system
  const { announcements } = system[place]
  const announcement = announcements.get(notice.id)!
  const left = Protocol.acknowledge(announcement, notice)
  const after = update(system, place, {
    announcements: left === undefined ? announcements.delete(notice.id) : announcements.set(notice.id, left)
  })
  return setup.code.isOver(left) ? submit(setup, after, place, Protocol.forget(announcement.verdict)) : after
}

/** A timeout does not use up a key. The caller may try again, and a transaction that a handler has started does so by itself. */
const stepFor = ({ calls, code }: Setup, notes: Notes, waiting: ReadonlyArray<number>, notice: Notice): Step => {
  if (notice._tag === "Settle") return { ...code.settle(notes, notice), actor: notice.actor, acknowledges: notice }
  const ending = code.finish(notes, notice)
  if (ending === undefined) return { acknowledges: notice }
  const { record, result } = notice
  const { client, running } = notes.records.get(record)!
  const isFinal = result._tag === "Committed" || result.reason === "failure"
  if (client === "started" && !isFinal) return { ...Protocol.postpone<Values>(record, client), acknowledges: notice }
  const outcome = { id: running!, result }
  const told = calls.flatMap(({ key }, i) => key === record && (client === "started" || waiting.includes(i)) ? [i] : [])
  return {
    ...ending,
    ...client === "transaction" && isFinal && { key: [record, outcome] as const },
    answers: { calls: told, outcome },
    acknowledges: notice
  }
}

export const receive = <S extends System>(setup: Setup, system: S, notice: Notice): S => {
  const place = receiverOf(setup, notice)
  const { waiting } = system[place]
  const step = stepFor(setup, memoryOf(system[place]).notes, waiting, notice)
  if (!setup.code.needsCommit(step)) return acknowledge(setup, system, notice)
  const after = update(system, place, { waiting: waiting.filter((i) => step.answers?.calls.includes(i) !== true) })
  return submit(setup, after, place, step)
}

/** The store refuses the commit of a former owner, which then stops. */
export const receiveAtFormer = <S extends System>(setup: Setup, system: S, notice: Notice): S | undefined => {
  const place = receiverOf(setup, notice)
  const { former } = system[place]
  if (former === null) return undefined
  return setup.code.needsCommit(stepFor(setup, former, [], notice))
    ? update(system, place, { former: null })
    : acknowledge(setup, system, notice)
}
