/**
 * Atomic commit over transactional stores, with the decision on the coordinator's disk, in a replicated log, or by Paxos
 * Commit. A transaction moves money, and adds 1 to a key of its own in each of its stores.
 *
 * So the stores show in the end whether each transaction was applied once everywhere or nowhere, and whether that is
 * what its caller was told. No transaction stays in doubt after the healing, and no key stays locked.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as ClusterNode from "../../../src/cluster/ClusterNode.js"
import * as NodeId from "../../../src/core/NodeId.js"
import * as TransactionalStore from "../../../src/services/commit/TransactionalStore.js"
import * as TwoPhaseCommit from "../../../src/services/commit/TwoPhaseCommit.js"
import type { Draws } from "../Draws.js"
import { injected } from "../Watchdog.js"
import type { At, Plan, Run, Workload } from "../Workload.js"
import { callers, together } from "./callers.js"

/** The stores that a node hosts. */
class Stores
  extends Context.Service<Stores, ReadonlyArray<TransactionalStore.TransactionalStore>>()("synod/swarm/Stores")
{}

type Services = Stores | TwoPhaseCommit.TwoPhaseCommit

/** Each node hosts a store with this name, and they are one store. */
const replicated = "replicated"

const isReplicated = (store: string): boolean => store.startsWith(replicated)

interface Transfer {
  readonly key: string
  /** A store has the name of its node, unless it is replicated. */
  readonly stores: ReadonlyArray<string>
  tx?: TwoPhaseCommit.TxId
  /** What the caller was told. */
  outcome?: "Committed" | "Aborted"
}

const events = {
  aborted: "commit: a transaction aborts",
  doubt: "commit: a caller gets InDoubt",
  orphan: "commit: a transaction commits without its caller",
  recovered: "commit: a node starts with a transaction in doubt",
  refused: "commit: a coordinator is unavailable"
}

/** More crashes could exceed what a supervisor restarts. */
const maxCrashes = 5

export const commit: Workload = {
  name: "commit",
  rareEvents: Object.values(events),
  // the nodes are fixed, and one that has lost its promises must not come back
  excludes: ["members", "blank disk", "damaged disk", "older copy"],
  fits: () => true,
  draw: (run, use) =>
    Effect.sync(() => {
      const stores = [...run.configuration.nodes, ...run.allows("replicated participant") ? [replicated] : []]
      return use(planOf(run, stores, run.draws.pick(kinds)))
    })
}

/** On a `ClusterNode`, replicated decisions over replicated stores need no disk and no fixed members. */
export const commitAmongMembers: Workload = {
  ...commit,
  excludes: [],
  draw: (run, use) =>
    Effect.sync(() => {
      run.used("commit among members")
      return use(planOf(run, [replicated, `${replicated} too`], "replicated decisions"))
    })
}

const kinds = ["two-phase commit", "replicated decisions", "Paxos Commit"] as const

const planOf = (run: Run, stores: ReadonlyArray<string>, kind: typeof kinds[number]): Plan<Services> => {
  const bank = new Bank(run, stores)
  let crashes = 0
  if (stores.some(isReplicated)) run.used("replicated participant")
  return {
    ...layersOf(run, stores, kind),
    clients: (at) =>
      callers(run, run.draws.between(1, 4), (draws) => {
        const node = draws.pick(run.members())
        const transfer = at(node, bank.transfer(draws, node))
        if (crashes === maxCrashes || !run.allows("crash of an actor") || draws.chance(0.7)) return transfer
        crashes++
        const fault = at(draws.pick(run.members()), crash(run, draws))
        return together([transfer, Effect.delay(fault, draws.size(1, run.configuration.tempo / 5))])
      }),
    settle: (at) => bank.settle(at),
    judge: () => {}
  }
}

const layersOf = (
  run: Run,
  names: ReadonlyArray<string>,
  kind: typeof kinds[number]
): Pick<Plan<Services>, "layer" | "layerOnNode"> => {
  const { configuration: { nodes, tempo }, draws } = run
  const f = draws.between(0, (nodes.length - 1) >> 1)
  const thresholds = {
    prepareTimeout: draws.size(tempo / 4, 8 * tempo),
    retryInterval: draws.size(tempo / 20, tempo),
    maxTransactions: draws.pick([4, 16, 65_536])
  }
  run.used(kind)
  const participantsOf = (stores: ReadonlyArray<TransactionalStore.TransactionalStore>) =>
    stores.map((store) => TwoPhaseCommit.shared(store, TransactionalStore.payload))
  const complete = <E, R>(
    layer: Layer.Layer<TwoPhaseCommit.TwoPhaseCommit, E, R>,
    stores: ReadonlyArray<TransactionalStore.TransactionalStore>
  ) =>
    Layer.merge(layer, Layer.succeed(Stores, stores)).pipe(Layer.tap((context) =>
      Effect.map(
        Context.get(context, TwoPhaseCommit.TwoPhaseCommit).inDoubt,
        (doubts) => doubts.length > 0 && run.count(events.recovered)
      )
    ))
  const ofTwoPhases = kind === "replicated decisions" ? TwoPhaseCommit.layerReplicated : TwoPhaseCommit.layer
  return {
    layer: ({ node }) =>
      Layer.unwrap(Effect.gen(function*() {
        const stores = [yield* TransactionalStore.make({ node, name: node })]
        for (const name of names.filter(isReplicated)) {
          stores.push(yield* TransactionalStore.makeReplicated({ node, name }))
        }
        const options = { ...thresholds, node, nodes, participants: participantsOf(stores) }
        return complete(
          kind === "Paxos Commit" ? TwoPhaseCommit.layerPaxosCommit({ ...options, f }) : ofTwoPhases(options),
          stores
        )
      })),
    layerOnNode: () =>
      Layer.unwrap(Effect.gen(function*() {
        const stores = names.every(isReplicated)
          ? []
          : [yield* TransactionalStore.make({ name: yield* ClusterNode.name })]
        for (const name of names.filter(isReplicated)) stores.push(yield* TransactionalStore.makeReplicated({ name }))
        const options = { ...thresholds, participants: participantsOf(stores) }
        return complete(
          kind === "Paxos Commit" ? TwoPhaseCommit.layerPaxosCommit({ ...options, f }) : ofTwoPhases(options),
          stores
        )
      }))
  }
}

/** Supervision restarts the coordinator or a store, and the process continues. */
const crash = (run: Run, draws: Draws): Effect.Effect<void, never, Services> =>
  Effect.gen(function*() {
    run.used("crash of an actor")
    yield* draws.pick([yield* TwoPhaseCommit.TwoPhaseCommit, ...yield* Stores]).crash(new Error(injected))
  })

const accounts = ["ada", "alan"]

/** A read of a replicated store is a command, which may have only 1 KiB. */
const keysPerRead = 50

class Bank {
  private readonly transfers: Array<Transfer> = []

  constructor(private readonly run: Run, private readonly stores: ReadonlyArray<string>) {}

  transfer(draws: Draws, coordinator: string): Effect.Effect<void, never, Services> {
    return Effect.gen({ self: this }, function*() {
      const { run, transfers } = this
      const stores = draws.shuffled(this.stores).slice(0, draws.between(1, 3))
      // to enlist a node that the coordinator does not know as a member is a defect
      const node = Option.getOrUndefined(yield* Effect.serviceOption(ClusterNode.ClusterNode))
      const members = node === undefined ? run.members() : [...new Set([...yield* node.members, coordinator])]
      // a slip of the caller, which must abort: one store at two nodes
      const hosts = [...draws.shuffled(members)]
      if (stores.includes(replicated) && hosts.length > 1 && draws.chance(0.2)) stores.push(replicated)
      const transfer: Transfer = { key: `transfer ${transfers.length}`, stores }
      transfers.push(transfer)
      const own = yield* Stores
      const amount = draws.between(1, 9)
      const work = stores.map((id, i) => {
        const node = NodeId.make(id === replicated ? hosts.pop()! : isReplicated(id) ? draws.pick(members) : id)
        const remote = { node, id, payload: TransactionalStore.payload, isOnePhase: draws.chance(0.5) }
        return TwoPhaseCommit.enlist(node === coordinator ? own.find((store) => store.id === id)! : remote, [
          { _tag: "Add", key: transfer.key, amount: 1 },
          {
            _tag: "Add",
            key: draws.pick(accounts),
            amount: i === 0 ? -amount * (stores.length - 1) : amount,
            least: -20
          }
        ])
      })
      yield* TwoPhaseCommit.run(work, { await: draws.pick([undefined, undefined, "decision", "allAcked"]) }).pipe(
        Effect.match({
          onSuccess: ({ _tag, tx }) => {
            Object.assign(transfer, { tx, outcome: _tag })
            if (_tag === "Aborted") run.count(events.aborted)
          },
          onFailure: (error) => {
            Object.assign(transfer, error._tag === "InDoubt" ? { tx: error.tx } : { outcome: "Aborted" })
            run.count(error._tag === "InDoubt" ? events.doubt : events.refused)
          }
        }),
        (running) => draws.chance(0.1) ? Effect.ignore(Effect.timeout(running, draws.size(1, 50))) : running
      )
      run.tell(`${transfer.key} (${transfer.tx}) from ${coordinator} in ${stores.join(", ")}: ${transfer.outcome}`)
      const store = own.find(({ id }) => stores.includes(id))
      if (transfer.outcome !== "Committed" || store === undefined || draws.chance(0.5)) return
      const read = yield* Effect.option(Effect.timeout(store.get(transfer.key), run.configuration.tempo))
      if (Option.exists(read, Option.isNone)) {
        run.violation("a read sees the commit", `${store.id} lacks ${transfer.key}`)
      }
    })
  }

  settle(at: At<Services>): Effect.Effect<void> {
    const { run } = this
    const holds = (property: string, node: string, check: Effect.Effect<string | undefined, Error, Services>) =>
      run.eventually(
        property,
        Effect.map(
          at(node, Effect.catch(check, ({ message }) => Effect.succeed(`${node}: ${message}`))),
          Option.getOrElse(() => `${node} is down`)
        )
      )
    return Effect.gen({ self: this }, function*() {
      for (const node of run.members()) yield* holds("a new transaction commits", node, this.probe(node))
      for (const node of run.members()) yield* holds("every transaction ends", node, doubts(node))
      const contents = new Map<string, ReadonlyMap<string, number>>()
      for (const id of this.stores) {
        const read = Effect.map(this.read(id), (content) => void contents.set(id, content))
        yield* holds("every key is released", isReplicated(id) ? run.members()[0]! : id, read)
      }
      if (contents.size < this.stores.length) return
      const money = [...contents.values()].flatMap((one) => accounts.map((name) => one.get(name)!))
      if (money.reduce((a, b) => a + b) !== 0) run.violation("the money does not change", money.join(", "))
      for (const transfer of this.transfers) {
        const isApplied = this.judge(transfer, contents)
        if (transfer.tx === undefined || transfer.outcome !== undefined || transfer.stores.length === 1) continue
        yield* holds(
          "every transaction has an outcome",
          run.draws.pick(run.members()),
          this.outcome(transfer.tx, isApplied)
        )
      }
    })
  }

  /** A transaction that takes part everywhere, and changes nothing. */
  private probe(coordinator: string): Effect.Effect<string | undefined, Error, Services> {
    const work = this.stores.map((id) =>
      TwoPhaseCommit.enlist(
        { node: NodeId.make(isReplicated(id) ? coordinator : id), id, payload: TransactionalStore.payload },
        accounts.map((key) => ({ _tag: "Add", key, amount: 0 }))
      )
    )
    return Effect.map(
      TwoPhaseCommit.run(work, { prepareTimeout: "5 seconds" }),
      (outcome) => outcome._tag === "Committed" ? undefined : new TwoPhaseCommit.TxAborted({ outcome }).message
    )
  }

  private read(id: string): Effect.Effect<ReadonlyMap<string, number>, Error, Stores> {
    const keys = [...accounts, ...this.transfers.map(({ key }) => key)]
    const parts = Array.from(
      { length: Math.ceil(keys.length / keysPerRead) },
      (_, i) => keys.slice(i * keysPerRead, (i + 1) * keysPerRead)
    )
    return Effect.flatMap(
      Stores,
      (stores) => Effect.forEach(parts, (part) => stores.find((store) => store.id === id)!.getAll(part))
    ).pipe(
      Effect.map((values) => values.flat()),
      Effect.timeout("5 seconds"),
      Effect.map((values) => new Map(keys.map((key, i) => [key, Number(Option.getOrElse(values[i]!, () => 0))])))
    )
  }

  /** Returns whether the transfer was applied. */
  private judge(
    { key, outcome, stores, tx }: Transfer,
    contents: ReadonlyMap<string, ReadonlyMap<string, number>>
  ): boolean {
    const counts = stores.map((id) => contents.get(id)!.get(key)!)
    const found = `${key} (${tx}, ${outcome}) was applied ${counts.join(", ")} times in ${stores.join(", ")}`
    const isApplied = counts[0] === 1
    const lacksPart = isApplied && new Set(stores).size < stores.length
    if (lacksPart || counts.some((count) => count !== Number(isApplied))) {
      this.run.violation("commits are atomic", found)
    } else if (outcome === undefined) void (isApplied && this.run.count(events.orphan))
    else if (isApplied !== (outcome === "Committed")) this.run.violation("the outcome is true", found)
    return isApplied
  }

  private outcome(tx: TwoPhaseCommit.TxId, isApplied: boolean): Effect.Effect<string | undefined, Error, Services> {
    return Effect.map(Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, (service) => service.outcome(tx)), (status) => {
      if (status === "Pending") return `${tx} is pending`
      if (status === "Forgotten" || isApplied === (status === "Committed")) return undefined
      return void this.run.violation(
        "the outcome is true",
        `${tx} is called ${status}, and was ${isApplied ? "" : "not "}applied`
      )
    })
  }
}

const doubts = (node: string): Effect.Effect<string | undefined, never, Services> =>
  Effect.map(
    Effect.flatMap(TwoPhaseCommit.TwoPhaseCommit, ({ inDoubt }) => inDoubt),
    (all) => all.length === 0 ? undefined : `${node} is in doubt about ${all.map(({ tx }) => tx).join(", ")}`
  )
