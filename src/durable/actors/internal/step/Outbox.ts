/**
 * The memory of the unfinished sends and jobs of a node, divided among those who cause it. Each send counts for its sender,
 * its receiver and the type of its receiver, and each job for its actor and its class. An account may grow only while it
 * is smaller than a multiple of the free memory, so some memory always stays for the others.
 *
 * Source: A. Choudhury and E. Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998.
 */
import type { Lane, Outgoing, Pending } from "../../../../protocols/durable-actors/Types.js"
import { invariant } from "../errors.js"
import type { Environment } from "../partition/Environment.js"
import type { Epoch, Send } from "../partition/Epoch.js"
import * as records from "../rows/records.js"
import { addressOf, part, unescaped } from "../rows/rowKeys.js"
import { addCount } from "../runtime/counts.js"
import { nameOf, type Wait } from "../runtime/Waits.js"

/** A send or a job. The first character of an account is its kind. */
export interface Charge {
  readonly accounts: ReadonlyArray<string>
  readonly bytes: number
}

/** What each send and job takes beside its message. */
const overheadBytes = 512

export const describeActor = (key: string): string => {
  const { id, type } = addressOf(key)
  return nameOf(type, id)
}

const kinds: Readonly<Record<string, { readonly multiple: number; readonly describe: (name: string) => string }>> = {
  f: { multiple: 1, describe: (key) => `the sends and jobs of ${describeActor(key)}` },
  t: { multiple: 1, describe: (key) => `the sends to ${describeActor(key)}` },
  T: { multiple: 16, describe: (type) => `the sends to actors of ${unescaped(type)}` },
  J: { multiple: 16, describe: (name) => `the jobs ${name}` },
  x: { multiple: 1, describe: () => "the transactions of callers that need one of these actors" },
  X: { multiple: 2, describe: () => "the transactions of callers" },
  S: { multiple: 1, describe: () => "the running transactions of actors" },
  L: { multiple: 16, describe: () => "the locks of transactions" }
}

export const chargeOfSend = ({ body, from, to }: Pick<Send, "body" | "from" | "to">): Charge => ({
  accounts: [`t${to}`, `f${from}`, `T${to.slice(0, to.indexOf("/"))}`],
  bytes: overheadBytes + body.length
})

/** The result of a job waits only for the messages to its own actor. */
export const chargeOfResult = ({ body, to }: Send): Charge => ({
  accounts: [`t${to}`],
  bytes: overheadBytes + body.length
})

/** The charge of a job of an actor. `className` names the jobs that share an account. */
export const chargeOfJob = (actorKey: string, className: string, bytes: number): Charge => ({
  accounts: [`f${actorKey}`, `J${className}`],
  bytes: overheadBytes + bytes
})

/** A transaction frees its memory only by way of locks, so those have their own account. */
export const transactionAccounts = { called: "X", ofActor: "x", started: "S", locks: "L" } as const

/** New work can take four fifths of the memory. The steps that continue such work can take sixteen seventeenths. */
const intakeMultiple = 4

const remedy = "Wait until some have ended, or raise that option"

const total = ""
const maxMarks = 128

/** The sends of a lane that have a lower number, and no earlier mark, have existed since this monotonic time. */
type Mark = readonly [below: number, since: number]

/** Removes the mark whose sends lose the smallest share of their age when they get the time of the next mark. */
const thinned = (marks: ReadonlyArray<Mark>, now: number): ReadonlyArray<Mark> => {
  let [least, index] = [Infinity, 1]
  for (let i = 1; i < marks.length - 1; i++) {
    const loss = (marks[i + 1]![1] - marks[i - 1]![1]) / (now - marks[i - 1]![1])
    if (loss < least) [least, index] = [loss, i]
  }
  return marks.toSpliced(index, 1)
}

export class Outbox {
  bytes = 0
  private readonly epochs = new Map<Epoch, Map<string, number>>()
  private readonly oldest = new Map<string, { readonly floor: number; readonly wait: Wait }>()

  /** The number of entries other than sends, by the key of their actor. The protocol counts the sends. */
  private readonly held = new Map<string, number>()

  /** The ages of the sends of each lane. A time for each send would cost every step that sends. */
  private marks = new Map<string, ReadonlyArray<Mark>>()

  constructor(private readonly env: Environment) {}

  /** The age of the oldest send at the last `watch`, in seconds. */
  get age(): number {
    const now = this.env.tasks.now()
    return [...this.marks.values()].reduce((most, [first]) => Math.max(most, now - first![1]), 0) / 1_000
  }

  /** Counts the sends that an epoch has taken over. Their lanes may already lack one that an answer has ended. */
  open(epoch: Epoch, sends: ReadonlyArray<Outgoing<Uint8Array>>): void {
    const accounts = new Map<string, number>()
    this.epochs.set(epoch, accounts)
    epoch.onClose.add(() => {
      this.bytes -= accounts.get(total) ?? 0
      this.epochs.delete(epoch)
    })
    for (const { call } of sends) this.count(epoch, chargeOfSend(call), 1)
  }

  /** Returns how much of `outboxCapacity` an actor uses. */
  countOf(epoch: Epoch, actorKey: string): number {
    return (epoch.owned?.backlog.get(actorKey) ?? 0) + (this.held.get(actorKey) ?? 0)
  }

  /** Adds or removes an entry of an actor that is not a send. */
  hold(epoch: Epoch, actorKey: string, charge: Charge, sign: 1 | -1): void {
    addCount(this.held, actorKey, sign)
    this.count(epoch, charge, sign)
  }

  count(epoch: Epoch, { accounts, bytes }: Charge, sign: 1 | -1): void {
    const sums = this.epochs.get(epoch)
    if (sums === undefined) return
    this.bytes += sign * bytes
    for (const account of [total, ...accounts]) {
      const sum = addCount(sums, account, sign * bytes)
      invariant(sum >= 0, "a send or a job ends once")
    }
  }

  /**
   * Returns why there is no room for these charges. `relay` describes a step that handles a send. It frees
   * that send, so it gets a larger share, and some room also while the node is beyond its limit. A call that
   * `isIntake` gets a smaller share.
   */
  shortage(
    charges: () => ReadonlyArray<Charge>,
    relay?: { readonly type: string; readonly bytes: number },
    isIntake = false
  ): { readonly detail: string; readonly receiver?: string | undefined } | undefined {
    const { settings: { maxOutboxBytes }, store } = this.env
    if (maxOutboxBytes - this.bytes > this.bytes) return undefined
    const limit = `${store.node} divides ${maxOutboxBytes} bytes among all unfinished sends and jobs (maxOutboxBytes)`
    const all = charges()
    const free = maxOutboxBytes - this.bytes + this.excessBeside(all)
    const isShrinking = relay !== undefined &&
      all.reduce((sum, { bytes }) => sum + bytes, 0) <= overheadBytes + relay.bytes
    for (const account of new Set(all.flatMap(({ accounts }) => accounts))) {
      if (relay !== undefined && (account === `T${part(relay.type)}` || (isShrinking && account.startsWith("f")))) {
        continue
      }
      const used = this.usedBy(account)
      const { describe, multiple } = kinds[account[0]!]!
      const share = relay === undefined
        ? Math.min(multiple, isIntake ? intakeMultiple : Infinity) * free
        : multiple === 1
        ? 3 * Math.max(free, maxOutboxBytes / 8)
        : Math.max(multiple * free, maxOutboxBytes / 8)
      if (used === 0 || used < share) continue
      const name = account.slice(1)
      return {
        detail: `${describe(name)} take ${used} bytes, and ${limit}. ${remedy}`,
        receiver: account.startsWith("t") ? name : undefined
      }
    }
    return isShrinking || free + (relay === undefined ? 0 : maxOutboxBytes) > 0
      ? undefined
      : { detail: `${limit}, and ${this.largest()}. ${remedy}` }
  }

  /**
   * The jobs of a pool may need sends and transactions in order to end. After a takeover they can fill the whole outbox, so other
   * charges count only the part that new work could have taken. Returns the rest.
   */
  private excessBeside(charges: ReadonlyArray<Charge>): number {
    const pools = [...this.env.types.values()].flatMap(({ pool }) => pool === undefined ? [] : `J${pool.className}`)
    if (charges.some(({ accounts }) => accounts.some((account) => pools.includes(account)))) return 0
    const used = pools.reduce((sum, account) => sum + this.usedBy(account), 0)
    return Math.max(0, used - this.env.settings.maxOutboxBytes * intakeMultiple / (intakeMultiple + 1))
  }

  usedBy(account: string): number {
    let used = 0
    for (const sums of this.epochs.values()) used += sums.get(account) ?? 0
    return used
  }

  private largest(): string {
    const sums = new Map<string, number>()
    for (const accounts of this.epochs.values()) {
      for (const [name, bytes] of accounts) if (/^[TJXSL]/.test(name)) sums.set(name, (sums.get(name) ?? 0) + bytes)
    }
    const [name, bytes] = [...sums].reduce((a, b) => b[1] > a[1] ? b : a)
    return `${kinds[name[0]!]!.describe(name.slice(1))} take ${bytes}`
  }

  /** Gives the sends of a partition the ages that its last owner has stored. A send with a lower number is at least as old. */
  backdate(source: number, sends: ReadonlyArray<{ partition: number; sequence: number; since: number }>): void {
    for (const [key, lane] of this.env.driver.state.lanes) {
      if (lane.source !== source) continue
      const known = sends.filter(({ partition, sequence }) =>
        partition === lane.partition && lane.calls.has(`${sequence}`)
      )
      if (known.length === 0) continue
      const all = [...known.map(({ sequence, since }): Mark => [sequence + 1, since]), ...this.marks.get(key) ?? []]
      // from the last send to the first, each mark must be older than the one before
      let oldest = Infinity
      const marks = all.sort((a, b) => b[0] - a[0] || a[1] - b[1]).filter(([, since]) => {
        const isOlder = since < oldest
        if (isOlder) oldest = since
        return isOlder
      })
      this.marks.set(key, marks.toReversed())
    }
  }

  /**
   * Returns the unfinished sends that `watch` had seen at a monotonic time, each with the time at which it first did. With a
   * `source`, it returns only those of the actors of that partition.
   */
  *sentBefore(
    time: number,
    source?: number
  ): Iterable<{ lane: Lane<Uint8Array>; sequence: number; call: Pending<Uint8Array>; since: number }> {
    for (const [key, marks] of this.marks) {
      const lane = marks[0]![1] > time ? undefined : this.env.driver.state.lanes.get(key)
      if (lane === undefined || lane.source !== (source ?? lane.source)) continue
      const old = marks.filter(([, since]) => since <= time)
      for (const [name, call] of lane.calls) {
        const sequence = Number(name)
        const mark = old.find(([below]) => sequence < below)
        if (mark !== undefined) yield { lane, sequence, call, since: mark[1] }
      }
    }
  }

  /** Follows the oldest send of each lane. Returns the number of all sends. */
  watch(): number {
    const { env: { driver, tasks, waits }, marks } = this
    this.marks = new Map()
    const { lanes } = driver.state
    let count = 0
    for (const [key, { floor, wait }] of this.oldest) {
      const lane = lanes.get(key)
      if (lane?.floor === floor && lane.calls.size > 0) continue
      waits.end(wait)
      this.oldest.delete(key)
    }
    for (const [key, lane] of lanes) {
      if (lane.source < 0 || lane.calls.size === 0) continue
      count += lane.calls.size
      const open = (marks.get(key) ?? []).filter(([below]) => below > lane.floor)
      const kept = open.length > maxMarks ? thinned(open, tasks.now()) : open
      this.marks.set(key, kept.at(-1)?.[0] === lane.next ? kept : [...kept, [lane.next, tasks.now()]])
      if (!this.oldest.has(key)) this.oldest.set(key, { floor: lane.floor, wait: waits.begin("send", describer(lane)) })
    }
    return count
  }
}

export const tagOfSend = (body: Uint8Array): string => {
  try {
    const send = records.body.decode(body) as records.BodyOf<"Message" | "Prepare"> // a send is one of these
    return (send._tag === "Message" ? send : send.parts[0]!).message.tag
  } catch {
    return "a message" // a later version has written it
  }
}

const describer = ({ calls, floor }: Lane<Uint8Array>): () => string => {
  const { body, from, to } = calls.get(String(floor))!
  return () => `the send of ${tagOfSend(body)} from ${describeActor(from)} to ${describeActor(to)}`
}
