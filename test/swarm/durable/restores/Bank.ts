/** The nodes of a run of restores, each an `ActorNode` with a folder of its own, and the one account that judges them. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "../../../../src/actor/Actor.js"
import { Tokens } from "../../../../src/cluster/internal/rivals.js"
import { choosePlan } from "../../../../src/cluster/internal/settings/choosePlan.js"
import * as ActorNode from "../../../../src/durable/actors/ActorNode.js"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import { chooseSchema, ownNode, storeOn } from "../../../../src/durable/actors/internal/actor-node/store.js"
import { importInto } from "../../../../src/durable/actors/internal/stores/archive/import.js"
import { replicasOf } from "../../../../src/durable/actors/internal/stores/replicas.js"
import * as Nodes from "../../../../src/lab/testing/Nodes.js"
import { NodeHalted } from "../../../../src/node/NodeError.js"
import type { Observations } from "../../Observations.js"
import { download } from "../Backup.js"

class Deposit extends Actor.Request("Deposit", { payload: { amount: Schema.Int }, success: Schema.Int }) {}

const Account = DurableActor.make("Account", { messages: [Deposit], state: Schema.Int, initial: () => 0 }).on({
  Deposit: (balance, { amount }) => Actor.reply(balance + amount, balance + amount)
})

const deposit = (amount: number) =>
  Effect.flatMap(DurableActor.ref(Account, "ann"), (ann) => DurableActor.ask(ann, new Deposit({ amount })))

/** The balance in the backup. Each later deposit is another power of two, so a balance shows which ones it has. */
export const opening = 1

export const lostAfter = 2_500

const [partitions, cluster] = [2, "bank-2"]

type Node = Nodes.Node<DurableActors.DurableActors>

export class Bank {
  private readonly nodes = new Map<string, Node>()
  private readonly tokens = new Map<string, ReadonlyArray<string>>()

  private constructor(
    private readonly observations: Observations,
    readonly network: Nodes.Cluster,
    readonly names: ReadonlyArray<string>,
    private readonly backup: Iterable<Uint8Array>
  ) {}

  /** Takes the backup of an earlier cluster. The new nodes have empty folders, and do not run yet. */
  static make(observations: Observations, names: ReadonlyArray<string>): Effect.Effect<Bank, never, Scope.Scope> {
    const { tell, violation } = observations
    return Effect.gen(function*() {
      const network = yield* Nodes.make({
        allowsDefect: (defect, node) => {
          if (!(defect instanceof NodeHalted)) violation("no defect", `${node}: ${String(defect)}`)
          return true
        },
        onEvent: ({ kind, node, text }) => {
          tell(kind === "link" || kind === "fail" ? text : `${node} ${text}`)
          if (kind === "fail") violation("nodes start", text)
        }
      })
      const layer = Layer.provide(ActorNode.layer([Account], { partitions }), loggerOf(observations, "source"))
      const source = yield* network.start("source", layer)
      const backup = yield* Effect.orDie(source.run(Effect.andThen(deposit(opening), download)))
      yield* source.kill
      const bank = new Bank(observations, network, names, backup)
      for (const name of names) {
        const idle = yield* network.start(name, Layer.empty)
        bank.nodes.set(name, idle as Node) // it gets its layer before its first call
      }
      return bank
    })
  }

  node(name: string): Node {
    return this.nodes.get(name)! // callers take the name from `names`
  }

  /** Does what `synod admin restore` does, in a new folder of this node. */
  restore(name: string): Effect.Effect<void> {
    const importing = Effect.gen({ self: this }, function*() {
      const node = yield* ownNode({ ...yield* choosePlan({ cluster }, chooseSchema), isRestoring: true })
      yield* importInto(yield* storeOn(node, partitions), Stream.fromIterable(this.backup))
    })
    return Effect.gen({ self: this }, function*() {
      this.observations.tell(`the backup is restored at ${name}`)
      // the command has no connection to the peers
      yield* this.network.cut(
        this.node(name),
        this.names.filter((other) => other !== name).map((one) => this.node(one))
      )
      const blank = yield* this.node(name).restart({ disk: "blank", layer: Layer.empty })
      yield* Effect.orDie(blank.run(Effect.provide(Effect.scoped(importing), loggerOf(this.observations, name))))
      yield* blank.kill
      yield* this.network.heal
    })
  }

  /** Starts a new process with the settings that the guide gives for a restored cluster. It keeps its `tokens`. */
  start(name: string, disk: "same" | "blank" = "same", tokens: ReadonlyArray<string> = []): Effect.Effect<void> {
    this.tokens.set(name, tokens)
    const layer = ActorNode.layer([Account], { cluster, peers: this.names, join: true, lostAfter, timeout: lostAfter })
    const surroundings = Layer.merge(
      Layer.succeed(Tokens, () => this.tokens.get(name) ?? []),
      loggerOf(this.observations, name)
    )
    return Effect.asVoid(this.node(name).restart({ disk, layer: Layer.provide(layer, surroundings) }))
  }

  /** Returns the new balance, or `undefined` if the node gives none. */
  deposit(name: string, amount: number): Effect.Effect<number | undefined> {
    return this.at(name, deposit(amount))
  }

  /** The tokens that the health of a node offers to an operator. */
  offeredAt(name: string): Effect.Effect<ReadonlyArray<string>> {
    return Effect.map(
      this.at(name, DurableActors.health),
      (health) => /SYNOD_ACCEPT_DISK=(keep\S+)/.exec(health?.problems.join(" ") ?? "")?.[1]?.split(",") ?? []
    )
  }

  /** The voters of the cluster of a node. */
  votersAt(name: string): Effect.Effect<ReadonlyArray<string>> {
    const status = Effect.flatMap(DurableActors.DurableActors, ({ env }) => replicasOf(env.store)!.status) // on Raft
    return Effect.map(
      this.at(name, status),
      (found) => found?.members.flatMap(({ node, role }) => role === "voter" ? [node] : []) ?? []
    )
  }

  private at<A, E>(name: string, call: Effect.Effect<A, E, DurableActors.DurableActors>): Effect.Effect<A | undefined> {
    return Effect.map(Effect.option(Effect.timeout(this.node(name).run(call), 2 * lostAfter)), Option.getOrUndefined)
  }
}

const loggerOf = ({ tell }: Observations, node: string) =>
  Logger.layer(
    [Logger.make(({ logLevel, message }) => tell(`${node} logs ${logLevel}: ${String(message)}`))],
    { mergeWithExisting: true }
  )
