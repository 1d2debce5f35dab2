/** The machine of a user, with the slips of a user: commands that fail, and values that the caller changes. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import type { OutcomeUnknown, ReadLevel, Unavailable } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { ApplyFailed, Consensus, ResultUnreadable } from "../../../src/services/consensus/ReplicatedStateMachine.js"
import { brief, Ledger, type Model, type Session, textOf } from "../judges/Ledger.js"
import type { Run, Workload } from "../Workload.js"
import * as Clients from "./clients.js"
import type { Account, Accounts, Command, Result } from "./machineReleases.js"
import { founder, replicate } from "./machineReleases.js"

class Bank extends Context.Service<Bank, Accounts & { readonly release: number }>()("synod/swarm/Bank") {}

type State = ReadonlyMap<string, Account>

export const machine: Workload = {
  name: "machine",
  hasReleases: true,
  isPassive: true,
  rareEvents: [...Clients.rareEvents, "refusal: Unsupported", "command failed", "command of a new Schema"],
  fits: ({ state }) => state !== "packed",
  draw: (run, use) =>
    Effect.sync(() => {
      const { configuration: { state }, draws } = run
      const container = state === "disk"
        ? state
        : draws.pick(["persistent map", "persistent map", "hash map", "record"])
      const ledger = new Ledger(run, modelOf(state === "disk" ? [] : [[founder.key, founder.account]]))
      const client = new Client(run, ledger)
      run.tell(`the accounts are in a ${container}`)
      return use({
        layer: ({ node, release }) =>
          Layer.effect(
            Bank,
            Effect.gen(function*() {
              const accounts = yield* replicate(yield* Consensus, {
                release,
                container,
                hasNewInitial: run.allows("new initial state"),
                isCareless: run.allows("changed arguments"),
                onExecuted: (revision, command, result) => ledger.executed(node, revision, clone(command), result)
              })
              return { ...accounts, release }
            })
          ),
        clients: (at) =>
          Effect.all([
            Clients.atEachStart(run, at, client.readAll("stale")),
            run.allows("watches") ? Effect.forkScoped(Clients.visiting(run, at, () => client.watch)) : Effect.void,
            Clients.runClients(run, at, client.operations)
          ], { discard: true }),
        settle: (at) =>
          Effect.gen(function*() {
            yield* Clients.atEachMember(run, at, "the machine is read", client.readAll("linearizable"))
            if (client.wasFull) yield* Clients.atEachMember(run, at, "a full machine drains", client.drain)
            yield* Clients.atEachMember(run, at, "the machine is written", client.touchOrDrain)
          }),
        judge: () => {}
      })
    })
}

const clone = (command: Command): Command =>
  command._tag === "Add" ? { ...command, notes: [...command.notes] } : { ...command }

const modelOf = (first: ReadonlyArray<readonly [string, Account]>): Model<State, Command, Result> => ({
  initial: new Map(first),
  step: (before, command) => {
    const state = new Map(before)
    const account = { total: 0, notes: [], ...state.get(command.key) }
    if (command._tag === "Add") Object.assign(account, { total: account.total + command.amount, notes: command.notes })
    if (command._tag === "Label") account.label = command.label
    if (command._tag === "Remove") state.delete(command.key)
    else state.set(command.key, account)
    return [state, { total: account.total, notes: account.notes }]
  }
})

class Client {
  wasFull = false
  private lastId = 0
  private readonly value: () => string
  private readonly keys: number

  constructor(private readonly run: Run, private readonly ledger: Ledger<State, Command, Result>) {
    this.value = Clients.valuesOf(run)
    this.keys = run.draws.size(1, 50)
  }

  readonly operations: ReadonlyArray<Clients.Operation<Bank>> = [
    [undefined, (session) => this.add(session)],
    [undefined, (session) => this.add(session)],
    [undefined, (session) => this.read(session, [this.named().key], Clients.drawLevel(this.run.draws))],
    [
      undefined,
      (session) => Effect.flatMap(Bank, ({ release }) => release > 1 ? this.label(session) : this.add(session))
    ],
    ["deletes", (session) => this.propose(session, { _tag: "Remove", ...this.named() })],
    ["failing commands", (session) => this.fail(session)]
  ]

  private named(key = this.run.draws.chance(0.05) ? founder.key : `k${this.run.draws.between(1, this.keys)}`) {
    return { id: ++this.lastId, key }
  }

  private add(session: Session) {
    return this.propose(session, { _tag: "Add", ...this.named(), amount: this.lastId, notes: [this.value()] })
  }

  private label(session: Session) {
    return Effect.tap(
      this.propose(session, { _tag: "Label", ...this.named(), label: `l${this.lastId}` }),
      (obstacle) => Effect.sync(() => {
        if (obstacle === undefined) this.run.count("command of a new Schema")
      })
    )
  }

  /** Returns why the command has no answer. */
  private propose(session: Session, command: Command): Effect.Effect<string | undefined, never, Bank> {
    const { run } = this
    const call = this.ledger.call(command, session)
    const isCareless = run.allows("changed arguments")
    if (isCareless) run.used("changed arguments")
    const proposal = Effect.flatMap(
      Bank,
      ({ replica }) =>
        !isCareless ? replica.propose(command) : Effect.callback<Result, Unavailable | OutcomeUnknown>((resume) => {
          replica.unsafePropose(command, resume)
          if (command._tag === "Add") command.notes.push("changed by the caller")
        })
    )
    return Effect.map(Clients.judged(run, call, proposal, (result) => result), (outcome) => {
      if ("answer" in outcome) return void (isCareless && outcome.answer.notes.push("changed by the caller"))
      this.wasFull ||= outcome.failure.reason === "Full"
      return outcome.failure.message
    })
  }

  /**
   * Such a command has no revision and no effect. Only in memory, one whose result has no encoding is executed all the
   * same. JSON on disk can hold any state. A change in place that the replica let through would show in later reads.
   */
  private fail(session: Session): Effect.Effect<void, never, Bank> {
    const { ledger, run } = this
    const isOnDisk = run.configuration.state === "disk"
    const by = run.draws.pick(["error", "result", "filter", ...isOnDisk ? [] : ["state", "in place"] as const] as const)
    const command: Command = { _tag: "Fail", ...this.named(), by }
    const call = by === "result" && !isOnDisk ? ledger.call(command, session) : undefined
    return Effect.flatMap(Bank, ({ replica }) => replica.propose(command)).pipe(
      Effect.matchCauseEffect({
        onSuccess: () => Effect.sync(() => run.violation("failing commands", `one that fails by its ${by} succeeds`)),
        onFailure: (cause) => {
          const defect = cause.reasons.find(Cause.isDieReason)?.defect
          if (!(defect instanceof (call === undefined ? ApplyFailed : ResultUnreadable))) {
            return Effect.ignore(Effect.failCause(cause))
          }
          call?.answered(undefined, () => undefined)
          return Effect.sync(() => run.count("command failed"))
        }
      })
    )
  }

  /** Reads these accounts, or all. Returns why there is no answer. */
  private read(session: Session, keys: ReadonlyArray<string> | undefined, level: ReadLevel) {
    const check = this.ledger.read(`the accounts ${keys ?? ""}`, level, session)
    const view = (all: () => Iterable<string>, get: (key: string) => Account | undefined) =>
      (keys ?? [...all()].sort()).map((key) => [key, get(key)])
    return Effect.flatMap(Bank, (bank) =>
      bank.replica.read(
        (state, revision) => ({ revision, found: view(() => bank.keys(state), (key) => bank.get(state, key)) }),
        { level }
      )).pipe(Effect.match({
        onSuccess: ({ found, revision }) => {
          // a blank member has only the initial state of its own release
          if (revision === 0 && level === "stale" && this.run.allows("new initial state")) return undefined
          return void check(found, (state) => view(() => state.keys(), (key) => state.get(key)), revision)
        },
        onFailure: ({ message }) => message
      }))
  }

  /** Follows the commands from a recent one on. */
  readonly watch = Effect.flatMap(Bank, ({ replica }) => {
    const { ledger, run } = this
    let next = Math.max(1, ledger.last.revision - run.draws.between(0, 8))
    return Effect.ignore(Stream.runForEach(replica.watch({ from: next }), ({ command, result, revision }) => {
      run.used("watches")
      const known = ledger.steps[next]?.executed
      const [found, expected] = [
        textOf([revision, command, command._tag === "Fail" || result]),
        textOf([next++, known?.command, command._tag === "Fail" || known?.result])
      ]
      if (found !== expected) run.violation("watches", brief(`a watcher got ${found}, not ${expected}`))
      if (command._tag === "Add" && run.allows("changed arguments")) {
        for (const { notes } of [command, result]) notes.push("changed by a watcher")
      }
      return Effect.void
    }))
  })

  readonly readAll = (level: ReadLevel) => Effect.suspend(() => this.read({ seen: 0 }, undefined, level))

  /** Removes all accounts. */
  readonly drain = Effect.suspend(() =>
    Effect.map(
      Effect.forEach(
        [...this.ledger.last.state.keys()],
        (key) => this.propose({ seen: 0 }, { _tag: "Remove", ...this.named(key) }),
        { concurrency: 2 }
      ),
      (obstacles) => obstacles.find((obstacle) => obstacle !== undefined)
    )
  )

  /** The last command of a client may have filled the machine. */
  readonly touchOrDrain = Effect.suspend(() =>
    Effect.tap(
      this.touch,
      (obstacle) => obstacle !== undefined && this.wasFull ? Effect.asVoid(this.drain) : Effect.void
    )
  )

  private readonly touch = Effect.suspend(() =>
    this.propose({ seen: 0 }, { _tag: "Add", ...this.named("k1"), amount: 1, notes: [] })
  )
}
