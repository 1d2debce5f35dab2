/** Starts the services that talk to the other members directly: commit, mutual exclusion, detectors, sort and graphs. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import * as NodeId from "../../core/NodeId.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import { Network, type NetworkService } from "../../network/Network.js"
import { HaltListener } from "../../node/internal/HaltListener.js"
import * as NodeDeclaration from "../../services/consensus/internal/replica/members/nodeDeclaration.js"
import { type Halt, haltStatusOf } from "../../services/consensus/internal/replica/status/obstacle.js"
import type { ClusterNodeService, Health, Needs, Placement } from "../../services/internal/types.js"
import { type Foundation, refusal } from "./foundation.js"
import { configuredMembers, type Membership } from "./membership.js"
import { rebuilding } from "./rebuilding.js"

/** The starts of one service, and its health. */
class Hosted {
  halt: Halt | undefined
  private absences: () => ReadonlyArray<string> = () => []

  constructor(private readonly node: Foundation, private readonly name: string, private readonly mustAgree: boolean) {}

  start<A, E, R>(list: ReadonlyArray<NodeId.NodeId>, start: (placement: Placement) => Effect.Effect<A, E, R>) {
    return Effect.gen({ self: this }, function*() {
      const { network, plan } = this.node
      const agreed = this.mustAgree ? yield* among(this.node, this.name, list) : undefined
      if (agreed !== undefined) this.absences = agreed.problems
      // a node that is joining is not yet among the members that it knows
      return yield* start({ node: plan.id, nodes: [...new Set([...list, plan.id])], cluster: plan.cluster }).pipe(
        Effect.provideService(Network, agreed?.network ?? network),
        Effect.provideService(HaltListener, (reason) => {
          this.halt ??= haltStatusOf(reason)
          if (this.halt !== undefined) agreed?.withdraw()
        })
      )
    })
  }

  health(problems: ReadonlyArray<string> = []): Health {
    const { halt } = this
    return halt?.problem === undefined
      ? { isReady: true, isLive: true, problems: [...problems, ...this.absences()] }
      : { isReady: false, isLive: halt.haltedBy !== undefined, problems: [halt.problem] }
  }
}

const admit = ({ plan }: Foundation, needs: Needs) => {
  const lack = plan.store._tag === "Postgres" ? lackOnPostgres(needs) : undefined
  return lack === undefined ? Effect.void : Effect.fail(refusal(lack))
}

export const hostOn = (node: Foundation, membership: Membership): ClusterNodeService["host"] => (needs, start) =>
  Effect.gen(function*() {
    yield* admit(node, needs)
    const hasList = needs.members !== "changing"
    const list = hasList ? configuredMembers(node.plan) : membership.present
    const hosted = new Hosted(node, needs.name, needs.members === "fixed")
    const health = () => hosted.health(hasList ? differences(needs, list, membership.present) : [])
    return yield* node.services.attach(
      { name: needs.name, data: needs.needsDisk ? "own disk" : "none", members: { kind: needs.members, list } },
      hosted.start(list, start),
      () => Effect.succeed({ health })
    )
  })

export const hostRebuildingOn =
  (node: Foundation, membership: Membership): ClusterNodeService["hostRebuilding"] => (name, start) =>
    Effect.gen(function*() {
      yield* admit(node, { name, members: "listed", needsDisk: false })
      const hosted = new Hosted(node, name, true)
      const onFailure = (cause: Cause.Cause<unknown>) => {
        hosted.halt ??= { problem: `it could not start with the new members: ${String(Cause.squash(cause))}` }
        return ObservedLog.error(`synod: ${name} could not start with the new members`, cause)
      }
      return yield* node.services.attach(
        { name, data: "none" },
        rebuilding(NodeId.make(node.plan.id), membership, (list) => hosted.start(list, start), onFailure),
        () => Effect.succeed({ health: () => hosted.health() })
      )
    })

const lackOnPostgres = ({ members, name, needsDisk }: Needs): string | undefined => {
  const needed = [needsDisk ? "a lasting disk" : [], members === "changing" ? [] : "a fixed list of members"].flat()
  return needed.length === 0 ? undefined : `${name} needs ${needed.join(" and ")}, but nodes on PostgreSQL keep ` +
    "nothing and come and go. Run it on a cluster with SYNOD_PEERS, or use a service on the shared log: a state " +
    "machine, DistributedLock, durable actors, or TwoPhaseCommit.layerReplicated, whose participants there are " +
    "TransactionalStore.makeReplicated and PostgresParticipant without an owner"
}

const differences = (
  needs: Needs,
  list: ReadonlyArray<string>,
  members: ReadonlyArray<string>
): ReadonlyArray<string> => {
  if (JSON.stringify(list) === JSON.stringify(members)) return []
  const remedy = needs.members === "fixed"
    ? "stop all nodes, and move the journal of this service out of each data folder, since it records the former list"
    : "and restart the nodes one by one"
  return [
    `it works with ${list.join(", ")} from SYNOD_PEERS, but the members are now ${members.join(", ")}. ` +
    `Write these into SYNOD_PEERS, ${remedy}`
  ]
}

/**
 * Gives a service channels that only nodes with the same list of members share. With two lists, two nodes could each
 * get the consent of "all others" and hold one lock together. This way the service waits until the lists agree.
 */
const among = ({ network, plan }: Foundation, service: string, list: ReadonlyArray<NodeId.NodeId>) =>
  Effect.gen(function*() {
    const suffix = createHash("sha256").update(JSON.stringify(list)).digest().toString("hex", 0, 6)
    let isConnected: (other: NodeId.NodeId) => boolean = () => true
    const join: NetworkService["join"] = (options) =>
      Effect.tap(
        network.join({ ...options, channel: `${options.channel ?? "main"} ${suffix}` }),
        (endpoint) => Effect.sync(() => void (isConnected = (other) => endpoint.reachable(other)))
      )
    // the nodes also declare their lists, so that each can say whom it waits for
    const { areSame, declaredIn, listIn, withList } = NodeDeclaration
    const declarations = yield* NodeDeclaration.make(network, NodeId.make(plan.id))
    const declare = (members: typeof list | undefined) =>
      declarations.update(({ serviceMembers }) => ({ serviceMembers: withList(serviceMembers, service, members) }))
    const listOf = (other: NodeId.NodeId) => listIn(declaredIn(declarations.of(other))?.serviceMembers, service)
    const withdraw = () => declare(undefined)
    yield* Effect.acquireRelease(Effect.sync(() => declare(list)), () => Effect.sync(withdraw))
    const problems = (): ReadonlyArray<string> => {
      const others = list.filter((other) => other !== plan.id)
      const absent = others.filter((other) => !areSame(listOf(other), list))
      const silent = others.filter((other) => !absent.includes(other) && !isConnected(other))
      return [
        absent.length > 0 && `it does not run at ${absent.join(", ")}, or SYNOD_PEERS there is not ${list.join(", ")}`,
        silent.length > 0 && `it cannot reach ${silent.join(", ")}`
      ].filter((problem) => problem !== false)
    }
    return { network: { ...network, join }, problems, withdraw }
  })
