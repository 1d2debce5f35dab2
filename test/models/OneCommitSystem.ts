/**
 * The driver of `Coordinator` as a finite system. Each actor has a partition of its own, and `home` has the keys.
 *
 * A reply arrives at once or never, because the request that follows it can be late. Each step is a batch.
 */
import { encode } from "../../src/core/Canonical.js"
import { type Batch, type ForeignWrites, judge, type Write } from "../../src/protocols/durable-actors/Rows.js"
import * as Coordinator from "../../src/protocols/transactions/Coordinator.js"
import { type Fence, hasEnded } from "../../src/protocols/transactions/Coordinator.js"
import type * as Types from "../../src/protocols/transactions/Types.js"

export const mutants = {
  "unfenced-voter": "the store does not check the epoch of a voter",
  "unfenced-coordinator": "the store does not check the epoch of the coordinator",
  "early-vote": "an actor votes before its earlier steps are durable",
  "lock-times-out": "a locked actor drops its step when the outcome is late",
  "early-receipt": "the receipt is read when the last actor's epoch has closed, but the store still has it",
  "unconfirmed-receipt": "the coordinator trusts the receipt that it has read without confirming its own epoch",
  "decide-in-any-epoch": "a later epoch of the last actor executes a Decide",
  "unconfirmed-refusal": "a part refuses without a commit",
  "unlock-any-attempt": "an Unlock ends the lock of any attempt",
  "orphan-aborts": "a locked actor drops its step when the coordinator's epoch has ended",
  "orphan-waits": "a locked actor waits for a coordinator whose epoch has ended"
} as const

export const places: ReadonlyArray<string> = ["home", "ann", "tom", "fees"]

/** The state of an actor: the keys of the calls that have written it. Two attempts can thus vote with equal rows. */
type Log = ReadonlyArray<string>

type Part = Types.Part & { readonly isWrite: boolean }

/** A call with one part is an ordinary ask. */
export interface Call {
  readonly key: string
  readonly parts: ReadonlyArray<Part>
}

export interface Setup {
  readonly calls: ReadonlyArray<Call>
  readonly mutant: keyof typeof mutants | undefined
}

interface Result {
  readonly isCommitted: boolean
  readonly seen: ReadonlyArray<readonly [partition: number, Log]>
}

type Row = Log | Result
type Vote = ForeignWrites<Row> & { readonly seen: Log }

/** An attempt at its coordinator. A copy of it is the request to `to`. */
interface Run {
  readonly id: string
  readonly call: number
  readonly home: Fence
  readonly to: Fence
  /** For each partition, the first epoch that this call has not given up. */
  readonly routes: ReadonlyArray<number>
  readonly attempt: Coordinator.Attempt<Part, Vote>
  readonly phase: "asking" | "reading" | "committing"
}

/** What leaves when a step has committed. */
type Output =
  | { readonly _tag: "Reply"; readonly id: string; readonly result: Result }
  | { readonly _tag: "Receipt"; readonly id: string; readonly result: Result | null }
  | { readonly _tag: "Answer"; readonly id: string; readonly call: number; readonly result: Result }

/** An open epoch. The store may have a later one. */
export interface Owner extends Fence {
  readonly log: Log
  readonly sequence: number
  readonly steps: ReadonlyArray<{ readonly batch: Batch<Row>; readonly output: Output }>
  readonly lock: { readonly id: string; readonly home: Fence; readonly draft: Log } | null
}

export type System = {
  readonly store: ReadonlyArray<{ readonly epoch: number; readonly sequence: number; readonly log: Log }>
  readonly receipts: ReadonlyArray<readonly [key: string, Result]>
  readonly owners: ReadonlyArray<Owner>
  readonly runs: ReadonlyArray<Run>
  readonly requests: ReadonlyArray<Run>
  readonly unlocks: ReadonlyArray<Pick<Run, "home" | "id" | "to"> & { readonly isCommitted: boolean }>
  /** The batches that may still reach the store, although nobody waits for them. */
  readonly late: ReadonlyArray<Batch<Row>>
  /** `after` has the keys that were answered before the call began, and `at` the epoch that it has asked last. */
  readonly callers: ReadonlyArray<{ readonly after: Log; readonly at: Fence | null; readonly result: Result | null }>
}

type Next = ReadonlyArray<System>

const opened = (partition: number, epoch: number, log: Log): Owner => (
  { partition, epoch, log, sequence: 0, steps: [], lock: null }
)

export const initial = ({ calls }: Setup): System => ({
  store: places.map(() => ({ epoch: 0, sequence: 0, log: [] })),
  receipts: [],
  owners: places.map((_, partition) => opened(partition, 0, [])),
  runs: [],
  requests: [],
  unlocks: [],
  late: [],
  callers: calls.map(() => ({ after: [], at: null, result: null }))
})

/** Adds to a set. Its fixed order makes equal sets one state. */
const plus = <A>(set: ReadonlyArray<A>, ...more: ReadonlyArray<A>): ReadonlyArray<A> =>
  [...set, ...more].sort((a, b) => encode(a) < encode(b) ? -1 : 1)

const fenceOf = ({ epoch, partition }: Fence): Fence => ({ partition, epoch })
const isSame = (a: Fence, b: Fence): boolean => a.partition === b.partition && a.epoch === b.epoch
const ownerAt = (s: System, fence: Fence) => s.owners.find((one) => isSame(one, fence))
const receiptOf = (s: System, key: string) => s.receipts.find(([other]) => other === key)?.[1]

const isEnding = (s: System, fence: Fence): boolean =>
  hasEnded(fence, s.store) || (fence.epoch === s.store[fence.partition]!.epoch && ownerAt(s, fence) === undefined)

/** Routes are as stale as they can be, so an expelled owner is asked first. */
const route = (s: System, partition: number, least: number): Fence => {
  const owner = s.owners.find((one) => one.partition === partition && one.epoch >= least)
  return { partition, epoch: owner?.epoch ?? Math.max(least, s.store[partition]!.epoch) }
}

const update = (s: System, at: Fence, fields: Partial<Owner>): System => (
  { ...s, owners: s.owners.map((one) => isSame(one, at) ? { ...one, ...fields } : one) }
)

const stage = (s: System, at: Fence, output: Output, rows?: Pick<Batch<Row>, "foreign" | "writes">): System => {
  const { sequence, steps } = ownerAt(s, at)!
  const batch = { ...fenceOf(at), sequence: sequence + 1, writes: [], ...rows }
  return update(s, at, { sequence: batch.sequence, steps: [...steps, { batch, output }] })
}

// ---- The coordinator

const withoutRun = (s: System, id: string): System => ({ ...s, runs: s.runs.filter((one) => one.id !== id) })
const withRun = (s: System, run: Run): System => ({ ...s, runs: plus(withoutRun(s, run.id).runs, run) })

const answer = (s: System, id: string, index: number, result: Result): System => {
  const caller = s.callers[index]!
  return {
    ...withoutRun(s, id),
    callers: s.callers.with(index, { ...caller, at: null, result: caller.result ?? result })
  }
}

const release = (s: System, { attempt, home, id }: Run, isCommitted: boolean): System => {
  const voters = attempt.votes.filter((vote) => ownerAt(s, vote) !== undefined)
  return { ...s, unlocks: plus(s.unlocks, ...voters.map((vote) => ({ id, home, to: fenceOf(vote), isCommitted }))) }
}

const begin = (setup: Setup, s: System, call: number, home: Fence, routes: Run["routes"]): System => {
  const [id, { parts }] = [`${call}/${home.epoch}/${routes}`, setup.calls[call]!]
  const run: Run = { id, call, home, to: home, routes, attempt: { parts, votes: [] }, phase: "asking" }
  return perform(setup, s, run, Coordinator.begin(parts))
}

const perform = (setup: Setup, s: System, run: Run, action: Coordinator.Action<Part, Vote, Result>): System => {
  const { call, home, id, routes } = run
  switch (action._tag) {
    case "Lock":
    case "Decide": {
      const partition = places.indexOf(action.attempt.parts[0]!.actor)
      const request = { ...run, attempt: action.attempt, to: route(s, partition, routes[partition]!) }
      return { ...withRun(s, request), requests: plus(s.requests, request) }
    }
    case "ReadReceipt":
      return withRun(s, { ...run, to: action.fence, phase: "reading" })
    case "Retry": {
      const { epoch, partition } = action.fence
      return begin(setup, withoutRun(release(s, run, false), id), call, home, routes.with(partition, epoch + 1))
    }
    case "End": {
      const { isCommitted, result } = action
      const released = release(s, run, isCommitted)
      if (isCommitted) return answer(released, id, call, result)
      return stage(
        withRun(released, { ...run, phase: "committing" }),
        home,
        { _tag: "Answer", id, call, result },
        { writes: [{ table: "keys", key: setup.calls[call]!.key, value: result }] }
      )
    }
  }
}

const reply = (setup: Setup, s: System, id: string, message: Coordinator.Reply<Vote, Result>): System => {
  const run = s.runs.find((one) => one.id === id && one.phase === "asking")
  return run === undefined ? s : perform(setup, s, run, Coordinator.onReply(run.attempt, message))
}

const emit = (setup: Setup, s: System, output: Output): System => {
  if (output._tag === "Answer") return answer(s, output.id, output.call, output.result)
  if (output._tag === "Reply") {
    return reply(setup, s, output.id, {
      _tag: "Decided",
      isCommitted: output.result.isCommitted,
      result: output.result
    })
  }
  const run = s.runs.find(({ id }) => id === output.id)!
  return perform(setup, s, run, Coordinator.onReceipt(run.to, output.result ?? undefined))
}

export const giveUp = (setup: Setup, s: System, owner: Owner): Next =>
  s.runs.filter(({ home, phase, to }) => isSame(home, owner) && phase === "asking" && isEnding(s, to))
    .map(({ id, to }) => reply(setup, s, id, { _tag: "Lost", fence: to }))

export const readReceipt = (setup: Setup, s: System, owner: Owner): Next =>
  s.runs.filter(({ home, phase, to }) =>
    isSame(home, owner) && phase === "reading" && (hasEnded(to, s.store) || setup.mutant === "early-receipt")
  ).map((run) => {
    const output: Output = { _tag: "Receipt", id: run.id, result: receiptOf(s, setup.calls[run.call]!.key) ?? null }
    // The view that shows the end of one epoch shows all others. An expelled voter could otherwise fence each further attempt.
    const next = withRun(s, { ...run, routes: s.store.map(({ epoch }) => epoch), phase: "committing" })
    return setup.mutant === "unconfirmed-receipt" ? emit(setup, next, output) : stage(next, owner, output)
  })

// ---- Callers and actors

const stepOf = ({ log }: Owner, key: string, isWrite: boolean): readonly [Log, ReadonlyArray<Write<Row>>] =>
  isWrite ? [[...log, key], [{ table: "actors", key: "state", value: [...log, key] }]] : [log, []]

/** A caller repeats its call at each later epoch. */
export const handleCall = (setup: Setup, before: System, call: number): Next => {
  const [{ key, parts }, caller] = [setup.calls[call]!, before.callers[call]!]
  const partition = parts.length === 1 ? places.indexOf(parts[0]!.actor) : 0
  const at = route(before, partition, (caller.at?.epoch ?? -1) + 1)
  const owner = ownerAt(before, at)
  const isRunning = before.runs.some((run) => isSame(run.home, at) && setup.calls[run.call]!.key === key)
  if (caller.result !== null || owner?.lock !== null || isRunning) return []
  const after = caller.at !== null
    ? caller.after
    : setup.calls.flatMap((one, i) => one.key !== key && before.callers[i]!.result !== null ? [one.key] : [])
  const s = { ...before, callers: before.callers.with(call, { after, at, result: null }) }
  if (parts.length > 1) {
    const result = receiptOf(s, key)
    if (result !== undefined) return [stage(s, at, { _tag: "Answer", id: "", call, result })]
    return [begin(setup, s, call, at, places.map(() => 0))]
  }
  const done = owner.log.indexOf(key)
  const [log, writes] = stepOf(owner, key, parts[0]!.isWrite && done < 0)
  const result: Result = { isCommitted: true, seen: [[partition, done < 0 ? owner.log : log.slice(0, done)]] }
  return [stage(update(s, at, { log }), at, { _tag: "Answer", id: "", call, result }, { writes })]
}

const isFor = ({ mutant }: Setup, owner: Owner, { attempt, to }: Run): boolean =>
  isSame(to, owner) ||
  (mutant === "decide-in-any-epoch" && attempt.parts.length === 1 && to.partition === owner.partition)

export const runPart = (setup: Setup, before: System, owner: Owner, refuses = false): Next =>
  before.requests.filter((one) => owner.lock === null && isFor(setup, owner, one)).flatMap((request) => {
    const { attempt: { parts, votes }, call, home, id } = request
    const s = { ...before, requests: before.requests.filter((one) => one !== request) }
    const { key } = setup.calls[call]!
    const own = [owner.partition, owner.log] as const
    if (refuses) {
      const output: Output = { _tag: "Reply", id, result: { isCommitted: false, seen: [own] } }
      return setup.mutant === "unconfirmed-refusal" ? emit(setup, s, output) : stage(s, owner, output)
    }
    const [draft, writes] = stepOf(owner, key, parts[0]!.isWrite)
    if (parts.length > 1) {
      if (owner.steps.length > 0 && setup.mutant !== "early-vote") return []
      const vote = { ...fenceOf(owner), writes, seen: owner.log }
      return reply(setup, update(s, owner, { lock: { id, home, draft } }), id, { _tag: "Voted", vote })
    }
    const result = { isCommitted: true, seen: [...votes.map(({ partition, seen }) => [partition, seen] as const), own] }
    const isWrite = setup.calls[call]!.parts.some((part) => part.isWrite)
    const receipt: ForeignWrites<Row> = { ...home, writes: isWrite ? [{ table: "keys", key, value: result }] : [] }
    const rows = { writes, foreign: [...votes, receipt] }
    return stage(update(s, owner, { log: draft }), owner, { _tag: "Reply", id, result }, rows)
  })

export const unlock = (s: System, owner: Owner, isCommitted: boolean): System =>
  owner.lock === null ? s : update(s, owner, { lock: null, log: isCommitted ? owner.lock.draft : owner.log })

export const receiveUnlock = ({ mutant }: Setup, before: System, owner: Owner): Next =>
  before.unlocks.filter(({ to }) => isSame(to, owner)).map((one) => {
    const s = { ...before, unlocks: before.unlocks.filter((other) => other !== one) }
    return owner.lock?.id === one.id || mutant === "unlock-any-attempt" ? unlock(s, owner, one.isCommitted) : s
  })

export const readOwnRows = ({ mutant }: Setup, s: System, owner: Owner): Next =>
  owner.lock === null || !hasEnded(owner.lock.home, s.store) || mutant === "orphan-waits"
    ? []
    : [unlock(s, owner, `${s.store[owner.partition]!.log}` === `${owner.lock.draft}` && mutant !== "orphan-aborts")]

// ---- The store and the epochs

/** Returns `undefined` if the batch is fenced. */
export const write = ({ mutant }: Setup, s: System, batch: Batch<Row>): System | undefined => {
  const all = [batch, ...batch.foreign ?? []]
  const epochOf = (partition: number): number =>
    mutant === (partition === 0 ? "unfenced-coordinator" : "unfenced-voter")
      ? all.find((one) => one.partition === partition)!.epoch
      : s.store[partition]!.epoch
  const verdict = judge(s.store[batch.partition]!, batch, epochOf)
  if (verdict !== "write") return verdict === "skip" ? s : undefined
  const store = s.store.with(batch.partition, { ...s.store[batch.partition]!, sequence: batch.sequence })
  let { receipts } = s
  for (const { partition, writes } of all) {
    for (const { key, value = [] } of writes) {
      if ("seen" in value) receipts = plus(receipts.filter(([other]) => other !== key), [key, value])
      else store[partition] = { ...store[partition]!, log: value }
    }
  }
  return { ...s, store, receipts }
}

/** The requests of a coordinator outlive it, but it no longer repeats an `Unlock`. */
export const close = (s: System, owner: Owner): System => ({
  ...s,
  owners: s.owners.filter((one) => !isSame(one, owner)),
  runs: s.runs.filter(({ home }) => !isSame(home, owner)),
  unlocks: s.unlocks.filter(({ home, to }) => !isSame(home, owner) && !isSame(to, owner))
})

/** The batch in flight reaches the store, perhaps again, and its verdict comes back. */
export const commit = (setup: Setup, before: System, owner: Owner): Next =>
  owner.steps.slice(0, 1).map(({ batch, output }) => {
    const s = write(setup, before, batch)
    return s === undefined
      ? close(before, owner)
      : emit(setup, update(s, owner, { steps: owner.steps.slice(1) }), output)
  })

export const copyBatch = (s: System, { steps: [step] }: Owner): System =>
  step === undefined ? s : { ...s, late: plus(s.late, step.batch) }

export const handOver = (setup: Setup, s: System, owner: Owner): System =>
  s.requests.filter(({ to }) => isSame(to, owner))
    .reduce((next, { id, to }) => reply(setup, next, id, { _tag: "Moved", fence: to }), close(s, owner))

export const claim = (s: System, partition: number): System => {
  const { epoch, log } = s.store[partition]!
  return {
    ...s,
    store: s.store.with(partition, { epoch: epoch + 1, sequence: 0, log }),
    owners: [...s.owners, opened(partition, epoch + 1, log)].sort((a, b) => a.partition - b.partition)
  }
}

/** Forgets the messages that can have no effect, which would only multiply the states. */
export const pruned = (setup: Setup, s: System): System => ({
  ...s,
  late: s.late.filter((batch) => write(setup, s, batch) !== undefined),
  requests: s.requests.filter(({ to }) =>
    !isEnding(s, to) || ownerAt(s, to) !== undefined || setup.mutant === "decide-in-any-epoch"
  )
})
