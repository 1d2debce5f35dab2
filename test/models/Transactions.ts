/**
 * The chain, in which transactions store their locks, over up to three accounts: `npm run model transactions`.
 *
 * Calls, parts, notices and commits happen in any order. No fault has to happen, so the claim that all transactions end does not
 * rely on timeouts. The model leaves out the contents of drafts, a full store, and keys that are automatic or have expired.
 */
import type { Action, ActionModel } from "../../src/lab/model/ActionModel.js"
import { actionEntry, type Entry, whole, word } from "../../src/lab/model/Entry.js"
import { together } from "../../src/lab/model/Fairness.js"
import { mutants, planted } from "./TransactionsBugs.js"
import { claimsOf, witnessesOf } from "./TransactionsClaims.js"
import * as System from "./TransactionsSystem.js"
import { type Actor, actors, type Call, type Place, places, type Setup } from "./TransactionsSystem.js"

const faults = {
  takeovers: whole("how often a partition gets a new owner, and loses its uncommitted steps", 1, 0, 3),
  expulsions: whole("how often that happens while the former owner still sends and receives notices", 0, 0, 2),
  timeouts: whole("how often a part does not run in time", 1, 0, 3),
  failures: whole("how often the handler of a part fails", 0, 0, 2),
  drops: whole("maximum number of lost acknowledgements", 0, 0, 3),
  copies: whole("maximum number of notices that arrive again, at any time", 0, 0, 3)
}

type Fault = keyof typeof faults

type Variables = System.System & { readonly faults: Readonly<Record<Fault, number>> }

const callOf = (kind: Call["kind"], key: string, ...parts: ReadonlyArray<readonly [Actor, number | null]>): Call => ({
  kind,
  key,
  parts: parts.map(([actor, amount], position) => ({ actor, amount, position, isHot: actor === "fees" }))
})

/** The amounts of each call add up to zero, and no half of one makes up for a half of another. */
const there = callOf("transaction", "x", ["ann", -1], ["tom", 1])
const back = callOf("transaction", "y", ["tom", -2], ["ann", 2])
const audit = callOf("transaction", "s", ["tom", null], ["ann", null])

/** The calls do not wait for each other. */
const workloads = {
  transfers: [there, back],
  audit: [there, audit],
  bank: [there, back, audit],
  write: [there, callOf("ask", "w", ["ann", 0])],
  reads: [there, callOf("ask", "q", ["tom", null]), callOf("ask", "r", ["ann", null])],
  key: [there, there],
  started: [{ ...there, kind: "started" }],
  purchase: [
    callOf("transaction", "p", ["tom", -3], ["fees", 1], ["ann", 2]),
    callOf("transaction", "s", ["ann", null], ["fees", null], ["tom", null])
  ]
} satisfies Record<string, ReadonlyArray<Call>>

const reads = [...places, "sends", "late", "callers", "faults"] as const

type Next = (v: Variables) => ReadonlyArray<Variables | undefined>

/** It assigns only the variables that have changed, so the checker need not encode the others. */
const action = (name: string, next: Next): Action<Variables> => ({
  name,
  reads,
  step: (v) =>
    next(v).filter((after) => after !== undefined).map((after) =>
      Object.fromEntries(reads.flatMap((key) => after[key] === v[key] ? [] : [[key, after[key]]]))
    )
})

/** A call begins just before it is first handled. That is the strictest choice, because it then follows the most answers. */
const call = (setup: Setup, v: Variables, index: number): Variables | undefined => {
  const first = setup.calls.findIndex(({ key }) => key === setup.calls[index]!.key)
  if (first < index && v.callers[first]!.after === null) return undefined
  const next = System.call(setup, v, index)
  if (next === undefined || v.callers[index]!.after !== null) return next
  const after = first < index ? [] : v.callers.flatMap(({ outcomes }) => outcomes)
    .flatMap(({ id, result }) => result._tag === "Committed" ? [id] : [])
  return { ...next, callers: next.callers.with(index, { after, outcomes: [] }) }
}

const noticesFor = (setup: Setup, v: Variables, place: Place): ReadonlyArray<System.Notice> =>
  System.dueNotices(setup, v).filter((notice) => System.receiverOf(setup, notice) === place)

/** The actions that must happen in the end. */
const workOf = (setup: Setup, members: ReadonlyArray<Actor>, used: ReadonlyArray<Place>) => [
  ...setup.calls.map(({ key }, i) => action(`call ${i + 1} (${key}) is handled`, (v) => [call(setup, v, i)])),
  ...members.map((actor) =>
    action(`${actor} runs a part`, (v) => System.mailboxOf(setup, v, actor).map((one) => System.handle(setup, v, one)))
  ),
  ...used.flatMap((place) => [
    action(`${place} commits`, (v) => v[place].steps.length === 0 ? [] : [System.commit(setup, v, place)]),
    action(`${place} gets a notice`, (v) => noticesFor(setup, v, place).map((one) => System.receive(setup, v, one)))
  ])
]

/** The actions that need not happen. Those without a budget are left out, which makes the search faster. */
const faultsOf = (
  setup: Setup,
  members: ReadonlyArray<Actor>,
  used: ReadonlyArray<Place>,
  budgets: Variables["faults"]
): ReadonlyArray<Action<Variables>> => {
  const given = (isPossible: boolean, name: string, next: Next) => isPossible ? [action(name, next)] : []
  const fault = (kind: Fault, name: string, next: Next) =>
    given(
      budgets[kind] > 0,
      name,
      (v) => v.faults[kind] === 0 ? [] : next({ ...v, faults: { ...v.faults, [kind]: v.faults[kind] - 1 } })
    )
  const abort = (actor: Actor, reason: System.Values["Reason"]): Next => (v) =>
    System.mailboxOf(setup, v, actor).map((one) => System.abort(setup, v, one, reason))
  const copy = (place: Place): Next => (v) =>
    noticesFor(setup, v, place).map((one) => System.receive(setup, System.withLate(v, [one]), one))
  const misroute = (place: Place): Next => (v) =>
    v[place].former === null ? [] : noticesFor(setup, v, place).map((one) => System.receiveAtFormer(setup, v, one))
  const arrive: Next = (v) => v.late.map((one, i) => System.receive(setup, { ...v, late: v.late.toSpliced(i, 1) }, one))
  return [
    ...members.flatMap((actor) => [
      ...fault("failures", `a part fails at ${actor}`, abort(actor, "failure")),
      ...fault("timeouts", `a part times out at ${actor}`, abort(actor, "timeout")),
      ...setup.code.unlocksOnTimeout
        ? fault("timeouts", `${actor} unlocks`, (v) => [System.giveUp(setup, v, actor)])
        : []
    ]),
    ...used.flatMap((place) => [
      ...fault("takeovers", `${place} gets a new owner`, (v) => [System.takeOver(setup, v, place)]),
      ...fault("expulsions", `the owner of ${place} is expelled`, (v) => [System.expel(setup, v, place)]),
      ...fault("drops", `an acknowledgement of ${place} is lost`, (v) => [System.commitSilently(setup, v, place)]),
      ...fault("copies", `${place} gets a notice that will come again`, copy(place)),
      ...given(budgets.expulsions > 0, `the former owner of ${place} gets a notice`, misroute(place))
    ]),
    ...given(budgets.copies + budgets.expulsions > 0, "a late notice arrives", arrive)
  ]
}

const calm = { takeovers: 0, timeouts: 0 }

/** For the catalogue. */
export const transactionsEntry: Entry = actionEntry({
  name: "transactions",
  summary: "transactions over durable actors: locks, verdicts and keys through takeovers",
  elsewhere: "the code that runs in production",
  parameters: {
    workload: word(
      "two opposite transfers; a transfer and an audit; all three; a transfer and an ordinary write; a transfer and two " +
        "reads; two calls with one key; a transfer that a handler has started; a purchase with a hot account, and an audit",
      ["transfers", "audit", "bank", "write", "reads", "key", "started", "purchase"]
    ),
    partitions: word("one for each actor and one for the records; or one for all", ["separate", "shared"]),
    ...faults
  },
  mutants,
  bounds: {
    "unsorted-parts": calm,
    "lock-in-memory": { timeouts: 0 },
    "lock-times-out": { takeovers: 0 },
    "audit-without-locks": { ...calm, workload: "audit" },
    "read-past-lock": { ...calm, workload: "reads" },
    "announce-early": calm,
    "unconfirmed-repetition": { ...calm, workload: "started", expulsions: 1 },
    "finish-first": calm,
    "settle-any-attempt": { ...calm, copies: 1 },
    "finish-any-attempt": { workload: "key", takeovers: 0, copies: 1 },
    "begin-again": { ...calm, workload: "key" },
    "forget-early": { workload: "started", timeouts: 0 }
  }
}, ({ partitions, workload, ...budgets }, mutant): ActionModel<Variables> => {
  const calls: ReadonlyArray<Call> = workloads[workload]
  const placeOf = (name: string): Place => partitions === "shared" ? "home" : actors.find((actor) => actor === name)!
  const setup: Setup = { code: planted(System.production, mutant), calls, placeOf }
  const members = actors.filter((actor) => calls.some(({ parts }) => parts.some((part) => part.actor === actor)))
  const used = [...new Set<Place>(["home", ...members.map(placeOf)])]
  const work = workOf(setup, members, used)
  return {
    name: "transactions",
    strict: false, // a budget of 0 turns its action off
    initial: [{ ...System.initial(setup), faults: budgets }],
    actions: [...work, ...faultsOf(setup, members, used, budgets)],
    properties: [...claimsOf(setup), ...witnessesOf(setup, budgets)],
    fairness: together("weak", work.map(({ name }) => name))
  }
})
