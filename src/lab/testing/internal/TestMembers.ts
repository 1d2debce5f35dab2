/** The members of a `TestCluster`. It changes them by the steps that the manual gives to an operator. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Members from "../../../cluster/internal/members.js"
import { type Controls, SimulatedNode } from "../../../cluster/internal/simulated.js"
import type { NodeDown, NoProgress } from "../SimulationError.js"
import type { EventuallyOptions, Status } from "./nodes/types.js"

export type ChangeError = Members.MemberChangeFailed | NodeDown | NoProgress

/** What a change needs of a node of either kind of cluster. */
interface Member {
  readonly name: string
  readonly status: Effect.Effect<Status>
  readonly run: <A, E>(effect: Effect.Effect<A, E>) => Effect.Effect<A, E | NodeDown>
  readonly stop: Effect.Effect<void>
  readonly restart: (options?: { readonly disk: "blank" }) => Effect.Effect<unknown>
}

type Eventually = <A, E>(effect: Effect.Effect<A, E>, options: EventuallyOptions) => Effect.Effect<A, NoProgress>

const isReplicated = ({ services }: Controls): boolean => services.all.some(({ machine }) => machine !== undefined)

/** Durable actors administer the members of all machines, if the node has them. */
const administrationOf = ({ members, plan: { id: node }, services }: Controls): Members.Administration => {
  const replicas = services.all.find((service) => service.replicas !== undefined)?.replicas
  return replicas === undefined ? members ?? { node } : { node, replicas }
}

/** Fails with the problems of a node, unless it is ready and votes in each of its machines. */
const serves = ({ plan, services }: Controls): Effect.Effect<void, string> =>
  Effect.gen(function*() {
    const { isReady, problems } = services.health()
    const replicas = yield* Effect.all(services.all.flatMap(({ status }) => status ?? []))
    const votes = replicas.every(({ members, problem }) =>
      problem === undefined && members.some(({ node, role }) => node === plan.id && role === "voter")
    )
    if (!isReady || !votes) yield* Effect.fail(`${plan.id} is not ready: ${problems.join("; ")}`)
  })

const failed = (reason: "Invalid" | "Refused" | "Unavailable", detail: string) =>
  Effect.fail(new Members.MemberChangeFailed({ reason, detail }))

export class TestMembers {
  private readonly controls = new Map<string, Controls>()
  /** `SYNOD_JOIN` for the next start of any node. */
  private joins = false

  /** `peers` is `SYNOD_PEERS` for the next start of any node. `nodes` also has those that were removed. */
  constructor(
    private peers: ReadonlyArray<string>,
    private readonly nodes: ReadonlyMap<string, Member>,
    private readonly eventually: Eventually
  ) {}

  /** Gives the node inside a layer its settings. Both kinds of cluster provide `SimulatedNode`. */
  among<A, E, R>(layer: Layer.Layer<A, E, R>): Layer.Layer<A, E, R> {
    const settings = Effect.map(SimulatedNode, (node) =>
      Context.make(SimulatedNode, {
        ...node,
        peers: [...new Set([...this.peers, node.name])],
        joins: this.joins,
        onStart: node.isTwin === true ? undefined : (controls) => void this.controls.set(node.name, controls)
      }))
    return Layer.provide(layer, Layer.effectContext(settings)) as Layer.Layer<A, E, R>
  }

  /** `start` starts the node on a blank disk. */
  add<N extends Member, E>(name: string, start: Effect.Effect<N, E>): Effect.Effect<N, E | ChangeError> {
    return Effect.gen({ self: this }, function*() {
      if (this.peers.includes(name)) return yield* failed("Invalid", `${name} is a member already`)
      const asked = yield* this.servingBeside(name)
      const controls = yield* this.at(asked, Effect.succeed)
      const obstacle = controls.services.obstacle()
      if (obstacle !== undefined) return yield* failed("Refused", obstacle)
      // on Raft, the node adds itself
      if (isReplicated(controls) && (controls.plan.algorithm ?? "raft") !== "raft") {
        yield* this.at(asked, (own) => Members.add(administrationOf(own), name))
      }
      this.peers = [...this.peers, name]
      this.joins = isReplicated(controls)
      if (!this.joins || controls.plan.store._tag === "Single") yield* this.restartAll
      return yield* Effect.tap(start, (node) => this.untilServing(node))
    })
  }

  remove(node: Member): Effect.Effect<void, ChangeError> {
    return Effect.gen({ self: this }, function*() {
      const asked = yield* this.servingBeside(node.name)
      const controls = yield* this.at(asked, Effect.succeed)
      const obstacle = controls.services.obstacle()
      if (obstacle !== undefined) return yield* failed("Refused", obstacle)
      if (isReplicated(controls)) {
        // the removal of a leader causes an election, and the command is safe to repeat
        yield* Effect.retry(this.at(asked, (own) => Members.remove(administrationOf(own), node.name, false)), {
          while: ({ reason }) => reason === "Incomplete" || reason === "Unavailable",
          times: 5
        })
      }
      yield* node.stop
      this.peers = this.peers.filter((name) => name !== node.name)
      this.joins = isReplicated(controls)
      if (!this.joins) yield* this.restartAll
    })
  }

  wipe(node: Member): Effect.Effect<void, ChangeError> {
    return Effect.gen({ self: this }, function*() {
      if (!this.peers.includes(node.name)) return yield* failed("Invalid", `${node.name} was removed: add it again`)
      const controls = yield* this.at(yield* this.servingBeside(node.name), Effect.succeed)
      this.joins = isReplicated(controls) && controls.plan.algorithm !== "pbft"
      yield* node.restart({ disk: "blank" })
      yield* this.untilServing(node)
    })
  }

  private readonly running: Effect.Effect<ReadonlyArray<Member>> = Effect.suspend(() =>
    Effect.filter(
      this.peers.flatMap((name) => this.nodes.get(name) ?? []),
      (node) => Effect.map(node.status, (status) => status === "running" || status === "starting")
    )
  )

  /** A single node has no port, and nodes without a replicated service know only the members of their settings. */
  private readonly restartAll: Effect.Effect<void, NodeDown> = Effect.flatMap(
    this.running,
    (nodes) =>
      Effect.forEach(nodes, (node) => Effect.all([node.stop, node.restart(), node.run(Effect.void)]), { discard: true })
  )

  /** Waits until another member serves, and returns it. */
  private servingBeside(name: string): Effect.Effect<Member, ChangeError> {
    return Effect.gen({ self: this }, function*() {
      const others = (yield* this.running).filter((node) => node.name !== name)
      if (others.length === 0) return yield* failed("Unavailable", `no member runs beside ${name}`)
      return yield* Effect.raceAll(others.map((node) => Effect.as(this.untilServing(node), node)))
    })
  }

  private untilServing(node: Member): Effect.Effect<void, ChangeError> {
    return Effect.flatMap(
      this.at(node, Effect.succeed),
      ({ lostAfter }) => this.eventually(this.at(node, serves), { within: Math.max(60_000, 24 * lostAfter) })
    )
  }

  private at<A, E>(node: Member, use: (controls: Controls) => Effect.Effect<A, E>) {
    return node.run(Effect.suspend((): Effect.Effect<A, E | Members.MemberChangeFailed> => {
      const controls = this.controls.get(node.name)
      return controls === undefined
        ? failed("Invalid", `the layer of ${node.name} has no ClusterNode and no ActorNode`)
        : use(controls)
    }))
  }
}
